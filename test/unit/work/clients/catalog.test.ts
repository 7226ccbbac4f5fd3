import { expect, test } from 'vitest';
import { EXECUTOR_NAMES } from '#definitions/agents/executor-name.ts';
import { CLIENTS, clientFiles } from '#work/clients/catalog.ts';
import { autorunByName } from '#work/executors/permissions/autorun.ts';

test('every built-in client has a descriptor', () => {
  expect(['command', 'claude', ...CLIENTS.map(({ name }) => name)].sort()).toEqual([...EXECUTOR_NAMES].sort());
});

test.each(['directory', 'settings', 'instructions', 'localInstructions'] as const)(
  "agents need a rule to write a client's %s",
  (kind) => {
    expect(clientFiles(kind).filter((name) => autorunByName(name) === undefined)).toEqual([]);
  },
);
