/** Names the keys of an agent file that have no effect. */
import { quoted } from '#base/values/words.ts';
import type { AgentDefinition } from './definition.ts';
import { EXECUTOR_NAMES, isExecutorName } from './executor-name.ts';
import { type AgentUse, type Fate, fatesOf, GUARD } from './key-fates.ts';

/** A sentence about some keys or rules of an agent; none if there are no `items`. */
export function noticeAbout({ name }: AgentDefinition, items: readonly string[], predicate: string): readonly string[] {
  if (items.length === 0) return [];
  const verb = items.length === 1 ? 'is' : 'are';
  return [`${items.map(quoted).join(', ')} of agent ${quoted(name)} ${verb} ${predicate}`];
}

/**
 * Whether a task must not start because its agent's `PreToolUse` hook, which `fate` describes, cannot run. False for an
 * `exec:` agent, whose tools are unknown.
 */
export function lacksGuard(fate: Fate | undefined, { executor }: AgentUse): boolean {
  return fate?.kind === 'unavailable' && fate.cause !== 'place' && EXECUTOR_NAMES.some((name) => name === executor);
}

/** What is the case with a key that is unavailable or unknown, as the end of "The key is …". Undefined for other keys. */
export function predicateOf(key: string, fate: Fate, use: AgentUse): string | undefined {
  if (fate.kind === 'unknown') return `unknown; ${fate.remedy}`;
  if (fate.kind !== 'unavailable') return undefined;
  if (key !== GUARD || !lacksGuard(fate, use)) return `ignored, because ${fate.why}`;
  return fate.cause === 'executor'
    ? 'a guard that only claude-code can run, so its tasks need a worker with that executor'
    : `a guard that cannot run, so its tasks are parked: ${fate.why}`;
}

/** One notice for each reason why keys of the file have no effect in this use. `only` selects a key. */
export function keyNotices(agent: AgentDefinition, use: AgentUse, only?: string): readonly string[] {
  const groups = new Map<string, readonly string[]>();
  for (const [key, fate] of fatesOf(agent, use)) {
    const predicate = key === (only ?? key) ? predicateOf(key, fate, use) : undefined;
    if (predicate !== undefined) groups.set(predicate, [...(groups.get(predicate) ?? []), key]);
  }
  if (only === undefined) groups.set('ignored, as Claude Code does for the agent of a plugin', agent.ignoredKeys ?? []);
  return [...groups].flatMap(([predicate, keys]) => noticeAbout(agent, keys, predicate));
}

/** The use that a file suggests by itself: the role with its name, and its own executor or else Claude Code. */
export function likelyUse({ extra: { executor }, name }: AgentDefinition): AgentUse {
  const role = (['planner', 'reviewer', 'tester'] as const).find((one) => one === name) ?? 'agent-file';
  const isOwn = role === 'agent-file' && typeof executor === 'string' && isExecutorName(executor);
  return { executor: isOwn ? executor : 'claude-code', role, hasWorktree: true };
}

/** The keys that apply in the likely use of the file, but not with the other built-in executors. */
export function keysOfClaudeCode(agent: AgentDefinition): readonly string[] {
  const use = likelyUse(agent);
  const elsewhere = fatesOf(agent, { ...use, executor: 'claude' });
  return [...fatesOf(agent, use)].flatMap(([key, { kind }]) =>
    kind === 'applied' && elsewhere.get(key)?.kind === 'unavailable' ? key : [],
  );
}
