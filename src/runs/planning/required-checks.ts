/** Refuses to plan for a run whose work nothing would test or try, unless the user has chosen that. */

import { SwarmError } from '#base/errors/errors.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { effectiveAgent } from '#definitions/task-file/run-goal.ts';
import { whyTesterCannotExecute } from '#work/attempt/goal/tester-ability.ts';
import { whyStepsUnconfined } from '#work/sandbox/unconfined-steps.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import type { PlanningKeys } from './goal-plan.ts';
import { type PlannedCoders, whyNoSecondPass } from './plan-checks.ts';

interface Checks extends PlanningKeys {
  readonly choices: readonly DetectedSetting[];
  readonly projectKeys: ProjectKeys;
}

/**
 * Checks that a new plan has a test command, and that this machine has a sandbox if `setup`, `verify`, the tester or the
 * second pass needs one. One error names both problems, so that the next attempt can start.
 *
 * @throws SwarmError SANDBOX_UNAVAILABLE; BAD_INPUT if only the test command is missing.
 */
export async function requireChecks(coders: PlannedCoders, { choices, projectKeys, tester }: Checks): Promise<void> {
  const worktree = Object.fromEntries(choices.map(({ value, what }) => [what, value ?? undefined]));
  let noSandbox = await whyStepsUnconfined([{ ...coders, worktree }], coders.environment);
  const onMissingSandbox = (problem: string): void => {
    noSandbox = `its agents need a sandbox to try the work, but ${problem}`;
  };
  const setting = { ...coders, agentFiles: coders.workers.agentFile, onMissingSandbox };
  const choice = effectiveAgent(projectKeys.tester, tester);
  if (choice !== undefined) await whyTesterCannotExecute(choice, setting);
  if (projectKeys.secondPass !== false) await whyNoSecondPass(setting);
  const missing = choices.find(({ source, value, what }) => what === 'verify' && value === null && !source);
  const noTests =
    missing &&
    `it has no test command (${missing.reason})\n  name one with --verify COMMAND, or let a model look for one: raft-manager config --init\n  to merge the work untested, use --verify "", or 'verify: ""' in ${PROJECT_FILE_NAME}`;
  const waiver = `to continue without a sandbox, use --sandbox off, or "sandbox: off" in ${PROJECT_FILE_NAME}`;
  const lines = [noTests, noSandbox && `${noSandbox}\n  ${waiver}`].flatMap((problem) =>
    problem ? `cannot start the run: ${problem}` : [],
  );
  if (lines.length > 0) throw new SwarmError(noSandbox ? 'SANDBOX_UNAVAILABLE' : 'BAD_INPUT', lines.join('\n'));
}
