/** Limits of what the state machine accepts and keeps: tasks, runs, instances and records. */
import { KIB, MIB } from './units.ts';

export const MAX_TASKS_PER_SUBMISSION = 2_000;

/** Unfinished tasks. Further submissions are refused. */
export const MAX_LIVE_TASKS = 100_000;

/** Finished tasks that are kept for display; the oldest are dropped first. */
export const MAX_FINISHED_TASKS = 10_000;

/** Output and notes of finished tasks in total: ten thousand complete outputs would exceed the heap. */
export const MAX_HISTORY_CHARS = 256 * MIB;

/** Longer chains of dependents count as equal in the order of ready tasks, which bounds the cost of a submission. */
export const MAX_CHAIN_LENGTH = 32;

export const MAX_DEPENDENCIES = 1_000;
export const MAX_CAPABILITIES = 100;
export const MAX_ENV_VARIABLES = 64;
export const MAX_ENV_CHARS = 8 * KIB;

/** The prompt or shell script of one task. */
export const MAX_WORK_CHARS = 256 * KIB;

/** The goal of a plan, which each of its tasks stores. */
export const MAX_GOAL_CHARS = 16_000;

/** One GitHub issue with its comments, as the goal quotes it. */
export const MAX_ISSUE_BYTES = 64 * KIB;

/** All GitHub issues of a plan, as the goal quotes them. */
export const MAX_BACKLOG_BYTES = 512 * KIB;

/** The specification of a run: the largest file that `plan` reads, with room for the user's answers and revisions. */
export const MAX_SPECIFICATION_CHARS = 288 * KIB;

/**
 * The size limit of a specification with more than `MAX_SPECIFICATION_CHARS`, in bytes of UTF-8. It
 * leaves room for the rest of the command that starts the run.
 */
export const MAX_LARGE_SPECIFICATION_BYTES = MAX_SPECIFICATION_CHARS + MAX_BACKLOG_BYTES;

/** The attachments of one task or goal, as quoted in a prompt: some 25,000 tokens. */
export const MAX_ATTACHMENT_BYTES = 100 * KIB;

/** The criteria of a goal that are no items, and likewise its assumptions. */
export const MAX_CRITERIA = 50;

/** The items of a backlog. */
export const MAX_ITEMS = 100;

/** One criterion, assumption or concern, or the evidence for one criterion. */
export const MAX_STATEMENT_CHARS = 2 * KIB;

/** How often the planner turns unmet criteria into tasks before a user must decide. */
export const MAX_GOAL_ROUNDS = 3;

/** Paths and globs that one task expects to change. */
export const MAX_TASK_FILES = 64;

/** Titles, reasons and other single lines for people. */
export const MAX_LINE_CHARS = 500;

/** Output of an attempt, and of each stream of a hook. Runners keep the end of longer output, the log its start. */
export const MAX_OUTPUT_CHARS = 64 * KIB;
export const MAX_HOOK_RECORDS = 8;

/** Notes of one task; the oldest are dropped first. */
export const MAX_NOTES = 50;
export const MAX_NOTE_CHARS = 4 * KIB;
/** The messages of users that the agent of one task has not received, and their total length. */
export const MAX_UNDELIVERED_MESSAGES = 20;
export const MAX_UNDELIVERED_CHARS = 16 * KIB;

/** Entries in each list of a task's evidence, such as findings, failing tests and approvals. */
export const MAX_EVIDENCE_ITEMS = 20;
export const MAX_REVIEW_COMMENT_CHARS = 2 * KIB;

/** New findings in one answer of an agent; the most severe are kept. */
export const MAX_NEW_FINDINGS = 60;

/** What the agents of one task say about findings, in all its attempts; further reports are dropped. */
export const MAX_FINDING_REPORTS = 2_000;

/** Attempts of one task before its latest; the oldest are dropped first. */
export const MAX_EARLIER_ATTEMPTS = 50;

/** Executor state kept in the log. Larger state is stored as a blob. */
export const MAX_TURN_STATE_BYTES = 16 * KIB;

/** Executor state of all tasks, which every snapshot contains. Beyond that new state is stored as blobs. */
export const MAX_KEPT_STATE_BYTES = 64 * MIB;

/** One blob; it is sent in a single frame. */
export const MAX_BLOB_BYTES = 8 * MIB;

/** Blobs referenced by tasks, and all blobs stored on one node, including unreferenced ones. */
export const MAX_NAMED_BLOB_BYTES = 512 * MIB;
export const MAX_STORED_BLOB_BYTES = 1024 * MIB;

/** Turns of one attempt; tokens and millionths of a dollar: well within the exact range of a double. */
export const MAX_TURNS = 10_000;
export const MAX_USAGE = 10 ** 12;

/** One progress message of an executor; longer ones lose their beginning. */
export const MAX_PROGRESS_CHARS = 4 * KIB;

/** Voters chosen by the quorum manager: seven tolerate three failures, and each decision waits for four. */
export const MAX_VOTERS = 7;

export const MAX_INSTANCES = 2_000;
export const MAX_CAPACITY = 1_000;

/** Items of one assign or renew command, so that it does not delay the commands after it. */
export const MAX_BATCH = 1_000;

/** Client sessions; the one idle longest is dropped. */
export const MAX_SESSIONS = 4_096;

/** Unacknowledged results of one session. Further commands are refused until the client acknowledges them. */
export const MAX_SESSION_RESULTS = 1_024;

/** Remembered idempotency keys, answered claims and closed sessions; the oldest are dropped first. */
export const MAX_REMEMBERED = 10_000;

/** Concurrent `verify` commands of one swarm. More than there can be local instances would have no effect. */
export const MAX_VERIFY_JOBS = 64;

/** Runs that have not finished or been cancelled. They are never dropped. */
export const MAX_UNFINISHED_RUNS = 1_000;

/** The history of ended runs, which every worker of a new run has to load. The runs that ended first are dropped. */
export const MAX_ENDED_RUNS = 200;
export const MAX_ENDED_RUN_TASKS = 5_000;
export const MAX_ENDED_RUN_CHARS = 16 * MIB;

/** The settings of a run's workers, as JSON. */
export const MAX_RUN_SETTINGS_CHARS = 768 * KIB;

/** Checks, and comments, that the status of a followed pull request lists. The others are only counted. */
export const MAX_FOLLOW_ITEMS = 50;
/** The largest number of checks, and of comments, on a followed pull request. Its journal must fit into one command. */
export const MAX_PULL_REQUEST_ITEMS = 2_000;
export const MAX_FOLLOW_JOURNAL_CHARS = 512 * KIB;

/** Lost workers before a task is parked, since the task itself may be crashing them. */
export const MAX_LOSSES = 5;

/** Attempts of a task without `retries`. */
export const DEFAULT_ATTEMPTS = 3;
export const MAX_ATTEMPTS = 100;

/** Interval between comparisons of the members' state hashes. */
export const DEFAULT_VERIFY_MS = 60_000;

export const DEFAULT_LEASE_MS = 5 * 60 * 1000;
/** A holder of a merge queue that is killed delays its merges for at most this long. */
export const MAX_QUEUE_LEASE_MS = 30 * 1000;
/** Notices that a merge queue keeps for the user. */
export const MAX_QUEUE_NOTICES = 20;
/** Tasks that are verified and merged together. */
export const MAX_MERGE_BATCH = 100;
/** Changed paths that a request to be merged names. Overlaps in further paths go unnoticed. */
export const MAX_REQUEST_FILES = 200;
/** How long other work waits while a task repairs a conflict. The state machine uses it, so a change needs a new level. */
export const REPAIR_TURN_MS = 10 * 60 * 1000;
/** Commits that one restack of a result replaces. A longer result gets a merge commit instead. */
export const MAX_REWRITES = 2_000;
export const MIN_LEASE_MS = 100;
export const MAX_LEASE_MS = 7 * 24 * 60 * 60 * 1000;

/** Delay before the second attempt; it doubles after each failure up to the cap. */
export const RETRY_BASE_MS = 500;
export const RETRY_CAP_MS = 60_000;

/** Records that plugins keep in the log; every snapshot contains all of them. */
export const MAX_RECORDS = 20_000;
export const MAX_RECORD_CHARS = 512 * KIB;
export const MAX_ALL_RECORD_CHARS = 64 * MIB;
export const MAX_RECORD_WRITES = 64;

/** Reservations, and patterns of one. Every new reservation is compared with all others. */
export const MAX_RESERVATIONS = 1_000;
export const MAX_PATTERNS = 32;
export const MAX_PATTERN_CHARS = 256;

/** Timeout of one attempt. Longer than any single piece of work, and within the range of timers. */
export const MAX_TIMEOUT_MS = 7 * 24 * 60 * 60 * 1000;
export const DEFAULT_TASK_TIMEOUT_MS = 60 * 60 * 1000;
/** The total time up to which the coder of a task without a `timeout` gets overtime: one night. */
export const MAX_WORKED_MS = 8 * 60 * 60 * 1000;
/** The time for one review of a task without a `timeout`. */
export const DEFAULT_REVIEW_TIMEOUT_MS = 30 * 60 * 1000;
/** The turn limit of the executor `claude` for a task without its own. A small task that reaches it is probably looping. */
export const DEFAULT_MAX_TURNS = 100;
/** How long an agent whose client streams events may show no progress. */
export const DEFAULT_STALL_MS = 600_000;

/** A larger file of a task needs approval. Several times a large lock file, and far below the 100 MiB that GitHub accepts. */
export const DEFAULT_MAX_FILE_BYTES = 10 * MIB;
