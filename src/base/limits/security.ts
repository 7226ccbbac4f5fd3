/** Limits of the audit log and of certificates. */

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
