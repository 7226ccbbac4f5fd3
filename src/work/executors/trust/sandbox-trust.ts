/** What agent files and other files of a repository may add to a sandbox. */

import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { foldersAround } from '#base/state/state-layout.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { RELEASED_AGENTS } from '#definitions/agents/places.ts';
import { toolOf } from '#definitions/agents/tool-rule.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { SandboxMode, SandboxSpec } from '#domain/task/sandbox.ts';
import { canonical } from '../../sandbox/paths.ts';
import { PUBLIC_REGISTRIES, registriesInVariables, userRegistries } from '../../sandbox/registries.ts';
import { type RegistryFile, repositoryRegistries } from '../../sandbox/repository-registries.ts';
import { hasShell } from '../permissions/denials.ts';
import { ALL_EDIT_TOOLS } from '../permissions/restrictions.ts';
import { openTrustStore } from './hook-policy.ts';

/** The sandbox mode that the agent file asks for. Copies of the packaged coder that predate the key `sandbox` get `auto`. */
export function requestedSandbox({ sandbox, source }: AgentDefinition): SandboxMode | undefined {
  return sandbox ?? (RELEASED_AGENTS['coder.md']?.includes(source.sha256) ? 'auto' : undefined);
}

/** The sandbox mode of the task, otherwise of the agent file, otherwise `off`. An agent file's `strict` is never lowered. */
export function sandboxModeOf(spec: SandboxSpec, agent?: AgentDefinition): SandboxMode {
  const requested = [agent, agent?.narrows].map((one) => one && requestedSandbox(one));
  return requested.includes('strict') ? 'strict' : (spec.sandbox ?? (requested.includes('auto') ? 'auto' : 'off'));
}

export interface UnaskedVerdict {
  readonly unasked: boolean;
  /** Why the request of the agent file is ignored, and what the user can do. */
  readonly notice?: string;
}

const FILE_TOOLS = ['Read', 'Grep', 'Glob', ...ALL_EDIT_TOOLS];

/**
 * Whether the agent may run any command in the sandbox, beyond its allow-list.
 *
 * @param workspace - a directory in the user's checkout.
 * @throws SwarmError DATA_DAMAGED if the trust store cannot be read.
 */
export function decideUnasked(agent: AgentDefinition, workspace: string): UnaskedVerdict {
  const { name, narrows, source, tools } = agent;
  if (narrows !== undefined && !decideUnasked(narrows, workspace).unasked) return { unasked: false };
  if ((requestedSandbox(agent) ?? 'off') === 'off' || !hasShell({ agent })) return { unasked: false };
  const keeps = `agent ${name} keeps its allow-list of commands`;
  const fileRule = tools.denied.find((rule) => FILE_TOOLS.includes(toolOf(rule)));
  if (fileRule !== undefined) {
    return { unasked: false, notice: `${keeps}: other commands could bypass its deny rule ${fileRule}` };
  }
  // The file may have been removed since it was loaded.
  const verdict = existsSync(source.path) ? openTrustStore().check(source) : 'unknown';
  const top = checkoutOf(canonical(workspace));
  // A link in the repository can point to any file.
  const paths = [source.path, canonical(source.path), canonical(dirname(source.path))];
  const isUsersOwn = verdict !== 'denied' && !paths.some((path) => isWithin(top, resolve(path)));
  if (verdict === 'allowed' || verdict === 'packaged' || isUsersOwn) return { unasked: true };
  const notice = `${keeps}: its file has not been allowed on this machine; to let it run any command in the sandbox, run: ${allowCommand(source.path)}`;
  return { unasked: false, notice };
}

/** The top of the checkout around `workspace`; `workspace` itself if there is none. */
export function checkoutOf(workspace: string): string {
  return foldersAround(workspace).find((at) => dirname(at) !== at && existsSync(join(at, '.git'))) ?? workspace;
}

/** The fields of a task that determine which network hosts its sandbox allows. */
export type HostSpec = SandboxSpec & Partial<Pick<TaskSpec, 'env' | 'worktree'>>;

interface TaskHosts {
  /** The hosts that are allowed besides the public registries and those of the user. */
  readonly hosts: readonly string[];
  /** One notice for each file whose registries are ignored until the user allows it. */
  readonly notices: readonly string[];
}

/**
 * The network hosts that a task adds to its sandbox: those in its `sandboxHosts` and variables, and the registries in
 * the repository's files that the user has allowed.
 *
 * @throws SwarmError DATA_DAMAGED if the trust store cannot be read.
 */
export function taskHosts(spec: HostSpec, workspace: string, environment: Environment): TaskHosts {
  const own = [...(spec.sandboxHosts ?? []), ...registriesInVariables(spec.env ?? {})];
  const top = checkoutOf(canonical(workspace));
  const directory = spec.worktree === undefined ? canonical(workspace) : join(top, spec.worktree.directory ?? '');
  const known = [...PUBLIC_REGISTRIES, ...userRegistries(environment), ...own];
  const files = repositoryRegistries([top, directory], known).map((file) => ({
    ...file,
    verdict: openTrustStore().check(file),
  }));
  return {
    hosts: [...own, ...files.flatMap(({ hosts, verdict }) => (verdict === 'allowed' ? hosts : []))],
    notices: files.filter(({ verdict }) => verdict !== 'allowed' && verdict !== 'denied').map(ignoredNotice),
  };
}

function ignoredNotice({ hosts, path }: RegistryFile): string {
  const more = hosts.length > 3 ? ` and ${hosts.length - 3} more` : '';
  return `the sandbox blocks ${hosts.slice(0, 3).join(', ')}${more}, which only the repository's ${path} names as a registry; to allow that, run: ${allowCommand(path)}`;
}

function allowCommand(path: string): string {
  return `raft-manager trust ${shellWord(path)}`;
}
