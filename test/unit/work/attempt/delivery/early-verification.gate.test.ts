import { join } from 'node:path';
import { expect, test } from 'vitest';
import { read, write } from '../../../../support/worktree/repository.ts';
import { WorktreeSwarm } from '../worktree-swarm.ts';

/** Logs the content of `a.txt`, which must not be `bad`. */
const verify = 'cat a.txt >>"$HOME/runs"; ! grep -q bad a.txt';
const goal = { criteria: [{ id: 'one', text: 'one' }], assumptions: [] };
const APPROVE = { verdict: 'approve', summary: 'Fine.', comments: [] };
const REJECT = { verdict: 'request-changes', summary: 'No.', comments: [{ file: 'a.txt', text: 'Change it.' }] };

test.each([
  { why: 'takes its pass', writes: ['new'], verdicts: [APPROVE], runs: 'new' },
  { why: 'takes no pass of other files', writes: ['new', 'next'], verdicts: [REJECT, APPROVE], runs: 'new next' },
  { why: 'confirms its failure', writes: ['bad', 'new'], verdicts: [APPROVE, APPROVE], runs: 'bad bad new' },
  { why: 'merges nothing that is not approved', writes: ['new'], verdicts: [{ ...APPROVE, verdict: 'escalate' }] },
])('the last task is verified during its review, and the queue $why', async ({ runs, verdicts, writes }) => {
  const swarm = new WorktreeSwarm({ goal, review: { when: 'always' }, verify });
  const listRuns = () => read(join(swarm.repository.folder, 'runs')).replaceAll('a\n', '').trim().split('\n');
  let round = -1;
  const { a } = await swarm.work({
    a: async ({ consultation, cwd }) => {
      const isBaseVerified = () => swarm.log.machine.queues.get('r1')?.verified;
      await expect.poll(() => (consultation ? listRuns().includes(writes[round]) : isBaseVerified())).toBe(true);
      if (consultation) return { structured: verdicts[round] };
      write(cwd, { 'a.txt': `${writes[++round]}\n` });
      return 'DONE';
    },
  });
  expect([a.merged, listRuns().join(' ')]).toEqual([runs !== undefined, runs ?? 'new']);
  expect(swarm.repository.git('show', 'raft/r1/result:a.txt')).toBe(runs?.split(' ').at(-1) ?? 'a');
});

test('of two tasks in review, the slower one is verified together with the work of the other', async () => {
  const both = 'ls *.new 2>/dev/null | xargs >>"$HOME/runs"';
  const swarm = new WorktreeSwarm({ agents: 2, goal, review: { when: 'always' }, verify: both });
  const listRuns = () => read(join(swarm.repository.folder, 'runs')).split('\n');
  let isReviewed = false;
  const script = (name, isReady) => async (call) => {
    if (!call.consultation) return write(call.cwd, { [`${name}.new`]: '\n' }) ?? 'DONE';
    isReviewed ||= name === 'b';
    await expect.poll(isReady).toBe(true);
    return { structured: APPROVE };
  };
  const { a, b } = await swarm.work({
    a: script('a', () => isReviewed),
    b: script('b', () => listRuns().includes('a.new b.new')),
  });
  expect([a.merged, b.merged, listRuns().filter((run) => run.includes('b.new'))]).toEqual([
    true,
    true,
    ['a.new b.new'],
  ]);
});
