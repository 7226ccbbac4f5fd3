import { SwarmError } from '#base/errors/errors.ts';
import { locateProject } from '#base/state/state-layout.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { fatesOf } from '#definitions/agents/key-fates.ts';
import { RELEASED_AGENTS } from '#definitions/agents/places.ts';
import { hookEnvironment, inheritedEnvironment } from '#definitions/hooks/environment.ts';
import { type HookReport, runHook } from '#definitions/hooks/runner.ts';
import { TrustStore, type TrustVerdict } from '#definitions/hooks/trust.ts';

/** Whether the agent's hooks may run on this machine. A worker keeps an `allowed`, and checks a `denied` again for each task. */
export type HookPolicy =
  { readonly kind: 'allowed' } | { readonly kind: 'denied'; readonly reason: string; readonly required: boolean };

/** The trust store of this machine, which knows the agent files of this package and of earlier releases. */
export function openTrustStore(): TrustStore {
  return new TrustStore(trustFolder(process.env), Object.values(RELEASED_AGENTS).flat());
}

const WHY_NOT: Readonly<Record<Exclude<TrustVerdict, 'allowed' | 'packaged'>, string>> = {
  denied: 'were denied on this machine',
  changed: 'need approval: the file has changed since they were last allowed or denied',
  unknown: 'have not been allowed on this machine',
};

/** The keys of the agent's hooks for Claude Code that one of `executors` would run. */
export function appliedClientHooks(agent: AgentDefinition, executors: readonly string[]): readonly string[] {
  const fates = executors.map((executor) => fatesOf(agent, { executor, role: 'agent-file', hasWorktree: true }));
  const keys = [...clientHooks(agent).keys()].map((event) => `hooks.${event}`);
  return keys.filter((key) => fates.some((one) => one.get(key)?.kind === 'applied'));
}

/**
 * Decides whether the hooks of an agent may run here. Without an earlier decision of the user they may not. Its hooks for
 * Claude Code count only if one of `executors` would run them.
 */
export async function decideHooks(
  definition: AgentDefinition,
  required: boolean,
  executors: readonly string[] = [],
): Promise<HookPolicy> {
  const { hooks, source, name } = definition;
  // An agent without hooks needs no decision, so a damaged trust store must not keep it from its work.
  if (hooks.pre.length + hooks.post.length + appliedClientHooks(definition, executors).length === 0)
    return { kind: 'allowed' };
  const verdict = openTrustStore().check(source);
  if (verdict === 'allowed' || verdict === 'packaged') return { kind: 'allowed' };
  const reason = `the hooks of ${name} ${WHY_NOT[verdict]}; to allow them, run: raft-manager trust ${shellWord(source.path)}`;
  return { kind: 'denied', reason, required };
}

/** The work that hooks are run before or after. */
export interface HookOccasion {
  readonly phase: 'pre' | 'post';
  /** Text of the task: `TASK`. */
  readonly task: string;
  /** `TASK_ID`; default: `by-hand`. */
  readonly taskId?: string;
  /** How the task went: `SUCCESS`, for `post` only. Default: `succeeded`. */
  readonly outcome?: 'succeeded' | 'failed';
  /** Working folder; default: the current one. */
  readonly cwd?: string;
  /** Aborting this signal ends the hooks. */
  readonly signal?: AbortSignal;
  onOutput?(text: string): void;
}

/**
 * Runs an agent's hooks outside any swarm, under the same rules as around a task: only what a person on this machine has
 * allowed, in an environment of its own, for at most 30 s. A hook that fails is a report, not an error.
 *
 * @throws SwarmError HOOK_DENIED when the user has not allowed them; BAD_INPUT when the task cannot be put into an environment.
 */
export async function runHooks(agent: AgentDefinition, occasion: HookOccasion): Promise<HookReport> {
  const { phase, task, taskId = 'by-hand', outcome = 'succeeded', cwd = process.cwd(), onOutput } = occasion;
  const policy = await decideHooks(agent, true);
  if (policy.kind === 'denied') throw new SwarmError('HOOK_DENIED', policy.reason);
  const place = locateProject(undefined, process.env, cwd);
  const context = {
    TASK: task,
    TASK_ID: taskId,
    AGENT_ID: agent.name,
    AGENT_NAME: agent.name,
    SWARM_ID: '',
    SESSION_ID: '',
    RAFT_TERM: '0',
    RAFT_LEADER: '',
    RAFT_ROLE: '',
    FENCE: '0',
    RAFT_MANAGER_DIR: place.named ?? place.state,
    ...(phase === 'pre' ? {} : ({ SUCCESS: outcome === 'succeeded' ? 'true' : 'false' } as const)),
  };
  return runHook({
    phase,
    scripts: agent.hooks[phase],
    environment: hookEnvironment(context, inheritedEnvironment(process.env)),
    cwd,
    signal: occasion.signal ?? new AbortController().signal,
    ...(onOutput === undefined ? {} : { onOutput }),
  });
}
