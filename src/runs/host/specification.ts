/** Passes the specification of a run to a swarm that may have members of an earlier release. */
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS, MAX_SPECIFICATION_CHARS, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { SKIP_LEVEL } from '#consensus/tasks/goal/goal.ts';
import {
  hasLargeSpecification,
  SPECIFICATION_LEVEL,
  withoutSpecification,
} from '#consensus/tasks/goal/specification.ts';
import { asBlock } from '#prompts/blocks.ts';
import type { Swarm } from '#swarm/port.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { settledLevel } from '../record/unattended-keys.ts';

/**
 * Returns the run in a form that the log can store. Below `SPECIFICATION_LEVEL`, the specification becomes an attachment:
 * nothing holds the result to it there, but the prompts of the tasks refer to it.
 *
 * @throws SwarmError LEVEL_TOO_LOW if it is too long for the swarm.
 */
export async function withSupportedSpecification(
  log: Pick<Swarm, 'query'>,
  run: PlannedRun,
  { warn, ...wait }: { readonly waitMs?: number; warn(text: string): void },
): Promise<PlannedRun> {
  const { attachments = '', goal, resumedIn } = run;
  if (goal?.specification === undefined) return run;
  const isLarge = hasLargeSpecification(goal);
  const wanted = isLarge ? SKIP_LEVEL : SPECIFICATION_LEVEL;
  const level = await settledLevel(log, { ...wait, wanted });
  if (level >= wanted) return run;
  if (isLarge) {
    const message = `a \`specification\` of more than ${MAX_SPECIFICATION_CHARS} characters requires log level ${wanted}, but the swarm is at level ${level}; upgrade all members, or plan fewer issues with --limit`;
    throw new SwarmError('LEVEL_TOO_LOW', message);
  }
  warn(
    `the \`specification\` will not be checked, and later edits of it reach no agent: that requires log level ${SPECIFICATION_LEVEL}, and the swarm is at level ${level}`,
  );
  const supported = { ...run, goal: withoutSpecification(goal) };
  // The log keeps the attachments of the first start, which a resumed run does not know and must not replace.
  if (resumedIn !== undefined) return supported;
  // One line's length is left for the delimiters of the block.
  const maxChars = MAX_WORK_CHARS - attachments.length - MAX_LINE_CHARS;
  const block = asBlock('specification of the goal', goal.specification, { maxChars });
  return { ...supported, attachments: `${attachments}\n\n${block}`.trimStart() };
}
