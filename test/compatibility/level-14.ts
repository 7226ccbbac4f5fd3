import type { FullId } from '#base/values/ids.ts';
import type { FindingReport } from '#domain/findings/finding.ts';
import type { Swarm } from '#index.ts';
import { Backlog, NO_PROPOSAL } from './backlog-driver.ts';
import { USAGE } from './driver.ts';

const PULL = 'https://github.example/acme/app/pull/1';
const FOLDED = 'd'.repeat(40);
const FOUND = { is: 'reproduced', evidence: 'ran it' } as const;

const FINDINGS: readonly FindingReport[] = [
  { ...FOUND, kind: 'regression', severity: 'high', summary: 'Older pages are deleted.', about: { items: ['item-1'] } },
  { ...FOUND, kind: 'defect', severity: 'medium', summary: 'A long title hangs item-1.', about: { isSecurity: true } },
  { ...FOUND, kind: 'defect', severity: 'low', summary: 'A footnote is lost.', about: { isGap: true } },
  { ...FOUND, kind: 'behavior-change', summary: 'Pages are numbered.', about: { quote: 'The wish of item-1' } },
];

/** Proposes the commands and fields that log level 14 added: docs/internals/tasks.md. `state`: the state directory. */
export async function useLevel14(swarm: Swarm, state: string): Promise<void> {
  await proposeItems(new Backlog(swarm, { state, id: 'proposing', goal: { uncheckedCi: 'CI also runs a linter.' } }));
  await undoEverything(new Backlog(swarm, { state, id: 'undoing' }));
}

/**
 * Of three items, one is done despite a regression that the planner lets stand, one is taken out, and one is removed from
 * the target after its pull request was merged.
 */
async function proposeItems(run: Backlog): Promise<void> {
  const { id: runId, swarm } = run;
  const coverage = ['manual', 'cover', 'logo'];
  const host = await run.start(coverage);
  for (const task of coverage) await run.add(task);
  const drafts = [{ line: 2, text: 'a first draft' }];
  const manual = { message: 'Add a manual', items: ['item-1'], lines: '1-4', drafts, amended: 'Add a whole manual' };
  const kept = await run.merge('manual', manual);
  const removed = await run.merge('cover', { message: 'Add a cover', items: ['item-2'], lines: '1-2' });
  const logo = await run.merge('logo', { message: 'Add a logo', items: ['item-3'], lines: '1' });
  await run.check('check', { 'item-1': 'met', 'item-2': 'unmet', 'item-3': 'met' });
  await run.answerAsPlanner(NO_PROPOSAL);
  await run.add('take-out', { takesOut: ['item-2'] });
  await run.merge('take-out');
  const proofs = [{ item: 'item-1', outcome: 'fail-without', names: ['has pages'] }] as const;
  await run.check('check-2', { 'item-1': 'met', 'item-3': 'met' }, 'Older pages are deleted.', {
    findings: FINDINGS,
    proofs,
  });
  await run.answerAsPlanner(NO_PROPOSAL);
  await swarm.execute({ kind: 'close-run', ...host });

  const from = await run.readHead();
  const folded = [
    { taskId: `${runId}/cover` as FullId, commit: FOLDED, parts: [{ ...removed, isRemoved: true }] },
    { taskId: `${runId}/logo` as FullId, commit: FOLDED, parts: [{ ...logo, commit: FOLDED }] },
  ] as const;
  await run.withQueue(async (holder) => {
    const batch = { from, to: FOLDED, tasks: [], rewritten: [], verified: true, folded };
    await swarm.execute({ kind: 'decide-merge', ...holder, ...batch });
    await swarm.execute({ kind: 'record-merge', ...holder, head: FOLDED });
  });
  const digest = { verdict: host.fence, rows: [{ text: 'Older pages are deleted.', covers: ['f00d'] }] };
  await swarm.execute({ kind: 'record-digest', taskId: `${runId}/check-2`, digest, usage: USAGE });

  const commits = [{ from: kept.commit, to: 'b'.repeat(40) }];
  const pulls = [
    { branch: `raft/${runId}/item-1`, items: ['item-1', 'item-3'], commits, url: PULL, reason: 'they share a line' },
    { branch: `raft/${runId}/item-2`, items: ['item-2'], commits: [], isWithdrawn: true },
  ] as const;
  await swarm.execute({ kind: 'record-pulls', runId, pulls });
  await swarm.execute({ kind: 'land-run', runId, result: { pullRequest: PULL } });
  const reading = { merged: { commit: '9'.repeat(40), upTo: 1_000_000 }, goneItems: ['item-3'] };
  await swarm.execute({ kind: 'record-target', runId, reading });
}

/** The only item is taken out, so that no further check is due. */
async function undoEverything(run: Backlog): Promise<void> {
  const { swarm } = run;
  const host = await run.start(['manual']);
  await run.add('manual');
  await run.merge('manual');
  await run.check('check', { 'item-1': 'unmet' });
  await run.answerAsPlanner(NO_PROPOSAL);
  await run.add('take-out', { takesOut: ['item-1'] });
  await run.merge('take-out');
  await swarm.execute({ kind: 'close-run', ...host });
}
