import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { isLinearizable, partition } from '../../support/simulation/linearizability.ts';
import {
  KEYED_STRING,
  parseKeyedHistory,
  parseRegisterHistory,
  REGISTER,
} from '../../support/simulation/recorded-history.ts';
import { openPublicFiles } from './public-files.ts';

const pathOf = openPublicFiles(process.env);
const read = (name: string): string => readFileSync(pathOf(`vectors/histories/${name}`), 'utf8');
const expected = Object.entries(JSON.parse(read('expected.json')) as Record<string, boolean>);

describe('recorded histories get their known verdict', () => {
  test('every history has a verdict', () => {
    expect(expected.filter(([name]) => name.startsWith('jepsen/'))).toHaveLength(50);
    expect(expected.filter(([name]) => name.startsWith('kv/'))).toHaveLength(4);
  });

  test.each(expected.filter(([name]) => name.startsWith('jepsen/')))('%s: %s', (name, verdict) => {
    const operations = parseRegisterHistory(read(name));
    expect(operations.length).toBeGreaterThan(10);
    expect(isLinearizable(REGISTER, operations)).toBe(verdict);
  });

  test.each(expected.filter(([name]) => name.startsWith('kv/')))('%s: %s', (name, verdict) => {
    const operations = parseKeyedHistory(read(name));
    const keys = [...partition(operations).values()];
    expect(keys.length).toBeGreaterThan(5);
    expect(keys.every((part) => isLinearizable(KEYED_STRING, part))).toBe(verdict);
  });
});
