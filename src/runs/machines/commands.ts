/** Tries the `setup` and `verify` of the project on a machine that is about to join. */
import { SwarmError } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { present } from '#base/values/present.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { tryCommands } from '../init/trial.ts';
import type { RunContext } from '../record/context.ts';

/**
 * Runs the `setup` and `verify` of `keys`, which the user must have allowed. A failing `verify` is only a warning,
 * because it may fail everywhere until a run has fixed the base. The option `setup` replaces the command of `keys`; if
 * it is false, neither command is tried.
 *
 * @throws SwarmError BAD_INPUT if `setup` fails; the reason of `signal`.
 */
export async function checkCommands(
  { setup, signal }: { readonly setup?: string | false; readonly signal: AbortSignal },
  keys: ProjectKeys,
  context: RunContext,
): Promise<void> {
  const { warn, inform = warn } = context;
  if (setup === false || setup === '') return;
  const { testReport: _ofVerify, ...withoutReport } = keys;
  const tried = { ...(keys.verify === undefined ? withoutReport : keys), ...present({ setup }) };
  if (tried.setup === undefined) inform('no `setup` was tried, because no project file has one; --setup names one');
  if ((tried.setup ?? tried.verify) === undefined) return;
  const failure = await tryCommands({ keys: tried }, { onPhase: inform, signal }, context);
  if (failure === undefined) return;
  const problem = `${failure.reason}${failure.output?.trim() ? `\n${failure.output.trimEnd()}\n` : '; '}`;
  if (failure.phase === 'setup') {
    throw new SwarmError('BAD_INPUT', `${problem}this machine has not joined, and the token is still valid`);
  }
  warn(`${problem}until \`verify\` passes on ${machineName()}, runs prefer the machines where it does`);
}
