/**
 * Tells GitHub issues what has become of them, if no pull request does: at the end of a run, and after a planner that has found
 * nothing to work on. The next night repeats it for the issues that wait, which makes up for a crash or a refusal.
 */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { parseIssueSource } from '#base/values/issue-source.ts';
import { listText } from '#base/values/text.ts';
import type { IssueRecord } from '#domain/item/issue-record.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import type { RunJson } from '#domain/run/run.ts';
import { type CommentResult, commentOnIssuesOf } from '#integrations/forges.ts';
import type { Issue } from '#integrations/import/github-issues.ts';
import { listSkipReasons } from '#integrations/import/github-skips.ts';
import type { SkippedItem } from '#integrations/import/source.ts';
import { isWorthComment, toPointer } from '#integrations/issues/outcome-comment.ts';
import { type Filter, openFilter } from '#work/checks/held/filter.ts';
import type { Handover } from '#work/checks/held/known-secrets.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { loadAllowedKeys } from '../config/project-file.ts';
import { listReadableRuns } from '../read/catalog.ts';
import type { IssueRecords } from '../read/issue-records.ts';
import { readCloneHistory } from '../read/issue-tries.ts';
import type { RunContext } from '../record/context.ts';
import { writePauseOf } from '../record/forge-pace.ts';

export type CommentContext = Pick<RunContext, 'cwd' | 'environment' | 'identity' | 'project' | 'warn'> & {
  readonly signal: AbortSignal;
};

const PERMISSION = 'a token needs write access to issues, in a workflow "issues: write"';

/** Tells the issues of a run that has stopped their outcomes, except those that a later night has worked on. */
export async function tellIssuesOfRun({ goal, id }: RunJson, context: CommentContext): Promise<void> {
  if (context.signal.aborted || !goal?.items?.some(({ source }) => source !== undefined)) return;
  await tellLatestTries(({ run }) => run?.id === id, context);
}

/** Tells the issues that wait for news why they do, if this clone knows it and they should have been told. */
export async function tellWaitingIssues(records: readonly IssueRecord[], context: CommentContext): Promise<void> {
  const waiting = records.flatMap((record) => (record.state === 'waits' ? record.issueTry : []));
  const untold = new Map(waiting.flatMap(({ isSilent, source, startedAt }) => (isSilent ? [] : [[source, startedAt]])));
  if (untold.size > 0) await tellLatestTries(({ source, startedAt }) => untold.get(source) === startedAt, context);
}

/** Answers the news on skipped issues whose work is in a pull request, unless they are someone else's. */
export function pointToPulls(
  skipped: readonly SkippedItem[],
  context: CommentContext & { readonly issues: readonly Issue[]; readonly records: IssueRecords },
): Promise<void> {
  const keys = new Set(skipped.map(({ key }) => Number(key)));
  const pointers = context.issues.flatMap((issue) => {
    const isAssigned = listSkipReasons(issue, []).some(({ kind }) => kind === 'assigned');
    const record = keys.has(issue.number) && !isAssigned ? context.records.get(issue.number) : undefined;
    return (record && toPointer(record)) ?? [];
  });
  return tell(async () => pointers, context);
}

/** Tells each issue the latest try of this clone at it, if `isSelected` accepts that. */
export function tellLatestTries(isSelected: (issueTry: IssueTry) => boolean, context: CommentContext): Promise<void> {
  return tell(async () => {
    const all = (await readCloneHistory(context)).tries.toSorted((one, other) => one.startedAt - other.startedAt);
    const latest = new Map(all.map((issueTry) => [issueTry.source, issueTry]));
    return [...latest.values()].filter((issueTry) => isWorthComment(issueTry) && isSelected(issueTry));
  }, context);
}

/** Writes a comment for each try, and reports that. A failure is only a warning. */
async function tell(readTries: () => Promise<readonly IssueTry[]>, context: CommentContext): Promise<void> {
  const { cwd, environment, signal, warn } = context;
  const results: CommentResult[] = [];
  try {
    const tries = await readTries();
    const options = { cwd, signal, pauseMs: writePauseOf(environment), onRetry: warn };
    for (const [path, own] of Map.groupBy(tries, ({ source }) => parseIssueSource(source)?.path)) {
      if (path === undefined) continue;
      const writing = commentOnIssuesOf(path, own, { ...options, openFilter: () => openFilterFor(own, context) });
      for await (const result of writing) results.push(result);
    }
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    warn(`cannot comment on the issues: ${error.message}; the next night tries again`);
  }
  const names = (some: readonly CommentResult[]): string =>
    listText(
      some.map(({ number }) => `#${number}`),
      10,
    );
  const added = results.filter(({ kind }) => kind === 'added');
  if (added.length > 0) warn(`commented on ${names(added)}`);
  const refused = results.filter((result) => result.kind === 'refused');
  for (const [reason, some] of Map.groupBy(refused, (result) => result.reason))
    warn(`cannot comment on ${names(some)}: ${reason}; ${PERMISSION}. To write no comments, pass --no-comment`);
}

/** The outgoing filter, with the secrets of the project file and of the runs that have made the `tries`. */
async function openFilterFor(tries: readonly IssueTry[], context: CommentContext): Promise<Filter> {
  const ids = new Set(tries.map(({ run }) => run?.id));
  const tasks: Handover['tasks'][number][] = [(await loadAllowedKeys(context).catch(ifSwarmError)) ?? {}];
  for (const { log, run } of await listReadableRuns(context))
    if (ids.has(run.id)) for (const { id } of await log.tasks(run.id)) tasks.push((await log.spec(id)) ?? {});
  return openFilter(await findRepository(context.cwd), { environment: context.environment, tasks });
}
