import { Packr } from 'msgpackr/pack';
import type { FullId } from '#base/values/ids.ts';
import type { FoldedWork, ItemDivision, LineDraft, MergedPart, PlannedPart } from '../item/division.ts';
import type { Sharing } from '../run/sharing.ts';
import { GRANT_SCOPES, type Ungrantable } from '../task/denial.ts';
import type { Usage } from '../task/usage.ts';
import type { ArchivedFiles, Diffstat, WorktreeResult } from '../task/worktree.ts';
import type * as command from './command.ts';
import { type BlobName, PRIORITIES } from './command.ts';
import {
  agentResult,
  checks,
  failureCause,
  passDetails,
  review,
  runGoal,
  secondPass,
  testCounts,
} from './evidence-codec.ts';
import { followRecord } from './follow-codec.ts';
import { digest, issueReading, itemPull, rewrite, runResult, targetReading, timeReserve } from './outcome-codec.ts';
import type { RequestId, StackedWork } from './queue-command.ts';
import {
  type BaseOutcome,
  REJECTION_CODES,
  type Rejection,
  type RequestedWork,
  type Rewrite,
  type VerifyTime,
} from './queue-command.ts';
import {
  binary,
  type FieldShapes,
  integer,
  isObject,
  isTrue,
  list,
  natural,
  oneOf,
  orNull,
  positive,
  record,
  type Shape,
  text,
  truth,
} from './shape.ts';
import { taskSpec } from './task-codec.ts';

/** Commands are stored as MessagePack with plain maps, readable from other languages. */
const packr = new Packr({ useRecords: false, variableMapSize: true, int64AsType: 'number' });

/** Takes any text: msgpackr writes a lone surrogate, which UTF-8 cannot encode, as U+FFFD. */
export function encodeEnvelope(envelope: command.Envelope): Uint8Array {
  return packr.pack(envelope);
}

/** `undefined` for bytes that are not a known command. Never throws. */
export function decodeEnvelope(bytes: Uint8Array): command.Envelope | undefined {
  if (!isWellFormed(bytes)) return undefined;
  const value: unknown = packr.unpack(bytes);
  return isEnvelope(value) ? value : undefined;
}

const texts = list(text);
const fenced = { taskId: text, fence: positive };
const taskFence = record<command.TaskFence>(fenced);
const reservationFence = { reservationId: text, fence: positive };

const hookRecord = record<command.HookRecord>(
  {
    hook: oneOf('pre', 'post'),
    outcome: oneOf('succeeded', 'failed', 'timed-out', 'denied'),
    durationMs: natural,
    stdout: text,
    stderr: text,
  },
  { exitCode: integer },
);

const attempt = { output: text, hooks: list(hookRecord) };
const usage = record<Usage>(
  {
    turns: natural,
    inputTokens: natural,
    outputTokens: natural,
    cacheReadTokens: natural,
    cacheWriteTokens: natural,
    costMicros: natural,
  },
  { unpricedTokens: positive, model: text, partialCalls: positive },
);
const diffstat = record<Diffstat>({ files: natural, insertions: natural, deletions: natural });
const archived = record<ArchivedFiles>({ location: text, files: natural, bytes: natural, paths: texts });
const parts = list(
  record<MergedPart>({ commit: text, items: texts }, { amended: text, isRemoved: isTrue, neededBy: texts }),
);
const work = record<WorktreeResult>(
  { branch: text, merged: truth, verified: truth },
  { commit: text, parts, diffstat, archived, checks },
);
const ungrantable = list(record<Ungrantable>({ command: text, cause: text }));
const reported = { exitCode: integer, usage, result: agentResult, denied: texts, ungrantable };
const measured = { ...reported, work };
const hold = record<Omit<command.AccountHold, 'runId'>>({
  code: oneOf('USAGE_LIMIT', 'LOGIN'),
  until: natural,
  reason: text,
});

const limits = { maxTokens: orNull(positive), maxCostMicros: orNull(positive), hardBudget: truth };
const runFence = { runId: text, fence: positive };
const hostFence = record<command.RunFence>(runFence);
const hosting = { host: text, helpers: oneOf('joined', 'all') };
const sharing = record<Sharing>(hosting, { standsInFor: text });
const runPlan = record<command.RunPlan>(
  { settings: text },
  {
    file: text,
    base: text,
    into: text,
    leaseMs: positive,
    sharesBudget: truth,
    goal: runGoal,
    attachments: text,
    planning: usage,
    sharing,
    isOnTrial: isTrue,
  },
);
const checkCommands = record<command.CheckCommands>({}, { setup: text, verify: text });

const queueFence = { queue: text, fence: positive };
const requestId = { taskId: text, index: positive };
const requested = record<RequestedWork>(
  { commit: text, start: text },
  {
    onto: text,
    reviewed: text,
    isPlainRevert: isTrue,
    tests: oneOf('may-rename', 'may-lose'),
    obsoleteTests: positive,
    addedTests: texts,
    files: texts,
    division: record<ItemDivision>({
      digest: text,
      wholeFiles: text,
      parts: list(
        record<PlannedPart>(
          { message: text, items: texts, lines: text },
          { drafts: list(record<LineDraft>({ line: positive, text })), amended: text, neededBy: texts },
        ),
      ),
    }),
  },
);
const rejection = record<Rejection>(
  { code: oneOf(...REJECTION_CODES), reason: text, output: text, head: text },
  { ignored: texts, isBaseRed: isTrue, fixedOfBase: natural, isUnchecked: isTrue },
);
const verifyTime = record<VerifyTime>({ taskId: text, durationMs: natural });
const base = record<BaseOutcome>({ commit: text }, { failure: text, taskId: text });

/** The required and the optional fields of each kind of command; the compiler checks that none is missing. */
const FIELDS: { readonly [Kind in keyof command.CommandFields]: FieldShapes<command.CommandFields[Kind]> } = {
  submit: [{ key: text, tasks: list(taskSpec) }, { hostFence }],
  assign: [{ assignments: list(record({ taskId: text, instanceId: text })) }],
  claim: [
    { requestId: text, claimant: record({ id: text, capabilities: texts }) },
    { taskId: text, runId: text, leaseMs: positive },
  ],
  start: [fenced],
  renew: [{ tasks: list(taskFence), reservations: list(record(reservationFence)) }],
  note: [
    { ...fenced, text },
    { isStop: isTrue, whyUndivided: text, instructions: text },
  ],
  'save-turn': [
    { ...fenced, turn: positive, usage },
    { state: binary, blob: record<BlobName>({ sha256: text, bytes: positive }) },
  ],
  progress: [{ ...fenced, text }, { source: oneOf('check', 'failure', 'pre') }],
  complete: [
    { ...fenced, ...attempt },
    { ...measured, claimNext: record<command.NextTask>({}, { capabilities: texts }), commentsUpTo: natural },
  ],
  fail: [
    { ...fenced, ...attempt, reason: text, next: oneOf('retry', 'final', 'park') },
    { ...measured, code: text, cause: failureCause, isDeclined: isTrue },
  ],
  release: [
    { ...fenced, reason: text },
    { usage, hold },
  ],
  cancel: [{ taskId: text, reason: text }, { version: positive }],
  retry: [{ taskId: text }, { pausedUntil: natural, answer: record({ by: text, text }), version: positive, hostFence }],
  revise: [{ task: taskSpec }, { hostFence }],
  prioritize: [{ taskId: text, priority: oneOf(...PRIORITIES) }],
  comment: [{ taskId: text, by: text, text }, { interrupt: isTrue }],
  'report-usage': [{ ...fenced, usage }, { workedMs: natural }],
  'record-delivery': [{ ...fenced, commentsUpTo: natural }],
  approve: [{ taskId: text, by: text }, { version: positive }],
  grant: [{ taskId: text, by: text, commands: texts, scope: oneOf(...GRANT_SCOPES) }, { version: positive }],
  expire: [{ ...fenced, renewedAt: positive }],
  register: [
    { instanceId: text, agent: text, capabilities: texts, capacity: natural, life: text },
    {
      account: text,
      runKey: text,
      steering: isTrue,
      machine: text,
      isJoined: isTrue,
      declined: list(positive),
      executor: text,
      clone: text,
    },
  ],
  unregister: [{ instanceId: text, life: text, cause: oneOf('stopped', 'lost') }],
  pause: [{ reason: text }, { runId: text, hostFence }],
  resume: [{}, { runId: text, hostFence }],
  configure: [{}, { runId: text, maxActive: positive, attempts: positive, leaseMs: positive, ...limits }],
  reserve: [
    { reservationId: text, holder: text, paths: texts, mode: oneOf('exclusive', 'shared') },
    { task: taskFence, leaseMs: positive },
  ],
  'release-reservation': [reservationFence],
  'expire-reservation': [{ ...reservationFence, renewedAt: positive }],
  'session-open': [{ sessionId: text }],
  'session-expire': [{ sessionId: text, lastIndex: positive }],
  enrol: [{ name: text }],
  announce: [{ memberId: text, url: text }],
  retire: [{ memberId: text }],
  checkpoint: [{ full: truth }],
  record: [
    { writes: list(record<command.RecordWrite>({ namespace: text, key: text }, { value: text, expect: natural })) },
  ],
  'raise-level': [{ level: positive }],
  'start-run': [
    { key: text, name: text, taken: texts, plan: runPlan },
    { adopt: truth, paused: text, ...limits },
  ],
  'close-run': [runFence],
  'stop-run': [runFence],
  'report-run': [
    { ...runFence, reason: text },
    { issues: issueReading, timeReserve },
  ],
  'settle-checks': [
    { ...runFence, before: checkCommands, after: checkCommands, settings: text },
    { uncheckedCi: text },
  ],
  'renew-run': [runFence],
  'expire-run': [{ ...runFence, renewedAt: positive }],
  'take-run': [{ ...runFence, ...hosting }, { isStandIn: isTrue }],
  'finish-run': [runFence],
  'cancel-run': [{ runId: text, reason: text }],
  'land-run': [{ runId: text, result: runResult }, { hostFence }],
  'record-target': [{ runId: text, reading: targetReading }, { hostFence }],
  'add-usage': [{ taskId: text, usage }],
  'record-digest': [{ taskId: text, digest }, { usage }],
  'record-pulls': [{ runId: text, pulls: list(itemPull) }, { hostFence }],
  'follow-run': [{ runId: text, follow: followRecord }],
  'delete-run': [{ runId: text }],
  'report-phase': [{ ...fenced, phase: oneOf('setup', 'working', 'review') }, { waitsFor: text }],
  'report-capacity': [{ ...fenced, use: oneOf('checks', 'none', 'round') }, { usage }],
  enqueue: [
    { ...fenced, ...attempt, work, requested, commentsUpTo: natural },
    { ...reported, hasPostHook: isTrue },
  ],
  'record-pass': [
    { ...fenced, pass: secondPass },
    { ...passDetails, usage },
  ],
  'start-review': [
    { ...fenced, commit: text, output: text, commentsUpTo: natural },
    { result: agentResult, usage },
  ],
  'record-review': [
    { ...fenced, call: text },
    { usage, review },
  ],
  withdraw: [fenced],
  'start-queue': [{ queue: text, head: text }, { task: taskFence }],
  'take-queue': [
    { queue: text, holder: text },
    { isLastResort: isTrue, hostFence },
  ],
  'report-queue': [
    queueFence,
    { verifying: texts, waitsFor: text, base, verifyTime, splitReason: text, advice: text, output: text },
  ],
  'release-queue': [queueFence],
  'expire-queue': [{ ...queueFence, renewedAt: positive }],
  'decide-merge': [
    {
      ...queueFence,
      ...rewrite,
      tasks: list(
        record<RequestId<FullId> & StackedWork>({ ...requestId, commit: text }, { parts, whyUndivided: text }),
      ),
      rewritten: list(record<Rewrite>(rewrite)),
      verified: truth,
    },
    {
      output: text,
      flaky: text,
      folded: list(record<FoldedWork>({ taskId: text, commit: text }, { parts })),
      tree: text,
      tests: testCounts,
      parentTests: testCounts,
      setupReused: truth,
      passesEarlierTests: (value) => value === true,
      hostFence,
    },
  ],
  'record-merge': [{ ...queueFence, head: text }, { notice: text }],
  'reject-merge': [{ ...queueFence, ...requestId, rejection }],
  'decide-landing': [{ ...queueFence, into: text, to: text }, { hostFence }],
};

const shapeOf = record as (...shapes: readonly object[]) => Shape<command.TaskCommand>;
const BODIES: ReadonlyMap<unknown, Shape<command.TaskCommand>> = new Map(
  Object.entries(FIELDS).map(([kind, [required, optional = {}]]) => {
    return [kind, shapeOf({ kind: oneOf(kind), ...required }, optional)];
  }),
);

const body: Shape<command.TaskCommand> = (value): value is command.TaskCommand => {
  return isObject(value) && (BODIES.get(value.kind)?.(value) ?? false);
};

const sessionStamp = record<command.SessionStamp>(
  { id: text, sequence: positive, ack: positive },
  { openedIndex: positive },
);

const isEnvelope = record<command.Envelope>({ at: natural, body }, { session: sessionStamp });

/**
 * Checks without decoding that MessagePack bytes are exactly one value that is safe to decode: every count is covered
 * by the bytes that follow, so that five bytes cannot allocate gigabytes; nothing is nested deeper than `maxDepth`;
 * map keys are texts; and there are no extension types, which do not decode to plain data.
 *
 * Format: the MessagePack specification, "Formats".
 */
export function isWellFormed(bytes: Uint8Array, maxDepth = COMMAND_DEPTH): boolean {
  return skipValue(bytes, 0, maxDepth) === bytes.length;
}

/** The deepest part of a command is the outcome of an item, at 9. */
const COMMAND_DEPTH = 9;

const DAMAGED = -1;

/** The offset after the value that starts at `at`, or `DAMAGED`. */
function skipValue(bytes: Uint8Array, at: number, depth: number): number {
  const head = bytes[at];
  if (head === undefined || depth === 0) return DAMAGED;
  if (head <= 0x7f || head >= 0xe0) return at + 1;
  if (head <= 0x8f) return skipMap(bytes, { at: at + 1, items: head & 0x0f, depth });
  if (head <= 0x9f) return skipList(bytes, { at: at + 1, items: head & 0x0f, depth });
  if (head <= 0xbf) return within(bytes, at + 1 + (head & 0x1f));
  const layout = LAYOUTS[head];
  if (layout === undefined) return DAMAGED;
  if (layout.kind === 'fixed') return within(bytes, at + 1 + layout.bytes);
  const length = readLength(bytes, at + 1, layout.lengthBytes);
  if (length === DAMAGED) return DAMAGED;
  const start = at + 1 + layout.lengthBytes;
  if (layout.kind === 'text' || layout.kind === 'bytes') return within(bytes, start + length);
  const skip = layout.kind === 'map' ? skipMap : skipList;
  return skip(bytes, { at: start, items: length, depth });
}

interface Items {
  readonly at: number;
  readonly items: number;
  readonly depth: number;
}

function skipList(bytes: Uint8Array, { at, items, depth }: Items): number {
  let next = at;
  for (let item = 0; item < items && next !== DAMAGED; item++) next = skipValue(bytes, next, depth - 1);
  return next;
}

/** Map keys must be texts, as only those can name a field. */
function skipMap(bytes: Uint8Array, { at, items, depth }: Items): number {
  let next = at;
  for (let item = 0; item < items && next !== DAMAGED; item++) {
    if (!beginsText(bytes[next])) return DAMAGED;
    next = skipValue(bytes, next, depth - 1);
    if (next !== DAMAGED) next = skipValue(bytes, next, depth - 1);
  }
  return next;
}

function beginsText(head = 0): boolean {
  return (head >= 0xa0 && head <= 0xbf) || LAYOUTS[head]?.kind === 'text';
}

function within(bytes: Uint8Array, end: number): number {
  return end <= bytes.length ? end : DAMAGED;
}

function readLength(bytes: Uint8Array, at: number, size: number): number {
  let length = 0;
  for (let offset = 0; offset < size; offset++) {
    const byte = bytes[at + offset];
    if (byte === undefined) return DAMAGED;
    length = length * 256 + byte;
  }
  return length;
}

type Layout =
  | { readonly kind: 'fixed'; readonly bytes: number }
  | { readonly kind: 'text' | 'bytes'; readonly lengthBytes: number }
  | { readonly kind: 'list' | 'map'; readonly lengthBytes: number };

/** The layouts of MessagePack values, by their first byte. Reserved bytes and extension types are missing. */
const LAYOUTS: Readonly<Record<number, Layout>> = {
  192: { kind: 'fixed', bytes: 0 },
  194: { kind: 'fixed', bytes: 0 },
  195: { kind: 'fixed', bytes: 0 },
  196: { kind: 'bytes', lengthBytes: 1 },
  197: { kind: 'bytes', lengthBytes: 2 },
  198: { kind: 'bytes', lengthBytes: 4 },
  202: { kind: 'fixed', bytes: 4 },
  203: { kind: 'fixed', bytes: 8 },
  204: { kind: 'fixed', bytes: 1 },
  205: { kind: 'fixed', bytes: 2 },
  206: { kind: 'fixed', bytes: 4 },
  207: { kind: 'fixed', bytes: 8 },
  208: { kind: 'fixed', bytes: 1 },
  209: { kind: 'fixed', bytes: 2 },
  210: { kind: 'fixed', bytes: 4 },
  211: { kind: 'fixed', bytes: 8 },
  217: { kind: 'text', lengthBytes: 1 },
  218: { kind: 'text', lengthBytes: 2 },
  219: { kind: 'text', lengthBytes: 4 },
  220: { kind: 'list', lengthBytes: 2 },
  221: { kind: 'list', lengthBytes: 4 },
  222: { kind: 'map', lengthBytes: 2 },
  223: { kind: 'map', lengthBytes: 4 },
};
