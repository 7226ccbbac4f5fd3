import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import { releaseLeases } from '#runs/act/leases.ts';
import {
  beginSubagent,
  endSubagent,
  forgetCall,
  isTeammate,
  listSubagents,
  noteCall,
  noteOutput,
  noteSubagent,
  noteTeammate,
  type Subagent,
  subagentName,
  takeCall,
} from '#swarm/data-dir/claude-session.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { fileWithHooks } from '../agent-file.ts';
import { coordinatorLine, DATA_NOTICE, heldLine, readyLine, reservedLine } from '../context-text.ts';
import { type Answer, type HookInput, NOTHING, teamOf, textOf } from '../hook-format.ts';
import type { NodeLink } from '../node-link.ts';
import { briefFor, namesOf, ownNames, READ_TIMEOUT, type Session } from '../session.ts';
import { retireUnhosted } from './session.ts';

/** Handles a call of the Agent tool before the subagent starts: runs its definition's pre hook, which may block it. */
export async function beforeAgentCall(input: HookInput, session: Session): Promise<Answer> {
  const { agentType, task } = callOf(input);
  const file = await fileWithHooks(agentType, session);
  if (file === undefined && !session.hasState) return NOTHING;
  if (!session.hasState) prepareStateFolder(session.project.state);
  const call = { toolUseId: input.toolUseId, agentType, task, ...present({ name: textOf(input.toolInput, 'name') }) };
  if (!noteCall(session.folder, call)) return NOTHING;
  if (file === undefined) return NOTHING;
  const { runAgentHook } = await import('../agent-hooks.ts');
  const outcome = await runAgentHook({ phase: 'pre', agentType, file, task }, input, session);
  if (outcome.kind !== 'failed') {
    if (outcome.kind === 'done') noteOutput(session.folder, { ...call, output: outcome.output });
    return notify(outcome.reason);
  }
  forgetCall(session.folder, input.toolUseId);
  return { kind: 'block', reason: `raft-manager: ${outcome.reason}` };
}

function notify(reason: string): Answer {
  return reason === '' ? NOTHING : { kind: 'warn', text: `raft-manager: ${reason}` };
}

/** The subagent continues in the background; `SubagentStop` reports its end. */
const LAUNCHED = 'async_launched';
/** The subagent is a teammate, which works in turns. `SubagentStop` reports the end of each. */
const SPAWNED = 'teammate_spawned';

/** Handles the end of a call of the Agent tool: runs the post hook, unless `SubagentStop` came first. */
export async function afterAgentCall(input: HookInput, session: Session): Promise<Answer> {
  const { agentType, task } = callOf(input);
  const status = textOf(input.toolResponse, 'status');
  // The record of the call is kept, because a background subagent may start after this event and then reads it.
  if (status === LAUNCHED) return NOTHING;
  const agentId = textOf(input.toolResponse, 'agentId') ?? agentOf(input, session);
  if (status === SPAWNED) {
    if (agentId !== undefined && session.hasState) noteTeammate(session.folder, agentId, 'works');
    return NOTHING;
  }
  forgetCall(session.folder, input.toolUseId);
  const isFirst = agentId === undefined || !session.hasState || endSubagent(session.folder, agentId).isFirst;
  if (!isFirst) return NOTHING;
  const success = input.event === 'PostToolUseFailure' ? 'false' : 'true';
  return runPost(input, session, { agentType, task, success });
}

/** A failed call does not contain the subagent's id. */
function agentOf({ toolUseId }: HookInput, { folder }: Session): string | undefined {
  return listSubagents(folder).find(({ call }) => call?.toolUseId === toolUseId)?.agentId;
}

function callOf({ toolInput }: HookInput): { readonly agentType: string; readonly task: string } {
  return {
    agentType: textOf(toolInput, 'subagent_type') ?? 'general-purpose',
    task: textOf(toolInput, 'prompt') ?? '',
  };
}

/** When a subagent starts: adds it to the members, and gives it its name and the state of the swarm. */
export async function onSubagentStart(input: HookInput, session: Session): Promise<Answer> {
  const { agentId, agentType } = input;
  if (agentId === undefined || agentType === undefined || !session.hasState) return NOTHING;
  if (isTeammate(session.folder, agentId)) noteTeammate(session.folder, agentId, 'works');
  const name = subagentName(agentType, agentId);
  // Recorded first, so that `SubagentStop` finds it after an error.
  if (!beginSubagent(session.folder, { agentId, agentType, name })) return NOTHING;
  const call = takeCall(session.folder, agentType);
  const known: Subagent = { agentId, agentType, name, ...(call === undefined ? {} : { call }) };
  noteSubagent(session.folder, known);
  const output = call?.output ? `Output of your pre hook: ${asData(call.output)}` : undefined;
  try {
    return await welcome(session, known, output);
  } catch (error) {
    if (output === undefined || !(error instanceof SwarmError)) throw error;
    return { kind: 'context', event: 'SubagentStart', text: `${DATA_NOTICE}\n${output}` };
  }
}

/** Adds the subagent to the members. `output`: a line about its pre hook. */
function welcome(session: Session, known: Subagent, output: string | undefined): Promise<Answer> {
  return session.withNode(READ_TIMEOUT, async (node) => {
    const { name } = known;
    const [memberId, brief] = await Promise.all([enrol(node, name), briefFor(node, [...ownNames(session), name])]);
    const subagent = { ...known, memberId };
    noteSubagent(session.folder, subagent);
    const own = [...ownNames(session), ...namesOf(subagent)];
    const lines = [
      `You are ${memberId}, an agent in this swarm with its own learner (non-voting) node.`,
      coordinatorLine(node.swarm, brief),
      DATA_NOTICE,
      output,
      heldLine(brief),
      readyLine(brief),
      reservedLine(brief, own),
      `On the command line, pass --as ${memberId} to claim tasks and reserve files. Those leases are renewed while you run and released when you stop.`,
    ];
    return {
      kind: 'context',
      event: 'SubagentStart',
      text: lines.filter((line) => line !== undefined).join('\n'),
    };
  });
}

async function enrol(node: NodeLink, name: string): Promise<string> {
  return (await node.execute({ kind: 'enrol', name })).memberId;
}

/**
 * When a subagent ends: releases its leases, removes its node, and runs its post hook. A teammate keeps them between its
 * turns, until it is shut down.
 */
export async function onSubagentStop(input: HookInput, session: Session): Promise<Answer> {
  const { agentId, agentType } = input;
  if (agentId === undefined || agentType === undefined || !session.hasState) return NOTHING;
  if (isTeammate(session.folder, agentId) && (await staysInTeam(agentType, input, session))) {
    noteTeammate(session.folder, agentId, 'pauses');
    return NOTHING;
  }
  const { isFirst, subagent } = endSubagent(session.folder, agentId);
  if (!isFirst) return NOTHING;
  // The post hook runs even if the release fails.
  const [post, left] = await Promise.allSettled([
    // The type of a teammate in these events is its name.
    runPost(input, session, { agentType, task: '', ...subagent?.call, success: 'true' }),
    leave(session, subagent),
  ]);
  if (post.status === 'rejected') throw post.reason;
  // A hook answers with one message, so that of the post hook wins. Leases that were not released expire.
  if (left.status === 'rejected' && post.value.kind === 'nothing') throw left.reason;
  return post.value;
}

/** Claude Code takes half a second to remove a teammate from the team's file after shutting it down. */
const LEAVING_MS = 2_000;
const POLL_INTERVAL_MS = 50;

/**
 * Whether a teammate is still in its team after a turn. One that was shut down ends with a tool call and has no last
 * message (client 2.1.356), so only then does this wait for the team's file to change.
 */
async function staysInTeam(name: string, input: HookInput, session: Session): Promise<boolean> {
  const waitMs = textOf(input.fields, 'last_assistant_message') === undefined ? LEAVING_MS : 0;
  const deadline = performance.now() + waitMs;
  while (isInTeam(name, input, session)) {
    if (performance.now() >= deadline) return true;
    await delay(POLL_INTERVAL_MS);
  }
  return false;
}

/**
 * Whether the session's team has this teammate, by the team's file.
 *
 * Source: https://code.claude.com/docs/en/agent-teams
 */
function isInTeam(name: string, input: HookInput, { environment }: Session): boolean {
  const { CLAUDE_CONFIG_DIR: config, HOME = '' } = environment;
  const file = join(config || join(HOME, '.claude'), 'teams', teamOf(input), 'config.json');
  // Without the file nothing is known, and the end of the session releases everything.
  if (!existsSync(file)) return true;
  const { members } = (parseJson(readFileSync(file, 'utf8')) ?? {}) as { readonly members?: unknown };
  return !Array.isArray(members) || members.some((member) => member?.name === name);
}

/** Releases the leases of teammates that exited without a `SubagentStop` event. */
export async function releaseLost(input: HookInput, session: Session): Promise<void> {
  for (const { agentId, agentType } of listSubagents(session.folder)) {
    if (!isTeammate(session.folder, agentId) || isInTeam(agentType, input, session)) continue;
    const { isFirst, subagent } = endSubagent(session.folder, agentId);
    if (isFirst) await leave(session, subagent);
  }
}

async function leave(session: Session, subagent: Subagent | undefined): Promise<void> {
  if (subagent === undefined) return;
  await session.withNode(READ_TIMEOUT, async (node) => {
    await releaseLeases(node, { holders: namesOf(subagent), reason: 'the subagent has ended' });
    await retireUnhosted(node, session, [subagent]);
  });
}

interface PostRun {
  readonly agentType: string;
  readonly task: string;
  readonly success: 'true' | 'false';
}

/** Runs an agent's post hook. The agent has ended, so a failure is only reported. */
async function runPost(input: HookInput, session: Session, { agentType, task, success }: PostRun): Promise<Answer> {
  const file = await fileWithHooks(agentType, session);
  if (file === undefined) return NOTHING;
  const { runAgentHook } = await import('../agent-hooks.ts');
  const outcome = await runAgentHook({ phase: 'post', agentType, file, task, success }, input, session);
  return notify(outcome.reason);
}
