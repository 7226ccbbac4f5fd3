import { expect, test } from 'vitest';
import { orElse } from '#base/errors/errors.ts';
import { type JsonNode, parseJsonTree } from '#integrations/import/json-tree.ts';

const SAMPLE = '{"a": [0, -1.5e3, true, null, {}, []],\r\n\t"b\\"": "\\u00fc\\\\", "c": 1, "c": false}';

/** Also checks that the range of each node holds its value. */
function plain(text: string, { at, end, value }: JsonNode): unknown {
  const members = value instanceof Map && [...value].map(([key, node]) => [key, plain(text, node)]);
  const elements = Array.isArray(value) && value.map((node) => plain(text, node));
  const result = members ? Object.fromEntries(members) : elements || value;
  expect(JSON.stringify(JSON.parse(text.slice(at, end)))).toBe(JSON.stringify(result));
  return result;
}

test('agrees with JSON.parse on every change of one character', () => {
  for (let at = 0; at <= SAMPLE.length; at += 1) {
    for (const character of ['', ...'"\\,:{}[]0-.e/\n\u00A0']) {
      const text = `${SAMPLE.slice(0, at)}${character}${SAMPLE.slice(at + 1)}`;
      const tree = parseJsonTree(text);
      const expected = orElse(
        (): unknown => JSON.parse(text),
        () => undefined,
      );
      expect('message' in tree ? undefined : plain(text, tree), text).toEqual(expected);
    }
  }
});
