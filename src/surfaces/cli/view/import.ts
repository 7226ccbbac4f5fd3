import { plain } from '#base/shell/plain-text.ts';
import type { PruneResult } from '#integrations/import/apply.ts';
import type { ImportResult } from '#integrations/import/import-work.ts';
import type { FollowResult } from '#integrations/import/marking.ts';
import type { ImportPlan } from '#integrations/import/plan.ts';
import { type ParsedSource, sourceOf } from '#integrations/import/source.ts';
import { namesText } from '#views/evidence-text.ts';
import { type Column, type TableOptions, table } from './table.ts';

const NOTHING_ENDED: PruneResult = { completed: [], cancelled: [], kept: [] };

/** The result of an import with these options, as text. */
export function summaryLines(
  { branch, ended, plan, parsed, runId, target }: ImportResult,
  { dryRun, prune, writeBack }: Partial<Record<'dryRun' | 'prune' | 'writeBack', boolean>> = {},
): readonly string[] {
  const { added, changed, completed, gone, reordered } = plan;
  const counts = {
    added: added.length,
    changed: changed.length,
    unchanged: unchangedIn(plan).length,
    completed: completed.length,
    'already done': parsed.done.size,
    skipped: plan.leftOut.length,
  };
  const some = Object.entries(counts).filter(([, count]) => count > 0);
  const { cancelled, kept, ...rest } = ended ?? NOTHING_ENDED;
  const pruning = `${prune && dryRun ? '--prune would' : 'use --prune to'} cancel or complete its task`;
  const endedIds = new Set([...cancelled, ...kept, ...rest.completed]);
  return [
    `${parsed.origin}${runId === undefined ? '' : ` in run ${runId}`}: ${some.length === 0 ? 'nothing to import' : some.map(([name, count]) => `${count} ${name}`).join(', ')}`,
    ...(branch === undefined ? [] : [`each task works in its own worktree, and is merged into ${branch}`]),
    ...parsed.warnings,
    ...plan.warnings,
    ...idsLine(
      target === 'file' ? [] : reordered,
      'should now depend on new tasks, but the dependencies of a submitted task cannot be changed',
    ),
    ...idsLine(
      writeBack && !dryRun ? [] : completed,
      'completed, but still open at the source; use --write-back to mark as done',
    ),
    ...gone
      .filter(({ id }) => !endedIds.has(id))
      .map(({ id, why }) => `${id} ${why}; ${target === 'file' ? 'removed from the file' : pruning}`),
    ...idsLine(cancelled, 'cancelled'),
    ...idsLine(rest.completed, 'marked as completed to unblock dependent tasks'),
    ...idsLine(
      kept,
      'not pruned, because other tasks depend on it and it is not ready; let it finish, or use "raft-manager task retry" if it has failed or needs review',
    ),
    ...idsLine(
      plan.blocked,
      'blocked by a task that has failed or was cancelled; use "raft-manager task retry" on that task',
    ),
    ...leftOutLines(plan, parsed),
  ].map(plain);
}

function unchangedIn({ changed, current }: ImportPlan): readonly string[] {
  const ids = new Set(changed.map(({ id }) => id));
  return current.map(({ id }) => id).filter((id) => !ids.has(id));
}

/** The maximum number of ids in one line, and of lines about skipped items. */
const MAX_LISTED = 20;

function idsLine(ids: readonly string[], what: string): readonly string[] {
  return ids.length === 0 ? [] : [`${namesText(ids, MAX_LISTED)}: ${what}`];
}

function leftOutLines({ leftOut }: ImportPlan, { origin }: ParsedSource): readonly string[] {
  const lines = leftOut
    .slice(0, MAX_LISTED)
    .map(
      ({ key, line, why }) => `skipped: ${sourceOf(origin, key)}${line === undefined ? '' : ` (line ${line})`} ${why}`,
    );
  if (leftOut.length > MAX_LISTED)
    lines.push(`skipped: ${leftOut.length - MAX_LISTED} more; use --dry-run --json to list them`);
  const remedies = new Set(leftOut.flatMap(({ remedy }) => remedy ?? []));
  return [...lines, ...[...remedies].slice(0, MAX_LISTED).map((remedy) => `to import skipped items, run: ${remedy}`)];
}

interface PlannedTask {
  readonly id: string;
  readonly change: string;
  readonly dependsOn: readonly string[];
  readonly title: string;
}

const COLUMNS: readonly Column<PlannedTask>[] = [
  { title: 'TASK', value: ({ id }) => id, least: 12 },
  { title: 'CHANGE', value: ({ change }) => change },
  { title: 'DEPENDS ON', value: ({ dependsOn }) => dependsOn.join(' ') || '-', least: 10 },
  { title: 'TITLE', value: ({ title }) => title, least: 10 },
];

/** The tasks of a dry run as a table. */
export function planLines(plan: ImportPlan, options: TableOptions): readonly string[] {
  const changed = new Set(plan.changed.map(({ id }) => id));
  const rows = [
    ...plan.added.map((task) => ({ ...task, change: 'new' })),
    ...plan.current.map((task) => ({ ...task, change: changed.has(task.id) ? 'changed' : '-' })),
  ];
  return rows.length === 0 ? [] : table(rows, COLUMNS, options);
}

/** The output of `task import --json`. */
export function importJson({ branch, ended, plan, parsed, runId }: ImportResult, followed?: FollowResult): unknown {
  const idsOf = (tasks: readonly { readonly id: string }[]): readonly string[] => tasks.map(({ id }) => id);
  return {
    source: parsed.origin,
    runId: runId ?? null,
    branch: branch ?? null,
    added: idsOf(plan.added),
    changed: idsOf(plan.changed),
    unchanged: unchangedIn(plan),
    completed: plan.completed,
    done: [...parsed.done],
    gone: plan.gone,
    leftOut: plan.leftOut.map((one) => ({ ...one, source: sourceOf(parsed.origin, one.key) })),
    warnings: [...parsed.warnings, ...plan.warnings],
    ...(ended === undefined ? {} : { ended }),
    ...(followed === undefined
      ? {}
      : { written: followed.written, unwritten: followed.unwritten, unfinished: idsOf(followed.unfinished) }),
  };
}

/** The items that write-back could not mark, and the tasks that did not complete. */
export function followWarnings({ isInterrupted, unfinished, unwritten }: FollowResult): readonly string[] {
  const waiting = unfinished.filter(({ state }) => state === 'queued').map(({ id }) => id);
  const stopped = unfinished.filter(({ state }) => state !== 'queued');
  const idsByReason = new Map<string, string[]>();
  for (const { id, why } of unwritten) idsByReason.getOrInsert(why, []).push(id);
  return [
    ...[...idsByReason].flatMap(([why, ids]) =>
      idsLine(ids, `completed, but not marked as done at the source: ${why}`),
    ),
    ...(isInterrupted
      ? [`interrupted with ${unfinished.length} unfinished tasks; run the same command to resume`]
      : [
          ...stopped.map(({ id, reason, state }) => `${id} is ${state}${reason && `: ${reason}`}`),
          ...idsLine(waiting, 'still queued'),
          ...(stopped.some(({ state }) => state === 'parked') ? ['to continue, run "raft-manager review"'] : []),
        ]),
  ];
}
