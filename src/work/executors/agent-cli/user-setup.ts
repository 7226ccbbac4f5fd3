import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import type { Worktree } from '../../git/place.ts';

/**
 * What the user's settings of a client mean for a task, before the client is called. `where` is a directory of the user's
 * checkout, with the user's environment. The methods throw SwarmError BAD_INPUT if a settings file cannot be read.
 */
export interface UserSetup {
  /** The tool rules that the settings allow, in addition to those of an agent file. */
  allowedRules(where: AgentSearch): Promise<readonly string[]>;
  /** The restrictions of each settings file: its deny and ask rules, and the paths that it hides from commands. */
  restrictions(
    where: AgentSearch,
  ): Promise<readonly ({ readonly path: string } & Record<'rules' | 'hidden', readonly string[]>)[]>;
  /** The reasons why no task can use the `PreToolUse` guard of this agent. */
  guardProblems(agent: AgentDefinition, where: AgentSearch): readonly string[];
  /** Notices about the parts of the setup that this agent does not get. */
  agentNotices(agent: AgentDefinition, where: AgentSearch): Promise<readonly string[]>;
  /** Notices about the parts of the setup in `directory` that a worktree lacks. */
  worktreeNotices(directory: string): Promise<readonly string[]>;
  /** Throws SwarmError HOOK_DENIED if the repository can start a program through settings outside the planner's checkout. */
  checkForPlanner(checkout: Worktree, cwd: string): Promise<void>;
}
