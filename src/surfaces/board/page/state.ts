/** The state of the page and the user actions on it. Components read the signals and call the functions. */

import { batch, computed, signal } from '@preact/signals';
import type { ItemAction } from '#domain/item/item-state.ts';
import { hasFailedVerification } from '#views/failed-verification.ts';
import type { ReportRow } from '#views/report-row.ts';
import type { Decision, Message, Review, Revision, ToldCard } from '../task-wire.ts';
import type {
  AddedTask,
  BoardMessage,
  Card,
  Choice,
  Column,
  Foot,
  Landed,
  LandRequest,
  NewTask,
  Priority,
  RunAction,
  RunEntry,
} from '../wire.ts';
import { type Address, type Display, formatAddress, parseAddress, type View } from './address.ts';
import { arrange, COLUMNS, type Columns, PRIORITIES } from './arrange.ts';
import { hasToken, RequestError, request, storeToken, stream } from './requests.ts';
import { shownVersion } from './shown-version.ts';

export type Connection =
  | { readonly state: 'connecting' }
  | { readonly state: 'open' }
  | { readonly state: 'lost' /** Epoch ms. */; readonly since: number }
  /** The token is missing or belongs to another board process. */
  | { readonly state: 'refused' };

/** `pr` lands a run as a pull request. */
export type RunChoice = RunAction | 'pr';

/** What a follow-up or a revert is about: a task, or an item with its name and with its question or fault. */
export interface HistorySubject extends Pick<Card, 'id' | 'title'> {
  readonly label?: string | undefined;
  readonly details?: string | undefined;
}

/** A modal dialog. */
export type Dialog =
  | { readonly kind: 'add' | 'keys' | 'plan' | 'runs' }
  | { readonly kind: 'cancel'; readonly card: Card }
  | { readonly kind: 'history'; readonly action: ItemAction; readonly subject: HistorySubject }
  | { readonly kind: 'check'; readonly card: Card; readonly choice: 'approve' | 'cancel' }
  | { readonly kind: 'unsent'; readonly card: Card; readonly choice: 'approve' | 'retry' }
  | { readonly kind: 'item'; readonly item: ReportRow }
  | { readonly kind: 'run'; readonly action: RunChoice; readonly run: RunEntry };

interface Notice {
  readonly text: string;
  readonly kind: 'success' | 'warning' | 'error';
}

export const connection = signal<Connection>({ state: 'connecting' });
export const cards = signal<ReadonlyMap<string, Card>>(new Map());
/** Undefined until the first response. */
export const foot = signal<Foot | undefined>(undefined);
export const isLoaded = computed(() => foot.value !== undefined);
/** The name of the displayed run in URLs. */
export const runName = computed(() => nameOf(foot.value?.runId ?? null));
/** The displayed run. */
export const currentRun = computed(() => foot.value?.runs.find(({ id }) => id === foot.value?.runId));
/** False before the first response, for a run that is finished or cancelled, and for the default run without a swarm. */
export const takesTasks = computed(() => {
  const { isConnected = false, runId = null } = foot.value ?? {};
  return runId === null ? isConnected : !['finished', 'cancelled'].includes(currentRun.value?.state ?? '');
});
export const filter = signal('');
/** The position of each task that waits in a merge queue, from 1. */
export const queuePlaces = computed(
  () => new Map(foot.value?.queues.flatMap(({ waiting }) => waiting.map((id, at) => [id, at + 1] as const))),
);
let arranged: Columns | undefined;
export const columns = computed(() => {
  arranged = arrange(cards.value.values(), filter.value, arranged, queuePlaces.value);
  return arranged;
});
/** The number of cards in each column, ignoring the filter. */
export const counts = computed(() => {
  const found = Object.fromEntries(COLUMNS.map(({ id }) => [id, 0])) as Record<Column, number>;
  for (const { column } of cards.value.values()) found[column] += 1;
  return found;
});

/** The most recently focused task, and the column in which keyboard navigation continues. */
export const selected = signal<string | undefined>(undefined);
export const currentColumn = signal<Column>('needs-you');
/** The task in the panel. */
export const opened = signal<Address['task']>(undefined);
const chosenDisplay = signal<Address['display']>(undefined);
export const isBacklog = computed(() => currentRun.value?.issues !== undefined);
export const display = computed((): Display => {
  const chosen = chosenDisplay.value ?? 'issues';
  return chosen === 'issues' && !isBacklog.value ? 'columns' : chosen;
});
/** Whether the header of the run may open its long parts unasked. An open task and a table of issues need the height. */
export const hasRoom = computed(() => opened.value === undefined && !isBacklog.value);
export const dialog = signal<Dialog | undefined>(undefined);
/** The result of the user's latest action. */
export const notice = signal<Notice | undefined>(undefined);
/** The ids of the tasks with a request in flight. */
export const pending = signal<ReadonlySet<string>>(new Set());
/** The current time in epoch ms, for relative times such as `4m`. */
export const now = signal(Date.now());
setInterval(() => {
  now.value = Date.now();
}, 1000);

export const windowSize = signal(measure());
addEventListener('resize', () => {
  windowSize.value = measure();
});

/** True on a phone, as in the style sheets. */
export const isNarrow = computed(() => windowSize.value.width <= 40 * windowSize.value.rem);

/** Measures the window and the root font size `rem`, which depends on the width. All values are in px. */
function measure(): Readonly<Record<'height' | 'rem' | 'width', number>> {
  const rem = Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
  return { rem, width: innerWidth, height: innerHeight };
}

// ---- runs

export function nameOf(runId: string | null): string {
  return runId ?? 'default';
}

/** Requests name the displayed run, because the default run of the server can change at any time. */
export function runPath(part: string, name = runName.value): string {
  return `/api/runs/${encodeURIComponent(name)}${part}`;
}

export function taskPath(id: string, part = ''): string {
  return runPath(`/tasks/${encodeURIComponent(id)}${part}`);
}

/** The run that the user selected; undefined to follow the default of the server. */
let chosenRun: Address['run'];
/** Aborted to connect again for another run. */
let listening = new AbortController();

/** Displays a run, and stays with it. Back returns to the run that it replaces. */
export function showRun(name: string): void {
  if (isLoaded.value) keepRun();
  if (name === chosenRun) return;
  goTo({ run: name, display: undefined, task: undefined });
  pushAddress(null);
}

/** Names the displayed run in the address, so that the page no longer follows the default of the server. */
export function keepRun(): void {
  connectTo(chosenRun ?? runName.value);
  replaceAddress(null);
}

function connectTo(name: Address['run']): void {
  if (name === chosenRun) return;
  chosenRun = name;
  queued.length = 0;
  listening.abort();
}

// ---- server updates

/** Updates within this interval are rendered as one batch. */
const BATCH_MS = 80;
const MAX_BACKOFF_MS = 4000;

const queued: BoardMessage[] = [];
let flushTimer: ReturnType<typeof setTimeout> | undefined;

function receive(messages: readonly BoardMessage[]): void {
  queued.push(...messages);
  if (foot.value === undefined) flush();
  else flushTimer ??= setTimeout(flush, BATCH_MS);
}

function flush(): void {
  clearTimeout(flushTimer);
  flushTimer = undefined;
  const messages = queued.splice(0);
  const isFirst = foot.value === undefined;
  const switches = messages.some((message) => message.type === 'board' && message.foot.runId !== foot.value?.runId);
  // The run must not change under a user who is reading a task or filling in a dialog.
  if (switches && !isFirst && chosenRun === undefined && (opened.value ?? dialog.value) !== undefined) {
    return keepRun();
  }
  batch(() => {
    const before = cards.value.get(opened.value?.id ?? '');
    for (const message of messages) if (message.type !== 'cards') foot.value = message.foot;
    if (messages.some(({ type }) => type !== 'foot')) cards.value = cardsAfter(messages);
    const card = cards.value.get(selected.value ?? '');
    // A narrow window shows one column, which should not be an empty one.
    const busy = (['needs-you', 'at-work', 'merging', 'ready', 'done'] as const).find((id) => counts.value[id] > 0);
    if (isFirst || switches) currentColumn.value = card?.column ?? busy ?? 'needs-you';
    else if (before?.column === currentColumn.value) followTask(before);
  });
}

/** The list beside the panel follows the open task, unless the user is working through the tasks that need review. */
function followTask({ column, id }: Card): void {
  if (column === 'needs-you' && counts.value[column] > 0) return;
  currentColumn.value = cards.value.get(id)?.column ?? column;
}

function cardsAfter(messages: readonly BoardMessage[]): ReadonlyMap<string, Card> {
  const all = new Map(cards.value);
  for (const message of messages) {
    if (message.type === 'foot') continue;
    if (message.type === 'board') all.clear();
    for (const card of message.type === 'board' ? message.cards : message.changed) all.set(card.id, card);
    if (message.type === 'cards') for (const id of message.removed) all.delete(id);
  }
  return all;
}

/** Keeps the board up to date for as long as the page is open. */
export async function follow(): Promise<void> {
  for (let failures = 0; hasToken(); failures += 1) {
    const error = await listen();
    if (error?.code === 'UNAUTHORIZED') break;
    if (error?.code === 'UNKNOWN_RUN' && chosenRun !== undefined) {
      notice.value = { text: error.message, kind: 'error' };
      goTo({ run: undefined, display: undefined, task: undefined });
      replaceAddress(null);
    }
    if (listening.signal.aborted) continue;
    if (connection.value.state === 'open') failures = 0;
    if (connection.value.state !== 'lost') connection.value = { state: 'lost', since: Date.now() };
    await pause(Math.min(MAX_BACKOFF_MS, 250 * 2 ** failures));
  }
  connection.value = { state: 'refused' };
}

/** Applies server messages until the connection closes. Returns the error, if there was one. */
async function listen(): Promise<RequestError | undefined> {
  listening = new AbortController();
  const { signal: aborted } = listening;
  const path = chosenRun === undefined ? '/api/board' : runPath('/board', chosenRun);
  try {
    for await (const messages of stream<BoardMessage>(path, aborted)) {
      if (aborted.aborted) break;
      if (connection.value.state !== 'open') connection.value = { state: 'open' };
      receive(messages);
    }
    return undefined;
  } catch (error) {
    if (aborted.aborted) return undefined;
    if (error instanceof RequestError) return error;
    throw error;
  }
}

/** Waits for `ms`, or until the visibility of the page changes or the network comes back online. */
function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      removeEventListener('online', end);
      document.removeEventListener('visibilitychange', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    addEventListener('online', end);
    document.addEventListener('visibilitychange', end);
  });
}

// ---- the address

/** `isOpened` marks an entry of the history that differs from the one before it only by its open task. */
type HistoryState = { readonly isOpened: true } | null;

/** Displays what the address names, at the start and after Back or Forward. */
export function readAddress(): void {
  const { token, ...address } = parseAddress(location);
  batch(() => {
    // Until the other run has arrived, a dialog or the open task would act on this one.
    if (address.run !== chosenRun) [foot.value, cards.value, dialog.value] = [undefined, new Map(), undefined];
    goTo(address);
  });
  if (token === '') return;
  // Keep the token out of the address bar and the history.
  storeToken(token);
  replaceAddress(null);
  if (connection.value.state !== 'connecting') location.reload();
}

function goTo({ display: shown, run, task }: Address): void {
  clearTimeout(addressTimer);
  if (task !== undefined || run !== chosenRun) selected.value = task?.id;
  chosenDisplay.value = shown;
  opened.value = task;
  connectTo(run);
}

function currentAddress(): string {
  return location.pathname + formatAddress({ run: chosenRun, display: chosenDisplay.value, task: opened.value });
}

function pushAddress(state: HistoryState): void {
  history.pushState(state, '', currentAddress());
}

function replaceAddress(state: HistoryState): void {
  history.replaceState(state, '', currentAddress());
}

let addressTimer: ReturnType<typeof setTimeout> | undefined;

/** Updates the URL after a delay, because browsers allow only a few hundred history updates per minute. */
function scheduleAddressUpdate(): void {
  clearTimeout(addressTimer);
  addressTimer = setTimeout(() => replaceAddress(history.state), 200);
}

// ---- navigation

export function showDisplay(shown: Display): void {
  if (shown === display.value) return;
  chosenDisplay.value = shown === 'issues' ? undefined : shown;
  pushAddress(null);
}

export function select({ column, id }: Card): void {
  batch(() => {
    selected.value = id;
    currentColumn.value = column;
    if (opened.value !== undefined && opened.value.id !== id) open(id);
  });
}

/**
 * Opens a task in the panel. `view` defaults to the current view, or else to the most relevant one. With `keepsEntry`, the
 * browser's history gets no new entry.
 */
export function open(id: string, view = opened.value?.view, keepsEntry = opened.value !== undefined): void {
  opened.value = { id, view: view ?? defaultView(cards.value.get(id)) };
  selected.value = id;
  if (keepsEntry) scheduleAddressUpdate();
  // Push a history entry, so that the Back button closes the panel.
  else pushAddress({ isOpened: true });
}

function defaultView(card: Card | undefined): View {
  if (card?.verdict !== undefined && card.column !== 'at-work') return 'about';
  if (card !== undefined && hasFailedVerification(card)) return 'evidence';
  if (card?.column === 'merging') return 'output';
  if (card?.column === 'needs-you' && card.branch !== null && card.choices.includes('approve')) return 'changes';
  return card?.column === 'at-work' || (card?.column === 'needs-you' && card.attempt > 0) ? 'conversation' : 'about';
}

export function openDialog(kind: 'add' | 'keys' | 'plan' | 'runs'): void {
  if (kind !== 'add' || takesTasks.value) dialog.value = { kind };
}

export function close(): void {
  clearTimeout(addressTimer);
  opened.value = undefined;
  if ((history.state as HistoryState)?.isOpened) history.back();
  else replaceAddress(null);
}

// ---- actions

const DECIDED: Readonly<Record<Choice, string>> = {
  approve: 'Approved',
  grant: 'Granted',
  answer: 'Answered',
  retry: 'Queued for retry',
  cancel: 'Cancelled',
};

/** Resolves to false if the request fails. */
export function decide(card: Card, choice: Choice, text?: string): Promise<boolean> {
  const done = choice === 'cancel' && card.column === 'needs-you' ? 'Dropped' : DECIDED[choice];
  return change(card, '/decide', { choice, text, ...shownVersion(card) }, done);
}

export function grant(card: Card, body: Required<Pick<Decision, 'commands' | 'scope'>>): Promise<boolean> {
  return change(card, '/decide', { choice: 'grant', ...body, ...shownVersion(card) } satisfies Decision, DECIDED.grant);
}

/** Resolves as `tell` does. */
export async function requestChanges(card: Card, body: Review): Promise<string | undefined> {
  return (await post<ToldCard>(card, '/request-changes', { ...body, ...shownVersion(card) }, 'Changes requested'))
    ?.arrival;
}

/** Resolves to the sentence that says when the message arrives, or to undefined if the request fails. */
export async function tell(card: Card, body: Message): Promise<string | undefined> {
  return (await post<ToldCard>(card, '/tell', body, 'Message queued'))?.arrival;
}

/** Whether the task may still be scheduled. */
export function hasPriority({ column }: Card): boolean {
  return column !== 'done' && !['finished', 'cancelled'].includes(currentRun.value?.state ?? '');
}

/** Raises the priority by one level if `by` is 1, and lowers it if `by` is -1. */
export function raise(card: Card, by: 1 | -1): void {
  const priority = PRIORITIES[PRIORITIES.indexOf(card.priority) - by];
  if (priority !== undefined && hasPriority(card)) void revise(card, priority);
}

export function revise(card: Card, priority: Priority): Promise<boolean> {
  return change(card, '/revise', { priority } satisfies Revision, `Priority set to ${priority}`);
}

async function change(card: Card, part: string, body: object, done: string): Promise<boolean> {
  return (await post(card, part, body, done)) !== undefined;
}

async function post<T extends Card>(card: Card, part: string, body: object, done: string): Promise<T | undefined> {
  if (pending.value.has(card.id)) return undefined;
  pending.value = new Set([...pending.value, card.id]);
  const changed = await attempt(request<T>(taskPath(card.id, part), { body }), `${done}: ${card.title}`);
  pending.value = new Set([...pending.value].filter((id) => id !== card.id));
  if (changed !== undefined && cards.value.get(card.id) === card) put(changed);
  // A connection that has died unnoticed, as on a phone that has slept, would keep the outdated task on the screen.
  if (changed === undefined && 'version' in body) listening.abort();
  return changed;
}

/** @throws RequestError */
export async function add(task: NewTask): Promise<void> {
  const name = runName.value;
  const { warnings, ...card } = await request<AddedTask>(runPath('/tasks'), { body: task });
  flush();
  if (name === runName.value && !cards.value.has(card.id)) put(card);
  const done = `Added: ${task.title}`;
  if (warnings.length === 0) showSuccess(done);
  else notice.value = { text: [done, ...warnings].join('\n'), kind: 'warning' };
}

/** @throws RequestError */
export async function changeRun(
  { id }: RunEntry,
  action: 'cancel' | 'land' | 'stop',
  body: LandRequest,
): Promise<void> {
  const name = nameOf(id);
  const result = await request<Landed>(runPath(`/${action}`, name), { body });
  // The outcome of a landing stays, because it may contain the URL of a pull request.
  if (action === 'land') notice.value = { text: result.lines.join('\n'), kind: 'success' };
  else showSuccess(`${action === 'stop' ? 'Stopped' : 'Cancelled'}: ${name}`);
}

function put(card: Card): void {
  receive([{ type: 'cards', changed: [card], removed: [] }]);
}

export async function setPaused(paused: boolean): Promise<void> {
  const message = paused ? 'Paused: running tasks will finish, and no new tasks will start' : 'Resumed';
  const before = foot.value;
  const changed = await attempt(request<Foot>(runPath('/swarm'), { body: { paused } }), message);
  if (changed !== undefined && foot.value === before) foot.value = changed;
}

/**
 * Shows `done` if the request succeeds. Otherwise shows the error and returns undefined.
 *
 * The stream may overtake the response. Its updates are applied first, so that the caller can discard a response whose
 * subject has changed since the request.
 */
async function attempt<T>(answer: Promise<T>, done: string): Promise<T | undefined> {
  try {
    const value = await answer;
    flush();
    showSuccess(done);
    return value;
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    notice.value = { text: `Request failed: ${error.message}`, kind: 'error' };
    return undefined;
  }
}

const NOTICE_MS = 5000;

/** Shows a success message for `NOTICE_MS`. Errors and warnings, in contrast, stay until they are dismissed. */
export function showSuccess(text: string): void {
  const message = { text, kind: 'success' } as const;
  notice.value = message;
  setTimeout(() => {
    if (notice.value === message) notice.value = undefined;
  }, NOTICE_MS);
}
