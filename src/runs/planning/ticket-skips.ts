/** Leaves out the tickets of a file that earlier nights have done, and records which items stand for the others. */

import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { oneLine, shortened } from '#base/values/text.ts';
import { readPlanId } from '#definitions/task-file/plan-id.ts';
import type { IssueRecord } from '#domain/item/issue-record.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import { readPlannings, recordTickets } from '#swarm/data-dir/plannings.ts';
import { describeStanding } from '#views/issue-standing.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { readTicketRecords } from '../read/issue-records.ts';
import { formatTicketSource, readCloneHistory } from '../read/issue-tries.ts';
import type { ReadContext, RunContext } from '../record/context.ts';
import type { GoalPlan, GoalRequest } from './goal-plan.ts';
import type { Backlog } from './issues.ts';
import { readSpecification } from './specification.ts';
import { matchPassages, type TicketFile } from './ticket-ids.ts';
import { chooseDivision, digestOf, listDivisions, withoutPassages } from './tickets.ts';

const MAX_QUOTED_CHARS = 60;

type Request = GoalRequest & Pick<RunContext, 'cwd'> & ReadContext & { readonly backlog: Backlog | undefined };

/** What is left to plan of a file. */
interface OpenTickets extends TicketFile {
  readonly text: string;
  /** Records which items or tasks of `plan` stand for each ticket. */
  record(plan: GoalPlan): void;
}

/**
 * Reads the file `from`, and warns of each ticket that is skipped. Undefined if the request has no file, or is a revision.
 *
 * @throws SwarmError BAD_INPUT, with `details.isEmpty` if nothing is left to plan; as `readSpecification` and `readTicketRecords`.
 */
export async function readOpenTickets(request: Request): Promise<OpenTickets | undefined> {
  const { backlog, cwd, from, goal = '', project, revise, warn } = request;
  if (from === undefined || revise !== undefined) return undefined;
  const whole = await readSpecification(from, request, cwd);
  const divisions = listDivisions(whole);
  const passages = [...new Set(divisions.flat())].sort((one, other) => one.start - other.start);
  const done = await readDoneTickets(
    request,
    passages.map(({ digest }) => digest),
  );
  const skipped = passages.filter(({ digest }) => done.has(digest));
  for (const { digest, text } of skipped)
    warn(`skipped: "${shortened(oneLine(text.replace(/\n.*/s, '')), MAX_QUOTED_CHARS)}" ${done.get(digest)}`);
  if (skipped.length > 0) warn('to plan a skipped ticket again, edit its text');
  const text = withoutPassages(whole, skipped);
  // The text around the tickets, such as a title, counts as done once a plan with it has delivered something.
  const restOf = (others: typeof skipped): string => digestOf('rest', `${goal} ${withoutPassages(whole, others)}`);
  const whyDone = (await readDoneTickets(request, [restOf(skipped)])).get(restOf(skipped));
  if (backlog === undefined && (whyDone !== undefined || `${goal}${text}`.trim() === '')) {
    const cause = skipped.length === 0 ? `: its text ${whyDone}. To plan it again, edit it` : '';
    throw new SwarmError('BAD_INPUT', `nothing in ${from} is left to plan${cause}`, { isEmpty: true });
  }
  const open = divisions.map((all) =>
    all.filter(({ end, start }) => !skipped.some((one) => one.start < end && start < one.end)),
  );
  const record = ({ criteria = [], tasks, text: planText, title = '' }: GoalPlan): void => {
    const items = criteria.filter(({ item }) => item !== undefined && item.source === undefined);
    if (items.length === 0 && backlog !== undefined) return;
    // A planner writes no item for a single ticket.
    const groups = items.length > 0 ? items.map(({ id }) => [id]) : [tasks.map(({ id }) => id)];
    // A goal such as "Only part 2" selects from the file, so a single piece of work may stand for less than a passage.
    const isSelection = goal.trim() !== '' && groups.length === 1 && skipped.length === 0;
    const titles = items.length > 0 ? items.map((item) => item.text) : [title];
    const found = isSelection ? undefined : matchPassages(items, chooseDivision(open, titles));
    if (found === undefined && items.length > 1)
      warn(
        `cannot tell which part of ${from} each item is, so a later night skips the file only as a whole; give each ticket one heading or list entry`,
      );
    const rest = restOf([...skipped, ...(found ?? [])]);
    const tickets = found?.flatMap(({ digest }, at) =>
      [digest, rest].map((one) => ({ digest: one, ids: groups[at] ?? [] })),
    );
    recordTickets(project, {
      planId: readPlanId(planText),
      tickets: tickets ?? [{ digest: rest, ids: groups.flat() }],
    });
  };
  return { text, divisions, open, issues: backlog?.items.map(({ id }) => id) ?? [], record };
}

/** Why each of the tickets with these `digests` is skipped, as a clause that follows its name. Those to plan are absent. */
async function readDoneTickets(request: Request, digests: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const { cwd, goal = '', project, signal, warn } = request;
  const known = readPlannings(project).flatMap(({ planId = '', tickets = [] }) =>
    tickets.flatMap(({ digest, ids }) =>
      digests.includes(digest) ? { digest, sources: ids.map((id) => formatTicketSource(planId, id)) } : [],
    ),
  );
  if (known.length === 0) return new Map();
  const records = await readTicketRecords(
    known.flatMap(({ sources }) => sources),
    {
      gh: toolNamed('gh', cwd, { ...present({ signal }), onRetry: warn }),
      history: await readCloneHistory(request),
      repository: await findRepository(cwd),
    },
  );
  const reasons = known.map(({ digest, sources }) => ({
    digest,
    all: sources.map((source) => whySkipped(records.get(source), goal)),
  }));
  return new Map(reasons.flatMap(({ all, digest }) => (all.includes(undefined) ? [] : [[digest, all.at(-1) ?? '']])));
}

/**
 * Undefined for a ticket that is planned again. Unlike an issue, it has no comments to wait for, so a failure brings it back. So does
 * a question, if the command has a `goal` that may answer it. A change that the remote refuses would only be refused again.
 */
function whySkipped(record: IssueRecord | undefined, goal: string): string | undefined {
  if (record === undefined || record.state === 'ready' || record.state === 'in-planning') return undefined;
  const { commits, fate, pullRequest, refusal, run } = record.issueTry;
  if (record.state === 'waits' && refusal === 'work')
    return `has a change that the remote refuses (to see why: raft-manager runs show ${run?.id})`;
  if (record.state === 'waits' && fate === 'asked' && goal.trim() === '')
    return `${describeStanding(record)} (to see it: raft-manager runs show ${run?.id})`;
  if (record.state === 'waits' && fate === 'rejected') return `was done in ${pullRequest}, which is closed`;
  if (record.state === 'waits' && fate !== 'needless') return undefined;
  const commit = record.state === 'in-run' ? undefined : commits.at(-1);
  return `${describeStanding(record)}${commit === undefined ? '' : ` (commit ${commit.slice(0, 12)})`}`;
}
