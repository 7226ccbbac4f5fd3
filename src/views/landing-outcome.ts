/** The outcome of a landing, as data. `landing-text.ts` turns it into lines and advice. */

import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { DeliveryRefusal } from '#domain/run/run-result.ts';
import type { ArchivedFiles } from '#domain/task/worktree.ts';
import type { NamedItems } from './item-names.ts';

export type LandingOutcome = LandingFacts & ((Delivery & { readonly tally: Tally }) | Observation);

/**
 * Who lands a result: the run's own host, a host that stands in for it, the machine of the user when it returns to a run that
 * a stand-in has finished, or a user with `land`.
 */
export type LandingActor = 'host' | 'stand-in' | 'returned' | 'user';

/** The facts that every outcome has. */
export interface LandingFacts {
  readonly by: LandingActor;
  readonly run: Pick<RunJson, 'id' | 'into'>;
  /** The items of a backlog, by whose names the lines call them. */
  readonly backlogItems?: NamedItems | undefined;
  /** The result branch. */
  readonly result: string;
  /** The target of this landing, which may differ from the one that the run stores. */
  readonly target: {
    readonly into?: string;
    readonly pullRequest?: { readonly forge?: string; readonly base: string; readonly branch?: string };
    readonly withBase?: boolean | object;
  };
  /** Whether the run has tasks left. `land` refuses it then, and a resume repeats the landing. */
  readonly isUnfinished?: boolean;
  /** The latest part of its backlog that has landed before this landing. */
  readonly landedPart?: RunJson['landedPart'];
  /** The command that starts following, if the run was asked to follow and has not begun. */
  readonly follow: string | undefined;
  /** What the user must know besides the outcome. Some notices come from the log, so they are text. */
  readonly notices: readonly string[];
  /** The notices about remaining archives and branches, which `notices` has too. */
  readonly housekeeping?: readonly string[];
  /** What happened to the git state that all worktrees share. */
  readonly sharedGitState?: readonly string[];
  /** The archives of the ignored files that agents wrote. */
  readonly archived?: readonly (ArchivedFiles & { readonly task: string })[];
  /** The further run in which an agent has reconciled the result with the target, and landed it. */
  readonly reconciled?: Readonly<{ run: string; into: string; setup?: string; isGoalUnchecked: boolean }>;
}

/** The numbers of a run's tasks. `total` leaves out those of the tester, the planner and an abandoned repair. */
export type Tally = Readonly<Record<'merged' | 'reverted' | 'total', number>>;

/** What a landing has done with the merged work. */
export type Delivery = Readonly<
  /** `setup` is the script that the user should run, because dependency files have changed. `earlyHead`: the commit that has landed, if tasks are left. */
  | { kind: 'landed'; into: string; setup?: string; earlyHead?: string }
  | AlreadyLanded
  /** `merged`: the user has merged the pull request of a part, and the result has no further work. */
  | { kind: 'proposed'; url: string; change: 'opened' | 'updated' | 'found' | 'merged'; items?: ItemProposals }
  | { kind: 'blocked'; operation: DeliveryOperation; refusal: Refusal }
  | { kind: 'mismatched'; operation: DeliveryOperation; mismatch: Mismatch; merge: string; agent?: AgentFailure }
  /** The run has no target. `lacked` names the commits that the command `merge` would bring besides the work. */
  | { kind: 'kept'; isComplete: boolean; merge: string; lacked?: string }
  /** The run has a target, but was stopped or cancelled. `hasOpenRepair`: a repair is merged, and may yet be removed. */
  | { kind: 'stopped'; isCancelled: boolean; hasOpenRepair?: true; backlog?: StoppedBacklog }
  | Empty
>;

/**
 * What a landing with `prPerItem` has done. Each of `failures` names some work, and says why it is in no pull request.
 * `isOutage` is true if an outage has caused some of them, and `refused` is present if a refusal has.
 */
type ItemProposals = Readonly<{
  changes: readonly PullChange[];
  failures: readonly string[];
  isOutage?: boolean;
  refused?: DeliveryRefusal;
}>;

export type PullChange = Readonly<{ change: 'closed' | 'opened' | 'updated'; items: readonly string[]; url: string }>;

/** What keeps a run that skips unfinished items from landing a part. `doubt` says why its goal does. */
type StoppedBacklog = Readonly<{ hasWorkToLand: boolean; doubt: string | undefined }>;

/** A result without changes. A `backlog` may have merged nothing, or work that is all undone. */
type Empty = Readonly<{ kind: 'empty'; backlog?: 'undone' | 'unmerged' }>;

type AlreadyLanded = Readonly<{ kind: 'already-landed'; into: string; isRecorded: boolean }>;

/** The operation in which a delivery has failed: moving a branch, preparing a new pull request or an addition to one, or pushing. */
export type DeliveryOperation = 'branch' | 'open' | 'add' | 'push';

/** Why no agent has removed a mismatch: none can be started, or its run did not land. */
export type AgentFailure = Readonly<{ kind: 'unavailable'; reason: string } | { kind: 'failed'; run: string }>;

/** What a landing has found out about a result that it does not deliver, because it is gone or not due. */
export type Observation = Readonly<
  | AlreadyLanded
  | { kind: 'on-other-branch'; branch: string }
  /** `landedOn` is the branch that has since lost the result. */
  | { kind: 'deleted'; landedOn?: string }
  /** Another host has stopped or ended the run, and `record` is what it has logged. */
  | { kind: 'recorded'; record: RunJson['result']; hasEnded: boolean; isFollowed: boolean }
  | Empty
>;

/** Why a result does not land. */
export type Blocker = Mismatch | Refusal;

/** A result that does not work together with the commit `target` of the branch `into`. An agent can fix that. */
export type Mismatch = Readonly<
  | { kind: 'conflict'; into: string; target: string; files: readonly string[] }
  | { kind: 'incompatible'; into: string; target: string; check: TaskSpec; reason: string; output: string }
>;

/** A reason not to land that no agent can remove. `reason` is the text of git, the forge or a failed check. */
export type Refusal = Readonly<
  | { kind: 'interrupted'; reason?: string }
  /** `isOutage`: a remote or the forge was unavailable, so the same request may succeed later. `refused`: it has said no. */
  | { kind: 'error'; reason: string; isOutage?: boolean; refused?: DeliveryRefusal }
  | { kind: 'files-in-the-way' | 'target-busy' | 'other-login' | 'result-fails'; reason: string }
  | { kind: 'cancelled' }
  | { kind: 'goal-open'; goal: RunJson['goal'] }
  | { kind: 'goal-outdated'; checked: string }
  | { kind: 'left-to-starter'; starter: string | undefined }
  | { kind: 'task-open'; task: string; state: string; merge: string }
  | { kind: 'target-fails'; into: string; reason: string; merge: string }
  | { kind: 'target-deleted'; into: string; current?: string }
  | { kind: 'kept-moving'; rounds: number }
  | { kind: 'result-rewritten'; head: string }
  | { kind: 'pull-branch-lost'; branch: string; remote: string; how: 'deleted' | 'rewritten' }
  | { kind: 'pull-branch-moved'; mismatch: Mismatch }
  | { kind: 'undoes-merged'; task: string }
  /** `reasons` has a clause for each item of the run `run` whose issue is closed, or someone else's, by its id. */
  | { kind: 'held-back'; run: string; reasons: ReadonlyMap<string, string> }
  | { kind: 'base-discarded'; commits: string }
  | { kind: 'base-removed'; base: string }
  | { kind: 'landed-without-base'; branch: string | undefined }
  | BaseRefusal
  | MissingRevert
>;

/** The refusal to deliver `work`, which names tasks and items, because another run reverts it. */
export interface MissingRevert {
  readonly kind: 'revert-missing';
  readonly work: readonly string[];
  readonly revert: Readonly<{ run: string; hasEnded: boolean; isDelivered: boolean }>;
  /** Present if the result has commits that the revert's run lacks: the commit below those. */
  readonly ownBase: string | undefined;
}

/** The refusal to land work without the commits that it builds on and the target lacks, which `commits` names. */
export interface BaseRefusal {
  readonly kind: 'base-needed';
  readonly commits: string;
  readonly cause: Readonly<
    | { kind: 'history-changed' | 'entangled' }
    | { kind: 'conflict'; files: readonly string[] }
    | { kind: 'failed'; reason: string }
  >;
  /** Whether the user has amended or dropped one of the commits. */
  readonly isDiscarded: boolean;
  /** The branch on which the run started, unless that is the target. */
  readonly otherBranch: string | undefined;
  /** The command that applies the work by hand, if it can be separated. */
  readonly cherryPick: string | undefined;
}

export function isMismatch(outcome: { readonly kind: string } | undefined): outcome is Mismatch {
  return outcome?.kind === 'conflict' || outcome?.kind === 'incompatible';
}
