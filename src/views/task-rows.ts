/** The rows about the tasks of a result, for the description of a pull request. Their texts are in the given markup. */

import { isPartialFix, whyNotFixed } from '#domain/item/fixed.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { summarizeEvidence } from './evidence-summary.ts';
import { commandText, type EvidenceLine, evidenceLines, namesText, REVERTED } from './evidence-text.ts';
import { messagedTasks } from './goal-report.ts';
import type { Markup } from './markup.ts';

/** A row, and the reference to the issue that it closes. */
export interface ClosingRow {
  readonly text: string;
  readonly closes?: string | undefined;
}

/** One row for each merged task. The text of a user's message is private, so only its task is marked. */
export function listMergedTaskRows(merged: readonly TaskJson[], { code, issue, text }: Markup): readonly ClosingRow[] {
  const messaged = new Set(messagedTasks(merged).map(({ id }) => id));
  return merged.map((task) => {
    const { id, source, title } = task;
    const name = `${text(title)}${title === id ? '' : ` (${code(id)})`}`;
    const closes = isPartialFix(task) ? undefined : issue(source);
    const reference = issue(source) === undefined ? '' : ` ${closes ? 'Closes' : 'Part of'} ${issue(source)}`;
    return { closes, text: `${name}${messaged.has(id) ? ' (with later instructions from a user)' : ''}${reference}` };
  });
}

/** Why the work of a task is not part of the result. Empty if it is, or if no one waits for a task without changes. */
export function listExclusionRows(task: TaskJson, { code, issue, text }: Markup): readonly string[] {
  const { id, merged, reason, revertedBy, source, state, title } = task;
  const reference = issue(source);
  const name = reference === undefined ? code(id) : `${text(title)} (${reference}, ${code(id)})`;
  if (revertedBy !== undefined) return [`${name}: reverted by ${code(revertedBy)}`];
  if (merged) return [];
  if (state !== 'completed') return [`${name}: ${state}${reason && `, ${text(reason)}`}`];
  return reference === undefined ? [] : [`${name}: ${text(whyNotFixed(task) ?? '')}`];
}

/** How the tasks were checked: what they have in `common`, and the `exceptions`. `verify` has the commands that had to pass. */
export function listEvidenceRows(
  { tasks, verify }: { readonly tasks: readonly TaskJson[]; readonly verify: readonly string[] },
  markup: Markup,
): Readonly<Record<'common' | 'exceptions', readonly string[]>> {
  const { notes, totals, verified } = summarizeEvidence(tasks);
  const command = (one: string): string => markup.code(commandText(one));
  // Tasks that an earlier release has merged have no details.
  const others = verify.filter((one) => !verified.some((group) => group.command === one));
  return {
    common: [
      ...totals,
      ...verified.map((one) => `Verified ${one.tasks} with ${command(one.command)}: ${one.tests}`),
      ...others.map((one) => `Passed on the merged result: ${command(one)}`),
    ],
    exceptions: notes
      .filter(({ label }) => label !== REVERTED)
      .map((note) => `${markup.code(namesText(note.ids))}: ${formatEvidence(note, markup)}`),
  };
}

/** The evidence of a task as one row, so that hundreds of tasks fit. The agent's summary is in the commit. */
export function listTaskEvidenceRows(task: TaskJson, markup: Markup): readonly string[] {
  const lines = evidenceLines(task)
    .filter(({ label }) => label !== 'done')
    .map((line) => formatEvidence(line.label === 'tree' ? { ...line, text: line.text.slice(0, 12) } : line, markup));
  return lines.length === 0 ? [] : [`${markup.code(task.id)}: ${lines.join(' · ')}`];
}

function formatEvidence({ isCode, label, text }: EvidenceLine, markup: Markup): string {
  return `${markup.strong(label)} ${isCode ? markup.code(text) : markup.text(text)}`;
}
