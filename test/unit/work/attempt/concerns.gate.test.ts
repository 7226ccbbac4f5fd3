import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { concernsIn, joinedConcerns, readFinalMessage } from '#definitions/agents/final-message.ts';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

test.each([
  { why: 'before the result', text: 'Fixed.\nCONCERN: a\nDONE', rest: 'Fixed.\nDONE' },
  { why: 'in a commit message', text: 'COMMIT: fix\n\n**CONCERN:** a', rest: 'COMMIT: fix' },
  { why: 'after an opening marker', text: 'BLOCKED: x\nSorry.\nCONCERN:\na', rest: 'BLOCKED: x\nSorry.' },
  { why: 'after a question', text: 'Which one?\n\nCONCERN: a', rest: 'Which one?' },
  { why: 'repeated, or empty', text: 'CONCERN: a\nCONCERN: a\nCONCERN: None.\nDONE', rest: 'DONE' },
])('a concern changes nothing else in a message: $why', ({ rest, text }) => {
  expect(joinedConcerns(concernsIn(text))).toEqual(['a']);
  expect(readFinalMessage(text)).toEqual(readFinalMessage(rest));
});

test('a dependent task gets the concerns of all rounds', async () => {
  const swarm = new WorktreeSwarm({ verify: '! grep -q 2 a.txt' });
  const answers = [
    'CONCERN: slow\nQUESTION: Go on?',
    endingOf({ text: '', structured: { status: 'done', concerns: ['racy'] } }, {}),
    'Repaired.',
  ];
  const continued: (boolean | undefined)[] = [];
  let received: unknown = 'nothing';
  const first: Script = ({ answeredFence, cwd, fence }, round) => {
    continued.push(answeredFence === fence);
    writeFileSync(join(cwd, 'a.txt'), `${round}\n`);
    return answers[round - 1] ?? '';
  };
  await swarm.work({ first });
  await swarm.execute({ kind: 'retry', taskId: 'first', answer: { by: 'ann', text: 'Yes.' } });
  await swarm.settled();
  const second: Script = ({ dependencies }) => {
    received = dependencies?.[0]?.concerns;
    return 'NO CHANGES: it works';
  };
  const tasks = await swarm.work({ second }, { second: { dependsOn: ['first'] } });
  expect(tasks.first).toMatchObject({ merged: true });
  expect(received).toEqual(['slow', 'racy']);
  expect(continued).toEqual([false, false, true]);
});

test('a structured result resolves a conflict by keeping a version, and the concerns of its task remain', async () => {
  const swarm = new WorktreeSwarm({ agents: 2 });
  let release = (): void => undefined;
  const bothStarted = new Promise<void>((resolve) => {
    release = resolve;
  });
  const script: Script = async ({ cwd, taskId }, round) => {
    const keep = [{ path: 'a.txt', version: 'ours' }];
    if (round > 1) return endingOf({ text: '', structured: { status: 'done', keep } }, {});
    if (swarm.calls.length === 2) release();
    await bothStarted;
    writeFileSync(join(cwd, 'a.txt'), `${taskId}\n`);
    return 'CONCERN: slow';
  };
  const merged = { merged: true, result: { concerns: ['slow'] } };
  expect(await swarm.work({ x: script, y: script })).toMatchObject({ x: merged, y: merged });
  expect(swarm.repository.git('show', 'raft/r1/result:a.txt')).toBe(swarm.calls[2]);
});
