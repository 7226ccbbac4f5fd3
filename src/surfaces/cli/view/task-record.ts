import { otherMachine } from '#base/shell/machine-name.ts';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { elapsed } from '#base/values/duration.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { findOwnCommit, type MergedPart } from '#domain/item/division.ts';
import type { Note } from '#domain/task/note.ts';
import type { AttemptJson, TaskDetail, TaskJson } from '#domain/task/task.ts';
import { fullIdOf } from '#domain/task/task-id.ts';
import { costText, microsOf, usdText } from '#domain/task/usage.ts';
import { archiveText } from '#views/archived-files.ts';
import { evidenceLines } from '#views/evidence-text.ts';
import { hasFailureOutput } from '#views/failed-verification.ts';
import { withItemNames, withItemNamesIn } from '#views/item-names.ts';
import { agentAndMachine } from '#views/machines.ts';
import { taskSections } from '#views/report.ts';
import { labelledLines } from './evidence.ts';
import { detailedSections } from './report-lists.ts';
import { stateWords, usageWords } from './status.ts';
import { type Column, lastLines } from './table.ts';

/** What a task consists of: its prompt or command, whole, and the plan around it. */
export function workLines(
  task: Pick<TaskDetail, 'baseMessages' | 'dependencies' | 'goal' | 'prompt' | 'run'>,
): readonly string[] {
  const { baseMessages = [], dependencies = [], goal, prompt, run } = task;
  return [
    ...section('goal', plainLines(goal ?? '')),
    ...section('prompt', plainLines(prompt ?? '')),
    ...section('command', plainLines(run ?? '')),
    ...dependencies.flatMap(({ id, summary }) => section(`result of ${id}`, plainLines(summary))),
    ...baseMessages.flatMap(({ by, task: id, text }) => section(`message to ${id}`, plainLines(`${by}: ${text}`))),
  ];
}

/** The column that shows the machine of each task of a shared run. */
export const MACHINE_COLUMN: Column<Pick<TaskDetail, 'machine'>> = {
  title: 'MACHINE',
  value: ({ machine }) => machine ?? '-',
  least: 8,
};

const MAX_FAILURE_LINES = 40;

/** The end of the output of the `verify` that a task is parked for, or the command that prints it. */
export function failureLines(task: TaskDetail, output: string | undefined): readonly string[] {
  if (!hasFailureOutput(task)) return [];
  const logs = `raft-manager task logs ${fullIdOf(task, task.id)}`;
  if (output === undefined)
    return section('verify failed', [
      `for its output, run on ${plain(otherMachine(task.machine) ?? "the agent's machine")}: ${logs}`,
    ]);
  const lines = output.trim() === '' ? ['no output'] : plainLines(output.trimEnd());
  return section('verify failed', lastLines(lines, MAX_FAILURE_LINES, logs));
}

export interface TaskInRun extends TaskDetail {
  /** The tasks of its run, which may have answered its findings. */
  readonly runTasks?: readonly TaskJson[];
  /** The goal of its run, which has the items, criteria without verdicts, and the joint verdict of several testers. */
  readonly runGoal?: GoalJson | undefined;
}

/** The output of `task show`. `most`: lines of each output, for a terminal. `failure`: the output of a failed `verify`. */
export function recordLines(
  { runGoal, runTasks, ...logged }: TaskInRun,
  most = Number.POSITIVE_INFINITY,
  failure?: string,
): readonly string[] {
  const task = withItemNamesIn(logged, runGoal?.items);
  const all = `raft-manager task show ${task.id} | less`;
  const end = (text: string): readonly string[] => lastLines(plainLines(text), most, all);
  const sandbox = { sandbox: task.sandbox, hosts: task.sandboxHosts?.join(' '), paths: task.sandboxPaths?.join(' ') };
  const facts: readonly (readonly [string, string])[] = [
    ['task', task.id],
    ...(task.runId == null ? [] : [['run', task.runId] as const]),
    ['title', task.title],
    ...(task.source === null ? [] : [['source', task.source] as const]),
    ['state', stateWords(task, Date.now())],
    ['priority', task.state === 'completed' ? '-' : task.priority],
    ['requires', task.requires.join(' ') || '-'],
    ['depends on', task.dependsOn.join(' ') || '-'],
    ...(task.files === undefined ? [] : [['files', task.files.join(' ')] as const]),
    ...Object.entries(sandbox).flatMap(([name, value]) => (value ? [[name, value] as const] : [])),
    ['agent', task.agent ?? '-'],
    ['machine', (task.worktree?.remote === undefined ? otherMachine(task.machine) : task.machine) ?? '-'],
    ['fence', String(task.fence ?? '-')],
    ['attempts', attemptsText(task)],
    ['exit code', String(task.exitCode ?? '-')],
    ...workFacts(task),
    ...mergeFacts(task).map(([name, value]) => [name, withItemNames(value, runGoal?.items)] as const),
    ...(task.archived === undefined ? [] : [['archived', archiveText(task.archived, task.archived.files)] as const]),
    ['started', timeText(task.startedAt)],
    ['ended', timeText(task.endedAt)],
  ];
  return [
    ...facts.filter(([, value]) => value !== '-').map(([name, value]) => `${name.padEnd(11)}${plain(value)}`),
    ...workLines(task),
    ...section('evidence', labelledLines(evidenceLines(task))),
    ...detailedSections(taskSections(logged, runTasks, runGoal?.items)),
    ...section('attempts', attemptLines(task)),
    ...task.notes.flatMap((note) => section(noteTitle(note), plainLines(note.text))),
    ...task.hooks.flatMap(({ hook, outcome, stdout, stderr }) =>
      section(`${hook} hook ${outcome}`, end(stdout + stderr)),
    ),
    ...section('output', task.result?.check === undefined ? end(task.output) : []),
    ...failureLines(task, failure),
  ];
}

function timeText(at: number | null): string {
  return at === null ? '-' : new Date(at).toISOString();
}

function noteTitle({ agent, at, deliveredAt, interrupt }: Note): string {
  if (deliveredAt === undefined) return `note by ${plain(agent)}, ${timeText(at)}`;
  const delivery = deliveredAt === null ? 'not delivered' : `delivered ${timeText(deliveredAt)}`;
  return `${interrupt ? 'interrupting message' : 'message'} from ${plain(agent)}, ${timeText(at)}, ${delivery}`;
}

/** `3 (1 failed, 0 lost, 1 parked)`. If the history lacks attempts, it has the task's counters since the last retry. */
function attemptsText({ attempts, failures, history = [], losses }: TaskDetail): string {
  if (history.length < attempts) return `${attempts} (${failures} failed, ${losses} lost)`;
  const count = (outcome: AttemptJson['outcome']): number => history.filter((one) => one.outcome === outcome).length;
  const parked = count('parked') === 0 ? '' : `, ${count('parked')} parked`;
  return `${attempts} (${count('failed')} failed, ${count('lost')} lost${parked})`;
}

/** Nothing for a single one, which the facts describe. */
function attemptLines({ history = [], interrupted }: TaskDetail): readonly string[] {
  if (history.length < 2) return [];
  return history.map(({ agent, code, endedAt, machine, outcome, startedAt, usage }) => {
    const time = startedAt === null || endedAt === null ? [] : [elapsed(endedAt - startedAt)];
    const words = [outcome ?? (interrupted ? 'interrupted' : 'running'), ...(code === null ? [] : [code]), ...time];
    return [plain(agentAndMachine({ agent, machine })), ...words, ...(usage === null ? [] : [costText(usage)])].join(
      ', ',
    );
  });
}

/** Facts of a task in a worktree. The branch of a completed task is deleted. */
function mergeFacts({
  branch,
  commit,
  merged,
  parts,
  revertedBy,
  state,
  verified,
  worktree,
}: TaskDetail): readonly (readonly [string, string])[] {
  if (worktree === null || branch === null) return [];
  const proof = verified ? ', verified' : '';
  const last = findOwnCommit({ commit, merged, parts })?.slice(0, 12) ?? 'none in the history';
  if (state === 'completed')
    return merged && commit !== null
      ? [
          ['commit', `${last} (merged${proof}${revertedBy ? ', then reverted' : ''})`],
          ...(parts ?? []).map((part, at) => [`part ${at + 1}`, partText(part)] as const),
        ]
      : [];
  return [['branch', `${branch} (${merged ? 'merged' : 'not merged'}${proof})`]];
}

function partText({ commit, isRemoved, items, neededBy }: MergedPart): string {
  const remarks = [neededBy && `(needed by ${neededBy.join(', ')})`, isRemoved && '(not in the history)'];
  return [commit.slice(0, 12), ...items, ...remarks].filter(Boolean).join(' ');
}

/** Facts of a task that a model works on. */
function workFacts(task: TaskDetail): readonly (readonly [string, string])[] {
  const { agentName, code, maxCostUsd, maxTokens, maxTurns, model, turn, usage } = task;
  const limits = [
    ...(maxTurns === null ? [] : [`${maxTurns} turns`]),
    ...(maxTokens === null ? [] : [`${maxTokens} tokens`]),
    ...(maxCostUsd === null ? [] : [usdText(microsOf(maxCostUsd))]),
  ];
  return [
    ...(code === null ? [] : [['outcome', code] as const]),
    ...(agentName === undefined ? [] : [['specialist', agentName] as const]),
    ...(model === null ? [] : [['model', model] as const]),
    ...(limits.length === 0 ? [] : [['limits', limits.join(', ')] as const]),
    ...(turn === null || turn === 0 ? [] : [['saved turn', String(turn)] as const]),
    ...(usage === null ? [] : [['usage', usageWords(usage)] as const]),
  ];
}

export function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
}
