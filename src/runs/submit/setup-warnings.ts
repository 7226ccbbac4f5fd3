/** Tells the user, before tasks start, what their agents do not get of the user's setup of their client. */
import { ifBadInput } from '#base/errors/errors.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { loadWorkers } from '#swarm/data-dir/node-agents.ts';
import type { Roster } from '#swarm/data-dir/roster.ts';
import { searchFor } from '#work/executors/agent-files/named-agents.ts';
import { userSetupOf } from '#work/executors/registry.ts';
import { narrowed } from '#work/executors/trust/narrowing.ts';
import { resolveNamedAgents } from './named-agents.ts';

/** Returns each warning once. Settings that cannot be read have none, because they park the task with their error. */
export async function setupWarnings(
  tasks: readonly TaskSpec[],
  roster: Roster,
  environment: Environment,
): Promise<readonly string[]> {
  const kindOf = ({ agentName, worktree }: TaskSpec) => JSON.stringify([agentName, worktree && [worktree.directory]]);
  const kinds = [...new Map(tasks.filter(isPrompt).map((task) => [kindOf(task), task])).values()];
  const workers = kinds.length === 0 ? [] : await loadWorkers(roster);
  const searchOf = (task: TaskSpec) => searchFor(task, { ...roster, environment });
  const setups = await Promise.all(workers.map(({ executor }) => userSetupOf(executor)));
  const distinct = [...new Set(setups)].filter((setup) => setup !== undefined);
  if (distinct.length === 0) return [];
  const { agents } = await resolveNamedAgents(kinds, searchOf);
  const notices = kinds.flatMap((task) => {
    const [where, named] = [searchOf(task), agents.get(task)];
    const workspace = task.worktree === undefined ? 'shared' : 'worktree';
    return workers
      .map(({ inWorktree, own }) => (workspace === 'shared' ? own : inWorktree))
      .flatMap((own, at) => setups[at]?.agentNotices(named ? narrowed(own, named, workspace) : own, where) ?? [])
      .concat(workspace === 'shared' ? [] : distinct.flatMap((setup) => setup.worktreeNotices?.(where) ?? []));
  });
  const warnings = await Promise.all(notices.map((one) => one.catch(ifBadInput)));
  return [...new Set(warnings.flatMap((some) => some ?? []))];
}
