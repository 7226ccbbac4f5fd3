/** Searches for other detected commands when the usual ones fail on the base. */

import { findPython, prefixOf } from '#work/worktree/isolation/python.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import type { Variant } from '../config/detect/ecosystem.ts';
import type { TrialFailure } from '../result/try-checks.ts';

interface Search {
  readonly environment: NodeJS.ProcessEnv;
  detect(variants: readonly Variant[]): Promise<readonly DetectedSetting[]>;
  /** Whether the `usual` command is in use, and the user has not chosen it. */
  isReplaceable(usual: DetectedSetting): boolean;
  findFailure(choices: readonly DetectedSetting[]): Promise<TrialFailure | undefined>;
}

/** Returns the first commands that pass, as far as they differ from the usual ones. Each variant keeps those before it. */
export async function findOtherCommands(
  failure: TrialFailure,
  search: Search,
): Promise<readonly DetectedSetting[] | undefined> {
  if (failure.isBlocked) return undefined;
  const usual = await search.detect([]);
  const seen = new Set<Variant>();
  let latest = { failure, variants: [] as readonly Variant[], choices: [] as readonly DetectedSetting[] };
  for (;;) {
    const variant = variantsFor(latest.failure, search).find((one) => !seen.has(one));
    if (variant === undefined) return undefined;
    seen.add(variant);
    const variants = [...latest.variants, variant];
    const choices = (await search.detect(variants)).filter((choice) => !includesCommand(usual, choice));
    const isNew = choices.some((choice) => !includesCommand(latest.choices, choice));
    const replaced = usual.filter(({ what }) => choices.some((choice) => choice.what === what));
    if (!isNew || !replaced.every(search.isReplaceable)) continue;
    const next = await search.findFailure(choices);
    if (next === undefined) return choices;
    latest = { failure: next, variants, choices };
  }
}

/** The variants that may help after a failure, the most likely first. */
function variantsFor({ output = '', phase }: TrialFailure, { environment }: Search): readonly Variant[] {
  const python = findPython(environment);
  return [
    // `npm ci` fails with EUSAGE if the lock file lacks peers, as one does that was written with `--legacy-peer-deps`.
    ...(phase === 'setup' && /\b(?:ERESOLVE|EUSAGE)\b/.test(output) ? (['legacy-peers'] as const) : []),
    ...(phase === 'verify' ? (['build-first'] as const) : []),
    ...(python !== undefined && prefixOf(python) !== undefined ? (['active-python'] as const) : []),
  ];
}

function includesCommand(choices: readonly DetectedSetting[], { value, what }: DetectedSetting): boolean {
  return choices.some((one) => one.what === what && one.value === value);
}
