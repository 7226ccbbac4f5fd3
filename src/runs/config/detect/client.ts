/** Chooses the executor for a user who has named none. No client is started, so its login is not checked. */

import { CLIENTS } from '#work/clients/catalog.ts';
import { createExecutor } from '#work/executors/registry.ts';
import type { DetectedSetting } from './choice.ts';

/**
 * The first client whose override variable is set, else the first in `PATH`, else the API executor if it has credentials.
 * A variable that names no executable gives no value, because another client would use another account.
 */
export async function detectClient(environment: NodeJS.ProcessEnv): Promise<DetectedSetting> {
  const problemOf = async (name: Parameters<typeof createExecutor>[0]): Promise<string | undefined> =>
    (await createExecutor(name)).preflight?.(environment);
  const named = CLIENTS.find(({ variable }) => (environment[variable] ?? '') !== '');
  if (named !== undefined) {
    const problem = await problemOf(named.name);
    return problem === undefined ? choice(named.name, `${named.variable} is set`) : choice(null, problem);
  }
  const problems = await Promise.all(CLIENTS.map(({ name }) => problemOf(name)));
  const [first, ...others] = CLIENTS.filter((_client, at) => problems[at] === undefined);
  if (first !== undefined) {
    const also = others.length === 0 ? '' : `; also installed: ${others.map(({ name }) => name).join(', ')}`;
    return choice(first.name, `${first.program} is in PATH${also}`);
  }
  if ((await problemOf('claude')) === undefined) return choice('claude', 'credentials for the Anthropic API are set');
  const programs = CLIENTS.map(({ program }) => program).join(', ');
  return choice(null, `none of ${programs} is in PATH, and ANTHROPIC_API_KEY is not set`);
}

/** The first executor for prompts that can start here. If there is none, the preferred client, which `up` explains how to install. */
export async function installedExecutor(environment: NodeJS.ProcessEnv): Promise<string> {
  for (const name of [...CLIENTS.map((one) => one.name), 'claude' as const]) {
    if ((await (await createExecutor(name)).preflight?.(environment)) === undefined) return name;
  }
  return 'claude-code';
}

function choice(value: string | null, reason: string): DetectedSetting {
  return { what: 'client', value, reason };
}
