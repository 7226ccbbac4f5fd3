/** The parts of a goal that no criterion covers and no task has built: what a tester is told, and how they are recorded. */
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { keptItems, oneLine, shortened } from '#base/values/text.ts';
import type { CriterionVerdict } from '#consensus/tasks/goal/goal.ts';
import { unbuiltId } from '#consensus/tasks/goal/verdict.ts';
import { markReverted } from '#consensus/tasks/task/reverts.ts';
import type { TaskRecord } from '#consensus/tasks/task/task.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { asBlock } from '#prompts/blocks.ts';

/** The longest list of dropped tasks in the tester's message: about 8,000 tokens. */
const MAX_DROPPED_CHARS = 32 * 1024;

/** The paragraph with the work that the user has dropped or reverted. Empty if there is none. */
export function droppedWork(tasks: readonly TaskRecord[]): readonly string[] {
  const marked = markReverted(tasks.map(toJson));
  const dropped = tasks
    .filter(({ abandoned, phase }, at) => (phase.state === 'cancelled' && !abandoned) || marked[at]?.revertedBy)
    .filter(({ spec }) => (spec.role ?? spec.worktree?.reverts) === undefined);
  if (dropped.length === 0) return [];
  const share = Math.ceil(MAX_DROPPED_CHARS / dropped.length);
  const texts = dropped.map(({ spec }) => shortened(`${spec.title}\n${spec.prompt ?? ''}`.trim(), share));
  return [
    `The user has dropped these tasks. That their work is missing is no finding.\n${asBlock('dropped tasks', texts.join('\n\n'))}`,
  ];
}

/** An unmet verdict for each reported part. Unlike a defect, it needs no evidence, because there is nothing to run. */
export function unbuiltVerdicts(
  findings: readonly { readonly summary: string; readonly evidence?: string | null | undefined }[],
): readonly CriterionVerdict[] {
  const parts = new Map(findings.map(({ evidence, summary }) => [oneLine(summary || evidence || ''), evidence ?? '']));
  parts.delete('');
  const kept = keptItems<readonly [string, string]>([...parts], MAX_EVIDENCE_ITEMS, (rest) => [
    `${rest.length} more parts of the goal`,
    rest.map(([summary]) => summary).join('\n'),
  ]);
  return kept.map(([summary, evidence], at) => ({
    id: unbuiltId(at),
    text: shortened(summary, MAX_LINE_CHARS),
    status: 'unmet',
    evidence: shortened(evidence, MAX_STATEMENT_CHARS),
    isUnbuilt: true,
  }));
}
