/** Makes the items that do known damage unmet, whatever verdict their tester has given. */

import { MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import { shortened } from '#base/values/text.ts';
import { type Finding, listFindingItems } from '#domain/findings/finding.ts';
import { NO_DAMAGE } from '#domain/goal/damage.ts';
import type { Criterion, CriterionVerdict } from '#domain/goal/goal.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { isWorkRemoved, landsWithRun } from '#domain/item/item-state.ts';

/** The commit that is checked, and all items of its run. */
interface CheckedResult {
  readonly commit: string;
  readonly items?: readonly ItemJson[];
}

/** `verdicts` with an unmet one for each criterion that `damage` counts against. That may be an item of another tester. */
export function withDamage(
  verdicts: readonly CriterionVerdict[],
  damage: readonly Finding[],
  result: CheckedResult,
): readonly CriterionVerdict[] {
  const all = new Map(verdicts.map((verdict) => [verdict.id, verdict]));
  const blamed = damage.flatMap((finding) => listBlamed(finding, result).map((criterion) => ({ criterion, finding })));
  for (const [id, own] of Map.groupBy(blamed, ({ criterion }) => criterion.id)) {
    const [findings, given] = [own.map(({ finding }) => finding), all.get(id)];
    const lines = [
      ...findings.map(describeDamage),
      given?.status !== 'met' && given?.evidence,
      ...findings.map((finding) => finding.evidence),
    ];
    const evidence = shortened(lines.filter(Boolean).join('\n'), MAX_STATEMENT_CHARS);
    const criterion = own[0]?.criterion ?? NO_DAMAGE;
    all.set(id, { ...criterion, status: 'unmet', evidence, damage: findings.map(({ summary }) => summary) });
  }
  return [...all.values()];
}

/** The finding as a whole sentence, because a report joins the lines of the evidence. */
function describeDamage({ about, summary }: Finding): string {
  return `${about?.isSecurity ? 'New risk to security' : 'Regression'}: ${summary.replace(/(?<![.!?])$/, '.')}`;
}

/**
 * The criteria that a finding counts against: the items that it names, else those of the task that has raised it, else the
 * only item. Only items with work in the result count, because taking out any other would leave the damage in place.
 */
function listBlamed(finding: Finding, { commit, items = [] }: CheckedResult): readonly Criterion[] {
  const ids = listFindingItems(
    finding,
    items.map(({ id }) => id),
  );
  const named = items.filter(({ id }) => ids.includes(id));
  const ofTask = items.filter(({ tasks }) => tasks.includes(finding.raisedBy.task));
  const suspects = named.length > 0 ? named : ofTask;
  // The damage has left with its items, unless it was seen again without them.
  const isGone = suspects.length > 0 && suspects.every(isWorkRemoved);
  if (isGone && finding.state.commit !== commit) return [];
  const removable = items.filter((item) => item.commits !== undefined && landsWithRun(item));
  // The work on an item without a commit is in those that it needs.
  const doers = items.filter(({ id }) => named.some(({ needs }) => needs?.some(({ item }) => item === id)));
  const blamed = [named, doers, ofTask, removable.length === 1 ? removable : []]
    .map((some) => some.filter((item) => removable.includes(item)))
    .find((some) => some.length > 0);
  return blamed?.map(({ id, title }) => ({ id, text: title })) ?? [NO_DAMAGE];
}
