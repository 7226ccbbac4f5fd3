/** The closing message of a run, for the surfaces that show plain text. */

import { counted, joinWithAnd, oneLine } from '#base/values/text.ts';
import type { RunJson } from '#domain/run/run.ts';
import { type GitFacts, listResultCommits } from '#views/closing/git-facts.ts';
import { type ClosingMessage, type MessageContext, writeClosingMessage } from '#views/closing/message.ts';
import { nameItem } from '#views/item-names.ts';
import type { Markup } from '#views/markup.ts';
import { describePendingReverts } from '#views/pending-reverts.ts';
import type { ReportList } from '#views/report.ts';
import { deriveReport, type ReportContext } from '#views/report-facts.ts';
import type { ReportedTask } from '#views/report-row.ts';
import { withOwnPendingReverts } from './pending-reverts.ts';
import { wholeCostOf } from './whole-cost.ts';

const PLAIN: Markup = {
  text: oneLine,
  code: (text) => `\`${text}\``,
  command: (text) => text,
  strong: (words) => words,
  issue: () => undefined,
};

/** Undefined unless the run is a backlog. */
export function closingMessageOf(
  logged: RunJson,
  tasks: readonly ReportedTask[],
  { git, notices }: Pick<MessageContext, 'git'> & Pick<ReportContext, 'notices'> = {},
): ClosingMessage | undefined {
  const run = withOwnPendingReverts(logged, tasks);
  const { goal } = run;
  if (goal?.items === undefined) return undefined;
  const { usage } = wholeCostOf(run).total;
  const context = { place: describePlace(run, tasks), pulls: run.pulls, git, usage };
  const message = writeClosingMessage(deriveReport(goal, tasks, { notices, run }), context, PLAIN);
  const pending = describePendingReverts(run).map((clause) => `Not reverted yet: ${clause}`);
  const cancelled = run.state === 'cancelled' ? ['The run was cancelled.'] : [];
  return { ...message, firstLines: message.firstLines.toSpliced(1, 0, ...pending, ...cancelled) };
}

/** The message of a backlog that has stopped, as lists. Empty for any other run. */
export function listClosingSections(
  run: RunJson,
  tasks: readonly ReportedTask[],
  git?: GitFacts,
): readonly ReportList[] {
  const message =
    run.state === 'running' ? undefined : closingMessageOf(run, tasks, { git, notices: run.queue?.notices });
  if (message === undefined) return [];
  return [{ heading: '', items: message.firstLines.map((text) => ({ text })) }, ...message.lists, ...message.lastLists];
}

function describePlace(run: RunJson, tasks: readonly ReportedTask[]): string {
  const { into, pullRequest } = run.result ?? {};
  if (into != null) return ` on the local branch ${into}.`;
  if (run.pulls !== undefined) {
    const done = run.goal?.items?.filter(({ state }) => state === 'done') ?? [];
    const count = counted(new Set(done.flatMap((item) => item.pullRequest ?? [])).size, 'pull request');
    const lacking = done.filter((item) => item.commits !== undefined && item.pullRequest === undefined);
    return ` and ${count}.${lacking.length === 0 ? '' : ` There is none for ${joinWithAnd(lacking.map(({ id }) => nameItem(id, run.goal?.items)))}.`}`;
  }
  if (pullRequest != null) return `: ${pullRequest}`;
  if (run.reverted?.isDelivered) return ', delivered together with a later revert.';
  if (run.landedPart === undefined) return ', which have not landed.';
  const landed = listResultCommits(
    [],
    tasks.filter(({ isLanded }) => isLanded),
  );
  const hasRest = listResultCommits([], tasks).length > landed.length;
  return `${hasRest ? ', of which only a part is' : ''} on the local branch ${run.landedPart.into}.`;
}
