/** Collects the facts about GitHub issues and tickets from this clone, GitHub and git, and returns where each stands. */

import { parseIssueSource } from '#base/values/issue-source.ts';
import {
  findIssueRecord,
  type IssueFacts,
  type IssueRecord,
  listAwaitedIssues,
  type PastPullFacts,
} from '#domain/item/issue-record.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import { joinTries, withoutOutcome } from '#domain/item/recorded-tries.ts';
import { loadPastPulls } from '#integrations/forges.ts';
import type { ProposedIssues, SelectedIssues } from '#integrations/import/github.ts';
import { sourceOfIssue } from '#integrations/import/github-repository.ts';
import type { Tool } from '#integrations/import/tool.ts';
import {
  fetchAwaitedIssues,
  listNeededIssues,
  readActivities,
  readCommentedTries,
} from '#integrations/issues/activity.ts';
import { readPullsAt } from '#integrations/issues/open-proposals.ts';
import { listNamedIssues } from '#integrations/issues/references.ts';
import { findTryRecord } from '#integrations/issues/try-record.ts';
import { describeStanding } from '#views/issue-standing.ts';
import { commitOf, isRemoteNameOf } from '#work/git/place.ts';
import { findGoneWork } from '#work/worktree/result/gone-work.ts';
import type { ReadContext } from '../record/context.ts';
import { type CloneHistory, readCloneHistory } from './issue-tries.ts';
import { fetchPullCommits } from './pull-commits.ts';

/** The records of issues, by number. */
export type IssueRecords = ReadonlyMap<number, IssueRecord>;

interface RecordRequest {
  readonly history: CloneHistory;
  /** The top of the user's checkout. */
  readonly repository: string;
  /** The user's own words. An issue that they name has its answer in them. */
  readonly goal: string;
}

/**
 * The records of the selected issues, which need the fields `comments` and `events`.
 *
 * @throws SwarmError if GitHub fails.
 */
export async function readIssueRecords(read: SelectedIssues, request: RecordRequest): Promise<IssueRecords> {
  const { goal, history } = request;
  const { repository, selected } = read;
  if (selected.length === 0) return new Map();
  const { described, pulls } = await readPulls(read, history);
  const apps = [...pulls.values()].flatMap(({ app }) => app ?? []);
  const commented = await readCommentedTries(read, selected, apps);
  const named = ofSelected([...history.tries, ...commented, ...described], read).flatMap(listAwaitedIssues);
  const awaited = await fetchAwaitedIssues(read, [
    ...named.map((source) => Number(parseIssueSource(source)?.number)),
    ...selected.flatMap((issue) => listNeededIssues(issue, read)),
  ]);
  const ofAwaited = await readCommentedTries(read, awaited, apps);
  // A description is kept up to date, so it comes last and overrules a comment.
  const all = joinTries(history.tries, [...commented, ...ofAwaited, ...described]);
  const own = ofSelected(all, read);
  const ended = own.filter(({ pullRequest = '', run }) => !run && pulls.get(pullRequest)?.state !== 'OPEN');
  await fetchPullCommits(request, ended);
  const gone = await findGoneTries(own, pulls, request);
  // A later pull request shows that a refusal has passed.
  const proposedAt = Math.max(...all.flatMap(({ pullRequest, startedAt }) => (pullRequest ? startedAt : [])));
  return findRecords(read, {
    tries: all.map((issueTry) => ({
      ...issueTry,
      goneFrom: gone.get(issueTry),
      ...(issueTry.refusal && issueTry.startedAt < proposedAt && { refusal: undefined }),
    })),
    ...{ pulls, planners: history.planners, issues: await readActivities(read, awaited) },
    answered: new Set(listNamedIssues(goal, repository).map((number) => sourceOfIssue(repository, number))),
  });
}

/** The records of the tickets with these sources. GitHub is asked only about their pull requests. @throws SwarmError if it fails. */
export async function readTicketRecords(
  sources: readonly string[],
  request: Omit<RecordRequest, 'goal'> & { readonly gh: Tool },
): Promise<ReadonlyMap<string, IssueRecord>> {
  const { gh, history } = request;
  const own = history.tries.filter(({ source }) => sources.includes(source));
  const pulls = new Map(await readPullsAt(gh, own.flatMap(listPullUrls)));
  // A comment is no news, because the agents of a ticket would not get it.
  for (const [url, pull] of pulls)
    pulls.set(url, { ...pull, comments: [], ...(history.pulls.get(url) && { state: 'MERGED' }) });
  const gone = await findGoneTries(own, pulls, request);
  const tries = Map.groupBy(
    own.map((issueTry) => ({ ...issueTry, goneFrom: gone.get(issueTry) })),
    ({ source }) => source,
  );
  return new Map(sources.map((source) => [source, findIssueRecord(source, { tries, pulls })]));
}

/** The pull requests of the selected issues, and the tries that they tell of, oldest first. */
async function readPulls(read: SelectedIssues, { tries, branches, pulls: own }: CloneHistory) {
  const { listResultPulls, readPastPulls } = await loadPastPulls();
  const listed = await listResultPulls(
    read.selected.map(({ number }) => number),
    read,
  );
  // Those of this clone are read too, because a run may have added to the pull request of another clone.
  const known = ofSelected(tries, read).flatMap(listPullUrls);
  const pulls = new Map(await readPastPulls([...listed.keys(), ...known], read));
  // Some merge queues close a pull request that they have landed.
  for (const [url, pull] of pulls) if (own.get(url)) pulls.set(url, { ...pull, state: 'MERGED' });
  const tried = new Set(tries.map(({ source }) => source));
  const described = [...pulls].flatMap(([url, { body, tries: told }]) => {
    const isOfOwnRun =
      own.has(url) || branches.values().some((branch) => isRemoteNameOf(branch, listed.get(url) ?? ''));
    // Only a record identifies its tries, so that `joinTries` can prefer those of the run.
    if (!isOfOwnRun || findTryRecord(body) !== undefined) return told;
    // A clone that has added to one issue knows nothing of the others.
    return told.map((issueTry) => (tried.has(issueTry.source) ? withoutOutcome(issueTry) : issueTry));
  });
  return { described, pulls };
}

function listPullUrls({ pendingRevert, pullRequest }: IssueTry): readonly string[] {
  return [pullRequest ?? [], pendingRevert?.pullRequest ?? []].flat();
}

function ofSelected(tries: readonly IssueTry[], { repository, selected }: SelectedIssues): readonly IssueTry[] {
  const sources = new Set(selected.map(({ number }) => sourceOfIssue(repository, number)));
  return tries.filter(({ source }) => sources.has(source));
}

/** The issues that an import skips for their pull request. It does not skip those that runs have, or that wait. */
export async function readProposedIssues(
  read: SelectedIssues,
  context: Omit<ReadContext, 'warn'>,
): Promise<ProposedIssues> {
  const tries = ofSelected((await readCloneHistory(context)).tries, read)
    .filter(({ outcome, pullRequest }) => outcome === 'fixed' && pullRequest)
    .map((issueTry) => ({ ...issueTry, isHeld: false, landedOn: undefined }));
  const urls = tries.flatMap(({ pullRequest }) => pullRequest ?? []);
  const pulls = await (await loadPastPulls()).readPastPulls(urls, read);
  return listProposedIssues(findRecords(read, { tries, pulls, issues: await readActivities(read, []) }));
}

export function listProposedIssues(records: IssueRecords): ProposedIssues {
  const proposed = new Map<number, string | undefined>();
  for (const [number, record] of records) {
    if (record.state === 'in-review' || record.state === 'delivered') proposed.set(number, describeStanding(record));
    else if (record.state === 'ready' && record.issueTry?.fate === 'in-review') proposed.set(number, undefined);
  }
  return proposed;
}

function findRecords(
  { repository, selected, selection }: SelectedIssues,
  { tries: all, ...others }: Omit<IssueFacts, 'tries'> & { readonly tries: readonly IssueTry[] },
): IssueRecords {
  const nameOf = (number: number): string => sourceOfIssue(repository, number);
  const sorted = all.toSorted((one, other) => one.startedAt - other.startedAt);
  const tries = Map.groupBy(sorted, ({ source }) => source);
  const facts = { ...others, tries, named: new Set(selection.numbers.map(nameOf)) };
  return new Map(selected.map(({ number }) => [number, findIssueRecord(nameOf(number), facts)]));
}

/** The fixed tries whose change is gone from their target, each with its tip. A target that git lacks has the change. */
async function findGoneTries(
  tries: readonly IssueTry[],
  pulls: ReadonlyMap<string, PastPullFacts & { readonly baseTip: string | undefined }>,
  { history, ...place }: Omit<RecordRequest, 'goal'>,
): Promise<ReadonlyMap<IssueTry, string>> {
  const targetOf = ({ isMerged, landedOn, pullRequest = '', run }: IssueTry): string | undefined => {
    if (landedOn !== undefined) return history.elsewhere.has(run?.id ?? '') ? undefined : `refs/heads/${landedOn}`;
    const pull = pulls.get(pullRequest);
    return isMerged || pull?.state === 'MERGED' ? pull?.baseTip : undefined;
  };
  const fixed = tries.filter(({ outcome }) => outcome === 'fixed');
  const gone = new Map<IssueTry, string>();
  for (const target of new Set(fixed.map(targetOf))) {
    const tip = target && (await commitOf(place, target));
    if (!tip) continue;
    const landed = fixed.filter((issueTry) => targetOf(issueTry) === target);
    const work = new Map(landed.map((issueTry) => [issueTry, issueTry.commits]));
    for (const issueTry of await findGoneWork(place, work, tip)) gone.set(issueTry, tip);
  }
  return gone;
}
