/** Decides what a pull request needs, from one reading of it and the journal. Pure. */

import type { CheckState, CommentState } from '#domain/run/follow.ts';
import type { Author, Check, Comment, PullRequestState } from '#integrations/forge.ts';
import { asksNothing, botName } from '#integrations/remarks.ts';
import { buildRevision, CONFLICT_KEY, checkKey, type Journal } from '../record/follow-journal.ts';
import { countersOf, isStuck } from './counters.ts';

export interface PullFacts {
  readonly pull: PullRequestState;
  readonly journal: Journal;
  /** The logins of the authors of kind `user` who have write access. */
  readonly writers: ReadonlySet<string>;
  /** The `rerunId`s of the jobs that wait for their rerun. */
  readonly rerunning: ReadonlySet<string>;
}

/** The facts of a reading about which nothing else was asked: no `user` has write access, and no job waits for a rerun. */
export function bareFacts(pull: PullRequestState, journal: Journal): PullFacts {
  return { pull, journal, writers: new Set(), rerunning: new Set() };
}

export interface Assessment {
  readonly checks: readonly { readonly check: Check; readonly state: CheckState }[];
  readonly comments: readonly { readonly comment: Comment; readonly state: CommentState }[];
  readonly work: RoundWork;
  /** Whether the pull request has a conflict with its base that no round will resolve. */
  readonly isConflictLeft: boolean;
}

/** What the next round would be sent. */
export interface RoundWork {
  readonly checks: readonly Check[];
  readonly comments: readonly Comment[];
  readonly hasConflict: boolean;
}

/**
 * The most comments in one round, because GitHub allows a user 500 comments an hour. Further comments wait for the next
 * round.
 */
const MAX_ROUND_COMMENTS = 50;

export function assess(facts: PullFacts): Assessment {
  const { journal, pull } = facts;
  const sent = new Set(journal.rounds.flatMap(({ items }) => items.map(({ key }) => key)));
  const failingOnBase = new Set(pull.base.checks.filter(({ state }) => state === 'failed').map(({ name }) => name));
  const build = { head: pull.head, isBaseFailing: isBaseFailing(pull) };
  /** The state of the repair of a check or the conflict, if any. A parked repair keeps its problem, also on a later head. */
  const repairOf = (key: string): 'repairing' | 'needs-decision' | undefined => {
    const answer = journal.answers[key];
    if (sent.has(key)) return answer === undefined ? 'repairing' : 'needs-decision';
    const wasTried = answer?.revision === pull.head || answer?.revision === buildRevision(build);
    return wasTried || isStuck(journal.tries, [key]) ? 'needs-decision' : undefined;
  };
  const checkState = ({ name, rerunId, state }: Check): CheckState => {
    if (state !== 'failed') return state;
    if (failingOnBase.has(name)) return 'fails-on-base';
    const isRerunning = rerunId !== undefined && facts.rerunning.has(rerunId) && !sent.has(checkKey(name));
    return isRerunning ? 'rerunning' : (repairOf(checkKey(name)) ?? state);
  };
  const checks = pull.checks.map((check) => ({ check, state: checkState(check) }));
  const bots = [...journal.bots, ...pull.comments.flatMap(({ author }) => (author.kind === 'bot' ? author.login : []))];
  const comments = pull.comments.map((comment) => ({ comment, state: commentState(comment, facts, sent, bots) }));
  const conflict = pull.mergeability === 'conflicting' ? (repairOf(CONFLICT_KEY) ?? 'failed') : undefined;
  const work = {
    checks: checks.flatMap(({ check, state }) => (state === 'failed' ? check : [])),
    comments: comments
      .flatMap(({ comment, state }) => (state === 'waiting' ? comment : []))
      .slice(0, MAX_ROUND_COMMENTS),
    hasConflict: conflict === 'failed',
  };
  return { checks, comments, work, isConflictLeft: conflict === 'needs-decision' };
}

/**
 * Whether a check fails on the base. A repair of a check then leaves out the new commits of the base, because they
 * would only add failures.
 */
export function isBaseFailing({ base }: PullRequestState): boolean {
  return base.checks.some(({ state }) => state === 'failed');
}

function commentState(
  comment: Comment,
  facts: PullFacts,
  sent: ReadonlySet<string>,
  bots: readonly string[],
): CommentState {
  const { author, id, isResolved, reply, revision } = comment;
  const recorded = facts.journal.answers[id];
  // The reply counts too, in case the record was lost with its run.
  const answer = recorded ?? reply?.answers.at(-1);
  const outcome = answer?.revision === revision ? answer.outcome : undefined;
  if (isResolved) return outcome === undefined || outcome === 'needs-decision' ? 'resolved' : outcome;
  if (outcome === 'needs-decision' && reply?.hasResponse && !sent.has(id)) return 'resolved';
  if (outcome !== undefined) return outcome;
  if (sent.has(id)) return recorded?.outcome ?? 'repairing';
  if (asksNothing(comment.body, bots)) return 'resolved';
  if (!isTrusted(author, facts)) return 'untrusted';
  return isStuck(facts.journal.tries, countersOf(comment)) ? 'needs-decision' : 'waiting';
}

const MAX_EARLIER_COMMENTS = 10;

/** The latest comments before `comment` in its thread that its agent may read, without those that it is `sent` anyway. */
export function earlierComments(comment: Comment, sent: readonly Comment[], facts: PullFacts): readonly Comment[] {
  const { comments } = facts.pull;
  return comments
    .slice(0, comments.indexOf(comment))
    .filter((one) => one.thread?.id === comment.thread?.id && !sent.includes(one))
    .filter(({ author, isResolved }) => !isResolved && isTrusted(author, facts))
    .slice(-MAX_EARLIER_COMMENTS);
}

/** Whether the words of this author may reach an agent. */
function isTrusted({ kind, login }: Author, { journal, writers }: Pick<PullFacts, 'journal' | 'writers'>): boolean {
  if (kind === 'bot') return journal.bots.some((listed) => botName(listed) === botName(login));
  return kind === 'viewer' || kind === 'writer' || (kind === 'user' && writers.has(login));
}

export function hasWork({ checks, comments, hasConflict }: RoundWork): boolean {
  return hasConflict || checks.length + comments.length > 0;
}

/**
 * Timeouts in poll intervals: how long a new head may have no checks, and how long work waits for the checks that are
 * running.
 */
const TIMEOUTS = { firstCheck: 4, lastCheck: 20 } as const;

/**
 * Whether the work is sent now, or waits for more that could go with it. `headAge`, `workAge`: the poll intervals since the
 * head, and since any work on it, was first seen.
 */
export function isRoundDue(
  { base, mergeability }: PullRequestState,
  { checks, work }: Assessment,
  { headAge, workAge }: Readonly<Record<'headAge' | 'workAge', number>>,
): boolean {
  // A push would take the pull request out of GitHub's merge queue.
  if (!hasWork(work) || mergeability === 'queued') return false;
  // A required workflow may stay pending for ever.
  if (workAge >= TIMEOUTS.lastCheck) return true;
  // No workflow starts on a pull request with conflicts.
  if (work.hasConflict) return !checks.some(({ state }) => state === 'rerunning');
  if (mergeability === 'unknown' || (checks.length === 0 && headAge < TIMEOUTS.firstCheck)) return false;
  const pendingOnBase = new Set(base.checks.filter(({ state }) => state === 'pending').map(({ name }) => name));
  return !work.checks.some(({ name }) => pendingOnBase.has(name)) && !checks.some(({ state }) => isRunning(state));
}

export function isRunning(state: CheckState): boolean {
  return state === 'pending' || state === 'rerunning';
}
