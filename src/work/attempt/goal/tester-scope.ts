/** Reads from git and the log what has changed since a tester's earlier report. `carried-verdicts.ts` decides what follows. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import { messagesTo } from '#domain/task/user-messages.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import type { UnrunTest } from '#prompts/tester.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { findMainlineCommit, isLandingOf, readLog } from '../../worktree/record/task-commits.ts';
import { DEPENDENCY_PATHSPECS } from '../../worktree/setup/manifests.ts';
import { decideScope, type ResultDifference, type TesterScope, WHOLE_SCOPE } from './carried-verdicts.ts';
import type { RoleSetting } from './port.ts';
import { listEarlierTesters, testerShare } from './tester-share.ts';

/** The files that all code depends on: those of its dependencies, and the settings of common build tools. */
const SETTINGS_PATHSPECS: readonly string[] = [
  ...DEPENDENCY_PATHSPECS,
  ...[
    '[jt]sconfig*.json',
    '*.config.*[jt]s',
    '.babelrc*',
    '*[Mm]akefile',
    'CMakeLists.txt',
    'meson.build',
    'build.rs',
  ].map((name) => `:(glob)**/${name}`),
];

interface Tester extends RoleSetting {
  readonly commit: string;
  readonly unrunTests: readonly UnrunTest[];
}

/** The `terms` of a report that begins now. */
export function hashTerms({ goal, record, tasks }: RoleSetting): string {
  const { assumptions, specification, tester, text } = goal;
  const agent = [tester?.agent, tester?.executor, tester?.model];
  const setup = [record.spec.worktree?.setup, record.spec.env];
  return sha256Of(JSON.stringify([text, specification, assumptions, tasks().flatMap(messagesTo), agent, setup]));
}

/** The scope of a tester. It is the whole share without an earlier report on the same terms, or if git lacks a commit. */
export async function readTesterScope(checkout: Worktree, tester: Tester): Promise<TesterScope> {
  const { commit, record, unrunTests } = tester;
  const [share, testers, terms] = [testerShare(tester), listEarlierTesters(tester), hashTerms(tester)];
  const [{ worktree }, [earlier]] = [record.spec, share.earlier];
  if (earlier === undefined || worktree === undefined || share.earlier.some((report) => report.terms !== terms))
    return WHOLE_SCOPE;
  const tasks = tester.tasks().map(toJson);
  const range = { ...worktree, from: earlier.commit, to: commit };
  const difference = await readDifference(checkout, range, tasks).catch(ifSwarmError);
  if (difference === undefined) return WHOLE_SCOPE;
  const since = Math.min(...testers.map(({ last }) => last?.fence ?? 0));
  // The testers of an earlier round were told of these tests. An earlier attempt may have preceded the run of `verify`.
  const untested = testers.includes(record) ? unrunTests.map(({ item }) => item) : [];
  return decideScope({ commit, difference, share, since, tasks, untested });
}

async function readDifference(
  checkout: Worktree,
  { from, history, to }: Pick<WorktreeSpec, 'history'> & Readonly<Record<'from' | 'to', string>>,
  tasks: readonly TaskJson[],
): Promise<ResultDifference> {
  const { place } = checkout;
  const diff = async (trees: readonly [string, string], pathspecs: readonly string[] = []) => {
    const flags = ['-r', '-z', '--name-only', '--no-renames', '--ignore-submodules=none'];
    const { stdout } = await gitIn(checkout, ['diff-tree', ...flags, ...trees, '--', ...pathspecs]);
    return stdout.split('\0').slice(0, -1);
  };
  const filesByCommit = new Map<string, readonly string[]>();
  for (const task of tasks.filter(({ isLanded, merged }) => merged && !isLanded)) {
    for (const commit of listMergedCommits(task)) {
      const addition = await findMainlineCommit(place, { commit, history, taskId: bareId(task.id) });
      filesByCommit.set(commit, await diff([`${addition}^`, addition]));
    }
  }
  const withdrawn = new Set<string>();
  for (const former of await readLog(place, ['--first-parent', from, `^${to}`])) {
    const authors = tasks.filter(({ id, isLanded }) => !isLanded && isLandingOf(former, place.run, bareId(id)));
    if (authors.length === 0) continue;
    const kept = authors.flatMap(listMergedCommits).flatMap((commit) => filesByCommit.get(commit) ?? []);
    for (const path of await diff([`${former.id}^`, former.id])) if (!kept.includes(path)) withdrawn.add(path);
  }
  const [paths, settings] = [await diff([from, to]), await diff([from, to], SETTINGS_PATHSPECS)];
  return { paths, settings, withdrawn: paths.filter((path) => withdrawn.has(path)), filesByCommit };
}
