/** The closing message of a run, for the surfaces that show plain text. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { counted, oneLine } from '#base/values/text.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { itemState } from '#domain/item/item-state.ts';
import type { RunJson } from '#domain/run/run.ts';
import { type ClosingMessage, type MessageContext, writeClosingMessage } from '#views/closing/message.ts';
import { toItemMarkup } from '#views/closing/names.ts';
import type { Markup } from '#views/markup.ts';
import { describePendingReverts } from '#views/pending-reverts.ts';
import type { ReportList } from '#views/report.ts';
import { deriveReport, type ReportContext } from '#views/report-facts.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { readMessages } from '#work/worktree/record/task-commits.ts';
import type { ReadContext } from '../record/context.ts';
import { worktreesOf } from '../record/settings.ts';
import { withOwnPendingReverts } from './pending-reverts.ts';
import { wholeCostOf } from './whole-cost.ts';

const PLAIN: Markup = {
  text: oneLine,
  code: (text) => `\`${text}\``,
  command: (text) => text,
  strong: (words) => words,
  issue: () => undefined,
};

/** Undefined unless the run is a backlog. Without `subjects`, its table has the titles of the items. */
export function closingMessageOf(
  logged: RunJson,
  tasks: readonly ReportedTask[],
  { notices, subjects }: Pick<MessageContext, 'subjects'> & Pick<ReportContext, 'notices'> = {},
): ClosingMessage | undefined {
  const run = withOwnPendingReverts(logged, tasks);
  const { goal } = run;
  if (goal?.items === undefined) return undefined;
  const { usage } = wholeCostOf(run).total;
  const context = { place: describePlace(run), pulls: run.pulls, subjects, usage };
  const message = writeClosingMessage(deriveReport(goal, tasks, { notices, run }), context, PLAIN);
  const pending = describePendingReverts(run).map((clause) => `Not reverted yet: ${clause}`);
  return { ...message, firstLines: message.firstLines.toSpliced(1, 0, ...pending) };
}

/** The message of a backlog that has stopped, as lists. Empty for any other run. */
export function listClosingSections(run: RunJson, tasks: readonly ReportedTask[]): readonly ReportList[] {
  const message = run.state === 'running' ? undefined : closingMessageOf(run, tasks, { notices: run.queue?.notices });
  if (message === undefined) return [];
  return [{ heading: '', items: message.firstLines.map((text) => ({ text })) }, ...message.lists];
}

function describePlace(run: RunJson): string {
  const { into, pullRequest } = run.result ?? {};
  if (into != null) return ` on the local branch ${into}.`;
  if (run.pulls !== undefined) {
    const done = run.goal?.items?.filter(({ state }) => state === 'done') ?? [];
    const count = counted(new Set(done.flatMap((item) => item.pullRequest ?? [])).size, 'pull request');
    const lacking = done.filter((item) => item.commits !== undefined && item.pullRequest === undefined);
    return ` and ${count}.${lacking.length === 0 ? '' : ` There is none for ${toItemMarkup(PLAIN, run.goal?.items ?? []).items(lacking)}.`}`;
  }
  if (pullRequest != null) return `: ${pullRequest}`;
  if (run.reverted?.isDelivered) return `, delivered with run ${run.reverted.run}.`;
  if (run.landedPart === undefined) return ', which have not landed.';
  const hasRest = run.goal?.items?.map(itemState).some(({ delivery, is }) => is === 'done' && delivery !== 'landed');
  return `${hasRest ? ', of which only a part is' : ''} on the local branch ${run.landedPart.into}.`;
}

/** The subjects of the commits of the items of `goal`, by their ids. It lacks those that the clone of `run` lacks. */
export async function readItemSubjects(
  { project }: Pick<ReadContext, 'project'>,
  run: RunJson,
  goal: GoalJson | undefined = run.goal,
): Promise<ReadonlyMap<string, string>> {
  const ids = goal?.items?.flatMap(({ commits = [] }) => commits.map(({ commit }) => commit)) ?? [];
  const read = async () => {
    const place = ids.length === 0 ? undefined : worktreesOf(project, run);
    return place && readMessages(place, ['--no-walk', '--ignore-missing', ...ids]);
  };
  const found = (await read().catch(ifSwarmError)) ?? [];
  return new Map(found.map(({ id, message }) => [id, message.split('\n', 1).join('')]));
}
