/** Reads from git what the closing message of a backlog says about its commits. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { asLines, oneLine } from '#base/values/text.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import type { RunJson } from '#domain/run/run.ts';
import {
  type CommitFacts,
  type GitFacts,
  listResultCommits,
  NO_GIT_FACTS,
  type TestChange,
} from '#views/closing/git-facts.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { findChangedLines } from '#work/checks/changed-lines.ts';
import { gitAt, type RunPlace } from '#work/git/place.ts';
import { isTestFile } from '#work/worktree/files/test-files.ts';
import { isTaskMerge, readLog, readMessages } from '#work/worktree/record/task-commits.ts';
import { sortCheckScripts } from '../config/detect/node-scripts.ts';
import type { ReadContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';

type Repository = Pick<RunPlace, 'repository'>;

/** The most versions of test files whose lines are compared, and the most changed lines of each. The others count as rewritten. */
const MAX_COMPARED_FILES = 50;
const MAX_CHANGED_LINES = 1_000;
/** How far below the head of a result the merges of its tasks are found. */
const MAX_SEARCHED_COMMITS = 2_000;
/** The lines around a change in which the start of its list is found. */
const CONTEXT_LINES = 500;

const BREAKING_SUBJECT = /^\w+(?:\([^)\n]*\))?!: (.+)/;
/** A footer ends with its paragraph, or at the next one. */
const BREAKING_FOOTER = /^BREAKING[ -]CHANGE:\s+(.+(?:\n(?![\w-]+: |BREAKING CHANGE:).+)*)/gm;

/** Empty for a run that is no backlog, and where git cannot answer. `goal` may have the outcomes of later runs. */
export async function readGitFacts(
  { project }: Pick<ReadContext, 'project'>,
  {
    goal,
    run,
    tasks,
  }: { readonly goal?: GoalJson | undefined; readonly run: RunJson; readonly tasks: readonly ReportedTask[] },
): Promise<GitFacts> {
  const { items } = goal ?? run.goal ?? {};
  const ids = items === undefined ? [] : listResultCommits(items, tasks);
  const read = async (): Promise<GitFacts | undefined> => {
    const place = ids.length === 0 ? undefined : worktreesOf(project, run);
    if (place === undefined) return undefined;
    const verify = tasks.flatMap(({ evidence }) => evidence?.verification?.command ?? []);
    const head = run.queue?.head ?? 'HEAD';
    const commits = await readCommitFacts(place, { head, ids });
    const manifest = await gitAt(place, ['cat-file', 'blob', `${head}:package.json`], { exitCodes: [128] });
    return { commits, scripts: sortCheckScripts(manifest.stdout, verify) };
  };
  return (await read().catch(ifSwarmError)) ?? NO_GIT_FACTS;
}

/** The facts about those of the commits `ids` that the repository has. `head` is that of their result. */
export async function readCommitFacts(
  place: Repository,
  { head, ids }: { readonly head: string; readonly ids: readonly string[] },
): Promise<ReadonlyMap<string, CommitFacts>> {
  const found = await readMessages(place, ['--no-walk', '--ignore-missing', ...ids]);
  // With `history: merge`, the log has only the last commit of a task, and its merge has all the changes.
  const merges = (await readLog(place, [`--max-count=${MAX_SEARCHED_COMMITS}`, '--ignore-missing', head])).filter(
    isTaskMerge,
  );
  const work = found.map((commit) => ({
    commit,
    top: merges.find(({ parents }) => parents[1] === commit.id) ?? commit,
  }));
  const changes = await readTestChanges(
    place,
    work.map(({ top }) => top),
  );
  const facts = new Map<string, CommitFacts>();
  for (const { commit, top } of work) {
    const all = top === commit ? [commit] : await readMessages(place, [top.id, `^${top.parents[0]}`]);
    facts.set(commit.id, {
      subject: commit.message.split('\n', 1).join(''),
      count: all.length,
      breaking: all.flatMap(({ message }) => listBreakingChanges(message)),
      testChanges: changes.get(top.id) ?? [],
    });
  }
  return facts;
}

/** What release tools take from a message as breaking changes: its footers, or else a subject with `!`. */
function listBreakingChanges(message: string): readonly string[] {
  const footers = Array.from(message.matchAll(BREAKING_FOOTER), ([, text = '']) => oneLine(text));
  return footers.length > 0 ? footers : (BREAKING_SUBJECT.exec(message)?.slice(1) ?? []);
}

/** What each commit has changed in the test files of its first parent, by its id. */
async function readTestChanges(
  place: Repository,
  commits: readonly { readonly id: string; readonly parents: readonly string[] }[],
): Promise<ReadonlyMap<string, readonly TestChange[]>> {
  const diff = async (input: readonly string[], options: readonly string[]): Promise<string> =>
    (await gitAt(place, ['diff-tree', '--stdin', '-r', ...options], { input: asLines(input) })).stdout;
  const pairs = new Map(commits.map(({ id, parents }) => [id, `${id} ${parents[0] ?? ''}`.trim()]));
  const changes = new Map<string, TestChange[]>();
  let [commit, compared] = ['', 0];
  for (const entry of (await diff([...pairs.values()], ['-z', '--numstat', '--diff-filter=M'])).split('\0')) {
    const [, added, removed, file] = /^(\d+)\t([1-9]\d*)\t(.+)/s.exec(entry) ?? [];
    if (pairs.has(entry)) commit = entry;
    if (file === undefined || !isTestFile(file)) continue;
    const isSmall = Number(added) + Number(removed) <= MAX_CHANGED_LINES && ++compared <= MAX_COMPARED_FILES;
    const options = [`--unified=${CONTEXT_LINES}`, '--', `:(top,literal)${file}`];
    const lines = isSmall
      ? findChangedLines(await diff([pairs.get(commit) ?? ''], options))
      : [{ kind: 'rewritten' } as const];
    changes.getOrInsert(commit, []).push(...lines.map((change) => ({ ...change, file })));
  }
  return changes;
}
