/** What the page shows, and what people do with it. Components read the signals, and call the functions. */
import { batch, computed, effect, signal } from '@preact/signals';
import type { BoardMessage, Card, Choice, Column, Comment, Foot, NewTask, Priority, Revision } from '../wire.ts';
import { arrange, COLUMNS, type Columns, PRIORITIES } from './arrange.ts';
import { hasToken, keepToken, RequestError, request, stream, taskPath } from './requests.ts';

export type View = 'about' | 'output' | 'changes';

export type Connection =
  | { readonly state: 'connecting' }
  | { readonly state: 'open' }
  | { readonly state: 'lost' /** Wall clock in ms. */; readonly since: number }
  /** The token of another board, or none. */
  | { readonly state: 'refused' };

/** A question that must be answered before anything else. */
export type Dialog = { readonly kind: 'add' | 'keys' } | { readonly kind: 'cancel'; readonly card: Card };

export const connection = signal<Connection>({ state: 'connecting' });
export const cards = signal<ReadonlyMap<string, Card>>(new Map());
/** Undefined until the first answer. */
export const foot = signal<Foot | undefined>(undefined);
export const filter = signal('');
let arranged: Columns | undefined;
export const columns = computed(() => {
  arranged = arrange(cards.value.values(), filter.value, arranged);
  return arranged;
});
/** Cards of each column, whatever the filter says. */
export const counts = computed(() => {
  const found = Object.fromEntries(COLUMNS.map(({ id }) => [id, 0])) as Record<Column, number>;
  for (const { column } of cards.value.values()) found[column] += 1;
  return found;
});

/** The task that has the focus, or had it last; and the column from which the keys go on. */
export const selected = signal<string | undefined>(undefined);
export const currentColumn = signal<Column>('needs-you');
/** The task in the panel. */
export const opened = signal<{ readonly id: string; readonly view: View } | undefined>(undefined);
export const dialog = signal<Dialog | undefined>(undefined);
/** The outcome of what the person has done last. */
export const notice = signal<{ readonly text: string; readonly isError: boolean } | undefined>(undefined);
/** Tasks with a request under way. */
export const pending = signal<ReadonlySet<string>>(new Set());
/** Wall clock in ms, for texts like `4m`. */
export const now = signal(Date.now());
setInterval(() => {
  now.value = Date.now();
}, 1000);

// ---- from the server

/** Changes that come within this time are drawn together. */
const GATHER_MS = 80;
const LONGEST_PAUSE_MS = 4000;

const arrived: BoardMessage[] = [];
let drawing: ReturnType<typeof setTimeout> | undefined;

function receive(messages: readonly BoardMessage[]): void {
  arrived.push(...messages);
  if (foot.value === undefined) draw();
  else drawing ??= setTimeout(draw, GATHER_MS);
}

function draw(): void {
  clearTimeout(drawing);
  drawing = undefined;
  const messages = arrived.splice(0);
  const isFirst = foot.value === undefined;
  batch(() => {
    for (const message of messages) if (message.type !== 'cards') foot.value = message.foot;
    if (messages.some(({ type }) => type !== 'foot')) cards.value = cardsAfter(messages);
    const card = cards.value.get(selected.value ?? '');
    if (isFirst && card !== undefined) currentColumn.value = card.column;
  });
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
    if (connection.value.state === 'open') failures = 0;
    if (connection.value.state !== 'lost') connection.value = { state: 'lost', since: Date.now() };
    await pause(Math.min(LONGEST_PAUSE_MS, 250 * 2 ** failures));
  }
  connection.value = { state: 'refused' };
}

/** Takes what the server tells, until the connection ends. Returns why. */
async function listen(): Promise<RequestError | undefined> {
  try {
    for await (const messages of stream<BoardMessage>('/api/board', new AbortController().signal)) {
      if (connection.value.state !== 'open') connection.value = { state: 'open' };
      receive(messages);
    }
    return undefined;
  } catch (error) {
    if (error instanceof RequestError) return error;
    throw error;
  }
}

/** Ends early when the person comes back to the page, or the computer to its network. */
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

// ---- the address: `#TOKEN`, as the server's link has it, or `#/TASK/VIEW`

export function readAddress(): void {
  const [, token = '', id = '', view = ''] = /^#?([^/]*)\/?([^/]*)\/?(.*)$/.exec(location.hash) ?? [];
  if (token !== '') {
    // Neither the address bar nor the history shows the token.
    keepToken(token);
    history.replaceState(null, '', id === '' ? location.pathname : `#/${id}/${view}`);
    if (connection.value.state !== 'connecting') location.reload();
  }
  opened.value = id === '' ? undefined : { id: decoded(id), view: isView(view) ? view : 'about' };
  if (opened.value !== undefined) selected.value = opened.value.id;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function isView(text: string): text is View {
  return text === 'about' || text === 'output' || text === 'changes';
}

let writing: ReturnType<typeof setTimeout> | undefined;

/** Browsers refuse more than some hundred changes of the address a minute. */
function noteAddress(): void {
  clearTimeout(writing);
  writing = setTimeout(() => {
    if (opened.value !== undefined) history.replaceState(history.state, '', addressOf(opened.value));
  }, 200);
}

function addressOf({ id, view }: { readonly id: string; readonly view: View }): string {
  return `#/${encodeURIComponent(id)}/${view}`;
}

// ---- moving about

export function select({ column, id }: Card): void {
  batch(() => {
    selected.value = id;
    currentColumn.value = column;
    if (opened.value !== undefined && opened.value.id !== id) open(id);
  });
}

/** Without a `view`, the one that is open already, or else the one that helps first. */
export function open(id: string, view: View = opened.value?.view ?? firstView(cards.value.get(id))): void {
  const wasOpen = opened.value !== undefined;
  opened.value = { id, view };
  selected.value = id;
  if (wasOpen) noteAddress();
  // The button "back" closes the panel.
  else history.pushState({ isOpened: true }, '', addressOf({ id, view }));
}

function firstView(card: Card | undefined): View {
  if (card?.column === 'at-work' || card?.column === 'merging') return 'output';
  return card?.column === 'needs-you' && card.branch !== null && card.choices.includes('approve') ? 'changes' : 'about';
}

export function close(): void {
  clearTimeout(writing);
  opened.value = undefined;
  if ((history.state as { isOpened?: boolean } | null)?.isOpened === true) history.back();
  else history.replaceState(null, '', location.pathname);
}

// ---- changes

const DECIDED: Readonly<Record<Choice, string>> = {
  approve: 'Approved',
  answer: 'Answered',
  retry: 'Queued for retry',
  cancel: 'Cancelled',
};

/** False when the server refused. */
export function decide(card: Card, choice: Choice, text?: string): Promise<boolean> {
  return change(card, '/decide', text === undefined ? { choice } : { choice, text }, DECIDED[choice]);
}

export function comment(card: Card, body: Comment): Promise<boolean> {
  return change(card, '/comment', body, 'Sent to the agent');
}

/** `by`: 1 for more urgent, -1 for less. */
export function raise(card: Card, by: 1 | -1): void {
  const priority = PRIORITIES[PRIORITIES.indexOf(card.priority) - by];
  if (priority !== undefined) void revise(card, priority);
}

export function revise(card: Card, priority: Priority): Promise<boolean> {
  return change(card, '/revise', { priority } satisfies Revision, `Priority set to ${priority}`);
}

async function change(card: Card, part: string, body: object, done: string): Promise<boolean> {
  if (pending.value.has(card.id)) return false;
  pending.value = new Set([...pending.value, card.id]);
  const changed = await attempt(request<Card>(taskPath(card.id, part), { body }), `${done}: ${card.title}`);
  pending.value = new Set([...pending.value].filter((id) => id !== card.id));
  // The stream may have brought a later state already.
  if (changed !== undefined && cards.value.get(card.id) === card) put(changed);
  return changed !== undefined;
}

/** False when the server refused. */
export async function add(task: NewTask): Promise<boolean> {
  const card = await attempt(request<Card>('/api/tasks', { body: task }), `Added: ${task.title}`);
  if (card === undefined) return false;
  if (!cards.value.has(card.id)) put(card);
  return true;
}

function put(card: Card): void {
  receive([{ type: 'cards', changed: [card], removed: [] }]);
}

export async function setPaused(paused: boolean): Promise<void> {
  const said = paused ? 'Paused: running tasks will finish, and no new tasks will start' : 'Resumed';
  const changed = await attempt(request<Foot>('/api/swarm', { body: { paused } }), said);
  if (changed !== undefined) foot.value = changed;
}

/** Says `done`, or why not. */
async function attempt<T>(answer: Promise<T>, done: string): Promise<T | undefined> {
  try {
    const value = await answer;
    say(done);
    return value;
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    notice.value = { text: `Request failed: ${error.message}`, isError: true };
    return undefined;
  }
}

const NOTICE_MS = 5000;

/** An error stays until it is closed. */
function say(text: string): void {
  const said = { text, isError: false };
  notice.value = said;
  setTimeout(() => {
    if (notice.value === said) notice.value = undefined;
  }, NOTICE_MS);
}

// ---- texts that are not sent yet, by task: they outlast a reload, and a task that changes while the person types

const DRAFTS = 'drafts';

export const drafts = signal<ReadonlyMap<string, string>>(
  new Map(JSON.parse(sessionStorage.getItem(DRAFTS) ?? '[]') as [string, string][]),
);

effect(() => sessionStorage.setItem(DRAFTS, JSON.stringify([...drafts.value])));

export function draft(id: string, text: string): void {
  const others = [...drafts.value].filter(([other]) => other !== id);
  drafts.value = new Map(text === '' ? others : [...others, [id, text]]);
}
