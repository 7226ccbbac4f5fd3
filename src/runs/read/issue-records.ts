/** Collects the facts about GitHub issues, and returns where each stands. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { type IssueAttempt, listAttempts } from '#consensus/tasks/issue/attempt.ts';
import { findIssueRecord, type IssueRecord } from '#consensus/tasks/issue/record.ts';
import { markReverted } from '#consensus/tasks/task/reverts.ts';
import type { ProposedIssues, SelectedIssues } from '#integrations/import/github.ts';
import { nodesOf } from '#integrations/import/github-issues.ts';
import { readPullRequest } from '#integrations/import/proposal.ts';
import { sourceOf } from '#integrations/import/source.ts';
import { describeStanding } from '#views/issue-standing.ts';
import type { ReadContext } from '../record/context.ts';
import { listReadableRuns } from './catalog.ts';

/** The records of issues, by number. */
export type IssueRecords = ReadonlyMap<number, IssueRecord>;

type Context = Omit<ReadContext, 'warn'>;

/** The records of the selected issues. @throws SwarmError if GitHub fails. */
export async function readIssueRecords(read: SelectedIssues, context: Context): Promise<IssueRecords> {
  return findRecords(read, await readAttempts(context));
}

/** The issues that an import skips for their pull request. It does not skip those that runs have. */
export async function readProposedIssues(read: SelectedIssues, context: Context): Promise<ProposedIssues> {
  const fixed = (await readAttempts(context)).filter(({ isFixed, pullRequest }) => isFixed && pullRequest);
  const proposals = fixed.map((attempt) => ({ ...attempt, isHeld: false, landedOn: undefined }));
  return listProposedIssues(await findRecords(read, proposals));
}

export function listProposedIssues(records: IssueRecords): ProposedIssues {
  const proposed = new Map<number, string | undefined>();
  for (const [number, record] of records) {
    if (record.state === 'in-review' || record.state === 'merged') proposed.set(number, describeStanding(record));
    else if (record.state === 'ready' && record.attempt !== undefined) proposed.set(number, undefined);
  }
  return proposed;
}

/** The attempts of this clone's runs, oldest first. */
async function readAttempts(context: Context): Promise<readonly IssueAttempt[]> {
  const attempts: IssueAttempt[] = [];
  for (const { log, run } of (await listReadableRuns(context)).toReversed()) {
    const tasks = markReverted((await log.tasks(run.id).catch(ifSwarmError)) ?? [], run.reverted?.tasks);
    attempts.push(...listAttempts(run, tasks));
  }
  return attempts;
}

async function findRecords(read: SelectedIssues, all: readonly IssueAttempt[]): Promise<IssueRecords> {
  const { gh, repository, selected, selection } = read;
  const nameOf = (number: number): string => sourceOf(repository.path, String(number));
  const attempts = new Map(selected.map(({ number }) => [nameOf(number), [] as IssueAttempt[]]));
  for (const attempt of all) attempts.get(attempt.source)?.push(attempt);
  const urls = [...attempts.values()].flatMap(
    (own) => own.findLast(({ isFixed, pullRequest }) => isFixed && pullRequest)?.pullRequest ?? [],
  );
  const pulls = new Map<string, 'CLOSED' | 'MERGED' | 'OPEN'>();
  for (const url of new Set(urls)) pulls.set(url, (await readPullRequest(gh, url))?.state ?? 'CLOSED');
  const reopenedAt = new Map(
    selected.map((one) => [nameOf(one.number), nodesOf(one.timelineItems)[0]?.createdAt ?? 0]),
  );
  const facts = { attempts, pulls, reopenedAt, named: new Set(selection.numbers.map(nameOf)) };
  return new Map(selected.map(({ number }) => [number, findIssueRecord(nameOf(number), facts)]));
}
