import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordFile, recordFolder } from '#work/worktree/record/record.ts';
import { write } from '../../../support/worktree/repository.ts';
import { WorktreeSwarm } from './worktree-swarm.ts';

function loseRecord({ repository }: WorktreeSwarm): void {
  rmSync(recordFile(recordFolder({ ...repository.place, run: 'r1' }, 'a')));
}

test('files that no record shows to be finished go to the agent, although their commit is approved', async () => {
  const swarm = new WorktreeSwarm({ maxFileBytes: 10 });
  let worktree = '';
  const { a } = await swarm.work({
    a: ({ cwd }) => {
      worktree = cwd;
      write(cwd, { 'large.txt': 'more than ten bytes\n', 'a.txt': 'whole\n' });
      return 'DONE';
    },
  });
  expect(a?.code).toBe('NEEDS_APPROVAL');
  write(worktree, { 'a.txt': 'half\n' });
  loseRecord(swarm);
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' });
  expect((await swarm.settled()).a?.merged).toBe(true);
  expect(swarm.repository.git('show', 'raft/r1/result:a.txt')).toBe('whole');
});

test('the concerns of the previous attempt outlast the record', async () => {
  const swarm = new WorktreeSwarm();
  await swarm.work({
    a: ({ cwd }, round) => {
      write(cwd, { 'a.txt': 'changed\n' });
      return round === 1 ? 'CONCERN: slow\nQUESTION: Go on?' : 'DONE';
    },
  });
  loseRecord(swarm);
  await swarm.execute({ kind: 'retry', taskId: 'a', answer: { by: 'ann', text: 'Yes.' } });
  expect((await swarm.settled()).a).toMatchObject({ merged: true, result: { concerns: ['slow'] } });
});
