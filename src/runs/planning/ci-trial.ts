/** Chooses the checks of CI that a detected `verify` gains. */

import type { DetectedSetting } from '../config/detect/choice.ts';

/** How a command ends on the base. `changes`: it passes, but changes tracked files. */
export type CommandOutcome = 'changes' | 'fails' | 'passes';

/** The choice `tests` with those of its checks of CI that pass on the base and change no file. Undefined if none does. */
export async function addCiChecks(
  tests: DetectedSetting,
  run: (verify: string) => Promise<CommandOutcome>,
): Promise<DetectedSetting | undefined> {
  const { checks = [], others = [] } = tests.ci ?? {};
  if (tests.value === null || checks.length === 0) return undefined;
  // The tests come first, so that they also run where a check fails.
  const join = (some: readonly string[]): string => [tests.value, ...some].join(' && ');
  const taken: string[] = [];
  if ((await run(join(checks))) === 'passes') taken.push(...checks);
  else {
    for (const check of checks) if ((await run(check)) === 'passes') taken.push(check);
    // A check may stumble over files that the tests write.
    if (taken.length === 0 || (await run(join(taken))) === 'fails') return undefined;
  }
  const ci = { checks: checks.filter((check) => !taken.includes(check)), others };
  return { ...tests, ci, value: join(taken), reason: `${tests.reason}, and checks that CI runs` };
}
