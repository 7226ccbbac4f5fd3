/**
 * Gives a run the commands that the trial of its base has chosen. If the run starts before the end of the trial, they are
 * provisional until its host settles them.
 */

import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { present } from '#base/values/present.ts';
import { readTaskText, yamlInput } from '#definitions/task-file/task-file.ts';
import type { CheckCommands, CommandChange, TaskSpec } from '#domain/commands/command.ts';
import { replaceCommands } from '#domain/run/settle-checks.ts';
import { type DetectedSetting, describeChoices, toCommandKeys } from '../config/detect/choice.ts';
import { describeUncheckedCi } from '../config/detect/ci-checks.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import { type BaseTrial, followTrial, startBaseTrial, type TrialListener } from './base-trial.ts';
import { type BaseVerdict, lacksSetup, trialOrderOf } from './check-search.ts';
import { withCommands } from './plan-file.ts';
import { isUnedited, recordUnedited } from './plan-path.ts';
import { savePlan } from './save.ts';
import { editableYaml } from './yaml-text.ts';

type Choices = readonly DetectedSetting[];

/** Returns a new run with the commands of `verdict`, and writes them to its plan file. */
export async function withVerdict(
  { untried, ...run }: PlannedRun,
  verdict: BaseVerdict,
  context: RunContext,
): Promise<PlannedRun> {
  const detected = untried?.choices ?? [];
  const replaced = await replaceChoices(run, { before: detected, after: overlay(detected, verdict.choices) }, context);
  return withOpenTrial(replaced.run, detected, verdict);
}

/** Marks `run`, which has the commands of `verdict` in place of the `detected` ones, as on trial unless the verdict is final. */
export function withOpenTrial(run: PlannedRun, detected: Choices, { choices, kind }: BaseVerdict): PlannedRun {
  return kind === 'open' ? { ...run, settings: { ...run.settings, trial: { detected, provisional: choices } } } : run;
}

/**
 * Repeats a trial that an earlier host has not finished, from the detected commands. Undefined if the run has none. A machine
 * that lacks the plan cannot update its file, and so keeps the provisional commands.
 */
export function repeatOpenTrial(run: PlannedRun, listener: TrialListener, context: RunContext): BaseTrial | undefined {
  if (run.settings.trial === undefined || run.duty === 'deliver') return undefined;
  const { detected, provisional } = run.settings.trial;
  const change = { before: commandsOf(overlay(detected, provisional)), after: commandsOf(detected) };
  const order = trialOrderOf({ ...run, tasks: replaceInTasks(run.tasks, change) }, detected);
  if (order !== undefined) return startBaseTrial(order, listener, context);
  return followTrial(async () => ({ kind: 'passed', choices: provisional }), listener);
}

/**
 * Returns the run with the commands of the final `verdict`, and writes them to its plan file. The file comes before the log,
 * because a resumed run takes its commands from the file. A command that the user has edited stays.
 */
export async function settleRun(
  run: PlannedRun,
  verdict: BaseVerdict,
  context: RunContext,
): Promise<{ readonly change: CommandChange; readonly run: PlannedRun }> {
  const { trial: { detected = [], provisional = [] } = {}, ...settings } = run.settings;
  // The provisional `setup` has passed on this commit before. If a repetition fails there, it shows nothing about the commands.
  const choices = lacksSetup(verdict) ? provisional : verdict.choices;
  const [before, after] = [overlay(detected, provisional), overlay(detected, choices)];
  const { changed, ...settled } = await replaceChoices({ ...run, settings }, { before, after }, context);
  if (changed.length > 0) context.warn(`after the trial of the base, the run uses ${describeChoices(changed)}`);
  return settled;
}

/** Replaces the commands `before` in the settings, the tasks and the file of `run`. `changed` has those that differ. */
async function replaceChoices(
  run: PlannedRun,
  { after, before }: Readonly<Record<'after' | 'before', Choices>>,
  context: RunContext,
): Promise<{ readonly change: CommandChange; readonly changed: Choices; readonly run: PlannedRun }> {
  const { settings } = run;
  const change = { before: commandsOf(before), after: commandsOf(after) };
  const defaults = replaceCommands(settings.defaults ?? {}, change);
  const changed = after.filter(({ what }) => what !== 'client' && defaults[what] !== settings.defaults?.[what]);
  const fileSha256 = await updatePlanFile(run, { before, after: changed }, context).catch((error: unknown) => {
    ifSwarmError(error);
    return void context.warn(`the plan keeps its earlier commands: ${messageOf(error)}`);
  });
  const verify = after.find(({ value, what }) => what === 'verify' && value === defaults.verify);
  const goal = run.goal && present({ ...run.goal, uncheckedCi: describeUncheckedCi(verify?.ci) });
  const tasks = replaceInTasks(run.tasks, change);
  const settled = { ...settings, defaults, ...present({ fileSha256 }) };
  return { change, changed, run: { ...run, ...present({ goal }), settings: settled, tasks } };
}

/** Replaces the commands in the run's file, unless that has another plan. Returns its new hash, unless it had other edits. */
async function updatePlanFile(
  { file, settings: { fileSha256, planId } }: PlannedRun,
  { after, before }: Readonly<Record<'after' | 'before', Choices>>,
  context: RunContext,
): Promise<string | undefined> {
  if (file === undefined || after.length === 0) return undefined;
  const text = await readTaskText(file);
  const input = yamlInput(file, text);
  if (input.planId !== planId || input.problems?.length) return undefined;
  const [written, earlier] = [editableYaml(text), toCommandKeys(before)];
  const unedited = after.filter(({ what }) => written.get(what) === earlier[what]);
  const saved = savePlan(withCommands(text, { before, after: unedited }), { path: file, overwrite: true }, context);
  if (isUnedited(file, text, context)) recordUnedited(saved, context);
  return input.sha256 === fileSha256 ? sha256Of(saved.text) : undefined;
}

/** `detected`, with each choice for which `others` has one replaced by that. */
function overlay(detected: Choices, others: Choices): Choices {
  return detected.map((one) => others.find(({ what }) => what === one.what) ?? one);
}

function commandsOf(choices: Choices): CheckCommands {
  const { setup, verify } = toCommandKeys(choices);
  return present({ setup, verify });
}

function replaceInTasks(tasks: readonly TaskSpec[], change: CommandChange): readonly TaskSpec[] {
  return tasks.map((task) => ({ ...task, ...(task.worktree && { worktree: replaceCommands(task.worktree, change) }) }));
}
