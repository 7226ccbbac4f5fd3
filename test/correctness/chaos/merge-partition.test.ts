import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import {
  expectCompletedMeansMerged,
  expectNothingRedone,
  expectOnlyVerifiedTrees,
  isSubmitted,
  spentOn,
} from '../../support/merge-queue/invariants.ts';
import { journal, release } from '../../support/merge-queue/steps.ts';
import { eventually, ok } from '../../support/process/harness.ts';
import { sample } from '../../support/seed.ts';
import { cloneOf, startClones, untilTasks } from './clones.ts';
import { partition } from './namespaces.ts';

const FIRST = ['target', 'left', 'right'];
const REASON = 'remote origin is unreachable';
const isCompleted = ({ state }: TaskJson): boolean => state === 'completed';

const CASES = [
  { step: 'pin', from: ['swarm'] },
  { step: 'record', from: ['swarm'] },
  { step: 'branch-update', from: ['swarm', 'remote'] },
  { step: 'pin', from: ['remote'] },
];

test.each(sample(CASES, 4))(
  'three clones merge once if at $step the holder loses the $from',
  async ({ from, step }) => {
    const swarm = await startClones();
    const { clones, project, remote } = swarm;
    project.write(`armed-${step}`, '');
    await swarm.submit();
    const spent = spentOn(project, await untilTasks(clones[0], FIRST, isSubmitted));
    project.write('open', '');
    const holder = cloneOf(swarm, await eventually(`the step ${step}`, () => Number(project.read('blocked')) || false));
    const others = clones.filter((clone) => clone !== holder);
    const [witness = holder] = others;

    const heal = partition(holder, [
      ...(from.includes('swarm') ? others : []),
      ...(from.includes('remote') ? [remote] : []),
    ]);
    if (from.includes('swarm')) {
      await untilTasks(witness, FIRST, isCompleted);
      await release(project);
    } else {
      await release(project);
      await untilTasks(witness, ['target'], ({ reason }) => reason.includes(REASON));
      await eventually('status to show the reason', async () => (await ok(witness, ['status'])).includes(REASON));
    }
    heal();
    await untilTasks(holder, FIRST, isCompleted);
    project.write('finish', '');

    const [tasks = [], ...views] = await Promise.all(clones.map((clone) => untilTasks(clone, ['last'], isCompleted)));
    expect(views).toEqual([tasks, tasks]);
    const result = remote.git('for-each-ref', '--format=%(refname)', 'refs/heads/raft/*/result');
    expectCompletedMeansMerged(remote.git, result, tasks);
    expectOnlyVerifiedTrees(project, project.repository.git('rev-parse', 'HEAD^{tree}'));
    expectNothingRedone(project, spent, tasks);
    expect(journal(project, 'rewound')).toEqual([]);
    expect(remote.git('for-each-ref', 'refs/heads/raft/*/foreign/*')).toBe('');
  },
);
