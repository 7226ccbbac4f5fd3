/** What `plan --run` says about its trial of the base. */

import { plain } from '#base/shell/plain-text.ts';
import { durationText } from '#base/values/duration.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { DetectedSetting } from '#runs/config/detect/choice.ts';
import { type BaseVerdict, MAX_TRIAL_WAIT_MS } from '#runs/planning/base-trial.ts';
import type { GoalPlan } from '#runs/planning/goal-plan.ts';
import { ownCommand } from '../own-package.ts';

const WAIT = durationText(MAX_TRIAL_WAIT_MS);

type Tried = Pick<GoalPlan, 'base'>;

/** The name of the commit on which the checks of a plan are tried. */
export function triedCommitName({ base }: Tried): string {
  return base === undefined ? 'your last commit' : 'the fetched commit';
}

export function waitingLine(plan: Tried): string {
  return `waiting up to ${WAIT} for the checks of ${triedCommitName(plan)} ...`;
}

/** The lines are not wrapped, because they have commands to copy. There are none for commands that work. */
export function verdictLines(verdict: BaseVerdict, plan: Tried): readonly string[] {
  return rawLines(verdict, triedCommitName(plan)).map(plain);
}

function rawLines(verdict: BaseVerdict, commit: string): readonly string[] {
  switch (verdict.kind) {
    case 'usable':
      return [];
    case 'unfinished':
      return [`the checks have not finished within ${WAIT}; the run tries them again while its agents work`];
    case 'replaced':
      if (verdict.failure === undefined)
        return [`using ${flagsOf(verdict.choices)}, which has checks of CI and passes on ${commit}`];
      return [
        `the detected ${verdict.failure.phase} fails on ${commit}; using ${flagsOf(verdict.choices)}, which passes`,
      ];
    case 'failed':
      return [
        `warning: ${commit}, the base of the run, fails its checks: ${verdict.failure.reason}`,
        `  No work lands while the checks fail. Unless the goal repairs them, correct the cause or set ${verdict.failure.phase} in the plan.`,
        `  If the run has started by then, stop it with Ctrl-C, and continue it with: ${ownCommand()} runs resume`,
        ...(verdict.unfinished === undefined
          ? []
          : [`  ${flagsOf(verdict.unfinished)} may pass, but has not finished within ${WAIT}.`]),
      ];
  }
}

function flagsOf(choices: readonly DetectedSetting[]): string {
  return choices.map(({ value, what }) => `--${what} ${shellWord(value ?? '')}`).join(' ');
}
