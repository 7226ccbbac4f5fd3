/** The task file that `plan` writes. */

import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { DEFAULT_PLAN_FILE } from '#base/state/state-layout.ts';
import { readTaskText } from '#definitions/task-file/task-file.ts';
import type { SavedPlan } from '#runs/planning/goal-plan.ts';
import { adviseIgnoring } from '#runs/planning/ignore-advice.ts';
import { withName } from '#runs/planning/plan-file.ts';
import { freePlanPath, isSpentPlan, isUnedited, recordUnedited } from '#runs/planning/plan-path.ts';
import { checkPlanPath, savePlan } from '#runs/planning/save.ts';
import { Project } from '#runs/project/project.ts';
import { warn } from '../exit.ts';
import { ownCommand } from '../own-package.ts';
import { confirm } from '../prompt.ts';
import { hasTerminal, type Invocation, type PlanFlags } from './plan-flags.ts';

export class PlanOutput {
  #invocation: Invocation;
  /** Whether the user has allowed the file to be replaced, whatever it has. */
  readonly #isForced: boolean;

  private constructor(invocation: Invocation, { isForced }: { readonly isForced: boolean }) {
    this.#invocation = invocation;
    this.#isForced = isForced;
  }

  /** Chooses the file before the planner is paid, and may ask whether to replace it. @throws SwarmError BAD_INPUT */
  static async choose(invocation: Invocation): Promise<PlanOutput> {
    const { context, flags } = invocation;
    const out = choosesName(flags) ? await freePlanPath(context, flags.from) : flags.out;
    checkPlanPath({ path: out, overwrite: true }, context.cwd);
    const chosen = { context, flags: { ...flags, out } };
    return new PlanOutput(chosen, { isForced: await askToOverwrite(chosen) });
  }

  /** The invocation, with the name of the file in `out`. */
  get invocation(): Invocation {
    return this.#invocation;
  }

  /** Writes a new plan. The file is examined again, because it may have changed while the planner worked. */
  async create(text: string): Promise<SavedPlan> {
    const { context, flags } = this.#invocation;
    const out = choosesName(flags) ? await freePlanPath(context, flags.from).catch(ifSwarmError) : undefined;
    const names = { before: flags.out, after: out ?? flags.out };
    this.#invocation = { context, flags: { ...flags, out: names.after } };
    const overwrite = this.#isForced || (await isSpentPlan(names.after, context).catch(ifSwarmError)) === true;
    const saved = this.#save(withName(text, names), { overwrite });
    recordUnedited(saved, context);
    if (choosesName(flags) && names.after !== DEFAULT_PLAN_FILE)
      warn(
        `${DEFAULT_PLAN_FILE} is kept, because you wrote, edited or committed it, or it has not been run to its end; the new plan is in ${names.after}`,
      );
    adviseIgnoring(saved.file, context);
    return saved;
  }

  /** Replaces the text `before` with `after`. An edit in another window is not overwritten. */
  async update({ after, before }: Readonly<Record<'after' | 'before', string>>): Promise<void> {
    const { context, flags } = this.#invocation;
    const now = await readTaskText(flags.out).catch(ifSwarmError);
    const wasUnedited = isUnedited(flags.out, before, context);
    const saved = this.#save(after, { overwrite: now === before });
    if (wasUnedited) recordUnedited(saved, context);
  }

  /** If the file has appeared or become unwritable meanwhile, the plan is kept elsewhere. */
  #save(text: string, { overwrite }: { readonly overwrite: boolean }): SavedPlan {
    const { context, flags } = this.#invocation;
    try {
      return savePlan(text, { path: flags.out, overwrite }, context);
    } catch (error) {
      const { file } = savePlan(text, { path: join(tmpdir(), `plan-${randomUUID()}.yaml`) }, context);
      throw new SwarmError('BAD_INPUT', `${messageOf(error)}. The new plan is in ${file}`);
    }
  }
}

/** Whether the plan gets another name if its usual one is taken. */
function choosesName({ force, isDefaultOut, run, yes }: PlanFlags): boolean {
  return isDefaultOut && run === true && yes === true && !force;
}

/** Whether the user allows `out` to be overwritten. @throws SwarmError BAD_INPUT if that is needed, and not allowed. */
async function askToOverwrite({ context, flags }: Invocation): Promise<boolean> {
  const { force = false, from, out: path } = flags;
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing === undefined) return force;
  const source = from === undefined ? undefined : statSync(from, { throwIfNoEntry: false });
  if (source?.ino === existing.ino && source.dev === existing.dev) {
    throw new SwarmError('BAD_INPUT', `--out would overwrite the specification ${from}; specify another file`);
  }
  if (force || (await isSpentPlan(path, context))) return force;
  const run = await new Project(context).unfinishedRunOf(path);
  if (run !== undefined) {
    const remedy = `use --out to specify another file, or end that run first: ${ownCommand()} runs cancel ${run.id}`;
    throw new SwarmError('BAD_INPUT', `${path} already exists, and the unfinished run ${run.id} uses it; ${remedy}`);
  }
  if (hasTerminal(flags) && (await confirm(`${plain(path)} exists. Replace it?`))) return true;
  throw new SwarmError(
    'BAD_INPUT',
    `${path} already exists; use --force to overwrite it, or --out to specify another file`,
  );
}
