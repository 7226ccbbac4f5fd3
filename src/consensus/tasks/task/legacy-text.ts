/**
 * Recovers the fields of `CAUSE_LEVEL` from the sentences of records that lack them. The patterns are the wording of released
 * logs, which a swarm below that level must keep writing.
 */
import { present } from '#base/values/present.ts';
import { type FailureCause, LIMIT_KINDS } from './cause.ts';
import { grantableCommands } from './denial.ts';
import type { Note, NoteKind } from './note.ts';
import type { TaskJson } from './task.ts';

const UNENFORCED_BUDGET =
  /(cannot enforce the (\w+) budget.*); (remove the budget with "raft-manager swarm budget --none(?: --run (\S+))?".*)/;

/** The cause that the reason of a task names. `words` is the agent's report, which the reason of a denial quotes. */
export function legacyCause(task: TaskJson, words: string): FailureCause | undefined {
  if (task.code === 'PERMISSION_DENIED') return legacyDenial(task, words);
  const [, problem = '', name, remedy = '', runId] = UNENFORCED_BUDGET.exec(task.reason) ?? [];
  const kind = LIMIT_KINDS.find((one) => one === name);
  return kind && { kind: 'unenforced-budget', problem, remedy, limit: { kind, ...present({ runId }) } };
}

/**
 * Parses the cause from the reason of a denial: `PROBLEM; WORDS…; REMEDY`, where WORDS is the start of the agent's
 * report. A reason with the whole report is shown as it is, and needs no cause.
 */
function legacyDenial(task: TaskJson, words: string): FailureCause | undefined {
  const { reason, ungrantable } = task;
  const problem = grantableCommands(task).length === 0 ? ungrantable?.at(-1)?.cause : undefined;
  // A task that was parked for a denied edit may also have denied commands.
  if (problem !== undefined && reason.endsWith(problem)) return { kind: 'ungrantable', problem };
  const cut = reason.lastIndexOf('…; ');
  const start = [...reason.matchAll(/; /g)].find(
    ({ index }) => index < cut && `; ${words}`.startsWith(reason.slice(index, cut)),
  );
  return start && { kind: 'denied', problem: reason.slice(0, start.index), remedy: reason.slice(cut + '…; '.length) };
}

/** The agent's last answer: the output of its task, unless that starts with text that is not in the summary. */
export function legacyAnswer({ output, result }: TaskJson): string | undefined {
  const [opening] = output.trim().split('\n', 1);
  return opening && result?.summary.includes(opening) ? output : undefined;
}

/** The stored kind of a note, or else the kind that its text shows. */
export function noteKind({ isAnswer, kind, text }: Pick<Note, 'isAnswer' | 'kind' | 'text'>): NoteKind {
  if (kind !== undefined) return kind;
  if (isAnswer) return text.startsWith('I have allowed these commands for this ') ? 'grant' : 'message';
  return /^(?:question|blocked): /.test(text) ? 'stop' : 'remark';
}
