import { userInfo } from 'node:os';
import { text as readAll } from 'node:stream/consumers';
import { Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { isId } from '#base/values/ids.ts';
import type { RunContext } from '#runs/record/context.ts';
import type { ClientIdentity } from '#swarm/client/client.ts';
import { placeOf } from '#swarm/data-dir/state-folder.ts';
import { parseInteger, type ReachOptions } from './options.ts';
import { identityOf } from './reach.ts';

/** The project and the caller, for adding tasks. Logs of other runs that cannot be read are not reported. */
export async function submitContext(
  options: ReachOptions,
): Promise<RunContext & { readonly identity: Required<ClientIdentity> }> {
  const { readContext } = await import('./run-context.ts');
  return { ...readContext(options), identity: identityOf(options), warn: () => undefined };
}

/** A text of the command line; `-` stands for standard input. */
export async function textOf(given: string): Promise<string> {
  return given === '-' ? readAll(process.stdin) : given;
}

export interface FenceOptions extends ReachOptions {
  readonly fence: number;
}

export function fenceOption(giver: 'claim' | 'reserve' = 'claim'): Option {
  return new Option('--fence <n>', `fencing token returned by ${giver}`).argParser(parseFence).makeOptionMandatory();
}

export const parseFence = parseInteger(1, Number.MAX_SAFE_INTEGER);

/** The name of a worker outside the swarm: as given, from RAFT_MANAGER_AGENT, or user and machine. */
export function claimantName(given: string | undefined): string {
  const chosen = given ?? process.env.RAFT_MANAGER_AGENT;
  if (chosen === undefined) {
    // Not the default of `machineName`: some commands need the name before they open the project.
    const name = `${userInfo().username}-${machineName(placeOf({}).state)}`;
    return name.replace(/[^A-Za-z0-9._-]/g, '-').slice(0, 64);
  }
  if (isId(chosen)) return chosen;
  throw new SwarmError(
    'BAD_INPUT',
    `invalid name "${chosen}": expected 1 to 64 letters, digits, dots, underscores or dashes`,
  );
}
