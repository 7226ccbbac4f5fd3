/** Obtains the division of a task's change into one commit for each item. */

import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { ItemDivision, PlannedPart } from '#consensus/tasks/task/division.ts';
import type { TaskItem } from '#consensus/tasks/task/planned.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import type { DivisionBrief } from '#prompts/division.ts';
import { DIVISION_RULES, divisionMessage } from '#prompts/division.ts';
import { goalForTask } from '#prompts/goal-text.ts';
import { verdictFormat } from '#prompts/passages.ts';
import { openInspector } from '../../checks/held/screen.ts';
import { filtersOf } from '../../git/attributes.ts';
import { Objects } from '../../git/objects.ts';
import { gitIn } from '../../git/place.ts';
import { recentSubjects } from '../../worktree/commit/commit.ts';
import { cleanMessage, finalMessage, partMessage } from '../../worktree/commit/commit-message.ts';
import { openMessageHooks } from '../../worktree/commit/message-hooks.ts';
import { isLockFile } from '../../worktree/conflicts/lock-tools.ts';
import type { Range } from '../../worktree/diff/review-diff.ts';
import { readFileDiffs, withWholeFiles } from '../../worktree/parts/change.ts';
import type { NumberedChange } from '../../worktree/parts/lines.ts';
import { formatRanges, numberLines } from '../../worktree/parts/lines.ts';
import { formatNumberedDiff } from '../../worktree/parts/numbered-diff.ts';
import { partTrailer, readMessages, taskTrailer } from '../../worktree/record/task-commits.ts';
import { guardSharedState } from '../../worktree/shared-state/guard.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { ConsultedCoder } from '../port.ts';
import { readRestrictions } from '../read-restrictions.ts';
import { newCallId } from '../reviewer/resumable-call.ts';
import { DIVISION_SCHEMA, findDivisionAnswer, readParts } from './division-answer.ts';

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
  const { commit, coder, items, required, signal, unfinished } = order;
  const diff = formatNumberedDiff(change);
  if (diff.length > MAX_DIFF_CHARS) throw refusal(`its diff has more than ${MAX_DIFF_CHARS / 1024} KiB`);
  const [{ message = '' } = {}] = await readMessages(attempt.worktree.place, ['--max-count=1', commit]);
  const finish = await openMessageChecks(attempt, order, message);
  let brief: DivisionBrief = {
    goal: goalForTask(await attempt.lease.task()),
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
    const proposed = readParts(answer, { count: change.count, items, required });
    const parts = typeof proposed === 'string' ? proposed : await finish(proposed);
    if (typeof parts !== 'string') return parts;
    brief = { ...brief, rejected: { answer: JSON.stringify(answer), error: parts } };
  }
  throw refusal(brief.rejected?.error ?? '');
}

/**
 * Returns a function that completes the messages of parts with the trailers of `whole`, the message of the task, and passes
 * them through the hooks and the search for secrets. It returns the reason if one is rejected.
 */
async function openMessageChecks(
  { confinement, environment, spec, task, worktree }: ActiveAttempt,
  { items, signal, start }: DivisionOrder,
  whole: string,
): Promise<(parts: readonly PlannedPart[]) => Promise<readonly PlannedPart[] | string>> {
  // As for a commit, the hooks of a strict task do not run.
  const runHooks = confinement ? undefined : await openMessageHooks(worktree, { environment, signal });
  const inspector = await openInspector(worktree, new Objects(worktree.place, signal), {
    base: spec.base,
    known: [start],
    signal,
    start,
  });
  const trailer = taskTrailer(worktree.place.run, bareId(task.id));
  const finish = async (parts: readonly PlannedPart[]): Promise<readonly PlannedPart[] | string> => {
    const finished: PlannedPart[] = [];
    for (const [at, part] of parts.entries()) {
      const draft = partMessage(part.message, { whole, items: items.filter(({ id }) => part.items.includes(id)) });
      // The merge queue writes these lines again, where no hook runs.
      const marks = `${partTrailer({ number: at + 1, count: parts.length }, part.items)}\n${trailer}`;
      const checked = (await runHooks?.(finalMessage(draft, marks))) ?? draft;
      if (typeof checked !== 'string') return checked.rejection;
      const message = cleanMessage(checked);
      const [secret] = await inspector.message(message);
      if (secret !== undefined) return `a message contains ${secret.kind}`;
      if (message === '' || message.length > MAX_NOTE_CHARS) return 'a message is empty or too long';
      finished.push({ ...part, message });
    }
    return finished;
  };
  return (parts) => guardSharedState(worktree, 'command', () => finish(parts));
}

function refusal(reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', reason);
}
