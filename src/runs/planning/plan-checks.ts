/** Chooses who examines the work of a new plan: a second pass, a reviewer, or both. */

import { join } from 'node:path';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { Fields } from '#definitions/task-file/fields.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { BOOTSTRAP_DEFAULTS, type BootstrapOptions, workerExecutors } from '#swarm/hosting/bootstrap.ts';
import { whyCodersCannotPass } from '#work/attempt/goal/tester-ability.ts';
import type { AgentSource } from '#work/attempt/reviewer/agent.ts';
import { findOwnAgents } from '#work/executors/agent-files/agent-search.ts';
import { overridesSecondPass } from '../config/restrictions.ts';
import type { RunContext } from '../record/context.ts';

/** The coders that a new plan will have. */
export interface PlannedCoders extends AgentSource, Fields<'sandbox'> {
  readonly workers: Pick<BootstrapOptions, 'agentFile' | 'executor' | 'worker'>;
  /** The executor of the coders, unless `workers` or their agent files name one. */
  readonly executor: ExecutorName;
}

/** Why one of the coders could do no second pass on this machine, as a clause; undefined if all can. */
export async function whyNoSecondPass({ workers, ...setting }: PlannedCoders): Promise<string | undefined> {
  const named = (await workerExecutors({ ...BOOTSTRAP_DEFAULTS, ...workers })).filter((name) => name !== 'command');
  for (const executor of named.length === 0 ? [setting.executor] : named) {
    const reason = await whyCodersCannotPass({ ...setting, agentFiles: workers.agentFile, executor });
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/**
 * The keys `secondPass` and `review` of a new plan, without those that the project file sets. The reviewer reads every
 * change if there is no pass, or if the user has written their own.
 */
export async function planChecks(
  coders: PlannedCoders,
  { projectKeys, warn }: Pick<RunContext, 'warn'> & { readonly projectKeys: ProjectKeys },
): Promise<Fields<'review' | 'secondPass'>> {
  const hasPass = projectKeys.secondPass !== false && (await whyNoSecondPass(coders)) === undefined;
  const pass = hasPass && !projectKeys.secondPass ? { secondPass: true } : {};
  if (overridesSecondPass({ ...projectKeys, ...pass }, projectKeys)) {
    const remedy = 'set `secondPass` there to true or false';
    warn(`the plan has no second pass, which would narrow the \`review\` of ${PROJECT_FILE_NAME}; ${remedy}`);
    return {};
  }
  if (projectKeys.review !== undefined) return pass;
  return { ...pass, review: hasPass && !(await hasOwnReviewer(coders)) ? { when: 'findings' } : true };
}

async function hasOwnReviewer({ directory = '', environment, repository }: AgentSource): Promise<boolean> {
  const agents = await findOwnAgents({ directory: join(repository, directory), environment });
  return agents.pathOf('reviewer') !== undefined;
}
