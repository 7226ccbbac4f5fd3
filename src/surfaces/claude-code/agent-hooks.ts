import { delimiter, join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { isId } from '#base/values/ids.ts';
import { asData } from '#base/values/text.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import {
  type HookContext,
  hookEnvironment,
  inheritedEnvironment,
  raftVariables,
} from '#definitions/hooks/environment.ts';
import { type HookPhase, runHook } from '#definitions/hooks/runner.ts';
import { decideHooks } from '#work/executors/trust/hook-policy.ts';
import type { HookInput } from './hook-format.ts';
import { READ_TIMEOUT, type Session } from './session.ts';

export interface AgentRun {
  readonly phase: HookPhase;
  readonly agentType: string;
  readonly file: string;
  /** The prompt that the agent was given. */
  readonly task: string;
  /** Whether the agent succeeded. Set for `post` hooks only. */
  readonly success?: 'true' | 'false';
}

/** `denied`: no user allowed the hooks on this machine, so they did not run. */
export type AgentHookOutcome =
  /** `output`: the end of what the hook printed; empty if nothing. `reason` quotes it for people. */
  | { readonly kind: 'done'; readonly output: string; readonly reason: string }
  | { readonly kind: 'failed' | 'denied'; readonly reason: string };

/** Claude Code stores messages of more than 10,000 characters in a file. Escaped characters have six. */
const MAX_OUTPUT_CHARS = 1_500;

const SILENT: AgentHookOutcome = { kind: 'done', output: '', reason: '' };

/** Runs the pre or post hook of an agent's definition, if a user allowed it on this machine. */
export async function runAgentHook(run: AgentRun, input: HookInput, session: Session): Promise<AgentHookOutcome> {
  const definition = await loadAgentFile(run.file);
  const { name } = definition;
  const scripts = definition.hooks[run.phase];
  if (scripts.length === 0) return SILENT;
  const policy = await decideHooks(definition, false);
  if (policy.kind === 'denied') return { kind: 'denied', reason: policy.reason };
  const context = { ...(await contextOf(run, input, session)), AGENT_NAME: name };
  const report = await runHook({
    phase: run.phase,
    scripts,
    environment: hookEnvironment(context, inheritedEnvironment(withOwnCommand(session))),
    cwd: input.cwd,
    keptChars: MAX_OUTPUT_CHARS,
    signal: new AbortController().signal,
  });
  const printed = [report.stdout, report.stderr].map((text) => text.trim()).filter((text) => text !== '');
  const output = printed.join('\n').slice(-MAX_OUTPUT_CHARS);
  const hook = `the ${run.phase} hook of ${isId(name) ? name : asData(name)}`;
  if (report.outcome === 'succeeded') {
    return output === '' ? SILENT : { kind: 'done', output, reason: `${hook} printed: ${asData(output)}` };
  }
  const quoted = output === '' ? '' : `; output: ${asData(output)}`;
  return { kind: 'failed', reason: `${hook} ${report.reason ?? report.outcome}${quoted}` };
}

/** The plugin contains the command that its agents' hooks call. */
function withOwnCommand({ environment }: Session): Session['environment'] {
  const { CLAUDE_PLUGIN_ROOT: root, PATH = '' } = environment;
  return root === undefined ? environment : { ...environment, PATH: `${join(root, 'bin')}${delimiter}${PATH}` };
}

async function contextOf(
  { agentType, task, success }: AgentRun,
  input: HookInput,
  session: Session,
): Promise<HookContext> {
  return {
    TASK: task,
    TASK_ID: input.toolUseId,
    AGENT_ID: input.agentId ?? session.holder,
    AGENT_NAME: agentType,
    SESSION_ID: input.sessionId,
    FENCE: '0',
    ...(await swarmContext(session)),
    ...(success === undefined ? {} : { SUCCESS: success }),
  };
}

/** Hooks run without a swarm too: they may be meant to detect that. */
async function swarmContext(session: Session) {
  try {
    return await session.withNode(READ_TIMEOUT, async (node) => {
      const status = await node.query({ kind: 'status' });
      return { SWARM_ID: node.swarm, ...raftVariables(status), RAFT_MANAGER_DIR: node.folder.root };
    });
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const nowhere = { SWARM_ID: '', RAFT_TERM: '0', RAFT_LEADER: '', RAFT_ROLE: '', RAFT_QUORUM: 'false' } as const;
    return { ...nowhere, RAFT_MANAGER_DIR: session.project.named ?? session.project.state };
  }
}
