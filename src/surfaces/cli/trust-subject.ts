/** Shows the user what trusting a file allows. */

import { basename, resolve } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { type ClientLaunch, clientHooks, declaredServers } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { isCustomExecutor } from '#definitions/agents/executor-name.ts';
import { unknownEntries } from '#definitions/agents/key-fates.ts';
import { keyNotices, keysOfClaudeCode, likelyUse, noticeAbout } from '#definitions/agents/key-notices.ts';
import { omitsPermissions, WORKER_ROLES } from '#definitions/agents/roles.ts';
import type { HookSource } from '#definitions/hooks/trust.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { visibleCommand } from '#domain/task/visible-command.ts';
import { allowProjectFile, readProjectFile } from '#runs/config/project-file.ts';
import { loadAnyAgent } from '#work/executors/agent-files/agent-search.ts';
import { allowAgentFile } from '#work/executors/trust/file-trust.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { readRegistryFile } from '#work/sandbox/repository-registries.ts';
import { projectKeyLines } from './project-trust.ts';

/** A file about which the user decides. */
export interface TrustSubject {
  readonly source: HookSource;
  /** What trusting the file permits, as lines of text. `details` has it as JSON fields. */
  readonly lines: readonly string[];
  readonly details: object;
  /** Warnings about the file's keys that have no effect even if it is trusted. */
  readonly notices: readonly string[];
  /** Allows the content that `lines` show. @throws SwarmError DISK_FAILED; OWN_WORK for a project file within a task. */
  allow(): Promise<void>;
}

/** Reads a project file, a file that names registries, or an agent file. @throws SwarmError BAD_INPUT */
export async function loadTrustSubject(file: string): Promise<TrustSubject> {
  // Trust applies to the target of a symbolic link, so a link to a project file counts as a project file.
  if ([file, realPathOf(file)].some((path) => basename(path) === PROJECT_FILE_NAME)) {
    const source = await readProjectFile(resolve(file));
    if (source === undefined) {
      throw new SwarmError('BAD_INPUT', `${file} has \`tasks\`, so it is a task file, which needs no permission`);
    }
    const lines = ['settings:', ...projectKeyLines(source)];
    return { source, lines, details: {}, notices: [], allow: () => allowProjectFile(source, process.env) };
  }
  const source = readRegistryFile(resolve(file));
  if (source === undefined)
    return agentSubject(await loadAnyAgent(file, { directory: process.cwd(), environment: process.env }));
  const { hosts } = source;
  const lines = ['sandbox hosts:', ...hosts.map((host) => `  ${host}`)];
  return { source, lines, details: { hosts }, notices: [], allow: () => openTrustStore().allow(source) };
}

/** A heading after the agent's name, and the lines below it. */
type Section = readonly [title: string, lines: readonly string[]];

function agentSubject(agent: AgentDefinition): TrustSubject {
  const { extra, hooks, name, sandbox = 'off', source } = agent;
  const unasked: Section[] =
    sandbox === 'off' ? [] : [['sandbox', [`${sandbox}: any command may run inside the sandbox`]]];
  const sections = [...roleSections(agent), ...scriptSections(agent), ...clientSections(agent), ...unasked];
  return {
    source,
    lines: sections.flatMap(([title, lines]) => [`${name} ${title}:`, ...lines.map((line) => `  ${line}`)]),
    details: { hooks, ...(declaredServers(agent).size > 0 && { mcpServers: extra.mcpServers }) },
    notices: [
      ...keyNotices(agent, likelyUse(agent)),
      ...(agent.ignoredKeys?.length && sections.length > 0
        ? ['the hooks and servers shown here run only if you name the file with --agent-file']
        : []),
      ...noticeAbout(agent, keysOfClaudeCode(agent), 'applied only with the executor claude-code'),
    ],
    allow: () => allowAgentFile(agent),
  };
}

/** A trusted file with the name of a worker's role is used without a flag, so its tools are part of the decision. */
function roleSections(agent: AgentDefinition): readonly Section[] {
  if (!WORKER_ROLES.some((role) => role === agent.name)) return [];
  const tools = omitsPermissions(agent) ? 'those of the packaged agent' : (agent.tools.allowed?.join(', ') ?? 'all');
  return [['tools in its role', plainLines(tools || 'none')]];
}

function scriptSections({ extra, hooks }: AgentDefinition): readonly Section[] {
  const texts = (...values: readonly unknown[]) => values.filter((value) => typeof value === 'string');
  const { executor, setup, verify } = extra;
  // A custom executor, `setup` and `verify` run commands, so they need the user's trust as hooks do.
  const commands = { executor: texts(executor).filter((text) => isCustomExecutor(text)) };
  const scripts = { pre: hooks.pre, post: hooks.post, ...commands, setup: texts(setup), verify: texts(verify) };
  return Object.entries(scripts).flatMap(([kind, all]) => all.map((script): Section => [kind, scriptLines(script)]));
}

/** The hooks and servers that Claude Code starts, and the unknown keys that it is given. */
function clientSections(agent: AgentDefinition): readonly Section[] {
  const hooks = [...clientHooks(agent)].flatMap(([event, groups]) =>
    groups.flatMap(({ hooks: handlers, matcher }) =>
      handlers.map((hook): Section => [matcher ? `${event} (${visibleCommand(matcher)})` : event, launchLines(hook)]),
    ),
  );
  const servers = [...declaredServers(agent)].map(
    ([server, launch]): Section => [
      `MCP server ${visibleCommand(server)}`,
      launch === undefined ? ['may use the tools of your server with this name'] : launchLines(launch),
    ],
  );
  const unknown = fieldLines(unknownEntries(agent));
  return [...hooks, ...servers, ...(unknown.length === 0 ? [] : [['further keys for Claude Code', unknown] as const])];
}

/** The command, followed by all other fields, because `env` or `headersHelper` also decide what runs. */
function launchLines({ args = [], command, type, ...others }: ClientLaunch): readonly string[] {
  if (command === undefined) return fieldLines({ type, ...others });
  const isCommand = type === undefined || type === 'command' || type === 'stdio';
  const line = [command, ...args.map(shellWord)].join(' ');
  return [...scriptLines(line), ...fieldLines(isCommand ? others : { type, ...others })];
}

function fieldLines(fields: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.entries(fields).flatMap(([key, value]) =>
    value === undefined ? [] : visibleCommand(`${key}: ${JSON.stringify(value)}`),
  );
}

/** The lines of a script. One with a character that could hide a part of it in a terminal is shown with escapes. */
function scriptLines(script: string): readonly string[] {
  const lines = script.trimEnd().split('\n');
  return lines.map((line) => (plain(line) === line.replaceAll('\t', ' ') ? plain(line) : visibleCommand(line)));
}
