import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkoutHooks } from '#work/executors/agent-cli/claude-code/checkout-hooks.ts';
import { writeFiles } from '../../../../../support/executors/agent-cli/files.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

const hooksOf = (event, command) => ({ [event]: [{ hooks: [{ type: 'command', command }] }] });

test.each([
  { why: 'a script that both lack', event: 'Stop', files: {} },
  { why: 'a script that the worktree lacks', event: 'Stop', files: { 'own/h.sh': 'a' }, runs: 'TOP/own/h.sh' },
  { why: 'a script that the task has changed', event: 'Stop', files: { 'own/h.sh': 'a', 'task/h.sh': 'b' } },
  {
    why: 'an uncommitted setting',
    event: 'Stop',
    files: { 'own/h.sh': 'a', 'task/h.sh': 'a' },
    in: ['own'],
    runs: 'h.sh',
  },
  { why: 'an unchanged script', event: 'PreToolUse', files: { 'own/h.sh': 'a', 'task/h.sh': 'a' } },
  { why: 'a changed script', event: 'PreToolUse', files: { 'own/h.sh': 'a', 'task/h.sh': 'b' }, runs: 'TOP/own/h.sh' },
])('a $event hook with $why', ({ event, files, in: directories = ['task', 'own'], runs }) => {
  const top = realpathSync(ownFolder());
  writeFiles(top, files);
  const content = { hooks: hooksOf(event, 'sh h.sh') };
  const layers = directories.map((one) => ({
    content,
    path: join(top, one, '.claude/settings.json'),
    source: 'project',
  }));
  expect(checkoutHooks(layers, { cwd: join(top, 'task'), directories: [join(top, 'own')], home: top })).toEqual({
    hooks: runs && hooksOf(event, `sh ${runs.replace('TOP', top)}`),
    permissions: event === 'Stop' ? undefined : { deny: [`Edit(/${top}/task/h.sh)`] },
  });
});
