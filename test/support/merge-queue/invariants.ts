/** The guarantees of the merge queue, checked on a real repository. */
import { expect } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import type { Project } from '../process/harness.ts';
import { journal } from './steps.ts';

type Git = (...args: readonly string[]) => string;

export const bare = (id: string): string => id.slice(id.indexOf('/') + 1);

/** For the message of a failed test. */
export function describeTasks(tasks: readonly TaskJson[]): string {
  return tasks.map(({ id, phase, reason, state }) => `${id} ${state} ${phase} ${reason}`).join('; ');
}

/** A task is completed if and only if `result` has its file, and exactly one commit with its trailer. */
export function expectCompletedMeansMerged(git: Git, result: string, tasks: readonly TaskJson[]): void {
  const completed = tasks.filter(({ state }) => state === 'completed');
  const ids = completed.map(({ id }) => bare(id)).sort();
  const trailers = [...git('log', '--format=%B', result).matchAll(/^Raft-Task: .+\/(.+)$/gm)].map(([, id]) => id);
  expect(trailers.sort(), 'trailers').toEqual(ids);
  const files = git('ls-tree', '-r', '--name-only', result).split('\n');
  expect(files, 'files').toEqual(['base', ...ids].sort().map((id) => `${id}.txt`));
  expect(tasks.filter(({ merged }) => merged)).toEqual(completed);
  const commits = git('rev-list', result).split('\n');
  for (const { commit, id } of completed) {
    expect(commits, id).toContain(commit);
    expect(git('show', `${result}:${bare(id)}.txt`)).toMatch(new RegExp(`^(${bare(id)}|port 8[01])$`));
  }
}

/** Each tree that a result branch or `main` ever had is that of the base, or had passed `verify` in a clean checkout. */
export function expectOnlyVerifiedTrees(project: Project, baseTree: string): void {
  const passed = new Set([baseTree]);
  const seen = new Set<string>();
  for (const line of project.read('journal').split('\n')) {
    const [kind, tree = ''] = line.split(' ');
    if (kind === 'passed') passed.add(tree);
    if (kind !== 'ref') continue;
    expect([...passed], line).toContain(tree);
    seen.add(tree);
  }
  seen.delete(baseTree);
  expect(seen.size, 'recorded updates of the result').toBeGreaterThan(0);
}

/** The attempts and agent calls of tasks whose work has been submitted. */
export type Spent = Readonly<Record<string, { readonly attempts: number; readonly calls: number }>>;

export function isSubmitted({ phase, state }: TaskJson): boolean {
  return phase === 'queued-for-merge' || phase === 'verifying' || state === 'completed';
}

/** Leaves out `left` and `right`, one of which must return to its agent. */
export function spentOn(project: Project, tasks: readonly TaskJson[]): Spent {
  const calls = journal(project, 'call');
  const entries = tasks
    .filter((task) => isSubmitted(task) && !['left', 'right'].includes(bare(task.id)))
    .map(({ attempts, id }) => [bare(id), { attempts, calls: calls.filter((call) => call === bare(id)).length }]);
  return Object.fromEntries(entries);
}

/** Submitted work has cost nothing since `before`, and of `left` and `right` exactly one was fixed. No attempt has failed. */
export function expectNothingRedone(project: Project, before: Spent, tasks: readonly TaskJson[]): void {
  const calls = journal(project, 'call');
  for (const { attempts, failures, id } of tasks) {
    const spent = { attempts, calls: calls.filter((call) => call === bare(id)).length };
    expect({ failures, ...spent }, id).toMatchObject({ failures: 0, ...before[bare(id)] });
  }
  expect(new Set(journal(project, 'fix')).size, 'tasks that were fixed').toBe(1);
}
