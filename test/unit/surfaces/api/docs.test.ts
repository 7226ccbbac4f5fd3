import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { RETRY_SAFETY } from '#base/errors/errors.ts';
import * as api from '#index.ts';
import { RunHandle } from '#surfaces/api/run-handle.ts';

const PAGE = readFileSync(new URL('../../../../docs/reference/api.md', import.meta.url), 'utf8');

describe('docs/reference/api.md', () => {
  test('names all that is exported, and nothing else', () => {
    const [, table = ''] = /^\| export \| does \|\n\|---\|---\|\n((?:\|.*\n)+)/m.exec(PAGE) ?? [];
    const named = table
      .split('\n')
      .flatMap((row) => row.split('|')[1]?.match(/`(\w+)/g) ?? [])
      .map((name) => name.slice(1));
    expect(named.sort()).toEqual(Object.keys(api).sort());
  });

  test('names every method of the client, and no other', () => {
    const [, table = ''] = /^\| method \| \|\n\|---\|---\|\n((?:\|.*\n)+)/m.exec(PAGE) ?? [];
    const named = table
      .split('\n')
      .flatMap((row) => row.split(' | ')[0]?.match(/`(\w+)\(/g) ?? [])
      .map((name) => name.slice(1, -1));
    const methods = Object.getOwnPropertyNames(api.SwarmClient.prototype);
    expect(named.sort()).toEqual(methods.filter((name) => name !== 'constructor').sort());
  });

  test('names every method of a run, and no other', () => {
    const [, table = ''] = /^\| member of a run \|.*\n\|---\|---\|\n((?:\|.*\n)+)/m.exec(PAGE) ?? [];
    const named = table.split('\n').flatMap((row) => row.split(' | ')[0]?.match(/(?<=`)\w+(?=\()/g) ?? []);
    const methods = Object.getOwnPropertyNames(RunHandle.prototype);
    expect(named.sort()).toEqual(methods.filter((name) => name !== 'constructor').sort());
  });

  test('names error codes that exist', () => {
    const named = [...PAGE.matchAll(/`(?!RAFT_)([A-Z_]{4,})`/g)].map(([, code]) => code);
    expect(named).toContain('STALE_FENCE');
    expect(named.filter((code) => !Object.hasOwn(RETRY_SAFETY, code ?? ''))).toEqual([]);
  });
});
