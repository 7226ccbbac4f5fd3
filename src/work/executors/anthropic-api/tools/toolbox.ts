import { filesOf } from '#definitions/agents/definition.ts';
import type { ToolRules } from '#definitions/agents/fields.ts';
import { packagedName } from '#definitions/agents/places.ts';
import { stateSecrets } from '../../../sandbox/policy.ts';
import { Denials, grantedCommands } from '../../permissions/denials.ts';
import { checkNewNames, type FileAccess, GitDirectories, type SeenFiles } from '../../permissions/file-access.ts';
import { Permissions, READ_ONLY } from '../../permissions/path-rules.ts';
import { asksBeforeEdits, deniedRulesOf } from '../../permissions/restrictions.ts';
import { Workspace } from '../../permissions/workspace.ts';
import type { Execution, SwarmTools } from '../../port.ts';
import { bashTool, shellGrant } from './bash.ts';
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
 * The tool rules for a task. In a worktree, an agent without a tool list may also edit, unless its permission mode
 * requires approval, and an agent with a shell may run the task's `verify` command.
 */
export function rulesFor({ agent, worktree }: Pick<Execution, 'agent' | 'worktree'>): ToolRules {
  const { allowed } = agent.tools;
  const denied = deniedRulesOf(agent);
  if (worktree === undefined) return { allowed, denied };
  const defaults = asksBeforeEdits(agent) ? READ_ONLY : [...READ_ONLY, 'Write', 'Edit'];
  const { verify } = worktree;
  const check = verify === undefined ? [] : [`Bash(${verify})`, `Bash(${verify} *)`];
  const hasShell = allowed === undefined || allowed.some((rule) => /^Bash\b/.test(rule));
  return { allowed: [...(allowed ?? defaults), ...(hasShell ? check : [])], denied };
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

/** Opens the workspace with the rules of the agent file. */
export async function openFileAccess(execution: Execution, seen: SeenFiles): Promise<FileAccess> {
  const { agent, consultation, cwd, environment, instanceId, sandbox } = execution;
  // A consulted agent has a checkout of its own, and no access to the swarm.
  const swarm = consultation === undefined ? execution.swarm : { reservationsAround: async () => [] };
  const { RAFT_MANAGER_DIR: swarmRoot } = environment;
  const permissions = new Permissions(rulesFor(execution));
  const workspace = await Workspace.open({
    cwd,
    root: execution.worktree?.root,
    secrets: swarmRoot === undefined ? [] : stateSecrets(swarmRoot),
    policy: sandbox?.mode === 'strict' ? sandbox : undefined,
    protectedFiles: filesOf(agent),
  });
  const gitDirectories = await GitDirectories.open(workspace);
  return { workspace, gitDirectories, permissions, seen, swarm, instanceId };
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
    granted: grantedCommands(execution),
    denials,
    sandbox,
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
