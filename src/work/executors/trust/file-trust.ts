/** Which keys of an agent file apply on this machine, given how far the user trusts the file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifBadInput, SwarmError } from '#base/errors/errors.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { type AgentUse, type Fate, fatesOf, GUARD, withoutKeys } from '#definitions/agents/key-fates.ts';
import { keyNotices, lacksGuard, noticeAbout } from '#definitions/agents/key-notices.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { TrustStore } from '#definitions/hooks/trust.ts';
import { appliedClientHooks, openTrustStore } from './hook-policy.ts';

/**
 * What the user has allowed of an agent file.
 *
 * - `file`: the file, with a release whose `trust` did not show its hooks and servers for Claude Code.
 * - `commands`: the file, including those hooks and servers.
 */
export type FileTrust = 'none' | 'file' | 'commands';

/**
 * The trust store of the files whose hooks and servers the user has seen. It is separate, because released versions
 * reject further fields in their own store.
 */
function commandStore(): TrustStore {
  return new TrustStore(join(trustFolder(process.env), 'client-commands'));
}

/** Allows an agent file with all its commands, which the caller has shown to the user. @throws SwarmError DISK_FAILED */
export async function allowAgentFile({ source }: Pick<AgentDefinition, 'source'>): Promise<void> {
  await commandStore().allow(source);
  await openTrustStore().allow(source);
}

/**
 * How far the file of `agent` is trusted. `atStart` is the trust when the file was read. The result is never lower, so
 * that a running worker keeps its guard when the user edits or removes the file.
 *
 * @throws SwarmError DATA_DAMAGED if the file has a key that needs trust, and the decisions cannot be read.
 */
export function trustIn(agent: AgentDefinition, atStart?: FileTrust): FileTrust {
  if (atStart === 'commands') return atStart;
  const fates = fatesOf(agent, { executor: 'claude-code', role: 'agent-file', hasWorktree: true });
  if (![...fates].some(([key, fate]) => key === GUARD || needOf(fate) !== undefined)) return 'none';
  const verdict = existsSync(agent.source.path) ? openTrustStore().check(agent.source) : 'unknown';
  if (verdict !== 'allowed' && verdict !== 'packaged') return atStart ?? 'none';
  return commandStore().check(agent.source) === 'allowed' ? 'commands' : 'file';
}

/** The trust that a key needs to reach the executor. An unknown key may start a command in a newer client. */
function needOf(fate: Fate): FileTrust | undefined {
  if (fate.kind === 'unknown') return 'commands';
  return fate.kind === 'applied' ? fate.trust : undefined;
}

function isCovered(fate: Fate, trust: FileTrust): boolean {
  const need = needOf(fate);
  return need === undefined || need === trust || trust === 'commands';
}

/** The agent without the keys that are unavailable in this use, or that the user has not allowed. */
export function usableAgent(agent: AgentDefinition, use: AgentUse, trust = trustIn(agent)): AgentDefinition {
  const runsCommands = use.role !== 'planner' && use.role !== 'reviewer' && use.role !== 'tester';
  const dropped = [...fatesOf(agent, use)].filter(
    ([, fate]) => fate.kind === 'unavailable' || !isCovered(fate, trust) || (fate.kind === 'unknown' && !runsCommands),
  );
  return withoutKeys(
    agent,
    dropped.map(([key]) => key),
  );
}

/**
 * Checks that the agent's guard, its `PreToolUse` hook, will run in this use.
 *
 * @throws SwarmError HOOK_DENIED if the file is trusted, and the agent would work without its guard.
 */
export function requireGuard(agent: AgentDefinition, use: AgentUse, trust = trustIn(agent)): void {
  const fate = fatesOf(agent, use).get(GUARD);
  if (fate === undefined || trust === 'none') return;
  if (lacksGuard(fate, use)) throw new SwarmError('HOOK_DENIED', keyNotices(agent, use, GUARD).join(''));
  if (!isCovered(fate, trust)) throw new SwarmError('HOOK_DENIED', trustNotice(agent, [GUARD], trust).join(''));
}

/**
 * Checks that a worker with an untrusted version of an agent file does not miss a guard in the current version.
 *
 * @throws SwarmError HOOK_DENIED if the file has changed, and its current version is trusted and has a guard.
 */
export async function requireTrustedText({ source }: AgentDefinition): Promise<void> {
  const present = existsSync(source.path) ? await loadAgentFile(source.path).catch(ifBadInput) : undefined;
  if (present === undefined || present.source.sha256 === source.sha256) return;
  if (!clientHooks(present).has('PreToolUse') || trustIn(present) === 'none') return;
  throw new SwarmError(
    'HOOK_DENIED',
    `${source.path} has changed since this worker started, and has a guard; restart the swarm to use it`,
  );
}

/** Names each key of the file that has no effect in this use, with the reason and the remedy. */
export function agentNotices(agent: AgentDefinition, use: AgentUse): readonly string[] {
  const trust = trustIn(agent);
  const isUntrusted = trust === 'none' && use.role === 'agent-file';
  // `decideHooks` already reports the hooks of an untrusted file that the executor would run, and no task waits for the
  // guard of such a file.
  const file = isUntrusted ? withoutKeys(agent, [GUARD, ...appliedClientHooks(agent, [use.executor])]) : agent;
  const guard = isUntrusted ? fatesOf(agent, use).get(GUARD) : undefined;
  const ofGuard = guard?.kind === 'unavailable' ? noticeAbout(agent, [GUARD], `ignored, because ${guard.why}`) : [];
  const waiting = [...fatesOf(file, use)].flatMap(([key, fate]) =>
    fate.kind === 'applied' && !isCovered(fate, trust) ? key : [],
  );
  return [...ofGuard, ...keyNotices(file, use), ...trustNotice(agent, waiting, trust)];
}

function trustNotice(agent: AgentDefinition, keys: readonly string[], trust: FileTrust): readonly string[] {
  const remedy = `run: raft-manager trust ${shellWord(agent.source.path)}`;
  if (trust === 'none')
    return noticeAbout(agent, keys, `ignored, because its file is not trusted; review it, and ${remedy}`);
  const until = keys.includes(GUARD) ? ', and its tasks wait for that' : '';
  return noticeAbout(agent, keys, `not allowed yet${until}; to review and allow the file's commands, ${remedy}`);
}
