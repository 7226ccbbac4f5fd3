import { basename } from 'node:path';
import { clip } from '#base/values/text.ts';
import { quoted } from '#base/values/words.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import type { Worktree } from '../../git/place.ts';
import { grantsOf } from '../permissions/grants.ts';
import { allowsServer } from '../permissions/restrictions.ts';
import { filesIn } from './settings-files.ts';

/**
 * What the user's settings of a client mean for a task, before the client is called. `where` is a directory of the user's
 * checkout, with the user's environment. The methods throw SwarmError BAD_INPUT if a settings file cannot be read.
 */
export interface UserSetup {
  /** The tool rules that the settings allow, in addition to those of an agent file. */
  allowedRules?(where: AgentSearch): Promise<readonly string[]>;
  /** The restrictions of each settings file: its deny and ask rules, and the paths that it hides from commands. */
  restrictions?(
    where: AgentSearch,
  ): Promise<readonly ({ readonly path: string } & Record<'rules' | 'hidden', readonly string[]>)[]>;
  /** The reasons why no task can use the `PreToolUse` guard of this agent. */
  guardProblems?(agent: AgentDefinition, where: AgentSearch): readonly string[];
  /** Notices about the parts of the setup that this agent does not get. */
  agentNotices(agent: AgentDefinition, where: AgentSearch): Promise<readonly string[]>;
  /** Notices about the parts of the setup that a worktree lacks. */
  worktreeNotices?(where: AgentSearch): Promise<readonly string[]>;
  /** Throws SwarmError HOOK_DENIED if the repository can start a program through settings outside the planner's checkout. */
  checkForPlanner?(checkout: Worktree, cwd: string): Promise<void>;
  /** Throws SwarmError BAD_INPUT if the settings keep the client from running under `strict`. */
  checkForStrict?(where: AgentSearch): Promise<void>;
}

/** Maximum length of the list of names in a notice. */
const MAX_LIST_CHARS = 160;

/** The notice `STATEMENT: "NAME", …`; none without names. */
export function listingNotice(statement: string, names: readonly string[]): readonly string[] {
  const list = [...new Set(names)].map((name) => quoted(name)).join(', ');
  return list === '' ? [] : [`${statement}: ${clip(list, MAX_LIST_CHARS)}`];
}

/** The names of the skills or subagents in `directories`. */
export async function definitionNames(directories: readonly string[]): Promise<readonly string[]> {
  const entries = await Promise.all(directories.map((directory) => filesIn(directory)));
  return entries.flat().map((path) => basename(path, '.md'));
}

/** The notices for those of the user's servers, subagents and skills that the agent's `tools` withhold. */
export function withheldNotices(
  agent: AgentDefinition,
  { servers = [], skills = [], subagents = [] }: Partial<Record<'servers' | 'skills' | 'subagents', readonly string[]>>,
): readonly string[] {
  const { withheld } = grantsOf({ agent });
  const notice = (text: string, names: readonly string[]) => listingNotice(`the agent ${agent.name} ${text}`, names);
  // Our own server is for the user's session.
  const denied = servers.filter((name) => name !== 'raft-manager' && !allowsServer(agent.tools, name));
  return [
    ...notice('does not get these MCP servers, which its tools do not list', denied),
    ...notice('cannot start these subagents', withheld.includes('subagents') ? subagents : []),
    ...notice('lacks the tool Skill, so it cannot load these skills', withheld.includes('skills') ? skills : []),
  ];
}
