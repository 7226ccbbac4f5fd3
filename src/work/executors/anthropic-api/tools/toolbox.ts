import { packagedName } from '#definitions/agents/places.ts';
import { commandGuard } from '../../permissions/command-guard.ts';
import { Denials, exactCommands } from '../../permissions/denials.ts';
import { checkNewNames, openFileAccess, type SeenFiles } from '../../permissions/file-access.ts';
import { shellGrant } from '../../permissions/shell-grant.ts';
import type { Execution, SwarmTools } from '../../port.ts';
import { bashTool } from './bash.ts';
import { FILE_TOOLS } from './files.ts';
import { swarmTools } from './swarm.ts';
import type { AgentTool } from './tool.ts';

export interface Toolbox {
  readonly tools: readonly AgentTool[];
  /** Tools that the agent file asks for and this executor does not have. */
  readonly missing: readonly string[];
  /** The commands that the shell has denied so far. */
  readonly denials: Denials;
}

/**
 * The swarm's tools, changed so that a strict task submits only strict tasks. Inheriting the mode of the parent task is
 * not enough, because that lacks a `strict` that only the agent file sets.
 */
function withStrictness({ sandbox, swarm }: Execution): SwarmTools {
  if (sandbox?.mode !== 'strict') return swarm;
  return {
    ...swarm,
    submit: (tasks, key) =>
      swarm.submit(
        tasks.map((task) => ({ ...task, sandbox: 'strict' })),
        key,
      ),
  };
}

/** Opens the tools that the agent file allows. Tasks cannot change them. */
export async function openToolbox(execution: Execution, seen: SeenFiles): Promise<Toolbox> {
  const { environment, sandbox, taskId } = execution;
  const access = await openFileAccess(execution, seen);
  const { permissions, workspace } = access;
  const grant = shellGrant(permissions, sandbox);
  const denials = new Denials(execution, 'it was granted, but it names a file that the agent may not write');
  const shell = bashTool(grant, {
    cwd: workspace.cwd,
    environment,
    granted: exactCommands(execution),
    denials,
    sandbox,
    guard: () => commandGuard(execution),
    checkNewNames: (words) => checkNewNames(access, words),
  });
  const fileTools = FILE_TOOLS.filter(([name]) => permissions.grantOf(name).kind !== 'none').map(([, open]) =>
    open(access),
  );
  const coordinationTools =
    execution.consultation === undefined
      ? swarmTools({
          swarm: withStrictness(execution),
          taskId,
          shell: grant.kind === 'all' ? 'unrestricted' : 'restricted',
        })
      : [];
  const tools = [
    ...fileTools,
    ...(shell === undefined ? [] : [shell]),
    ...coordinationTools.filter(({ name }) => !permissions.isDenied(name)),
  ];
  const names = new Set(tools.map(({ name }) => name));
  // The packaged coder lists this tool for the clients that have skills.
  if (packagedName(execution.agent.source.path) !== undefined) names.add('Skill');
  return { tools, denials, missing: permissions.requested.filter((name) => !names.has(name)) };
}
