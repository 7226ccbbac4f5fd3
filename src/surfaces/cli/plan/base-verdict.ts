/** What `plan --run` says about its trial of the base. */

import { plain } from '#base/shell/plain-text.ts';
import { describeChoices } from '#runs/config/detect/choice.ts';
import type { BaseVerdict } from '#runs/planning/check-search.ts';
import type { GoalPlan } from '#runs/planning/goal-plan.ts';
import { ownCommand } from '../own-package.ts';

type Tried = Pick<GoalPlan, 'base'>;

/** The name of the commit on which the checks of a plan are tried. */
export function triedCommitName({ base }: Tried): string {
  return base === undefined ? 'your last commit' : 'the fetched commit';
}

export function waitingLine(plan: Tried): string {
  return `waiting for the setup of ${triedCommitName(plan)} ...`;
}

/** The lines are not wrapped, because they have commands to copy. There are none for commands that work. */
export function verdictLines(verdict: BaseVerdict, plan: Tried): readonly string[] {
  return rawLines(verdict, triedCommitName(plan)).map(plain);
}

function rawLines(verdict: BaseVerdict, commit: string): readonly string[] {
  const using = `using ${describeChoices(verdict.choices)}`;
  const isChanged = verdict.choices.length > 0;
  switch (verdict.kind) {
    case 'open':
      return [
        `the checks of ${commit} continue while the agents work, and nothing is merged before they end`,
        ...(isChanged ? [`${using}, as far as that passes`] : []),
      ];
    case 'passed':
      if (verdict.failure !== undefined)
        return [`the detected ${verdict.failure.phase} fails on ${commit}; ${using}, which passes`];
      return isChanged ? [`${using}, which has checks of CI and passes on ${commit}`] : [];
    case 'failed':
      return [
        ...(isChanged ? [`the detected setup fails on ${commit}; ${using}`] : []),
        `warning: ${commit}, the base of the run, fails its checks: ${verdict.failure.reason}`,
        `  No work lands while the checks fail. Unless the goal repairs them, correct the cause or set ${verdict.failure.phase} in the plan.`,
        `  If the run has started by then, stop it with Ctrl-C, and continue it with: ${ownCommand()} runs resume`,
      ];
  }
}
