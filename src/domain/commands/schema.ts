import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import {
  MAX_ATTEMPTS,
  MAX_BATCH,
  MAX_BLOB_BYTES,
  MAX_CAPABILITIES,
  MAX_CAPACITY,
  MAX_DEPENDENCIES,
  MAX_ENV_CHARS,
  MAX_ENV_VARIABLES,
  MAX_EVIDENCE_ITEMS,
  MAX_GOAL_CHARS,
  MAX_ITEMS,
  MAX_LEASE_MS,
  MAX_LIVE_TASKS,
  MAX_MERGE_BATCH,
  MAX_NOTE_CHARS,
  MAX_PATTERNS,
  MAX_PROGRESS_CHARS,
  MAX_RECORD_CHARS,
  MAX_RECORD_WRITES,
  MAX_REWRITES,
  MAX_RUN_SETTINGS_CHARS,
  MAX_STATEMENT_CHARS,
  MAX_TASK_FILES,
  MAX_TASKS_PER_SUBMISSION,
  MAX_TIMEOUT_MS,
  MAX_TURN_STATE_BYTES,
  MAX_TURNS,
  MAX_UNFINISHED_RUNS,
  MAX_WORK_CHARS,
  MIN_LEASE_MS,
} from '#base/limits/tasks.ts';
import { MAX_DIGEST_ROWS } from '../goal/digest.ts';
import { ISSUE_CAUSES } from '../item/issue-reading.ts';
import { DELIVERY_REFUSALS } from '../run/run-result.ts';
import { GRANT_SCOPES, MAX_DENIALS, MAX_GRANTED_CHARS } from '../task/denial.ts';
import { isDirectoryPath } from '../task/directory.ts';
import {
  isSandboxHost,
  MAX_SANDBOX_HOSTS,
  MAX_SANDBOX_PATHS,
  SANDBOX_HOST_RULE,
  SANDBOX_MODES,
  SANDBOX_PATH,
  SANDBOX_PATH_RULE,
} from '../task/sandbox.ts';
import { bareId } from '../task/task-id.ts';
import { PRIORITIES, type TaskCommand } from './command.ts';
import { objectId as commitId, failureCause, pattern, reviewSpec, runGoal, taskRole } from './evidence-schema.ts';
import {
  amount,
  attemptResult,
  count,
  fenced,
  id,
  index,
  key,
  line,
  output,
  taskId,
  usageSchema,
} from './field-schema.ts';
import { followRecord } from './follow-schema.ts';
import { LATEST_LEVEL } from './level.ts';
import { hostFence, queueCommands } from './queue-schema.ts';

/** Validates client input completely, once. Commands from the log only get the cheap type checks of `codec.ts`. */

const blob = z.strictObject({
  sha256: z.string().regex(/^[0-9a-f]{64}$/, 'expected 64 lowercase hexadecimal digits'),
  bytes: z.int().positive().max(MAX_BLOB_BYTES),
});
const turnState = z.instanceof(Uint8Array).refine((bytes) => bytes.length <= MAX_TURN_STATE_BYTES, {
  error: `expected at most ${MAX_TURN_STATE_BYTES} bytes; store larger state in a blob`,
});
const leaseMs = z.int().min(MIN_LEASE_MS).max(MAX_LEASE_MS);
const capabilities = z.array(key).max(MAX_CAPABILITIES);
const envValue = z
  .string()
  .max(MAX_ENV_CHARS)
  .refine((text) => !text.includes('\0'), 'environment values must not contain NUL characters');
const variableName = z.string().regex(/^[A-Za-z_][A-Za-z0-9_]{0,127}$/, 'expected an environment variable name');
const env = z.record(variableName, envValue).refine((map) => Object.keys(map).length <= MAX_ENV_VARIABLES, {
  error: `expected at most ${MAX_ENV_VARIABLES} variables`,
});
const work = z.string().min(1).max(MAX_WORK_CHARS);
/** Not an option of git, nor an address with a password. */
const remoteName = z
  .string()
  .regex(/^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$/, 'expected the name of a git remote, such as origin');

const taskSpec = z
  .strictObject({
    id: taskId,
    title: line.exactOptional(),
    source: line.min(1).exactOptional(),
    prompt: work.exactOptional(),
    run: work.exactOptional(),
    requires: capabilities.default([]),
    priority: z.enum(PRIORITIES).default('normal'),
    dependsOn: z.array(taskId).max(MAX_DEPENDENCIES).default([]),
    timeoutMs: z.int().positive().exactOptional(),
    stallMs: z.int().nonnegative().max(MAX_TIMEOUT_MS).exactOptional(),
    retries: z
      .int()
      .min(0)
      .max(MAX_ATTEMPTS - 1)
      .exactOptional(),
    env: env.default({}),
    envFrom: z.array(variableName).max(MAX_ENV_VARIABLES).exactOptional(),
    gate: line.min(1).exactOptional(),
    continues: line.min(1).exactOptional(),
    role: taskRole.exactOptional(),
    agentName: key.exactOptional(),
    goal: z.string().min(1).max(MAX_GOAL_CHARS).exactOptional(),
    files: z.array(pattern).max(MAX_TASK_FILES).exactOptional(),
    sandbox: z.enum(SANDBOX_MODES).exactOptional(),
    sandboxHosts: z.array(z.string().refine(isSandboxHost, SANDBOX_HOST_RULE)).max(MAX_SANDBOX_HOSTS).exactOptional(),
    sandboxPaths: z.array(z.string().regex(SANDBOX_PATH, SANDBOX_PATH_RULE)).max(MAX_SANDBOX_PATHS).exactOptional(),
    model: key.exactOptional(),
    maxTurns: z.int().positive().max(MAX_TURNS).exactOptional(),
    maxTokens: amount.positive().exactOptional(),
    maxCostMicros: amount.positive().exactOptional(),
    worktree: z
      .strictObject({
        run: id,
        base: commitId,
        directory: z
          .string()
          .refine(isDirectoryPath, 'expected a relative path inside the repository, such as packages/web')
          .exactOptional(),
        setup: work.exactOptional(),
        setupInputs: z.union([z.array(pattern).min(1).max(MAX_TASK_FILES), z.literal(false)]).exactOptional(),
        verify: work.exactOptional(),
        remote: remoteName.exactOptional(),
        history: z.enum(['linear', 'merge']).exactOptional(),
        maxFileBytes: z.int().positive().exactOptional(),
        batch: z.int().positive().max(MAX_MERGE_BATCH).exactOptional(),
        reverts: commitId.exactOptional(),
        revertsAlso: z.array(commitId).max(MAX_REWRITES).exactOptional(),
        takesOut: z.array(line).min(1).max(MAX_ITEMS).exactOptional(),
        accepts: z.array(z.string().max(MAX_STATEMENT_CHARS)).max(MAX_EVIDENCE_ITEMS).exactOptional(),
        acceptsTests: z.array(line).max(MAX_EVIDENCE_ITEMS).exactOptional(),
        commitPerItem: z.literal(true).exactOptional(),
        testChanges: z.literal('allow').exactOptional(),
        checkChanges: z.literal('allow').exactOptional(),
        testReport: line.min(1).exactOptional(),
        review: reviewSpec.exactOptional(),
        secondPass: z.literal(true).exactOptional(),
      })
      .exactOptional(),
  })
  .transform((spec) => ({ ...spec, title: spec.title ?? bareId(spec.id) }));

const accountHold = z.strictObject({
  code: z.enum(['USAGE_LIMIT', 'LOGIN']),
  until: count,
  reason: line.min(1),
});

const memberName = z.string().regex(/^[A-Za-z0-9._-]{1,48}$/, 'expected 1 to 48 characters from A-Z a-z 0-9 . _ -');
const memberUrl = line.regex(/^wss?:\/\/[^\s/]+:\d{1,5}$/, 'expected an address of the form ws://host:port');

const recordWrite = z.strictObject({
  namespace: z.string().regex(/^[a-z-]{1,32}$/, 'expected 1 to 32 characters from a-z -'),
  key: z.string().regex(/^[A-Za-z0-9._:@-]{1,128}$/, 'expected 1 to 128 characters from A-Z a-z 0-9 . _ : @ -'),
  value: z.string().max(MAX_RECORD_CHARS).exactOptional(),
  expect: count.exactOptional(),
});

const budget = {
  maxTokens: amount.positive().nullable().exactOptional(),
  maxCostMicros: amount.positive().nullable().exactOptional(),
  hardBudget: z.boolean().exactOptional(),
};
const fencedReservation = { reservationId: id, fence: index };
const fencedRun = { runId: id, fence: index };
const version = index.exactOptional();
const sharing = { host: line.min(1), helpers: z.enum(['joined', 'all']) };

const runPlan = z.strictObject({
  file: work.exactOptional(),
  base: commitId.exactOptional(),
  into: line.min(1).exactOptional(),
  leaseMs: leaseMs.exactOptional(),
  sharesBudget: z.boolean().exactOptional(),
  goal: runGoal.exactOptional(),
  attachments: work.exactOptional(),
  planning: usageSchema.exactOptional(),
  sharing: z.strictObject(sharing).exactOptional(),
  isOnTrial: z.literal(true).exactOptional(),
  settings: z.string().max(MAX_RUN_SETTINGS_CHARS),
});
const checkCommands = z.strictObject({ setup: work.exactOptional(), verify: work.exactOptional() });
const issueChange = z.strictObject({
  item: line,
  text: line,
  isNotPlanned: z.literal(true).exactOptional(),
  causes: z.array(z.enum(ISSUE_CAUSES)).max(ISSUE_CAUSES.length).exactOptional(),
});
const issueReading = z.strictObject({
  changes: z.array(issueChange).max(MAX_ITEMS),
  defaultBranch: line.exactOptional(),
  error: line.exactOptional(),
});

const digestRow = z.strictObject({ text: line, covers: z.array(id).max(MAX_DIGEST_ROWS) });
const digest = z.strictObject({ verdict: count, rows: z.array(digestRow).max(MAX_DIGEST_ROWS) });

const itemPull = z.strictObject({
  branch: line,
  items: z.array(line).max(MAX_ITEMS),
  commits: z.array(z.strictObject({ from: commitId, to: commitId })).max(MAX_REWRITES),
  url: line.exactOptional(),
  reason: line.exactOptional(),
  isWithdrawn: z.literal(true).exactOptional(),
});

const targetReading = z.strictObject({
  merged: z.strictObject({ commit: commitId, upTo: index }).exactOptional(),
  goneItems: z.array(line).max(MAX_ITEMS),
});

const runResult = z.strictObject({
  part: z.strictObject({ into: line, commit: commitId }).exactOptional(),
  into: line.exactOptional(),
  machine: line.exactOptional(),
  pullRequest: line.exactOptional(),
  error: output.exactOptional(),
  setup: output.exactOptional(),
  refusal: z.enum(DELIVERY_REFUSALS).exactOptional(),
  remote: line.exactOptional(),
});

const taskCommand: z.ZodType<TaskCommand> = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('submit'),
    hostFence,
    key,
    tasks: z.array(taskSpec).min(1).max(MAX_TASKS_PER_SUBMISSION),
  }),
  z.strictObject({
    kind: z.literal('assign'),
    assignments: z.array(z.strictObject({ taskId, instanceId: id })).max(MAX_BATCH),
  }),
  z.strictObject({
    kind: z.literal('claim'),
    requestId: key,
    claimant: z.strictObject({ id, capabilities }),
    taskId: taskId.exactOptional(),
    runId: id.exactOptional(),
    leaseMs: leaseMs.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('start'), ...fenced }),
  z.strictObject({
    kind: z.literal('renew'),
    tasks: z.array(z.strictObject(fenced)).max(MAX_BATCH).default([]),
    reservations: z.array(z.strictObject(fencedReservation)).max(MAX_BATCH).default([]),
  }),
  z.strictObject({
    kind: z.literal('note'),
    ...fenced,
    text: z.string().min(1).max(MAX_NOTE_CHARS),
    isStop: z.literal(true).exactOptional(),
    whyUndivided: z.string().max(MAX_NOTE_CHARS).exactOptional(),
    instructions: z.string().max(MAX_NOTE_CHARS).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('save-turn'),
    ...fenced,
    turn: z.int().positive().max(MAX_TURNS),
    usage: usageSchema,
    state: turnState.exactOptional(),
    blob: blob.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('progress'),
    ...fenced,
    text: z.string().min(1).max(MAX_PROGRESS_CHARS),
    source: z.enum(['check', 'failure', 'pre']).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('complete'),
    ...fenced,
    ...attemptResult,
    claimNext: z.strictObject({ capabilities: capabilities.exactOptional() }).exactOptional(),
    commentsUpTo: count.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('fail'),
    ...fenced,
    ...attemptResult,
    reason: line,
    next: z.enum(['retry', 'final', 'park']).default('retry'),
    code: z
      .string()
      .regex(/^[A-Z][A-Z0-9_]{0,63}$/, 'expected a name such as RATE_LIMITED')
      .exactOptional(),
    cause: failureCause.exactOptional(),
    isDeclined: z.literal(true).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('release'),
    ...fenced,
    reason: line.default(''),
    usage: usageSchema.exactOptional(),
    hold: accountHold.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('cancel'), taskId, version, reason: line.default('') }),
  z.strictObject({
    kind: z.literal('retry'),
    hostFence,
    taskId,
    version,
    pausedUntil: count.exactOptional(),
    answer: z.strictObject({ by: line.min(1), text: z.string().min(1).max(MAX_NOTE_CHARS) }).exactOptional(),
  }),
  z.strictObject({ kind: z.literal('revise'), hostFence, task: taskSpec }),
  z.strictObject({ kind: z.literal('prioritize'), taskId, priority: z.enum(PRIORITIES) }),
  z.strictObject({
    kind: z.literal('comment'),
    taskId,
    by: line.min(1),
    text: z.string().min(1).max(MAX_NOTE_CHARS),
    interrupt: z.literal(true).exactOptional(),
  }),
  z.strictObject({ kind: z.literal('report-usage'), ...fenced, usage: usageSchema, workedMs: count.exactOptional() }),
  z.strictObject({ kind: z.literal('record-delivery'), ...fenced, commentsUpTo: count }),
  z.strictObject({ kind: z.literal('approve'), taskId, version, by: line.min(1) }),
  z.strictObject({
    kind: z.literal('grant'),
    taskId,
    version,
    by: line.min(1),
    commands: z.array(z.string().min(1).max(MAX_GRANTED_CHARS)).min(1).max(MAX_DENIALS),
    scope: z.enum(GRANT_SCOPES),
  }),
  z.strictObject({ kind: z.literal('expire'), ...fenced, renewedAt: index }),
  z.strictObject({
    kind: z.literal('register'),
    instanceId: id,
    agent: line.min(1),
    capabilities,
    capacity: z.int().min(0).max(MAX_CAPACITY),
    life: key,
    account: key.exactOptional(),
    steering: z.literal(true).exactOptional(),
    runKey: id.exactOptional(),
    machine: line.min(1).exactOptional(),
    isJoined: z.literal(true).exactOptional(),
    executor: key.exactOptional(),
    clone: line.min(1).exactOptional(),
    declined: z.array(index).max(MAX_UNFINISHED_RUNS).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('unregister'),
    instanceId: id,
    life: key,
    cause: z.enum(['stopped', 'lost']),
  }),
  z.strictObject({ kind: z.literal('pause'), hostFence, reason: line.default(''), runId: id.exactOptional() }),
  z.strictObject({ kind: z.literal('resume'), hostFence, runId: id.exactOptional() }),
  z.strictObject({
    kind: z.literal('configure'),
    maxActive: z.int().positive().max(MAX_LIVE_TASKS).exactOptional(),
    attempts: z.int().positive().max(MAX_ATTEMPTS).exactOptional(),
    leaseMs: leaseMs.exactOptional(),
    runId: id.exactOptional(),
    ...budget,
  }),
  z.strictObject({
    kind: z.literal('reserve'),
    reservationId: id,
    holder: id,
    paths: z.array(pattern).min(1).max(MAX_PATTERNS),
    mode: z.enum(['exclusive', 'shared']).default('exclusive'),
    task: z.strictObject(fenced).exactOptional(),
    leaseMs: leaseMs.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('release-reservation'), ...fencedReservation }),
  z.strictObject({ kind: z.literal('expire-reservation'), ...fencedReservation, renewedAt: index }),
  z.strictObject({ kind: z.literal('session-open'), sessionId: id }),
  z.strictObject({ kind: z.literal('session-expire'), sessionId: id, lastIndex: index }),
  z.strictObject({ kind: z.literal('enrol'), name: memberName }),
  z.strictObject({ kind: z.literal('announce'), memberId: id, url: memberUrl }),
  z.strictObject({ kind: z.literal('retire'), memberId: id }),
  z.strictObject({ kind: z.literal('raise-level'), level: index.max(LATEST_LEVEL) }),
  z.strictObject({
    kind: z.literal('record'),
    writes: z.array(recordWrite).min(1).max(MAX_RECORD_WRITES),
  }),
  z.strictObject({ kind: z.literal('checkpoint'), full: z.boolean().default(false) }),
  z.strictObject({
    kind: z.literal('start-run'),
    key: id,
    // The limit leaves room for the number that is appended if the name is in use.
    name: id.max(56),
    taken: z.array(id).default([]),
    plan: runPlan,
    adopt: z.boolean().exactOptional(),
    paused: line.exactOptional(),
    ...budget,
  }),
  z.strictObject({ kind: z.literal('close-run'), ...fencedRun }),
  z.strictObject({ kind: z.literal('stop-run'), ...fencedRun }),
  z.strictObject({
    kind: z.literal('report-run'),
    ...fencedRun,
    reason: line,
    issues: issueReading.exactOptional(),
    timeReserve: z.strictObject({ limit: z.int().positive(), kept: z.int().positive() }).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('settle-checks'),
    ...fencedRun,
    before: checkCommands,
    after: checkCommands,
    settings: runPlan.shape.settings,
    uncheckedCi: line.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('renew-run'), ...fencedRun }),
  z.strictObject({ kind: z.literal('expire-run'), ...fencedRun, renewedAt: index }),
  z.strictObject({ kind: z.literal('take-run'), ...fencedRun, ...sharing, isStandIn: z.literal(true).exactOptional() }),
  z.strictObject({ kind: z.literal('finish-run'), ...fencedRun }),
  z.strictObject({ kind: z.literal('cancel-run'), runId: id, reason: line.default('') }),
  z.strictObject({ kind: z.literal('land-run'), hostFence, runId: id, result: runResult }),
  z.strictObject({ kind: z.literal('record-target'), hostFence, runId: id, reading: targetReading }),
  z.strictObject({ kind: z.literal('add-usage'), taskId, usage: usageSchema }),
  z.strictObject({ kind: z.literal('record-digest'), taskId, digest, usage: usageSchema.exactOptional() }),
  z.strictObject({ kind: z.literal('record-pulls'), hostFence, runId: id, pulls: z.array(itemPull).max(MAX_REWRITES) }),
  z.strictObject({ kind: z.literal('follow-run'), runId: id, follow: followRecord }),
  z.strictObject({ kind: z.literal('delete-run'), runId: id }),
  ...queueCommands,
]);

/**
 * Validates a client's command and fills in its defaults.
 *
 * @throws SwarmError `BAD_INPUT` naming the path of each problem and what was expected there.
 */
export function parseCommand(input: unknown): TaskCommand {
  const parsed = taskCommand.safeParse(input);
  if (parsed.success) return parsed.data;
  const faults = parsed.error.issues.map(({ path, message }) => ({ path: pathText(path), message }));
  const told = faults.slice(0, MAX_FAULTS_TOLD).map(({ path, message }) => `${path}: ${message}`);
  const more = faults.length - told.length;
  throw new SwarmError('BAD_INPUT', told.join('; ') + (more > 0 ? `; and ${more} more` : ''), { faults });
}

const MAX_FAULTS_TOLD = 5;

function pathText(path: readonly PropertyKey[]): string {
  const text = path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${String(part)}`)).join('');
  return text === '' ? 'command' : text.replace(/^\./, '');
}
