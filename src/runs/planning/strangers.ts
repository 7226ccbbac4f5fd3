/** The sandbox for issues that only a label vouches for. Their text can mislead an agent, so the default for them is `strict`. */

import { SwarmError } from '#base/errors/errors.ts';
import { listText } from '#base/values/text.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { strictClientProblem } from '#work/executors/agent-cli/confinement/client-policy.ts';
import { userSetupOf } from '#work/executors/registry.ts';
import { pathProblem } from '#work/sandbox/confine.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { requireConfinement } from '#work/worktree/isolation/confinement.ts';
import type { RunContext } from '../record/context.ts';
import { chooseClient } from './choose-planner.ts';
import type { GoalRequest } from './goal-plan.ts';

type Planning = GoalRequest & Pick<RunContext, 'cwd' | 'environment'> & { readonly projectKeys: ProjectKeys };

const MAX_NAMED_ISSUES = 5;

/** Whether the text of strangers may reach the agents, and the user has chosen no sandbox. */
export function needsStrict({ projectKeys, sandbox = projectKeys.sandbox, trustLabel }: Planning): boolean {
  return trustLabel === true && sandbox === undefined;
}

/** Why a plan that quotes the strangers' issues with these `numbers` becomes strict; undefined if it does not. */
export function whyStrict(numbers: readonly number[], planning: Planning): string | undefined {
  if (numbers.length === 0 || !needsStrict(planning)) return undefined;
  const names = numbers.map((number) => `#${number}`);
  return `The plan has "sandbox: strict", because someone without write access has written ${listText(names, MAX_NAMED_ISSUES)}`;
}

/** Why the issues of strangers cannot be planned, and what to do; undefined if they can. */
export async function whyNoStrangers(planning: Planning): Promise<string | undefined> {
  const problem = needsStrict(planning) ? await whyNoStrict(planning) : undefined;
  return problem && `it needs "strict", unless you choose another mode with --sandbox; ${problem}`;
}

/** Why this machine, the repository or a client of the plan cannot use `strict`; undefined if all of them can. */
async function whyNoStrict(planning: Planning): Promise<string | undefined> {
  const { cwd, environment, planner, projectKeys, runOptions, worktrees } = planning;
  const repository = await findRepository(cwd);
  const roles = [projectKeys.planner, projectKeys.tester, projectKeys.review];
  const executors = [
    ...(runOptions?.worker ?? [(await chooseClient(planning)).value]),
    planner,
    ...roles.map((role) => (typeof role === 'object' ? role.executor : undefined)),
  ];
  try {
    await requireConfinement(environment, repository);
    for (const name of new Set(executors)) {
      if (name == null) continue;
      const problem = strictClientProblem(name, process.platform);
      if (problem !== undefined) return problem;
      await (await userSetupOf(name))?.checkForStrict?.({ directory: cwd, environment });
    }
  } catch (error) {
    if (error instanceof SwarmError) return error.message;
    throw error;
  }
  return pathProblem([repository, worktrees ?? repository]);
}
