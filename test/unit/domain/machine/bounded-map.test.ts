import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BoundedMap } from '#domain/machine/state.ts';

test('keeps the most recently added keys, whatever was set again meanwhile', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 9 }), fc.array(fc.nat(30), { maxLength: 400 }), (limit, keys) => {
      const memory = new BoundedMap<number>(limit);
      let model: [string, number][] = [];
      keys.forEach((number, value) => {
        const key = `k${number}`;
        const known = model.find(([other]) => other === key);
        if (known === undefined) model = [...model, [key, value] as [string, number]].slice(-limit);
        else known[1] = value;
        memory.set(key, value);
        expect([...memory]).toEqual(model);
        expect([...memory.keys()]).toEqual(model.map(([other]) => other));
        expect([memory.get(key), memory.has(key), memory.has('none')]).toEqual([value, true, false]);
      });
    }),
  );
});
