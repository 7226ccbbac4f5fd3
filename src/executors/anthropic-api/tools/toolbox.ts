import { join } from 'node:path';
import type { ToolRules } from '../../../agents/fields.ts';
import { stateAround } from '../../../hooks/user-folder.ts';
import type { Execution } from '../../port.ts';
import { asksBeforeEdits, deniedRulesOf } from '../../restrictions.ts';
import { bashTool, shellGrant } from './bash.ts';
import { checkNewNames, type FileAccess, GitFolders, type SeenFiles } from './file-access.ts';
import { FILE_TOOLS } from './files.ts';
import { Permissions, READ_ONLY } from './permissions.ts';
import { swarmTools } from './swarm.ts';
import type { AgentTool } from './tool.ts';
import { Workspace } from './workspace.ts';

export interface Toolbox {
  readonly tools: readonly AgentTool[];
  /** Tools that the agent file asks for and this executor does not have. */
  readonly missing: readonly string[];
}

/** The swarm's directory, and all with tokens or keys beside it. The rest of the state directory may be a project (`--dir .`). */
function secretsOf(swarm: string | undefined): readonly string[] {
  if (swarm === undefined) return [];
  const beside = ['swarm', 'runs', 'joined', 'sessions', 'security'];
  return [swarm, ...beside.map((name) => join(stateAround(swarm), name))];
}

/**
 * In a worktree an agent that names no tools may also edit, unless its permission mode asks first. One with a shell may
 * run its task's `verify` command.
 */
function rulesFor({ agent, worktree }: Pick<Execution, 'agent' | 'worktree'>): ToolRules {
  const { allowed } = agent.tools;
  const denied = deniedRulesOf(agent);
  if (worktree === undefined) return { allowed, denied };
  const usual = asksBeforeEdits(agent) ? READ_ONLY : [...READ_ONLY, 'Write', 'Edit'];
  const { verify } = worktree;
  const check = verify === undefined ? [] : [`Bash(${verify})`, `Bash(${verify} *)`];
  const hasShell = allowed === undefined || allowed.some((rule) => /^Bash\b/.test(rule));
  return { allowed: [...(allowed ?? usual), ...(hasShell ? check : [])], denied };
}

/** Opens the tools that the agent file allows. Tasks cannot change them. */
export async function openToolbox(execution: Execution, seen: SeenFiles): Promise<Toolbox> {
  const { agent, cwd, environment, instanceId, swarm, taskId } = execution;
  const permissions = new Permissions(rulesFor(execution));
  const workspace = await Workspace.open({
    cwd,
    secrets: secretsOf(environment.RAFT_MANAGER_DIR),
    fixed: [agent.source.path],
  });
  const gitFolders = await GitFolders.open(workspace);
  const access: FileAccess = { workspace, gitFolders, permissions, seen, swarm, instanceId };
  const grant = shellGrant(permissions);
  const shell = bashTool(grant, {
    cwd: workspace.root,
    environment,
    checkNewNames: (words) => checkNewNames(access, words),
  });
  const own = FILE_TOOLS.filter(([name]) => permissions.grantOf(name).kind !== 'none').map(([, open]) => open(access));
  const ofSwarm = swarmTools({ swarm, taskId, shell: grant.kind === 'all' ? 'open' : 'closed' });
  const tools = [
    ...own,
    ...(shell === undefined ? [] : [shell]),
    ...ofSwarm.filter(({ name }) => !permissions.isDenied(name)),
  ];
  const names = new Set(tools.map(({ name }) => name));
  return { tools, missing: permissions.wanted.filter((name) => !names.has(name)) };
}
