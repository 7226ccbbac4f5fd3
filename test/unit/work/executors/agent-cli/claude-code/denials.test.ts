import { expect, test } from 'vitest';
import { addDenials } from '#work/executors/agent-cli/claude-code/denials.ts';
import { type ResultEvent, readEvent } from '#work/executors/agent-cli/claude-code/events.ts';
import { Denials } from '#work/executors/permissions/denials.ts';
import { executionOf } from '../../../../../support/executors/execution.ts';

test.each([
  {
    why: 'names the copy in a worktree',
    task: { worktree: { verify: undefined } },
    cause: /ask rule.*task's worktree/,
  },
  { why: 'names no copy without a worktree', task: {}, cause: /prompt for it$/ },
])('a denial by the settings $why', ({ cause, task }) => {
  const execution = executionOf(task);
  const denials = new Denials(execution, '');
  const call = { tool_name: 'Bash', tool_use_id: 'a', tool_input: { command: 'make' } };
  const result = readEvent(JSON.stringify({ type: 'result', permission_denials: [call] })) as ResultEvent;
  addDenials(denials, result, { asked: new Set(['a']), refused: new Map() }, execution);
  expect(denials.report.ungrantable?.[0]?.cause).toMatch(cause);
});
