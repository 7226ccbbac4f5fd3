/** The descriptors of all executors. `executors/registry.ts` loads the code that runs them. */
import { isCustomExecutor, isPlainProgram } from '#definitions/agents/executor-name.ts';
import { ACP_AGENT } from '../executors/agent-cli/acp/descriptor.ts';
import { CLAUDE_CODE } from '../executors/agent-cli/claude-code/descriptor.ts';
import { CODEX } from '../executors/agent-cli/codex/descriptor.ts';
import { PLAIN_PROGRAM } from '../executors/agent-cli/custom/descriptor.ts';
import { GEMINI } from '../executors/agent-cli/gemini/descriptor.ts';
import { OPENCODE } from '../executors/agent-cli/opencode/descriptor.ts';
import { MESSAGES_API } from '../executors/anthropic-api/descriptor.ts';
import type { ClientDescriptor, ExecutorDescriptor } from './descriptor.ts';

/** The built-in clients, in order of preference. */
export const CLIENTS: readonly ClientDescriptor[] = [CLAUDE_CODE, CODEX, GEMINI, OPENCODE];

/** The built-in client with this executor name; undefined for any other executor. */
export function clientNamed(executor: string): ClientDescriptor | undefined {
  return CLIENTS.find(({ name }) => name === executor);
}

/** The descriptor of any executor. The shell and a program's own function accept every budget and model. */
export function descriptorOf(executor: string): ExecutorDescriptor {
  if (isCustomExecutor(executor)) return isPlainProgram(executor) ? PLAIN_PROGRAM : ACP_AGENT;
  return executor === 'claude' ? MESSAGES_API : (clientNamed(executor) ?? { reports: 'cost' });
}

/** The names of one kind of file, for all built-in clients. */
export function clientFiles(
  kind: 'directory' | 'ignore' | 'instructions' | 'localInstructions' | 'settings',
): readonly string[] {
  return CLIENTS.flatMap(({ files }) => files[kind] ?? []);
}

/** The paths `DIRECTORY/ENTRY` of one kind of entry in the directories of all built-in clients. */
export function clientEntries(kind: 'passive' | 'rules' | 'scratch' | 'setup'): readonly string[] {
  return CLIENTS.flatMap(({ files }) => files[kind]?.map((entry) => `${files.directory}/${entry}`) ?? []);
}

/** Whether `path` is a scratch directory that a client's sandbox leaves where it has worked. */
export function isScratch(path: string): boolean {
  return clientEntries('scratch').some((one) => `/${path}`.endsWith(`/${one}`));
}
