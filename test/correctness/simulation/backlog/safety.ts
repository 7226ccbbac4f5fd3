/** What must never happen to a backlog. The checks read the model of git, and never what the run says about an item. */

import type { TaskRecord } from '#domain/task/task.ts';
import type { Landing } from '../hosts/host-process.ts';
import { MAIN_VERIFY } from '../merge-queue/plan.ts';
import { Violation } from '../violation.ts';
import type { Backlog } from './backlog.ts';
import type { Edit, Files } from './files.ts';
import { DOCS, type Item } from './plan.ts';

/** A host is about to move the target. */
export function checkLanding(backlog: Backlog, { from, to }: Landing): void {
  const { note, repository } = backlog.world;
  const [before, after] = [backlog.filesOf(from), backlog.filesOf(to)];
  const names = repository.changesOf(to).map(({ name }) => name);
  if (!repository.contains(to, from) || new Set(names).size < names.length)
    throw new Violation('An item lands once', `the target moves from ${from} to ${to}, which has ${names}`);
  if (!repository.hasPassed(MAIN_VERIFY, to))
    throw new Violation('What lands is what was verified', `${to} has not passed verify`);
  checkNothingLost(before, after);
  // An acceptance covers later commits of the target, but no further work.
  const isAccepted = (commit: string) => after.edits.every((edit) => backlog.filesOf(commit).edits.includes(edit));
  const added = after.edits.filter((edit) => !before.edits.includes(edit));
  if (backlog.accepted.some(isAccepted)) note('host', 'landed as accepted');
  else checkJudged(backlog, to, added);
}

/** `added`: the edits of `commit` that the target lacks. */
function checkJudged(backlog: Backlog, commit: string, added: readonly Edit[]): void {
  const { docs, hasTester, items } = backlog.plan;
  const files = backlog.filesOf(commit);
  const changed = items.filter(({ id }) => added.some(({ item }) => item === id));
  const bad = changed.find((item) => !isGood(backlog, item, files));
  if (bad !== undefined)
    throw new Violation('Nothing of an unmet item lands', `${bad.id} is ${files.statusOf(bad)} in ${commit}`);
  if (!hasTester || added.every(({ undoes }) => undoes)) return;
  const met = backlog.metIn(commit);
  if (met === undefined) throw new Violation('What lands was judged', `no tester has seen ${commit}`);
  const spansWork = added.some(({ item, task }) => item !== undefined && docs?.includes(task));
  const unjudged = [...changed.map(({ id }) => id), ...(spansWork ? [DOCS] : [])].find((id) => !met.has(id));
  if (unjudged !== undefined)
    throw new Violation('What lands was judged', `no tester has found ${unjudged} met in ${commit}`);
}

/** Only the user takes out what has landed. */
function checkNothingLost(before: Files, after: Files): void {
  for (const edit of before.edits.filter((one) => one.item !== undefined && !after.edits.includes(one))) {
    const by = after.edits.find(({ undoes }) => undoes?.includes(edit))?.task;
    if (!by?.startsWith('revert-'))
      throw new Violation('What has landed stays', `${by} takes ${edit.item} off the target`);
  }
}

/** Without a tester, an item counts as its coders claim. */
function isGood({ plan }: Backlog, item: Item, files: Files): boolean {
  return plan.hasTester ? files.statusOf(item) === 'met' : files.isBuilt(item);
}

/** The log has a new task, and the result `head`. The run repairs and takes out only what an agent has found wrong, or needs that. */
export function checkAddedTask(backlog: Backlog, { id, replannedFor, spec }: TaskRecord, head: string): void {
  const { failed, plan, world } = backlog;
  const files = backlog.filesOf(head);
  for (const item of plan.items) {
    const isRepaired = replannedFor === 'criteria' && spec.prompt?.includes(item.id);
    const isRemoved = spec.worktree?.takesOut?.includes(item.id);
    const goesWithAnother = isRemoved && spec.worktree?.takesOut?.includes(item.needs?.item ?? '');
    if ((isRepaired || isRemoved) && !goesWithAnother && isGood(backlog, item, files) && !failed.has(item.id))
      throw new Violation(
        'A finished item is not redone',
        `${id} is for ${item.id}, in which nobody has found a fault`,
      );
    if (isRemoved) world.note('host', `${files.statusOf(item)} item taken out`);
  }
}
