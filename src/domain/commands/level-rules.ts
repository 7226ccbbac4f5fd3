/**
 * The rules of the state machine that depend on the level of the log.
 *
 * Every outcome enters the state hash, including the wording of a refusal. An entry must therefore have the same outcome
 * each time it is replayed, so a release that changes one adds a rule here, and keeps the former outcome for lower levels.
 */

/** The first level of each rule, in ascending order. */
export const RULE_LEVELS = {
  /** A late copy of a refused or forgotten command of a session is never applied. */
  exactlyOnce: 5,
  /** A task keeps its earlier attempts. */
  attemptHistory: 5,
  /** `retry` ends the pause after a failure. */
  retryEndsPause: 5,
  /** A submission can replace the tasks of an abandoned one. */
  replaceAbandonedTasks: 5,

  /** A task belongs to the run that its id names, which must accept tasks and contain its dependencies. */
  tasksInRuns: 6,
  /** A task in a worktree can be completed only if its work was verified and merged. */
  completeOnlyDelivered: 6,
  /** An attempt in a worktree has stages, and begins with `setup`. */
  attemptStages: 6,
  /** The delivery of a message is recorded, and `comment` answers when it is due. */
  messageDelivery: 6,
  /** Ready tasks are ordered by the longest chain of tasks that wait for them. */
  longestChainFirst: 6,
  /** The refusal of a claim names the capabilities that the claimant lacks. */
  nameMissingCapabilities: 6,

  /** A task leaves a worker that is on hold or has failed it, if another worker can take it. */
  handover: 8,
  /** The reason of a task that a hold has returned names the paused account. */
  namePausedAccount: 8,
  /** A site that fails several tasks in a row stands aside, until it completes one. */
  standAside: 8,
  /** The account that a reviewer or a role names is that of one machine, and a hold on it keeps only its workers away. */
  accountsPerMachine: 8,
  /** An instance stays excluded from a run when it registers again, until the run lets all helpers try again. */
  lastingExclusions: 8,
  /** An instance that is excluded from a run cannot take its merge queue. */
  queueRefusesExcluded: 8,
  /** The merge queue of a shared run records on which machines its checks have passed and failed. */
  checksPerMachine: 8,
  /** A failed attempt that has checked the finished work of a task without a reviewer ends its pending review. */
  failureEndsPendingReview: 8,
  /** New work from `revise` withdraws the approval of a commit, which would otherwise land in its place. */
  revisionWithdrawsApproval: 8,

  /** The delivery of a message withdraws the approval of a commit. */
  messageWithdrawsApproval: 9,
  /** A site whose account has no credit stands aside after one failure. */
  standAsideWithoutCredit: 9,
  /** A task whose model call has failed for good does not wait for the login of another client. */
  failedCallIsTried: 9,
  /** The account of a reviewer or a role has the short name of its executor, not its command line. */
  shortAccountNames: 9,
  /** A run keeps its incidents, such as outages and holds. */
  incidents: 9,

  /** A note has a `kind`. */
  noteKinds: 10,
  /** The failure of a worker that states no cause has the `cause` null. */
  statedCauses: 10,
  /** Changed work at a gate gets a new version, so that a decision on the former work is refused. */
  revisionChangesVersion: 10,
  /** A reviewer's last request for changes goes to the planner. */
  replanUnresolvedReview: 10,

  /** The log keeps what agents say about findings, and gives each finding its id. */
  loggedFindings: 11,
  /** A repair that breaks something is corrected, or else removed. */
  correctRepairs: 11,
  /** The report of every check is abandoned with its repair, not only that of a single area. */
  abandonAllChecks: 11,
  /** A conversation outlives a failure, a cancellation and new settings. */
  lastingConversations: 11,

  /** A result that meets its criteria gets one repair, and no correction. */
  oneRepair: 12,
  /** The damage of a repair is measured by what its testers attribute to it, and by its severity. */
  damageBySeverity: 12,
  /** A repair stays despite its damage if it has cured a more severe finding. */
  cureOutweighsDamage: 12,
  /** The higher severity counts when two testers have reproduced a finding. */
  higherSeverityCounts: 12,
  /** Two findings that deserve no repair do not deserve one when they are merged as duplicates. */
  duplicatesKeepKind: 12,

  /** The label of a concern may end with `security`. */
  securityLabel: 14,
  /** A finding is about the items that its agent or its summary names. */
  findingsNameItems: 14,
  /** No check is due for a backlog whose work is all undone and that has no claim left. */
  noCheckOfUndoneWork: 14,
  /** A run keeps its pull request and the commit in it as its `proposal`. */
  keepProposal: 14,

  /** Raising the log to this level or a higher one returns all tasks, releases all merge queues and drops all instances. */
  raiseEndsLeases: 15,
  /** A resume gives no new rounds to a verdict that waits for the user. */
  waitingVerdictKeepsRounds: 15,
  /** Tasks with `sandbox: off` do not share the checks of confined tasks. */
  separateUnconfinedChecks: 15,
  /** The refusal of an ended lease says why its task was returned, and that it can be claimed again. */
  suggestNewClaim: 15,
  /** A `low` finding never counts for or against a repair, even as a risk to security or a request for changes. */
  lowNeverCounts: 15,
  /** The log keeps which defects the planner of a repair has found to be changes of behavior. */
  plannerFindings: 15,
  /** A task keeps why its change was not divided into items, and a removal keeps what has cancelled it. */
  itemFacts: 15,
} as const;

/**
 * Whether a rule applies to a log. Code outside the state machine shares some of its functions, and gives them no level:
 * then every rule applies.
 */
export function applies(rule: keyof typeof RULE_LEVELS, { level }: { readonly level: number | undefined }): boolean {
  return level === undefined || level >= RULE_LEVELS[rule];
}
