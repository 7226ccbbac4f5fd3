/** What every surface says about the trial of the base. The lines quote the repository, and the surface escapes them. */

import { type CiChecks, type DetectedSetting, describeChoices } from '../config/detect/choice.ts';
import { nameCiCommands } from '../config/detect/ci-checks.ts';
import type { UntriedChecks } from '../prepare/untried-checks.ts';
import type { BaseVerdict } from './check-search.ts';

/** The name of the commit on which the checks of a plan are tried. */
export function triedCommitName({ base }: UntriedChecks): string {
  return base === undefined ? 'your last commit' : 'the fetched commit';
}

/** Names the checks of CI that the trial will run, so that the user confirms them with the plan, and those that it will not. */
export function describeCiOffer(plan: UntriedChecks): readonly string[] {
  const { checks, others } = ciOf(plan.choices);
  const offer = `verify also gets those of these that pass on ${triedCommitName(plan)}: ${checks.join(', ')}`;
  return [checks.length === 0 ? [] : offer, describeLeftOut(others)].flat();
}

/** The lines must not be wrapped, because they have commands to copy. There are none for commands that work and stay. */
export function describeVerdict(verdict: BaseVerdict, plan: UntriedChecks): readonly string[] {
  const commit = triedCommitName(plan);
  const using = `using ${describeChoices(verdict.choices)}`;
  const isChanged = verdict.choices.length > 0;
  switch (verdict.kind) {
    case 'open':
      return [
        `the checks of ${commit} continue while the agents work, and nothing is merged before they end`,
        ...(isChanged ? [`${using}, as far as that passes`] : []),
      ];
    case 'passed': {
      const { checks } = ciOf([...verdict.choices, ...plan.choices]);
      const left = describeLeftOut(checks);
      if (verdict.failure !== undefined)
        return [`the detected ${verdict.failure.phase} fails on ${commit}; ${using}, which passes`, left].flat();
      return [isChanged ? `${using}, which has checks of CI and passes on ${commit}` : [], left].flat();
    }
    case 'failed':
      return [
        ...(isChanged ? [`the detected setup fails on ${commit}; ${using}`] : []),
        `${commit}, the base of the run, fails its checks: ${verdict.failure.reason}`,
        `No work lands while the checks fail. Unless the goal repairs them, correct the cause or set ${verdict.failure.phase} in the plan.`,
        'If the run has started by then, stop it with "raft-manager stop", and continue it with: raft-manager runs resume',
      ];
  }
}

function describeLeftOut(commands: readonly string[]): readonly string[] {
  if (commands.length === 0) return [];
  return [`verify leaves out checks of CI ("raft-manager config --init" sets it): ${nameCiCommands(commands)}`];
}

/** The commands of CI that the first `verify` of `choices` lacks. */
function ciOf(choices: readonly DetectedSetting[]): CiChecks {
  return choices.find(({ what }) => what === 'verify')?.ci ?? { checks: [], others: [] };
}
