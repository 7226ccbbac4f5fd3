/** Applies `keepAwake` to the process that hosts a run or follows its pull request. */
import { keepAwake } from '#base/shell/keep-awake.ts';
import type { RunContext } from '../record/context.ts';
import type { RunSettings } from '../record/settings.ts';

/**
 * Keeps the machine awake unless `keepAwake` is false, and returns the function that lets it sleep again. Servers and
 * containers have no inhibitor, so a failure causes a warning only if `keepAwake` is set.
 */
export function stayAwake(
  settings: Pick<RunSettings, 'keepAwake'>,
  { environment, warn }: Pick<RunContext, 'environment' | 'warn'>,
): () => void {
  if (settings.keepAwake === false) return () => undefined;
  return keepAwake(environment, (reason) => {
    if (settings.keepAwake) warn(`\`keepAwake\` has no effect, because ${reason}`);
  });
}
