/** Obtains the division of a task's change into one commit for each item. */

import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { ItemDivision, PlannedPart } from '#domain/item/division.ts';
import type { AmendableCommit, TaskItem } from '#domain/task/planned.ts';
import type { DivisionBrief } from '#prompts/division.ts';
import { DIVISION_RULES, divisionMessage } from '#prompts/division.ts';
import { goalForTask } from '#prompts/goal-text.ts';
import { verdictFormat } from '#prompts/passages.ts';
import { filtersOf } from '../../git/attributes.ts';
import { gitIn } from '../../git/place.ts';
import { recentSubjects } from '../../worktree/commit/commit.ts';
import { cleanMessage } from '../../worktree/commit/commit-message.ts';
import { isLockFile } from '../../worktree/conflicts/lock-tools.ts';
import type { Range } from '../../worktree/diff/review-diff.ts';
import { readFileDiffs, withWholeFiles } from '../../worktree/parts/change.ts';
import type { NumberedChange } from '../../worktree/parts/lines.ts';
import { formatRanges, numberLines } from '../../worktree/parts/lines.ts';
import { formatNumberedDiff } from '../../worktree/parts/numbered-diff.ts';
import { readMessages } from '../../worktree/record/task-commits.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { ConsultedCoder } from '../port.ts';
import { readRestrictions } from '../read-restrictions.ts';
import { newCallId } from '../reviewer/resumable-call.ts';
import { DIVISION_SCHEMA, findDivisionAnswer, readParts } from './division-answer.ts';
import { withReferences } from './item-references.ts';
import { openPartChecks } from './part-checks.ts';

/** The longest numbered diff: about 75,000 tokens. */
const MAX_DIFF_CHARS = 256 * 1024;
/** The most calls for one division. Only an answer that can be corrected is asked for again. */
const MAX_CALLS = 2;

/** A change to divide, with its items and the agent to ask. */
export interface DivisionOrder extends Range {
  readonly items: readonly TaskItem[];
  /** The ids of the items that the change is known to do. */
  readonly required: readonly string[];
  /** The ids of the items that its coder has left out or half built. */
  readonly unfinished: readonly string[];
  readonly coder: ConsultedCoder;
  readonly signal: AbortSignal;
}

/** Numbers the lines of a change. A file that a model cannot or may not read has one number. */
export async function numberChange(
  { host, spec, worktree }: ActiveAttempt,
  order: DivisionOrder,
): Promise<NumberedChange & Pick<ItemDivision, 'wholeFiles'>> {
  const { repository } = worktree.place;
  const diffs = await readFileDiffs(worktree, order);
  const paths = diffs.map(({ path }) => path);
  const filters = await filtersOf((args, run) => gitIn(worktree, args, run), paths);
  const rules = {
    agentFiles: [order.coder.agent, order.coder.agent.narrows ?? []].flat(),
    cwd: join(repository, spec.directory ?? ''),
    environment: host.environment,
  };
  const whyDenied = await readRestrictions(repository, rules);
  const isWhole = (path: string) =>
    filters.has(path) || isLockFile(path) || whyDenied(join(repository, path)) !== undefined;
  const positions = paths.flatMap((path, at) => (isWhole(path) ? at + 1 : []));
  return { ...numberLines(withWholeFiles(diffs, positions)), wholeFiles: formatRanges(positions) };
}

/**
 * Asks a new conversation of the coder for the parts of `change`, and gives them their final messages.
 *
 * @throws SwarmError BAD_INPUT with the reason if there is no valid answer.
 */
export async function askForParts(
  attempt: ActiveAttempt,
  order: DivisionOrder,
  change: NumberedChange,
): Promise<readonly PlannedPart[]> {
  const { commit, coder, required, signal, unfinished } = order;
  const diff = formatNumberedDiff(change);
  if (diff.length > MAX_DIFF_CHARS) throw refusal(`its diff has more than ${MAX_DIFF_CHARS / 1024} KiB`);
  const [{ message = '' } = {}] = await readMessages(attempt.worktree.place, ['--max-count=1', commit]);
  const task = await attempt.lease.task();
  const items = await withReferences(attempt, order.items);
  const earlier = await readEarlierMessages(attempt, task.amendable);
  const finish = await openPartChecks(attempt, { ...order, earlier, items }, message);
  let brief: DivisionBrief = {
    goal: goalForTask(task),
    earlier,
    diff,
    items,
    unfinished,
    message: cleanMessage(message),
    subjects: await recentSubjects(attempt.worktree),
  };
  await attempt.capacity.acquire('checks');
  for (let calls = 0; calls < MAX_CALLS; calls++) {
    const id = newCallId();
    const question = {
      rules: DIVISION_RULES,
      message: divisionMessage(brief),
      schema: DIVISION_SCHEMA,
      textFormat: verdictFormat(id),
    };
    const end = await coder.ask({ ...question, commit, id, signal });
    if (end.outcome !== 'completed') throw refusal(`the agent failed: ${end.reason ?? end.outcome}`);
    const answer = findDivisionAnswer(end, id);
    if (answer === undefined) throw refusal('the agent did not answer in the required format');
    const proposed = readParts(answer, { change, items, required });
    const parts = typeof proposed === 'string' ? proposed : await finish(proposed);
    if (typeof parts !== 'string') return parts;
    brief = { ...brief, rejected: { answer: JSON.stringify(answer), error: parts } };
  }
  throw refusal(brief.rejected?.error ?? '');
}

/** The messages that the `amendable` commits would land with. A commit that this clone lacks has none. */
async function readEarlierMessages(
  { worktree }: ActiveAttempt,
  amendable: readonly AmendableCommit[] = [],
): Promise<DivisionBrief['earlier']> {
  const ids = amendable.map(({ commit }) => commit);
  const logged = ids.length === 0 ? [] : await readMessages(worktree.place, ['--no-walk', '--ignore-missing', ...ids]);
  return amendable.map(({ amended, commit, items }) => ({
    items: items.map(({ id }) => id),
    message: amended ?? cleanMessage(logged.find(({ id }) => id === commit)?.message ?? ''),
  }));
}

function refusal(reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', reason);
}
