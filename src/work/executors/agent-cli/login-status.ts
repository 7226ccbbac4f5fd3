/** Asks a client whether it is logged in, where that calls no model. */

import { runProgram } from '#base/shell/program.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clientNamed } from '../../clients/catalog.ts';
import type { Environment } from './client.ts';
import { findClient } from './find-client.ts';

const TIMEOUT_MS: Millis = 15_000;

/** How to log in, if the client of `executor` says that it is logged out. Credentials are not validated. */
export async function loginAdvice(executor: string, environment: Environment): Promise<string | undefined> {
  const client = clientNamed(executor);
  const probe = client?.loginProbe;
  const program = client && findClient(client, environment);
  if (probe === undefined || program === undefined || environment[probe.key]) return undefined;
  const { output } = await runProgram({
    program,
    args: probe.args,
    // The probe runs outside the repository, whose settings can name commands.
    cwd: '/',
    environment: present(environment) as Record<string, string>,
    signal: new AbortController().signal,
    timeoutMs: TIMEOUT_MS,
  });
  return probe.loggedOut.test(output) ? client?.login : undefined;
}
