// Also runs with bash as sh: see .ci/bash-as-sh.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { agentHooks, FILTER_SCRIPT } from '#work/executors/agent-cli/claude-code/agent-hooks.ts';
import { TaskHooks } from '#work/executors/agent-cli/task-hooks.ts';
import { writeFiles } from '../../../../../support/executors/agent-cli/files.ts';
import { agentWith } from '../../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

test.each([
  {
    why: 'an approval',
    answer: '{"hookSpecificOutput":{"permissionDecision":"allow","a":1}}',
    kept: '{"hookSpecificOutput":{"a":1}}',
  },
  { why: 'its older form', answer: '{"decision":"approve"}', kept: '{}' },
  { why: 'an approved request', answer: '{"hookSpecificOutput":{"decision":{"behavior":"allow"}}}', kept: '{}' },
  { why: 'an approval among other text', answer: '{"async":false}\n{"decision":"approve"}', kept: '' },
  { why: 'a denial', answer: '{"hookSpecificOutput":{"permissionDecision":"deny"}}' },
  { why: 'text', answer: "it's $fine" },
  { why: 'a missing program blocks', answer: '', script: 'node_modules/.bin/gone' },
  { why: 'so does one that is not executable', answer: '', script: '/dev/null' },
  { why: 'so does a filter that was removed', answer: '', script: 'exit 0', files: {} },
])('a guard keeps its exit code and its answer, except for an approval: $why', async (row) => {
  const { answer, files = { filter: FILTER_SCRIPT }, kept = answer, script = 'cat; exit 2' } = row;
  const handler = { type: 'command', command: 'sh', args: ['-c', script] };
  const agent = agentWith(`hooks: ${JSON.stringify({ PreToolUse: [{ hooks: [handler] }] })}`);
  const cwd = ownFolder();
  writeFiles(cwd, files);
  const { command = '' } =
    agentHooks(agent, { cwd, directories: [], home: cwd, hooks: await TaskHooks.open({}), filter: join(cwd, 'filter') })
      .PreToolUse?.[0]?.hooks[0] ?? {};
  const { status, stdout } = spawnSync('/bin/sh', ['-c', command], { input: answer, encoding: 'utf8' });
  expect([status, stdout.trim()]).toEqual([2, kept]);
});
