import { withoutMarkers } from '#base/values/markers.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { findOwnCommit } from '#domain/item/division.ts';
import { whyUngrantable } from '#domain/task/denial.ts';
import { isFinished, type TaskDetail } from '#domain/task/task.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { evidenceLines } from '#views/evidence-text.ts';
import { withItemNamesIn } from '#views/item-names.ts';
import { taskSections } from '#views/report.ts';
import { terminalCommand } from '#work/executors/agent-cli/saved-session.ts';
import { findWork } from '#work/worktree/diff/task-work.ts';
import type { Cards } from './cards.ts';
import type { OpenedTask } from './task-wire.ts';

/** Builds the detail view of a task. `repository` is the repository that contains its worktree. */
export async function openedTask(
  task: TaskDetail,
  cards: Cards,
  repository: string | undefined,
): Promise<Omit<OpenedTask, 'revertedBy'>> {
  const { files = [], goal = null, isPrompt, messages = [], notes, output, prompt, run, session, state } = task;
  const card = cards.preview(task);
  const work = await findWork(task, repository);
  const printed = withoutSequences(output);
  // Resuming a session that is still running would interfere with it.
  const isIdle = state !== 'assigned' && state !== 'running';
  const opened: Omit<OpenedTask, 'revertedBy'> = {
    ...card,
    prompt,
    run,
    goal,
    files,
    messages,
    notes: notes.map(({ agent: by, at, deliveredAt, isAnswer, text }) => {
      return { at, by, text, isAnswer: isAnswer === true, ...(deliveredAt !== undefined && { isMessage: true }) };
    }),
    history: historyOf(task),
    result: (isPrompt ? withoutMarkers(printed) : printed) || null,
    report: taskSections(task, cards.tasks(), cards.items),
    evidence: evidenceLines(task),
    commit: findOwnCommit(task),
    denied: (task.deniedCommands ?? []).map((command) => {
      return { command, display: visibleCommand(command), cause: whyUngrantable(task, command) ?? null };
    }),
    continueCommand: (isIdle && session != null && terminalCommand(session)) || null,
    folder: work?.folder ?? null,
    takesComments: isPrompt === true && state !== 'completed',
    takesFollowUp: isPrompt === true && task.role === undefined && isFinished(state),
    isMerged: state === 'completed' && task.merged,
  };
  return withItemNamesIn(opened, cards.items);
}

const OUTCOME_LABELS = {
  completed: 'completed by',
  failed: 'failed on',
  parked: 'parked by',
  released: 'released by',
  lost: 'lease lost by',
  cancelled: 'cancelled on',
  'over-budget': 'exceeded its budget on',
} as const;

/** Lists the events of a task. The `index` of an event is its log index, or the fence of its attempt. */
function historyOf(task: TaskDetail): OpenedTask['history'] {
  const { endedAt, finishedIndex, history = [], merged, state, submittedAt, submittedIndex } = task;
  const steps = history.flatMap((attempt, at) => {
    const { agent, code, endedAt: until, fence, outcome, startedAt } = attempt;
    return [
      ...(startedAt === null ? [] : [{ at: startedAt, index: fence, text: `attempt ${at + 1} started by ${agent}` }]),
      ...(until === null || outcome === null
        ? []
        : [
            { at: until, index: fence, text: `${OUTCOME_LABELS[outcome]} ${agent}${code === null ? '' : `: ${code}`}` },
          ]),
    ];
  });
  const isOver = isFinished(state) && endedAt !== null && finishedIndex !== null;
  return [
    ...(submittedAt === undefined ? [] : [{ at: submittedAt, index: submittedIndex, text: 'submitted' }]),
    ...steps,
    ...(isOver ? [{ at: endedAt, index: finishedIndex, text: merged ? 'merged' : state }] : []),
  ];
}
