import { createInterface, emitKeypressEvents, type Key } from 'node:readline';
import { shellWord } from '../shell/processes.ts';
import { type Choice, choicesOf, type Decision } from '../tasks/decision.ts';
import type { TaskDetail } from '../tasks/task.ts';
import type { ShownWork } from '../workspace/task-work.ts';
import { lastLines, noColours, type Paint, plain, plainLines } from './view/table.ts';
import { section } from './view/task-record.ts';

/** The terminal of the person who decides. */
export interface ReviewTerminal {
  print(lines: readonly string[]): void;
  /** The next key, in lower case. Undefined after Ctrl-C, and when the terminal is gone. */
  key(prompt: string): Promise<string | undefined>;
  /** A line of text. Undefined after Ctrl-C. */
  line(prompt: string): Promise<string | undefined>;
}

/** A task, and what is known about it besides its record. */
export interface WaitingTask {
  readonly task: TaskDetail;
  /** Number of waiting tasks behind this one that the person has not seen. */
  readonly others: number;
}

export interface ReviewSteps {
  /** The first waiting task that is not in `seen`. */
  next(seen: ReadonlySet<string>): Promise<WaitingTask | undefined>;
  /** Shows the task: what was asked, why it waits, its changes and its output. */
  show(waiting: WaitingTask): Promise<void>;
  /** Executes the decision, or stores it for a stopped run. Returns its consequences for the person. */
  decide(task: TaskDetail, decision: Decision): Promise<readonly string[]>;
}

/** `interrupted`: by Ctrl-C, after which nothing more may happen. */
export type ReviewEnd = 'done' | 'quit' | 'interrupted';

/** Goes through the waiting tasks with a person, one at a time. */
export async function reviewTasks(terminal: ReviewTerminal, steps: ReviewSteps): Promise<ReviewEnd> {
  const seen = new Set<string>();
  for (;;) {
    const waiting = await steps.next(seen);
    if (waiting === undefined) return 'done';
    seen.add(waiting.task.id);
    await steps.show(waiting);
    const decision = await askFor(terminal, waiting, () => steps.show(waiting));
    if (decision === 'quit' || decision === 'interrupted') return decision;
    if (decision !== 'skip') terminal.print(await steps.decide(waiting.task, decision));
  }
}

const KEYS: Readonly<Record<string, Choice | 'skip' | 'quit' | 'view'>> = {
  a: 'approve',
  n: 'answer',
  r: 'retry',
  d: 'drop',
  s: 'skip',
  v: 'view',
  q: 'quit',
};

const WORDS: Readonly<Record<string, string>> = {
  approve: '[a]pprove',
  answer: 'a[n]swer',
  retry: '[r]etry',
  drop: '[d]rop',
  skip: '[s]kip',
  view: '[v]iew again',
  quit: '[q]uit',
};

const HELP: Readonly<Record<string, string>> = {
  approve: 'a  its work is fine, and is merged once it is verified; a gate opens',
  answer: 'n  tell the agent something; it continues with that',
  retry: 'r  let it be tried again',
  drop: 'd  give the task up; its worktree stays',
  skip: 's  decide later',
  view: 'v  show the task and its changes again',
  quit: 'q  decide the rest later',
};

/** Asks until there is a decision. */
async function askFor(
  terminal: ReviewTerminal,
  { task }: WaitingTask,
  show: () => Promise<void>,
): Promise<Decision | 'skip' | 'quit' | 'interrupted'> {
  const offered = [...choicesOf(task), 'skip', 'view', 'quit'] as const;
  const prompt = `${task.id}: ${offered.map((choice) => WORDS[choice]).join('  ')}  [?] `;
  for (;;) {
    const key = await terminal.key(prompt);
    if (key === undefined) return 'interrupted';
    const choice = offered.find((one) => one === KEYS[key]);
    switch (choice) {
      case undefined:
        terminal.print(offered.map((one) => `  ${HELP[one]}`));
        break;
      case 'view':
        await show();
        break;
      case 'answer': {
        const text = (await terminal.line('your answer: '))?.trim() ?? '';
        // Nothing was typed: the person may choose again.
        if (text !== '') return { choice, text };
        break;
      }
      case 'skip':
      case 'quit':
        return choice;
      default:
        return { choice };
    }
  }
}

/** Lines that are shown of a prompt, and of an output. */
const MAX_PROMPT_LINES = 20;
const MAX_OUTPUT_LINES = 15;

/** The command that prints both whole. */
const SHOW_ALL = 'raft-manager review --json';

/** What was asked and why it waits: above the changes. */
export function askedLines(task: TaskDetail, others: number, paint: Paint = noColours): readonly string[] {
  const { code, commit, id, notes, prompt, run, source, title } = task;
  const more = others === 0 ? '' : ` (${others} more ${others === 1 ? 'waits' : 'wait'})`;
  const name = title === id ? plain(id) : `${plain(id)}: ${plain(title)}`;
  const asked = plainLines(prompt ?? run ?? '');
  const missing = asked.length - MAX_PROMPT_LINES;
  const shown = missing > 0 ? [...asked.slice(0, MAX_PROMPT_LINES), `… ${missing} more lines: ${SHOW_ALL}`] : asked;
  return [
    '',
    `${paint('bold', name)}${more}`,
    ...section('asked', [...shown, ...(source === null ? [] : [`(from ${plain(source)})`])]),
    ...section(code === null ? 'waits' : `waits: ${plain(code)}`, [reasonOf(task)]),
    ...section('last note', plainLines(notes.findLast(({ isAnswer }) => isAnswer !== true)?.text ?? '')),
    ...(commit === null ? [] : ['', `changes, commit ${commit.slice(0, 12)}`]),
  ];
}

/** The last lines that its latest attempt has printed. */
export function outputLines({ output }: TaskDetail): readonly string[] {
  return section('last output', lastLines(plainLines(output), MAX_OUTPUT_LINES, SHOW_ALL));
}

export function reasonOf({ reason, state }: TaskDetail): string {
  return reason === '' ? state : plain(reason);
}

/** The consequences of a decision. `dependents`: ids of the tasks that need this one. */
export function decidedLines(
  { branch, commit, id }: TaskDetail,
  { choice }: Decision,
  { dependents, work }: { readonly dependents: readonly string[]; readonly work: ShownWork | undefined },
): readonly string[] {
  switch (choice) {
    case 'approve':
      return [`${id} is approved: ${commit === null ? 'it may run' : 'it is merged once it is verified'}`];
    case 'answer':
      return [`${id} goes on with your answer`];
    case 'retry':
      return [`${id} is tried again`];
    case 'drop': {
      const needed = dependents.length === 0 ? [] : [`what depends on it will not run: ${dependents.join(', ')}`];
      return [`${id} is dropped`, ...needed, ...leftLines(work, branch)];
    }
  }
}

function leftLines(work: ShownWork | undefined, branch: string | null): readonly string[] {
  if (work === undefined || (work.folder === null && branch === null)) return [];
  const { folder, repository } = work;
  const git = `git -C ${shellWord(repository)}`;
  const commands = [
    ...(folder === null ? [] : [`${git} worktree remove --force ${shellWord(folder)}`]),
    ...(branch === null ? [] : [`${git} branch -D ${branch}`]),
  ];
  const place = folder === null ? `on the branch ${branch}` : `in ${plain(folder)}`;
  return [`its work stays ${place}; to delete it:`, ...commands.map((command) => `  ${plain(command)}`)];
}

/** The terminal that this process was started on. */
export function ownTerminal(): ReviewTerminal {
  const { stdin, stdout } = process;
  return {
    print: (lines) => {
      stdout.write(lines.map((line) => `${line}\n`).join(''));
    },
    key: async (prompt) => {
      stdout.write(prompt);
      const key = await readKey();
      stdout.write(`${key ?? ''}\n`);
      return key;
    },
    line: (prompt) =>
      new Promise((resolve) => {
        const reader = createInterface({ input: stdin, output: stdout });
        reader.once('close', () => resolve(undefined));
        reader.once('SIGINT', () => reader.close());
        reader.question(prompt, (text) => {
          resolve(text);
          reader.close();
        });
      }),
  };
}

/** Reads one printable key without waiting for Enter. */
function readKey(): Promise<string | undefined> {
  const { stdin } = process;
  emitKeypressEvents(stdin);
  return new Promise((resolve) => {
    const end = (key: string | undefined): void => {
      stdin.off('keypress', onKey);
      stdin.off('end', onEnd);
      stdin.setRawMode(false);
      stdin.pause();
      resolve(key);
    };
    const onEnd = (): void => end(undefined);
    const onKey = (text: string | undefined, { ctrl, name }: Key): void => {
      if (ctrl === true && (name === 'c' || name === 'd')) end(undefined);
      else if (text !== undefined && /^[!-~]$/.test(text)) end(text.toLowerCase());
    };
    stdin.on('keypress', onKey);
    stdin.once('end', onEnd);
    stdin.setRawMode(true);
    stdin.resume();
  });
}
