/** The evidence of tasks, for a terminal. */

import { plain, plainLines } from '#base/shell/plain-text.ts';
import { shortened } from '#base/values/text.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { summarizeEvidence } from '#views/evidence-summary.ts';
import { commandText, type EvidenceLine, namesText } from '#views/evidence-text.ts';
import { wrapLines } from './wrap.ts';

/** These keep the report of 200 tasks readable. */
const MAX_COMMANDS = 5;
const MAX_NOTES = 20;
const MAX_NOTE_CHARS = 300;

/**
 * Two columns. Further lines of a text stay in the second, so that an agent's words cannot pass for a label. All but commands
 * are wrapped to `columns`.
 */
export function labelledLines(lines: readonly EvidenceLine[], columns = Number.POSITIVE_INFINITY): readonly string[] {
  const width = Math.max(0, ...lines.map(({ label }) => label.length)) + 2;
  return lines.flatMap(({ isCode, label, text }) =>
    wrapLines(plainLines(text), isCode ? undefined : columns - width).map((line, at) =>
      `${(at === 0 ? label : '').padEnd(width)}${line}`.trimEnd(),
    ),
  );
}

/** How the completed tasks were checked: what they have in common, then the exceptions. */
export function evidenceSummaryLines(tasks: readonly TaskJson[], maxNotes = MAX_NOTES): readonly string[] {
  const { notes, totals, verified } = summarizeEvidence(tasks);
  const maxCommands = Math.min(MAX_COMMANDS, Math.max(1, maxNotes));
  const omitted = Math.max(0, verified.length - maxCommands) + Math.max(0, notes.length - maxNotes);
  return [
    ...verified
      .slice(0, maxCommands)
      .flatMap(({ command, tasks: count, tests }) => [
        `verified ${count}: ${brief(commandText(command))}`,
        `  ${tests}`,
      ]),
    ...(maxNotes > 1 || totals.length === 0 ? totals : [totals.join('; ')]),
    ...notes.slice(0, maxNotes).map(({ ids, label, text }) => `${namesText(ids)}: ${label}: ${brief(text)}`),
    ...(omitted === 0 ? [] : [`… and ${omitted} more; see "raft-manager task show TASK", or use --report FILE`]),
  ];
}

function brief(text: string): string {
  return shortened(plain(text), MAX_NOTE_CHARS);
}
