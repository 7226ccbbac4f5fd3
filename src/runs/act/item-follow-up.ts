/** Continues an open item of a backlog with the user's answer, or gives an unmet one another try. */

import { invariant, SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS, MAX_STATEMENT_CHARS } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip, oneLine, withoutMiddle } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { PlannedCriterion, RunGoal } from '#domain/goal/goal.ts';
import { settingsOf } from '#domain/goal/proposal.ts';
import { latestCheck } from '#domain/goal/round.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { ACCEPTING_ANSWER, formatAnswerSource, isItemAnswer } from '#domain/item/item.ts';
import { hasState, itemState, takesFollowUp } from '#domain/item/item-state.ts';
import { hasEnded } from '#domain/run/run.ts';
import { isRevert } from '#domain/task/reverts.ts';
import { asBlock } from '#prompts/blocks.ts';
import { nameItem } from '#views/item-names.ts';
import type { FollowUpSubject } from '#views/task-effects.ts';
import { planContinuation } from '../prepare/continuation.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { type FoundItem, readPlannedGoal } from '../project/items.ts';
import { findBacklogKey } from '../read/later-items.ts';
import { readOrigins } from '../read/later-reverts.ts';
import { checkedFollowUp, followUpId, MAX_QUOTED_CHARS } from './follow-up-task.ts';
import { listRemovedWork } from './removed-work.ts';

/** What a coder is told in place of the answer that accepts an item's damage. */
const ACCEPTANCE =
  'The user has chosen to accept the regressions and risks above, which overrides the goal. Bring the earlier work back, and do not try to repair them.';

/**
 * Builds what adds the answer to the item's run, or if that has ended, a run that continues it. The new run has all items
 * that take a follow-up, so that further answers can join it.
 *
 * @throws SwarmError WRONG_STATE unless the item takes a follow-up; BAD_INPUT for the text; the errors of `planContinuation`.
 */
export async function planItemFollowUp(
  found: FoundItem,
  request: { readonly id?: string | undefined; readonly text: string },
): Promise<{ readonly spec: TaskSpec; readonly subject: FollowUpSubject; readonly continuation?: PlannedRun }> {
  const { base, item, ongoing: run = found.run } = found;
  const { context, record } = run;
  const name = nameItem(item.id, found.first.record.goal?.items);
  checkTakesFollowUp(item, { name, runId: found.run.record.id });
  const tasks = await run.tasks();
  // The new task copies the settings of a tester, because those are the run's defaults. A coder's may have been changed for its task.
  const model =
    latestCheck(tasks) ?? tasks.findLast((task) => task.isPrompt && !task.role && !task.takesOut && !isRevert(task));
  const settings = model && (await run.spec(model.id));
  if (settings == null)
    throw new SwarmError(
      'WRONG_STATE',
      `run ${record.id} has no task whose settings ${name} could take; use "raft-manager plan"`,
    );
  const { gate: _gate, ...defaults } = settingsOf(settings as TaskSpec<FullId>);
  const text = checkedFollowUp(request.text);
  const accepts = text.toLowerCase() === ACCEPTING_ANSWER ? item.damage : undefined;
  const spec = {
    ...defaults,
    ...(accepts &&
      defaults.worktree && {
        worktree: { ...defaults.worktree, accepts, ...present({ acceptsTests: item.brokenTests }) },
      }),
    id:
      request.id ??
      followUpId(
        item.id,
        tasks.map(({ id }) => id),
      ),
    ...(await describeAnswer(
      found,
      accepts ? ACCEPTANCE : `The user has answered, which overrides the goal:\n${text}`,
    )),
  };
  const waiting =
    found.first.record.goal?.items?.flatMap((one) => (hasState(one, 'open') && one.of === item.id ? one.id : [])) ?? [];
  const subject = {
    kind: accepts ? 'accept' : hasState(item, 'open') ? 'answer' : 'try-again',
    item: item.id,
    waiting,
    damage: accepts,
  } as const;
  if (!hasEnded(record.state)) return { spec, subject };
  const planned = await planContinuation(
    context,
    { ...spec, ...(spec.worktree && { worktree: { ...spec.worktree, run: base.id } }) },
    base,
  );
  return { spec, subject, continuation: await withOpenItems(planned, found) };
}

/** The work of a task that continues an item. `answer` is the paragraph of its prompt with the user's words. */
export async function describeAnswer(
  found: FoundItem,
  answer: string,
): Promise<Required<Pick<TaskSpec, 'prompt' | 'source' | 'title'>>> {
  const { item, run } = found;
  const earlier = (await run.tasks()).find((task) => isItemAnswer(task) && item.tasks.includes(task.id));
  const prompt = answerPrompt(item, {
    answer,
    earlier: earlier && (await run.spec(earlier.id))?.prompt,
    work: hasState(item, 'open') ? [] : await listRemovedWork(found),
  });
  return { title: clip(oneLine(item.title), MAX_LINE_CHARS), source: formatAnswerSource(item.id), prompt };
}

/** Makes a new run the follow-up of a backlog: it gets all items that take one, and the tester. */
export async function withOpenItems(planned: PlannedRun, { first, run }: FoundItem): Promise<PlannedRun> {
  const whole = await readPlannedGoal(run);
  invariant(whole !== undefined, 'a run with items has a goal');
  const isFollowUp = readOrigins(run.record).itemsOf !== undefined;
  const title = clip(`Follow-up${whole.title ? `: ${whole.title}` : ''}`, MAX_LINE_CHARS);
  const goal = goalOfFollowUp(
    isFollowUp ? whole : { ...whole, title },
    first.record.goal?.items?.filter(takesFollowUp) ?? [],
  );
  const tasks = planned.tasks.map((task) => ({ ...present({ goal: goal.text }), ...task }));
  return { ...planned, goal, tasks, settings: { ...planned.settings, itemsOf: findBacklogKey(run.record) } };
}

function checkTakesFollowUp(item: ItemJson, { name, runId }: Readonly<Record<'name' | 'runId', string>>): void {
  if (takesFollowUp(item)) return;
  const { state } = item;
  if (itemState(item).delivery === 'to-take-out') {
    const message = `the work on ${name} has yet to be taken out; see "raft-manager runs show ${runId}", and try again afterwards`;
    throw new SwarmError('WRONG_STATE', message);
  }
  const [task] = item.tasks;
  const verb = state === 'pending' ? 'comment' : 'follow-up';
  const remedy =
    task === undefined ? 'raft-manager plan "GOAL" --out FILE' : `raft-manager task ${verb} ${runId}/${task} TEXT`;
  throw new SwarmError(
    'WRONG_STATE',
    `the state of ${name} is ${state}, not open; to ask for more work on it, run: ${remedy}`,
  );
}

function answerPrompt(
  { evidence, id, reason = '', state }: ItemJson,
  {
    answer,
    earlier,
    work,
  }: { readonly answer: string; readonly earlier: string | undefined; readonly work: readonly string[] },
): string {
  const history =
    state === 'open'
      ? `It was left open with this question:\n${asBlock('question', reason)}`
      : `An earlier try stayed unmet, and your worktree has nothing of it.\n${asBlock('why it stayed unmet', [reason, evidence].join('\n').trim())}`;
  const reuse = `Start from the earlier work, which these commands print, oldest first. Take over what serves ${id} and is right, and no work on other items. If git lacks a commit, do without it.`;
  return [
    `Do ${id} of the goal, and any other item of this task. ${history}`,
    ...(work.length === 0 ? [] : [[reuse, ...work].join('\n')]),
    answer,
    ...(earlier === undefined
      ? []
      : [`The prompt of the previous try was:\n${withoutMiddle(earlier, MAX_QUOTED_CHARS)}`]),
  ].join('\n\n');
}

/** The goal of a follow-up. Its agents need the text of the whole backlog, but must neither build nor demand the rest. */
function goalOfFollowUp(goal: RunGoal, open: readonly ItemJson[]): RunGoal {
  const ids = open.map(({ id }) => id);
  const notice = `An earlier run has dealt with the text above. This run only continues ${ids.join(', ')}. Those that the user has not answered stay as they are. Nothing else is to be built or checked.`;
  const criteria = open.map(({ evidence, id, of, source, state, title: text, reason = evidence }): PlannedCriterion => {
    const details = { of: ids.find((other) => other === of), reason: reason && clip(reason, MAX_STATEMENT_CHARS) };
    const outcome = { is: state === 'open' ? 'open' : 'partial', ...present(details) } as const;
    return { id, text, item: { ...present({ source }), outcome } };
  });
  return { ...goal, specification: `${goal.specification ?? ''}\n\n${notice}`.trim(), criteria };
}
