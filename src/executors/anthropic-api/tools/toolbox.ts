import { join } from 'node:path';
import type { ToolRules } from '../../../agents/fields.ts';
import { stateAround } from '../../../hooks/user-folder.ts';
import { Denials, grantedCommands } from '../../denials.ts';
import type { Execution } from '../../port.ts';
import { asksBeforeEdits, deniedRulesOf } from '../../restrictions.ts';
import { bashTool, shellGrant } from './bash.ts';
import { checkNewNames, type FileAccess, GitDirectories, type SeenFiles } from './file-access.ts';
import { FILE_TOOLS } from './files.ts';
import { Permissions, READ_ONLY } from './permissions.ts';
import { swarmTools } from './swarm.ts';
import type { AgentTool } from './tool.ts';
import { Workspace } from './workspace.ts';

export interface Toolbox {
  readonly tools: readonly AgentTool[];
  /** Tools that the agent file asks for and this executor does not have. */
  readonly missing: readonly string[];
  /** The commands that the shell has denied so far. */
  readonly denials: Denials;
}

/**
 * The swarm's directory, and its sibling directories that contain tokens, keys or transcripts. The rest of the state
 * directory may be a project (`--dir .`).
 */
function secretsOf(swarm: string | undefined): readonly string[] {
  if (swarm === undefined) return [];
  const siblings = ['swarm', 'runs', 'joined', 'sessions', 'security', 'transcripts'];
  return [swarm, ...siblings.map((name) => join(stateAround(swarm), name))];
}

/**
 * In a worktree an agent without a tool list may also edit, unless its permission mode requires approval. An agent with
 * a shell may run its task's `verify` command.
 */
function rulesFor({ agent, worktree }: Pick<Execution, 'agent' | 'worktree'>): ToolRules {
  const { allowed } = agent.tools;
  const denied = deniedRulesOf(agent);
  if (worktree === undefined) return { allowed, denied };
  const defaults = asksBeforeEdits(agent) ? READ_ONLY : [...READ_ONLY, 'Write', 'Edit'];
  const { verify } = worktree;
  const check = verify === undefined ? [] : [`Bash(${verify})`, `Bash(${verify} *)`];
  const hasShell = allowed === undefined || allowed.some((rule) => /^Bash\b/.test(rule));
  return { allowed: [...(allowed ?? defaults), ...(hasShell ? check : [])], denied };
}

/** Opens the tools that the agent file allows. Tasks cannot change them. */
export async function openToolbox(execution: Execution, seen: SeenFiles): Promise<Toolbox> {
  const { agent, cwd, environment, instanceId, swarm, taskId } = execution;
  const permissions = new Permissions(rulesFor(execution));
  const workspace = await Workspace.open({
    cwd,
    root: execution.worktree?.root,
    secrets: secretsOf(environment.RAFT_MANAGER_DIR),
    protectedFiles: [agent.source.path],
  });
  const gitDirectories = await GitDirectories.open(workspace);
  const access: FileAccess = { workspace, gitDirectories, permissions, seen, swarm, instanceId };
  const grant = shellGrant(permissions);
  const denials = new Denials(execution, 'it was granted, but it names a file that the agent may not write');
  const shell = bashTool(grant, {
    cwd: workspace.cwd,
    environment,
    granted: grantedCommands(execution),
    denials,
    checkNewNames: (words) => checkNewNames(access, words),
  });
  const fileTools = FILE_TOOLS.filter(([name]) => permissions.grantOf(name).kind !== 'none').map(([, open]) =>
    open(access),
  );
  const coordinationTools =
    execution.consultation === undefined
      ? swarmTools({ swarm, taskId, shell: grant.kind === 'all' ? 'unrestricted' : 'restricted' })
      : [];
  const tools = [
    ...fileTools,
    ...(shell === undefined ? [] : [shell]),
    ...coordinationTools.filter(({ name }) => !permissions.isDenied(name)),
  ];
  const names = new Set(tools.map(({ name }) => name));
  return { tools, denials, missing: permissions.requested.filter((name) => !names.has(name)) };
}
