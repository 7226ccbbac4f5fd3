import { expect, test } from 'vitest';
import { baseMessagesOf, planContextOf } from '#domain/machine/plan-context.ts';
import { revertSourceOf } from '#domain/task/reverts.ts';
import { toJson } from '#domain/task/task-json.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { AgentRounds } from '#work/attempt/worker/agent-rounds.ts';
import type { Execution } from '#work/executors/port.ts';
import { resumePrompt, taskPrompt } from '#work/executors/prompt.ts';
import { AreaLog } from '../../../support/domain/area-log.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { executionOf } from '../../../support/executors/execution.ts';

function deliver(log: GoalLog, name: string): void {
  log.ok({ kind: 'record-delivery', ...log.held(name), commentsUpTo: log.index });
}

function tell(log: GoalLog, name: string, text: string): void {
  if (!log.machine.tasks.has(`r/${name}`)) log.add(name);
  log.ok({ kind: 'comment', taskId: `r/${name}`, by: 'ann', text });
  deliver(log, name);
}

function merged(log: GoalLog, name: string, text: string): void {
  tell(log, name, text);
  log.work(name);
}

const textsFor = (log: GoalLog, id: string) =>
  planContextOf(log.task(id), log.machine).baseMessages?.map(({ text }) => text);

test.each<{ why: string; story(log: GoalLog): void; texts?: readonly string[] }>([
  {
    why: 'the order is that of sending, not of merging',
    story(log) {
      tell(log, 'a', '20');
      merged(log, 'b', '30');
      merged(log, 'a', '50');
    },
    texts: ['20', '30', '50'],
  },
  { why: 'work that is not merged is not in the base', story: (log) => tell(log, 'a', '50') },
  {
    why: 'a revert takes the message with it',
    story(log) {
      merged(log, 'a', '50');
      log.work('undo', { source: revertSourceOf(toJson(log.task('r/a'))) });
    },
  },
  {
    why: 'a grant concerns only its own task',
    story(log) {
      log.add('a');
      log.stop('a', { denied: ['make'] });
      log.ok({ kind: 'grant', taskId: 'r/a', by: 'ann', commands: ['make'], scope: 'task' });
      merged(log, 'a', '50');
    },
    texts: ['50'],
  },
])('the messages for a later task: $why', ({ story, texts }) => {
  const log = new GoalLog({ planner: undefined });
  story(log);
  log.add('later');
  expect(textsFor(log, 'r/later')).toEqual(texts);
});

test('a message to a round reaches a repair once, and its testers not again', () => {
  const log = new AreaLog({ planner: undefined });
  for (const area of 'xyz') log.report(area, 'unmet');
  log.ok({ kind: 'comment', taskId: 'r/check-x', by: 'ann', text: '50' });
  log.ok({ kind: 'retry', taskId: 'r/check-x' });
  for (const area of 'xyz') deliver(log, `check-${area}`);
  log.add('repair');
  expect([textsFor(log, 'r/repair'), textsFor(log, 'r/check-y')]).toEqual([['50'], undefined]);
});

test('a task without a run gets the messages to its dependencies, also indirect ones, with their question', () => {
  const log = new GoalLog();
  log.submit({ id: 'a', prompt: 'p' }, { id: 'b', dependsOn: ['a'] }, { id: 'c', prompt: 'p', dependsOn: ['b'] });
  const held = { taskId: 'a', fence: log.claim('a') };
  log.ok({ kind: 'note', ...held, text: 'question: 10?' });
  log.ok({ kind: 'comment', taskId: 'a', by: 'ann', text: '50' });
  log.ok({ kind: 'record-delivery', ...held, commentsUpTo: log.index });
  log.ok({ kind: 'complete', ...held });
  expect(baseMessagesOf(log.task('c'), log.machine)).toEqual([
    { task: 'a', inReplyTo: 'question: 10?', by: 'ann', text: '50' },
  ]);
});

test('a conversation gets each message once, also if its task is merged between two rounds or attempts', async () => {
  const log = new GoalLog();
  log.add('later');
  const received: unknown[] = [];
  const execute = async (execution: Execution) => {
    const prompt = (received.length === 0 ? taskPrompt : resumePrompt)(execution, { reservations: 'cli' });
    received.push(prompt.match(/MAX=\d+/g));
    return { outcome: 'completed', output: '' } as const;
  };
  const inbox = { take: () => undefined, notes: () => [], confirm: () => undefined };
  const attempt = (fields: Partial<Execution>) =>
    new AgentRounds({ execute }, executionOf({ prompt: 'p', ...fields }), {
      lease: { inbox, takeComments: async () => undefined } as never,
      isSteerable: false,
      baseMessages: (upTo) => baseMessagesOf(log.task('r/later'), log.machine, upTo),
    });
  merged(log, 'a', 'MAX=20');
  const rounds = attempt({});
  await rounds.run();
  merged(log, 'b', 'MAX=30');
  await rounds.run('conflict');
  await rounds.run('verify');
  const answeredFence = log.index;
  merged(log, 'c', 'MAX=50');
  await attempt({ answeredFence }).run();
  expect(received).toEqual([['MAX=20'], ['MAX=30'], null, ['MAX=50']]);
});

test.each([{}, { rows: 24 }])('the report of a run quotes the messages as text, with %o', (screen) => {
  const log = new GoalLog();
  merged(log, 'a', 'Make it \u001b[31m50.');
  const stopped = { run: log.run('r'), tasks: log.machine.tasksOfRun('r').map(toJson), durationMs: 0 };
  const report = reportLines(stopped, { command: 'raft-manager', ...screen }).join('\n');
  expect(report).toMatch(/ann to a: Make it .*50\./);
  expect(report).not.toContain('\u001b');
});
