/** Records the parts of a goal that no criterion covers and no task has built. */
import { MAX_EVIDENCE_ITEMS, MAX_LINE_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { keptItems, oneLine, shortened } from '#base/values/text.ts';
import type { CriterionVerdict } from '#domain/goal/goal.ts';
import { unbuiltId } from '#domain/goal/verdict.ts';

/** An unmet verdict for each reported part. Unlike a defect, it needs no evidence, because there is nothing to run. */
export function unbuiltVerdicts(
  findings: readonly { readonly summary?: string | undefined; readonly evidence?: string | undefined }[],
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
