/** Whether this machine has what a task of another machine's run needs. */

import { hasCode, isTransient } from '#base/errors/errors.ts';
import type { TaskSpec } from '#consensus/tasks/commands/command.ts';
import { isExecutorName } from '#definitions/agents/executor-name.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import { checkExecutor, createExecutor } from '../../executors/registry.ts';
import { checkRemote } from '../../git/remote-refs.ts';
import { findRepository } from '../../worktree/open/check.ts';
import { fetchCommits } from '../../worktree/result/result-branch.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { whyNotConfined } from './strict-attempt.ts';

/** Undefined if it has the variables, the sandbox, the clients and the remote, or if an outage keeps it from knowing. */
export async function whyUnfit(
  spec: TaskSpec,
  options: AttemptOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { environment, workspace } = options;
  const { envFrom = [], role, worktree } = spec;
  const lacking = lackingVariable(environment, envFrom) ?? (await whyNotConfined(spec, options));
  if (lacking !== undefined || worktree?.remote === undefined) return lacking;
  const { base, remote, review, run } = worktree;
  try {
    const clients = [role?.executor, review?.executor].flatMap((name) => name ?? []).filter(isExecutorName);
    for (const name of clients) await checkExecutor(await createExecutor(name), environment);
    const clone = { repository: await findRepository(workspace), root: workspace, run };
    await checkRemote(clone, remote);
    await fetchCommits(clone, [base], { remote, signal });
    return undefined;
  } catch (error) {
    if (isTransient(error)) return undefined;
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    return error.message;
  }
}
