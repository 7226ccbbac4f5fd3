/** Lets a client that has no sandbox run any command in ours. */

import { needsGuard } from '../../permissions/command-guard.ts';
import { exactCommands, hasShell } from '../../permissions/denials.ts';
import { grantsOf } from '../../permissions/grants.ts';
import type { ClientCall, ClientCommand, ShellRules } from '../client.ts';

export type ShellSetup = Required<Pick<ClientCommand, 'environment' | 'isUnasked' | 'notices'>>;

/** The setup in which only the commands that the agent file lists can run. */
export const ALLOW_LIST: ShellSetup = { isUnasked: false, environment: {}, notices: [] };

/** Whether any command may run in the sandbox. That never gives a shell to an agent whose file withholds it. */
export function runsUnasked(execution: ClientCall['execution']): boolean {
  return execution.sandbox?.unasked === true && hasShell(execution);
}

/** `ALLOW_LIST` with a notice that gives the cause. */
export function allowListBecause(cause: string): ShellSetup {
  return { ...ALLOW_LIST, notices: [`only the commands that the agent file lists can run, because ${cause}`] };
}

/**
 * Sets up the client's shell so that any command may run in the sandbox. Under `auto`, this replaces the shell with a
 * script that confines every command but those that are allowed anyway, which pass the `commandGuard`. An agent that
 * keeps its allow-list gets the script for that guard. Under `strict` the client itself is confined.
 *
 * @param select returns the variables that make the client use the script, or the reason why it cannot.
 */
export async function unaskedShell(
  { confineShell, execution }: Pick<ClientCall, 'confineShell' | 'execution'>,
  rules: Omit<ShellRules, 'exact' | 'prefixes'> & Partial<Pick<ShellRules, 'prefixes'>>,
  select: (script: string) => Promise<ShellSetup['environment'] | string>,
): Promise<ShellSetup> {
  const isUnasked = runsUnasked(execution);
  if (!isUnasked && !needsGuard(execution)) return ALLOW_LIST;
  if (execution.sandbox?.mode === 'strict') return { ...ALLOW_LIST, isUnasked: true };
  const { commands } = grantsOf(execution);
  // An agent file that allows all commands and asks for a sandbox wants them confined.
  const listed = typeof commands === 'string' ? [] : commands;
  const prefixes = listed.filter((one) => one.endsWith(' *')).map((one) => one.slice(0, -' *'.length));
  const script = await confineShell?.({
    ...rules,
    exact: [...exactCommands(execution), ...listed.filter((one) => !one.endsWith(' *'))],
    prefixes: [...prefixes, ...(rules.prefixes ?? [])],
  });
  if (script === undefined) {
    return allowListBecause('programs in the temporary directory cannot be started; set TMPDIR and restart the swarm');
  }
  const environment = await select(script);
  return typeof environment === 'string' ? allowListBecause(environment) : { isUnasked, environment, notices: [] };
}
