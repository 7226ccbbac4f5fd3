/** Keyboard shortcuts for navigation and task actions. */
import type { Card, Choice, Column } from '../wire.ts';
import { VIEWS, type View } from './address.ts';
import { COLUMNS } from './arrange.ts';
import { neighbourOf, type Point } from './graph-layout.ts';
import { graph } from './graph-state.ts';
import { selectedIssue, shownIssues } from './issue-state.ts';
import { unsentComments } from './review-state.ts';
import {
  cards,
  close,
  columns,
  currentColumn,
  decide,
  dialog,
  display,
  filter,
  foot,
  open,
  openDialog,
  opened,
  raise,
  select,
  selected,
  setPaused,
  showDisplay,
} from './state.ts';

export const CHOICE_KEYS: Readonly<Record<Choice, string>> = {
  approve: 'a',
  grant: 'g',
  answer: 'n',
  retry: 'r',
  cancel: 'c',
};

/** Does the same as the key of `cancel`. */
export const DROP_KEY = 'd';

/** The entries of the help dialog that `?` opens. */
export const HELP: readonly { readonly keys: readonly string[]; readonly description: string }[] = [
  { keys: ['j', 'k'], description: 'next or previous task or issue (also arrow keys)' },
  { keys: ['h', 'l'], description: 'previous or next column (also arrow keys)' },
  { keys: ['Enter'], description: 'open the task, or the evidence of the issue' },
  { keys: ['Esc'], description: 'close the panel or dialog' },
  { keys: ['1–5'], description: 'show a tab of the open task' },
  { keys: ['a'], description: 'approve' },
  { keys: ['g'], description: 'show the denied commands, to grant them' },
  { keys: ['n'], description: 'answer, send a message or request changes' },
  { keys: ['r'], description: 'retry' },
  { keys: ['d', 'c'], description: 'drop or cancel' },
  { keys: ['f'], description: 'follow up on the open task' },
  { keys: ['u'], description: 'revert the open task' },
  { keys: ['+', '-'], description: 'raise or lower the priority' },
  { keys: ['v'], description: 'switch between issues, columns and graph' },
  { keys: ['s'], description: 'list the runs' },
  { keys: ['t'], description: 'add a task' },
  { keys: ['o'], description: 'plan a goal' },
  { keys: ['p'], description: 'pause or resume scheduling' },
  { keys: ['/'], description: 'filter tasks' },
  { keys: ['?'], description: 'show keyboard shortcuts' },
];

/** A run that is no backlog displays its columns in place of issues. */
const NEXT_DISPLAYS = { issues: 'columns', columns: 'graph', graph: 'issues' } as const;

const ACTIONS: Readonly<Record<string, () => void>> = {
  j: () => move(1),
  k: () => move(-1),
  h: () => moveColumn(-1),
  l: () => moveColumn(1),
  arrowdown: () => move(1),
  arrowup: () => move(-1),
  arrowleft: () => moveColumn(-1),
  arrowright: () => moveColumn(1),
  home: () => move(Number.NEGATIVE_INFINITY),
  end: () => move(Number.POSITIVE_INFINITY),
  escape: leave,
  ...Object.fromEntries(VIEWS.map((view, index) => [index + 1, () => show(view)])),
  f: () => document.getElementById('follow-up')?.click(),
  u: () => document.getElementById('revert')?.click(),
  ...Object.fromEntries(
    Object.entries(CHOICE_KEYS).map(([choice, key]) => [key, () => withTask((card) => choose(card, choice as Choice))]),
  ),
  [DROP_KEY]: () => withTask((card) => choose(card, 'cancel')),
  '+': () => withTask((card) => raise(card, 1)),
  '-': () => withTask((card) => raise(card, -1)),
  t: () => openDialog('add'),
  o: () => openDialog('plan'),
  s: () => openDialog('runs'),
  v: () => {
    showDisplay(NEXT_DISPLAYS[display.value]);
    if (opened.value === undefined) focusSelected();
  },
  p: () => void setPaused(foot.value?.paused === null),
  '/': () => document.getElementById('filter')?.focus(),
  '?': () => openDialog('keys'),
};

/** Keys that scroll when the focus is in the panel or the report on the goal. */
const ARROWS = new Set(['arrowdown', 'arrowup', 'arrowleft', 'arrowright', 'home', 'end']);
/** Keys that repeat when held down. */
const MOVES = new Set([...ARROWS, 'j', 'k', 'h', 'l']);

const OFF = 'keys-off';

/** Single-key shortcuts can be disabled, for users of speech input and those who press keys by accident. */
export function hasLetterKeys(): boolean {
  return localStorage.getItem(OFF) === null;
}

export function setLetterKeys(areOn: boolean): void {
  if (areOn) localStorage.removeItem(OFF);
  else localStorage.setItem(OFF, '');
}

/** A field can disappear while the user types, and the remaining keystrokes must not trigger shortcuts. */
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
  if (action === undefined || !isIntentional(key, event, target)) return;
  event.preventDefault();
  action();
}

function isIntentional(key: string, { repeat, timeStamp }: KeyboardEvent, target: Element): boolean {
  if (repeat && !MOVES.has(key)) return false;
  if (key.length === 1) return hasLetterKeys() && timeStamp - typedAt >= AFTER_TYPING_MS;
  return !ARROWS.has(key) || target.closest('.panel, .goal') === null;
}

/** The lower-case key name. On a non-Latin layout, it is the name of the physical key. */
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

function show(view: View): void {
  if (opened.value !== undefined) open(opened.value.id, view);
}

/** Calls `act` with the focused or open task, so that it never affects a task that is not highlighted. */
function withTask(act: (card: Card) => void): void {
  const focused = document.activeElement?.closest<HTMLElement>('[data-task]')?.dataset.task;
  const card = cards.value.get(focused ?? opened.value?.id ?? '');
  if (card !== undefined) act(card);
}

export function choose(card: Card, choice: Choice): void {
  // A running agent also accepts messages.
  const hasField = choice === 'answer' && document.getElementById('reply') !== null;
  if (!card.choices.includes(choice) && !hasField) return;
  if (card.role === 'tester' && (choice === 'approve' || choice === 'cancel'))
    dialog.value = { kind: 'check', card, choice };
  else if (choice === 'cancel') dialog.value = { kind: 'cancel', card };
  else if (choice === 'answer') answer(card);
  else if (choice === 'grant') showGrant(card);
  else if (unsentComments(card.id).length > 0) dialog.value = { kind: 'unsent', card, choice };
  else void decide(card, choice);
}

/** Allows nothing by itself: the user must see the commands first. */
function showGrant(card: Card): void {
  open(card.id, 'about');
  afterRender(() => document.getElementById('grant')?.focus());
}

function answer(card: Card): void {
  open(card.id);
  afterRender(() => document.getElementById('reply')?.focus());
}

/** The row at which navigation continues after the selected task has left its column. */
let lastRow = 0;

function move(by: number): void {
  if (display.value === 'graph') return moveInGraph({ x: 0, y: by });
  if (display.value === 'issues' && opened.value === undefined) return moveInIssues(by);
  const list = columns.value[currentColumn.value];
  const at = list.findIndex(({ id }) => id === selected.value);
  selectRow(list, at < 0 ? lastRow : at + by);
}

function moveInIssues(by: number): void {
  const rows = shownIssues.value;
  const at = rows.findIndex(({ label }) => label === selectedIssue.value);
  selectedIssue.value = rows[Math.max(0, Math.min(rows.length - 1, at + by))]?.label;
  selectedElement()?.focus();
}

/** An infinite distance leads to the first or last task. */
function moveInGraph(direction: Point): void {
  const ids = [...graph.value.nodes.keys()];
  const from = ids.find((id) => id === selected.value);
  const end = ids.at(direction.y === Number.POSITIVE_INFINITY ? -1 : 0);
  const isStep = from !== undefined && Number.isFinite(direction.y);
  moveTo(cards.value.get((isStep ? (neighbourOf(graph.value, from, direction) ?? from) : end) ?? ''));
}

function moveColumn(by: number): void {
  if (display.value === 'graph') return moveInGraph({ x: by, y: 0 });
  if (display.value === 'issues') return;
  const all = COLUMNS.map(({ id }) => id);
  let at = all.indexOf(currentColumn.value) + by;
  while (all[at] !== undefined && columns.value[all[at] as Column].length === 0) at += by;
  const column = all[at];
  if (column !== undefined) selectRow(columns.value[column], rowBeside(column));
}

/** The row of `column` that is level with the selected task, or the first row if the column is hidden. */
function rowBeside(column: Column): number {
  const from = selectedElement()?.getBoundingClientRect();
  const rows = [...document.querySelectorAll<HTMLElement>(`#list-${column} li`)];
  if (from === undefined || rows[0]?.offsetParent === null) return 0;
  const middle = from.top + from.height / 2;
  const row = rows.filter((one) => one.getBoundingClientRect().top <= middle).at(-1) ?? rows[0];
  return Number(row?.getAttribute('aria-posinset') ?? 1) - 1;
}

function selectRow(list: readonly Card[], to: number): void {
  lastRow = Math.max(0, Math.min(list.length - 1, to));
  moveTo(list[lastRow]);
}

function moveTo(card: Card | undefined): void {
  if (card === undefined) return;
  select(card);
  if (document.activeElement?.closest('.panel') === null || document.activeElement === null) focusSelected();
}

/** Focuses the panel, where the arrow keys scroll and the letter keys act on the open task. */
export function focusPanel(): void {
  afterRender(() => document.getElementById('panel')?.focus({ preventScroll: true }));
}

export function focusSelected(): void {
  afterRender(() => selectedElement()?.focus({ preventScroll: true }));
}

function selectedElement(): HTMLElement | null {
  return document.getElementById(
    display.value === 'issues' ? `issue-${selectedIssue.value}` : `card-${selected.value}`,
  );
}

function afterRender(act: () => void): void {
  requestAnimationFrame(() => setTimeout(act));
}
