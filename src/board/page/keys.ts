/** The keyboard: moving between tasks, and one key a decision. */
import type { Card, Choice, Column } from '../wire.ts';
import { COLUMNS } from './arrange.ts';
import {
  cards,
  close,
  columns,
  currentColumn,
  decide,
  dialog,
  filter,
  foot,
  open,
  opened,
  raise,
  select,
  selected,
  setPaused,
} from './state.ts';

export const CHOICE_KEYS: Readonly<Record<Choice, string>> = { approve: 'a', answer: 'n', retry: 'r', cancel: 'c' };

/** For the list that `?` shows. */
export const HELP: readonly { readonly keys: readonly string[]; readonly does: string }[] = [
  { keys: ['j', 'k'], does: 'next or previous task (also arrow keys)' },
  { keys: ['h', 'l'], does: 'previous or next column (also arrow keys)' },
  { keys: ['Enter'], does: 'open the task' },
  { keys: ['Esc'], does: 'close the panel or dialog' },
  { keys: ['1', '2', '3'], does: 'show the Task, Output or Changes tab' },
  { keys: ['a'], does: 'approve' },
  { keys: ['n'], does: 'answer' },
  { keys: ['r'], does: 'retry' },
  { keys: ['c'], does: 'cancel' },
  { keys: ['+', '-'], does: 'raise or lower the priority' },
  { keys: ['t'], does: 'add a task' },
  { keys: ['p'], does: 'pause or resume scheduling' },
  { keys: ['/'], does: 'filter tasks' },
  { keys: ['?'], does: 'show keyboard shortcuts' },
];

const ACTIONS: Readonly<Record<string, () => void>> = {
  j: () => move(1),
  k: () => move(-1),
  h: () => cross(-1),
  l: () => cross(1),
  arrowdown: () => move(1),
  arrowup: () => move(-1),
  arrowleft: () => cross(-1),
  arrowright: () => cross(1),
  home: () => move(Number.NEGATIVE_INFINITY),
  end: () => move(Number.POSITIVE_INFINITY),
  escape: leave,
  1: () => show('about'),
  2: () => show('output'),
  3: () => show('changes'),
  ...Object.fromEntries(
    Object.entries(CHOICE_KEYS).map(([choice, key]) => [key, () => withTask((card) => choose(card, choice as Choice))]),
  ),
  '+': () => withTask((card) => raise(card, 1)),
  '-': () => withTask((card) => raise(card, -1)),
  t: () => {
    dialog.value = { kind: 'add' };
  },
  p: () => void setPaused(foot.value?.paused === null),
  '/': () => document.getElementById('filter')?.focus(),
  '?': () => {
    dialog.value = { kind: 'keys' };
  },
};

/** In the panel these scroll. */
const ARROWS = new Set(['arrowdown', 'arrowup', 'arrowleft', 'arrowright', 'home', 'end']);
/** Those that may be held down. */
const MOVES = new Set([...ARROWS, 'j', 'k', 'h', 'l']);

const OFF = 'keys-off';

/** People who speak to their computer, or press keys by accident, can switch the letters off. */
export function hasLetterKeys(): boolean {
  return localStorage.getItem(OFF) === null;
}

export function setLetterKeys(areOn: boolean): void {
  if (areOn) localStorage.removeItem(OFF);
  else localStorage.setItem(OFF, '');
}

/** A field can vanish while the person types, and the rest of the word must not decide anything. */
const AFTER_TYPING_MS = 700;
let typedAt = Number.NEGATIVE_INFINITY;
const ENDS_OF_TYPING = new Set(['Enter', 'Escape', 'Tab']);

export function onKey(event: KeyboardEvent): void {
  const target = event.target instanceof Element ? event.target : document.body;
  if (isField(target)) typedAt = ENDS_OF_TYPING.has(event.key) ? Number.NEGATIVE_INFINITY : event.timeStamp;
  if (event.defaultPrevented || event.isComposing || event.ctrlKey || event.metaKey || event.altKey) return;
  if (dialog.value !== undefined) return;
  if (isField(target)) {
    if (event.key === 'Escape') leaveField(target);
    return;
  }
  const key = nameOf(event);
  const action = Object.hasOwn(ACTIONS, key) ? ACTIONS[key] : undefined;
  if (action === undefined || !isMeant(key, event, target)) return;
  event.preventDefault();
  action();
}

function isMeant(key: string, { repeat, timeStamp }: KeyboardEvent, target: Element): boolean {
  if (repeat && !MOVES.has(key)) return false;
  if (key.length === 1) return hasLetterKeys() && timeStamp - typedAt >= AFTER_TYPING_MS;
  return !ARROWS.has(key) || target.closest('.panel') === null;
}

/** On a keyboard without Latin letters, those of its keys. */
function nameOf({ code, key }: KeyboardEvent): string {
  return (key.length > 1 || key <= '~' ? key : code.replace(/^Key/, '')).toLowerCase();
}

function isField(element: Element): boolean {
  return element.matches('input:not([type=checkbox], [type=radio]), textarea, select');
}

function leaveField(field: Element): void {
  if (field.id === 'filter') filter.value = '';
  if (field.closest('.panel') !== null) focusPanel();
  else if (field instanceof HTMLElement) field.blur();
}

function leave(): void {
  if (opened.value !== undefined) {
    close();
    focusSelected();
  } else filter.value = '';
}

function show(view: 'about' | 'output' | 'changes'): void {
  if (opened.value !== undefined) open(opened.value.id, view);
}

/** The task that has the focus, or is open: never one that the person does not see marked. */
function withTask(act: (card: Card) => void): void {
  const focused = document.activeElement?.closest<HTMLElement>('[data-task]')?.dataset.task;
  const card = cards.value.get(focused ?? opened.value?.id ?? '');
  if (card !== undefined) act(card);
}

export function choose(card: Card, choice: Choice): void {
  // An agent at work can be told something, too.
  const hasField = choice === 'answer' && document.getElementById('reply') !== null;
  if (!card.choices.includes(choice) && !hasField) return;
  if (choice === 'cancel') dialog.value = { kind: 'cancel', card };
  else if (choice === 'answer') answer(card);
  else void decide(card, choice);
}

function answer(card: Card): void {
  open(card.id);
  afterDrawing(() => document.getElementById('reply')?.focus());
}

/** Where the keys go on when the selected task has left its column. */
let place = 0;

function move(by: number): void {
  const list = columns.value[currentColumn.value];
  const at = list.findIndex(({ id }) => id === selected.value);
  go(list, at < 0 ? place : at + by);
}

function cross(by: number): void {
  const all = COLUMNS.map(({ id }) => id);
  let at = all.indexOf(currentColumn.value) + by;
  while (all[at] !== undefined && columns.value[all[at] as Column].length === 0) at += by;
  const column = all[at];
  if (column !== undefined) go(columns.value[column], rowBeside(column));
}

/** The row of another column that is level with the selected task; the first one of a column that is not in sight. */
function rowBeside(column: Column): number {
  const from = cardElement()?.getBoundingClientRect();
  const rows = [...document.querySelectorAll<HTMLElement>(`#list-${column} li`)];
  if (from === undefined || rows[0]?.offsetParent === null) return 0;
  const middle = from.top + from.height / 2;
  const row = rows.filter((one) => one.getBoundingClientRect().top <= middle).at(-1) ?? rows[0];
  return Number(row?.getAttribute('aria-posinset') ?? 1) - 1;
}

function go(list: readonly Card[], to: number): void {
  place = Math.max(0, Math.min(list.length - 1, to));
  const card = list[place];
  if (card === undefined) return;
  select(card);
  if (document.activeElement?.closest('.panel') === null || document.activeElement === null) focusSelected();
}

/** There the arrows scroll, and the letters decide. */
export function focusPanel(): void {
  afterDrawing(() => document.getElementById('panel')?.focus({ preventScroll: true }));
}

export function focusSelected(): void {
  afterDrawing(() => cardElement()?.focus({ preventScroll: true }));
}

function cardElement(): HTMLElement | null {
  return document.getElementById(`card-${selected.value}`);
}

function afterDrawing(act: () => void): void {
  requestAnimationFrame(() => setTimeout(act));
}
