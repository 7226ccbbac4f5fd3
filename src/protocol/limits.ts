/** All limits of the system, each with its unit and reason. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** One command. Fits a task with its environment and output; a model's transcript does not belong in the log. */
export const MAX_COMMAND_BYTES = 1 * MIB;

/** Entries in one append message: a follower writes them at once, and all are sent again after a loss. */
export const MAX_APPEND_BYTES = 512 * KIB;

/** Unacknowledged appends to one follower. Deeper pipelines only queue in the peer (hashicorp/raft 541). */
export const MAX_INFLIGHT_APPENDS = 64;
export const MAX_INFLIGHT_BYTES = 8 * MIB;

/** Uncommitted entries of a leader. Beyond that it answers BUSY. */
export const MAX_UNCOMMITTED_BYTES = 64 * MIB;

/** Read requests waiting for one heartbeat round. */
export const MAX_PENDING_READS = 10_000;

/** One WebSocket frame of a peer or client. */
export const MAX_FRAME_BYTES = 16 * MIB;

/** Unsent bytes on one link. Beyond that the link is closed, so that a slow peer cannot fill memory. */
export const MAX_LINK_BUFFERED_BYTES = 32 * MIB;

/** One WAL segment; the next one starts after it. */
export const MAX_SEGMENT_BYTES = 64 * MIB;

/**
 * Free disk space that is kept for work in progress; with less, new commands are refused. Equals the uncommitted
 * entries that are allowed. On disks under 1.25 GiB it is a twentieth.
 */
export const DISK_RESERVE_BYTES = 64 * MIB;

/** A longer sync never completes: the node stops, and the others continue. */
export const MAX_SYNC_MS = 60_000;

/** Entries applied in one turn of the event loop: some 20 ms, a fraction of a heartbeat. */
export const MAX_APPLIED_AT_ONCE = 1_000;

/**
 * A node takes a snapshot after applying this much since the last one, or half of that snapshot's size if that is
 * more. The entries after the last snapshot are applied again at startup, which takes a third of a second for this
 * amount.
 */
export const SNAPSHOT_EVERY_BYTES = 4 * MIB;
export const SNAPSHOT_EVERY_ENTRIES = 10_000;

/**
 * A snapshot that is due again within this time waits until the log has grown by this factor more. What was applied in a few
 * seconds is applied again in less.
 */
export const SNAPSHOT_INTERVAL_MS = 5_000;
export const SNAPSHOT_BUSY_FACTOR = 4;

/** Entries kept in the log behind a snapshot, for followers that were away for seconds. All are read at startup. */
export const SNAPSHOT_TAIL_BYTES = 8 * MIB;
export const SNAPSHOT_TAIL_ENTRIES = 20_000;

/** Snapshot data that is serialized in one turn of the event loop. */
export const MAX_SNAPSHOT_PIECE_BYTES = 256 * KIB;

/** Snapshot data in one message. One message is sent at a time, so that heartbeats never queue behind several. */
export const MAX_SNAPSHOT_CHUNK_BYTES = 256 * KIB;

/** Client commands on one node whose outcome is still unknown. */
export const MAX_PENDING_PROPOSALS = 100_000;
export const MAX_PENDING_PROPOSAL_BYTES = 128 * MIB;

/** Reads on one node that wait for their read index. */
export const MAX_WAITING_READS = 100_000;

/** Suggested delay before a request that was refused for lack of capacity is repeated. */
export const BUSY_RETRY_AFTER_MS = 100;

// The task machine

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

/** The attachments of one task or goal, as quoted in a prompt: some 25,000 tokens. */
export const MAX_ATTACHMENT_BYTES = 100 * KIB;

/** The criteria of a goal, and likewise its assumptions. */
export const MAX_CRITERIA = 50;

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

/** Attempts of one task before its latest; the oldest are dropped first. */
export const MAX_EARLIER_ATTEMPTS = 50;

/** Executor state kept in the log. Larger state is stored as a blob. */
export const MAX_TURN_STATE_BYTES = 16 * KIB;

/** Executor state of all open tasks, which every snapshot contains. Beyond that new state is stored as blobs. */
export const MAX_KEPT_STATE_BYTES = 64 * MIB;

/** One blob; it is sent in a single frame. */
export const MAX_BLOB_BYTES = 8 * MIB;

/** Blobs referenced by open tasks, and all blobs stored on one node, including unreferenced ones. */
export const MAX_NAMED_BLOB_BYTES = 512 * MIB;
export const MAX_STORED_BLOB_BYTES = 1024 * MIB;

/** Turns of one attempt; tokens and millionths of a dollar: well within the exact range of a double. */
export const MAX_TURNS = 10_000;
export const MAX_USAGE = 10 ** 12;

/** One progress message of an executor; longer ones lose their beginning. */
export const MAX_PROGRESS_CHARS = 4 * KIB;

/** Transcripts: of one entry, one attempt, all attempts of a task, and a state directory. Files bound the time to prune. */
export const MAX_TRANSCRIPT_ENTRY_CHARS = 64 * KIB;
export const MAX_ATTEMPT_TRANSCRIPT_BYTES = 8 * MIB;
export const MAX_TASK_TRANSCRIPT_BYTES = 32 * MIB;
export const MAX_ALL_TRANSCRIPT_BYTES = 512 * MIB;
export const MAX_TRANSCRIPT_FILES = 10_000;
export const TRANSCRIPT_PRUNE_INTERVAL_MS = 60_000;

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
/** Checks, and comments, of a pull request that can be followed. The journal then fits into one command. */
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
/** How long other work waits while a task repairs a conflict. Part of log level 7. */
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

/** Records in the audit log, each under 1 KiB; the oldest are dropped first. */
export const MAX_AUDIT_RECORDS = 2_000;
/** A node writes one audit record per subject and kind in this time, and counts repetitions. */
export const AUDIT_WINDOW_MS = 60_000;
/** Subjects and kinds that a node distinguishes at a time; further ones are counted as "others". */
export const MAX_AUDIT_TALLIES = 32;
/** Audit records in one command. */
export const MAX_AUDIT_BATCH = 16;

/** Terms whose votes are remembered for comparison: more elections than happen between two comparisons. */
export const MAX_BALLOT_TERMS = 64;
/** Interval between comparisons of the votes that members have seen. */
export const BALLOT_COMPARISON_MS = 60_000;

/** Shared documents outside the log; every instance keeps all of them in memory and on disk. */
export const MAX_CRDT_DOCUMENTS = 1_000;

/** Documents after merging instances that were separated; further ones are ignored. */
export const MAX_CRDT_MERGED_DOCUMENTS = 2 * MAX_CRDT_DOCUMENTS;

/** One document in Yjs's encoding. It is rewritten and compared as a whole, in some 20 ms. */
export const MAX_CRDT_DOCUMENT_BYTES = 2 * MIB;

/** One document after merging separated instances; larger updates are ignored. */
export const MAX_CRDT_MERGED_BYTES = 8 * MIB;

/** Size and nesting depth of one value in a document; the Yjs parser recurses. */
export const MAX_CRDT_VALUE_CHARS = 16 * KIB;
export const MAX_CRDT_VALUE_DEPTH = 16;

/** Elements of one set or list, since removing an element searches the whole set; and characters of one text. */
export const MAX_CRDT_ELEMENTS = 20_000;
export const MAX_CRDT_TEXT_CHARS = 512 * KIB;

/** Fields of one document, length of their names, and nesting depth of or-maps. */
export const MAX_CRDT_FIELDS = 1_000;
export const MAX_CRDT_NAME_CHARS = 128;
export const MAX_CRDT_DEPTH = 4;

/** Operations in one request. */
export const MAX_CRDT_OPERATIONS = 1_000;

/** Updates in one frame between instances: small enough to arrive within a request timeout on a slow line. */
export const MAX_CRDT_FRAME_BYTES = 1 * MIB;

/** Document state in one checkpoint record in the log; fits a record with Base64 and metadata. */
export const MAX_CRDT_CHECKPOINT_BYTES = 372 * KIB;

/** Client requests that wait for a document to change. */
export const MAX_CRDT_WATCHERS = 256;

/** Notes on the swarm's blackboard; a new one replaces the oldest. */
export const MAX_BLACKBOARD_NOTES = 200;

/** Reservations, and patterns of one. Every new reservation is compared with all others. */
export const MAX_RESERVATIONS = 1_000;
export const MAX_PATTERNS = 32;
export const MAX_PATTERN_CHARS = 256;

/** One agent file; the largest found in public repositories is under 100 KiB. Larger files are refused unread. */
export const MAX_AGENT_FILE_BYTES = 512 * KIB;

/** Frontmatter including hook scripts; the largest found in public repositories has 3,850 characters. */
export const MAX_FRONTMATTER_CHARS = 64 * KIB;

/**
 * Tokens (words, indicators, line breaks) of one frontmatter. Parsing takes up to 5 µs each, and a process that also
 * runs a voter must not block its event loop for 50 ms. The largest frontmatter found in public repositories has 645.
 */
export const MAX_FRONTMATTER_TOKENS = 6_000;
/** Limits over all attempts to parse one frontmatter, which is parsed again after a repair. */
export const MAX_FRONTMATTER_CHARS_READ = 2 * MAX_FRONTMATTER_CHARS;
export const MAX_FRONTMATTER_TOKENS_READ = 8_000;

/** Keys of one frontmatter on all levels. */
export const MAX_FRONTMATTER_KEYS = 500;

/** Nesting depth of lists and maps; `yaml` recurses and runs out of stack at about 800. */
export const MAX_FRONTMATTER_DEPTH = 100;

/** Consecutive blank lines in frontmatter: gray-matter's comment pattern is quadratic in them. */
export const MAX_FRONTMATTER_BLANK_LINES = 100;

/** Lines of a file that is indented as a whole; each is unindented, and mapped back for diagnostics. */
export const MAX_INDENTED_LINES = 10_000;

/** Agent files, folder entries and folder depth of one scan, so that a link to `/` ends. */
export const MAX_AGENT_FILES = 2_000;
export const MAX_SCAN_ENTRIES = 20_000;
export const MAX_SCAN_DEPTH = 16;

/** The first frame of a link, from a sender that is not authenticated yet. */
export const MAX_HELLO_BYTES = 4 * KIB;

/** Time from the TCP connection to an accepted hello. A healthy loopback peer needs some milliseconds. */
export const HELLO_DEADLINE_MS = 5_000;

/**
 * Connections without a valid hello at one time; unauthenticated clients can occupy no more, at some 20 KiB each.
 * Beyond that the oldest are closed. Fifty instances that start at once need 49 on each port, for milliseconds.
 */
export const MAX_PENDING_CONNECTIONS = 512;
/** The same for one remote address. Does not apply to loopback, which all processes of a machine share. */
export const MAX_PENDING_CONNECTIONS_PER_ADDRESS = 64;

/** Clients of one node: all agents, terminals and dashboards of a large swarm. */
export const MAX_CLIENT_LINKS = 1_024;

/** All connections of one port; further ones are not accepted. */
export const MAX_CONNECTIONS = 4_096;
/** The same for one remote address: a host with 50 instances has 50 links to a node, and its clients. */
export const MAX_CONNECTIONS_PER_ADDRESS = 256;

/**
 * Requests and upgrades of one remote address: burst, and rate per second. A host whose 50 instances start at once
 * dials an unavailable node six times each in the first second, then once a second.
 */
export const MAX_REQUEST_BURST = 500;
export const MAX_REQUESTS_PER_SECOND = 100;

/**
 * The same on loopback, shared by all instances, hooks, commands and dashboards of a machine. 50 starting instances
 * make 300 attempts on a port, and 50 sessions with ten hooks a second each 500 a second. Beyond that refusing only
 * has to cost less than serving.
 */
export const MAX_LOOPBACK_REQUEST_BURST = 5_000;
export const MAX_LOOPBACK_REQUESTS_PER_SECOND = 1_000;

/**
 * Refused hellos (missing or wrong secret, or none at all) of one remote address: burst, and rate per second. Enough
 * for a person who copied the wrong token, too few to guess one.
 */
export const MAX_REFUSED_HELLO_BURST = 20;
export const MAX_REFUSED_HELLOS_PER_SECOND = 0.2;

/** Addresses with remembered request counts; the one idle longest is dropped. */
export const MAX_REMEMBERED_ADDRESSES = 4_096;

/**
 * Ban of a member that violates the protocol, from the second violation on. It doubles each time, and is forgotten
 * after ten minutes without a violation.
 */
export const FIRST_BAN_MS = 1_000;
export const MAX_BAN_MS = 60_000;
export const BAN_FORGOTTEN_AFTER_MS = 600_000;

/**
 * How far one message may raise the term, and how often a member may raise it per minute. An election takes at least
 * tens of milliseconds and needs a majority's pre-votes. Without a limit a single forged message could use up all
 * terms.
 */
export const MAX_TERM_JUMP = 10 ** 9;
export const MAX_TERM_RAISES_PER_MINUTE = 120;
/** Messages of past terms from one member per minute; more than can queue in its sockets during a pause. */
export const MAX_STALE_MESSAGES_PER_MINUTE = 20_000;

/**
 * Lifetime of member certificates. They are renewed with a third of it left, so the default leaves a month to notice
 * that renewal fails. A member that is away for longer than the lifetime has to join again.
 */
export const DEFAULT_CERTIFICATE_DAYS = 90;
export const MIN_CERTIFICATE_DAYS = 1;
export const MAX_CERTIFICATE_DAYS = 365;

/**
 * Certificates of former members and expired join tokens that the log keeps for inspection: some 2 KiB each, in every
 * snapshot. Each session of a person is a member for a while.
 */
export const MAX_FORMER_CERTIFICATES = 1_000;
export const MAX_SPENT_TOKENS = 1_000;

/** Ping interval on every link. After three unanswered pings the link is closed; TCP alone would take minutes. */
export const KEEP_ALIVE_INTERVAL_MS = 10_000;

/** A task file is read as a whole, and its values go to the log. */
export const MAX_TASK_FILE_BYTES = 4 * MIB;

/** A list of work to import is read as a whole: exports of issue trackers contain all comments. */
export const MAX_IMPORT_BYTES = 64 * MIB;

/** A Markdown file to import: twice the largest task file, which has to hold the text of its open items. */
export const MAX_CHECKLIST_BYTES = 8 * MIB;

/** Task Master's `tasks.json` with all of its tags. It is parsed as one JSON value. */
export const MAX_TASK_MASTER_BYTES = 32 * MIB;

/** Nesting depth of the JSON of an issue tracker. */
export const MAX_IMPORT_JSON_DEPTH = 100;

/** Values in Task Master's `tasks.json`, which bound the memory to parse it. Real files have about 10,000 per MiB. */
export const MAX_IMPORT_JSON_VALUES = 1_000_000;

/** One issue of a beads export with all of its comments. Bounds the memory to parse a line. */
export const MAX_BEADS_LINE_CHARS = 4 * MIB;

/** A settings file of beads or Task Master. */
export const MAX_TRACKER_SETTINGS_BYTES = MIB;

/** Dependencies of all tasks of one import. Two consecutive groups of parallel items need the product of their sizes. */
export const MAX_IMPORT_DEPENDENCIES = 50_000;

/** Items of one source, including those that are done. */
export const MAX_IMPORT_ITEMS = 100_000;

/** Levels of parents above an item of an issue tracker. An item inherits the blockers of all of them. */
export const MAX_IMPORT_DEPTH = 100;

/** Bounds the time to parse a Markdown checklist, and allows 25 lines for each task of the largest submission. */
export const MAX_CHECKLIST_LINES = 50_000;
export const MAX_CHECKLIST_CHARS = 8 * MIB;

/** Columns before a list marker. The parser's work for each line grows with the number of lists around it. */
export const MAX_CHECKLIST_INDENT = 100;

/** That indentation, summed over all lines in lists: 10 columns for each line of the longest file. */
export const MAX_CHECKLIST_NESTING = 500_000;

/** Nesting depth of a task file; a list in a task is at 4. The YAML composer recurses. */
export const MAX_TASK_FILE_DEPTH = 32;

/**
 * Reported problems of one task file. Each may be compared with the ids of all tasks, and people read the first few.
 */
export const MAX_TASK_FILE_PROBLEMS = 50;

/** Timeout of one attempt. Longer than any single piece of work, and within the range of timers. */
export const MAX_TIMEOUT_MS = 7 * 24 * 60 * 60 * 1000;
export const DEFAULT_TASK_TIMEOUT_MS = 60 * 60 * 1000;
/** How long an agent whose client streams events may show no progress. */
export const DEFAULT_STALL_MS = 600_000;

/** A larger file of a task needs approval. Several times a large lock file, and far below the 100 MiB that GitHub accepts. */
export const DEFAULT_MAX_FILE_BYTES = 10 * MIB;

/** Instances of a swarm on one machine: each is a process with a port, a log and some 60 MiB of memory. */
export const MAX_LOCAL_INSTANCES = 64;

/** Instances of a new swarm: the smallest number that tolerates a failure. */
export const DEFAULT_INSTANCES = 3;

/** Days for which the archive of an agent's ignored files is kept. */
export const ARCHIVE_DAYS = 90;
/** A larger archive is nearly always build output, and is kept for `LARGE_ARCHIVE_DAYS`. */
export const LARGE_ARCHIVE_BYTES = 100_000_000;
export const LARGE_ARCHIVE_DAYS = 7;
/** Paths of one archive that the log records. */
export const MAX_ARCHIVED_PATHS = 20;
