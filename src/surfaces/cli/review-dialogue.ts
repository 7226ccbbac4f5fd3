/** The interactive loop of `review`. */

import { present } from '#base/values/present.ts';
import { type Choice, choicesOf, type Decision } from '#domain/task/decision.ts';
import { grantableCommands } from '#domain/task/denial.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { choiceNotes, inSuggestedOrder } from '#views/failed-verification.ts';
import { askKey, askText, type KeyOption } from './prompt.ts';
import { CHECK_EFFECTS } from './view/goal.ts';

export interface ReviewTerminal {
  print(lines: readonly string[]): void;
  /** The key of the chosen option. Undefined if the user cancels or the input ends. */
  choose(message: string, options: readonly KeyOption[]): Promise<string | undefined>;
  /** A line of text. Undefined if the user cancels or the input ends. */
  ask(message: string): Promise<string | undefined>;
}

interface ReviewSteps<Item> {
  /** Shows the task, why it needs review, its changes and its output. */
  show(item: Item): void;
  /** Applies the decision, and returns lines that describe its effects. */
  decide(item: Item, decision: Decision): Promise<readonly string[]>;
}

/** `empty`: no task needed review. `interrupted`: by Ctrl-C, after which nothing more may change. */
export type ReviewEnd = 'empty' | 'done' | 'quit' | 'interrupted';

/** Asks the user for a decision on each task in turn. */
export async function reviewTasks<Item extends { readonly task: TaskDetail }>(
  terminal: ReviewTerminal,
  items: AsyncIterable<Item>,
  steps: ReviewSteps<Item>,
): Promise<ReviewEnd> {
  let end: ReviewEnd = 'empty';
  const shown = new Set<string>();
  for await (const item of items) {
    end = 'done';
    steps.show(item);
    const name = `${item.task.runId}/${item.task.id}`;
    // A task returns only after an outdated decision, whose rejection its diff has pushed off the screen.
    if (shown.has(name))
      terminal.print([`${item.task.id} has changed, so your decision was not applied; its new state is above`]);
    shown.add(name);
    const decision = await askForDecision(terminal, item.task, () => steps.show(item));
    if (decision === 'quit' || decision === 'interrupted') return decision;
    if (decision !== 'skip') terminal.print(await steps.decide(item, decision));
  }
  return end;
}

type Action = Choice | 'skip' | 'quit' | 'view';

const ACTIONS: Readonly<Record<Action, KeyOption>> = {
  view: { key: 'v', label: 'view', hint: 'show the task and its changes again' },
  approve: { key: 'a', label: 'approve', hint: 'accept the task; its changes are merged if they pass verification' },
  grant: { key: 'g', label: 'grant', hint: 'allow a command that the agent was denied, and resume the task' },
  answer: { key: 'n', label: 'answer', hint: 'send a message to the agent and resume the task' },
  retry: { key: 'r', label: 'retry', hint: 'start another attempt' },
  drop: { key: 'd', label: 'drop', hint: 'cancel the task and keep its worktree' },
  skip: { key: 's', label: 'skip', hint: 'review this task later' },
  quit: { key: 'q', label: 'quit', hint: 'review the remaining tasks later' },
};

async function askForDecision(
  terminal: ReviewTerminal,
  task: TaskDetail,
  show: () => void,
): Promise<Decision | 'skip' | 'quit' | 'interrupted'> {
  // Enter selects the first action, so that one must not decide anything.
  const actions: readonly Action[] = ['view', ...inSuggestedOrder(task, choicesOf(task)), 'skip', 'quit'];
  const hints: Partial<Record<Action, string>> = {
    ...choiceNotes(task),
    ...(task.role === 'tester' && CHECK_EFFECTS),
  };
  const options = actions.map((action) => ({ ...ACTIONS[action], ...present({ hint: hints[action] }) }));
  for (;;) {
    const key = await terminal.choose(`Review ${task.id}`, options);
    const choice = actions.find((action) => ACTIONS[action].key === key);
    switch (choice) {
      case undefined:
        return 'interrupted';
      case 'view':
        show();
        break;
      case 'grant': {
        const grant = await askForGrant(terminal, task);
        if (grant !== 'back') return grant;
        break;
      }
      case 'answer': {
        const text = (await terminal.ask(answerPrompt(task)))?.trim() ?? '';
        // An empty answer returns to the menu.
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

function answerPrompt(task: TaskDetail): string {
  return choicesOf(task).includes('grant')
    ? 'Your answer (it allows no command; choose grant for that)'
    : 'Your answer';
}

// Enter selects the first option, so that one must not allow anything.
const INCLUDE: readonly KeyOption[] = [
  { key: 'n', label: 'no', hint: 'keep denying it' },
  { key: 'y', label: 'yes', hint: 'allow exactly this command' },
];
const SCOPES: readonly KeyOption[] = [
  { key: 'b', label: 'back', hint: 'allow nothing' },
  { key: 't', label: 'task', hint: 'allow for this task' },
  { key: 'r', label: 'run', hint: 'allow for all tasks of its run' },
];

/** Shows each command in full before asking about it. */
async function askForGrant(terminal: ReviewTerminal, task: TaskDetail): Promise<Decision | 'back' | 'interrupted'> {
  const candidates = grantableCommands(task);
  const commands: string[] = [];
  for (const command of candidates) {
    terminal.print(['', `  ${visibleCommand(command)}`]);
    const key = candidates.length === 1 ? 'y' : await terminal.choose('Allow this command?', INCLUDE);
    if (key === undefined) return 'interrupted';
    if (key === 'y') commands.push(command);
  }
  if (commands.length === 0) return 'back';
  const message = `Allow ${commands.length === 1 ? 'this command' : `these ${commands.length} commands`} for`;
  const key = await terminal.choose(message, task.runId == null ? SCOPES.slice(0, -1) : SCOPES);
  if (key === undefined) return 'interrupted';
  return key === 'b' ? 'back' : { choice: 'grant', commands, scope: key === 'r' ? 'run' : 'task' };
}

/** The terminal of this process. */
export function ownTerminal(): ReviewTerminal {
  const terminal = { input: process.stdin, output: process.stdout };
  return {
    print: (lines) => void process.stdout.write(lines.map((line) => `${line}\n`).join('')),
    choose: (message, options) => askKey(terminal, message, options),
    ask: (message) => askText(terminal, message),
  };
}
