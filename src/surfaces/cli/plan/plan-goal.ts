/** The steps of `plan`: check everything that can be checked for free, plan, save, and ask. */

import { hasCode, ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { keysOf, pickFields } from '#definitions/task-file/fields.ts';
import { wantsPullRequest } from '#definitions/task-file/project-keys.ts';
import { projectForge } from '#runs/config/forge.ts';
import { loadProjectFile } from '#runs/config/project-file.ts';
import { costWithoutRun } from '#runs/follow/night.ts';
import { defaultTarget } from '#runs/planning/delivery.ts';
import type { GoalRequest } from '#runs/planning/goal-plan.ts';
import { agentFilesOfRun } from '#runs/prepare/agent-files.ts';
import { type NightStart, planRun } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { noItemsError } from '#runs/submit/worktree-plan.ts';
import { checkHardBudget } from '#swarm/hosting/bootstrap.ts';
import { reportInterrupt } from '../exit.ts';
import { askToTrustProject } from '../project-trust.ts';
import { printLine, printResult, tableOptions } from '../reach.ts';
import { offlineContext, runContext } from '../run-context.ts';
import { checkReportFile } from '../run-flags.ts';
import { nightCostLines } from '../view/costs.ts';
import { earlierPullLines } from '../view/follow.ts';
import { planLines, roleSettings, type Setting, targetSetting, usageSettings } from '../view/plan.ts';
import { draft } from './draft-in-terminal.ts';
import { nightBeforePlanning } from './night-in-terminal.ts';
import { planAndRun } from './plan-and-run.ts';
import { hasTerminal, type Invocation, type PlanFlags, runOptionsOf, savedLine } from './plan-flags.ts';
import { PlanOutput } from './plan-output.ts';
import { askForChecks } from './project-checks.ts';

export async function planGoal(goal: string | undefined, given: PlanFlags): Promise<void> {
  const context = given.run ? await runContext(given) : offlineContext(given);
  checkUsage(goal, given);
  if (given.prPerItem && (given.from ?? given.label ?? given.issue) === undefined) throw noItemsError();
  await askToTrustProject();
  checkHardBudget({ ...(await loadProjectFile(context))?.keys, ...given, hardBudget: given.hardBudget === true });
  const file = await PlanOutput.choose({ context, flags: given });
  const checks = hasTerminal(given) && !given.yes ? await askForChecks(given, context).catch(reportInterrupt) : {};
  if (checks === undefined) return;
  const into = await targetOf(file.invocation);
  const keys = pickFields(keysOf('plan'), present({ ...given, ...checks, into }));
  const { from, issue, label, limit, notify, prePush, prPerItem, trustLabel, withBase } = given;
  const pr = wantsPullRequest(given) ?? (given.into === false ? false : undefined);
  const delivery = { notify, pr, prePush, prPerItem, withBase };
  const request = present({ goal, from, issue, label, limit, trustLabel, ...delivery, ...keys });
  const claims: (() => void)[] = [];
  let night: NightStart | undefined;
  const beforePlanning = await nightBeforePlanning(file.invocation, (begun) => {
    night = begun;
  });
  // Only a night that the user has confirmed, and that opens pull requests, has `beforePlanning`.
  const comment = given.comment === false ? false : beforePlanning && true;
  const planning: GoalRequest = { ...request, beforePlanning, comment, onClaim: (release) => claims.push(release) };
  try {
    await (given.run ? planAndRun(planning, file, () => night) : planAndSave(planning, file));
  } catch (error) {
    endWithoutPlan(error, given, night);
  } finally {
    for (const release of claims) release();
  }
}

/** Throws `error`, unless it says that no issue or ticket is left and the user allows that. */
function endWithoutPlan(error: unknown, flags: PlanFlags, night: NightStart | undefined): void {
  const isEmpty = hasCode(error, 'BAD_INPUT') && Boolean(error.details.isEmpty);
  const [earlierPulls, nightCost] = [night?.pulls, night && costWithoutRun(night, error)];
  if (!flags.json)
    for (const line of [...earlierPullLines(earlierPulls), ...nightCostLines(nightCost)]) printLine(line);
  if (!flags.allowEmpty || !isEmpty) throw error;
  const result = { file: null, reason: messageOf(error), ...present({ earlierPulls, nightCost }) };
  printResult(flags, result, () => [plain(result.reason)]);
}

async function planAndSave(request: GoalRequest, file: PlanOutput): Promise<void> {
  const plan = await draft(request, file.invocation).catch(reportInterrupt);
  if (plan === undefined) return;
  const saved = await file.create(plan.text);
  const { context, flags } = file.invocation;
  const roles = flags.json ? [] : await rolesOfSavedPlan(file.invocation);
  const destination = plan.pr ? { forge: await projectForge(context) } : undefined;
  printResult(flags, { file: saved.file, ...plan, text: saved.text }, () => [
    ...planLines(
      plan,
      [...roles, targetSetting(flags.into === false ? {} : plan, destination), ...usageSettings(plan)],
      tableOptions(),
    ),
    '',
    savedLine(flags),
  ]);
}

/** Empty if the plan could not run here, which `run` will explain. */
async function rolesOfSavedPlan({ context, flags }: Invocation): Promise<readonly Setting[]> {
  const silent: RunContext = { ...context, inform: () => undefined, warn: () => undefined };
  const run = await planRun({ path: flags.out }, runOptionsOf(flags), silent).catch(ifSwarmError);
  return run === undefined ? [] : roleSettings(await agentFilesOfRun(run, context));
}

function checkUsage(goal: string | undefined, flags: PlanFlags): void {
  if ((flags.from ?? flags.label ?? flags.issue) === undefined && (goal ?? '').trim() === '') {
    throw new SwarmError(
      'BAD_INPUT',
      'the goal is empty; specify one, e.g. raft-manager plan "Add a CSV export", or --from SPEC.md',
    );
  }
  if (flags.limit !== undefined && (flags.label ?? flags.issue) === undefined)
    throw new SwarmError('BAD_INPUT', '--limit counts GitHub issues; add --label, or omit it');
  if (flags.allowEmpty && (flags.from ?? flags.label ?? flags.issue) === undefined)
    throw new SwarmError(
      'BAD_INPUT',
      '--allow-empty allows a night without issues or tickets; add --label or --from, or omit it',
    );
  if (flags.trustLabel && flags.label === undefined)
    throw new SwarmError('BAD_INPUT', '--trust-label lets a label vouch for issues; add --label, or omit it');
  if (flags.run && !flags.yes && !hasTerminal(flags)) {
    throw new SwarmError(
      'BAD_INPUT',
      '--run asks for confirmation, which needs a terminal; add --yes, or omit --run to write only the plan',
    );
  }
  if (flags.out === '-')
    throw new SwarmError('BAD_INPUT', '--out needs a file; the field "text" of --json has the plan');
  checkReportFile(flags.report);
}

/**
 * The target branch to write into the plan: that of `--into`, or else the default target. There is no default if the
 * project file sets `into`, or for a pull request, where the current branch is no better a base than the default
 * branch.
 */
async function targetOf({ context, flags }: Invocation): Promise<string | undefined> {
  const { into } = flags;
  if (into !== undefined) return into === false ? undefined : into;
  const project = (await loadProjectFile(context))?.keys ?? {};
  return project.into !== undefined || wantsPullRequest(flags, project) ? undefined : defaultTarget(context.cwd);
}
