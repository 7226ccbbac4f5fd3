import { expect, test } from 'vitest';
import { NAMES, recorded, resultsOf } from './recorded.ts';

test('the counts of any two runners in a row add up', () => {
  const runs = NAMES.filter((name) => !/noise|colour|skipped|filtered|blank|^npm-|^pnpm|^turbo/.test(name));
  const read = (output: string) => Object.values<number>({ packages: 0, ...resultsOf(output)?.counts });
  const all = runs.map((name) => ({ name, output: recorded(name), counts: read(recorded(name)) }));
  const wrong = all.flatMap((a) =>
    all
      .filter((b) => `${read(a.output + b.output)}` !== `${a.counts.map((n, index) => n + (b.counts[index] ?? 0))}`)
      .map((b) => `${a.name}, ${b.name}`),
  );
  expect(wrong).toEqual([]);
});
