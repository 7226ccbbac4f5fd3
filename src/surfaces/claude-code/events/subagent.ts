import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { releaseLeases } from '#runs/act/leases.ts';
import {
  beginSubagent,
  endSubagent,
  findSubagent,
  forgetCall,
  isTeammate,
  listSubagents,
  noteCall,
  noteOutput,
  noteSubagent,
  noteTeammate,
  noteToolCaller,
  type Subagent,
  subagentName,
  takeCall,
} from '#swarm/data-dir/claude-session.ts';
import { endsInterrupted, hasSubagentEnded } from '#swarm/data-dir/claude-transcript.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { fileWithHooks } from '../agent-file.ts';
import { coordinatorLine, DATA_NOTICE, heldLine, readyLine, reservedLine } from '../context-text.ts';
import { type Answer, type HookInput, NOTHING, teamOf, textOf } from '../hook-format.ts';
import type { NodeLink } from '../node-link.ts';
import { briefFor, namesOf, ownNames, READ_TIMEOUT, type Session } from '../session.ts';
import { setHolders } from '../task-list.ts';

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

/** Handles the end of a call of the Agent tool: ends the subagent, unless `SubagentStop` came first. */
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
  const hasFailed = input.event === 'PostToolUseFailure' || input.toolResponse.turnLimit !== undefined;
  const run = { agentType, task, success: hasFailed ? 'false' : 'true' } as const;
  return agentId === undefined || !session.hasState
    ? runPost(input, session, run)
    : finish({ ...input, agentId }, session, run);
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
  // It may be resumed before a hook has noticed its end.
  await endSubagents(input, session, (one) => one.agentId === agentId && hasSubagentEnded(session.folder, one));
  const started = newSubagent({ ...input, agentId, agentType });
  // Recorded first, so that `SubagentStop` finds it after an error.
  if (!beginSubagent(session.folder, started)) return NOTHING;
  const call = takeCall(session.folder, agentType);
  const known: Subagent = { ...started, ...present({ call }) };
  noteSubagent(session.folder, known);
  const output = call?.output ? `Output of your pre hook: ${asData(call.output)}` : undefined;
  try {
    return await welcome(session, known, output);
  } catch (error) {
    if (output === undefined || !(error instanceof SwarmError)) throw error;
    return { kind: 'context', event: 'SubagentStart', text: `${DATA_NOTICE}\n${output}` };
  }
}

function newSubagent({ agentId, agentType, fields }: Required<HookInput>): Subagent {
  const sessionTranscript = textOf(fields, 'transcript_path');
  return present({
    agentId,
    agentType,
    name: subagentName(agentType, agentId),
    startedAt: Date.now(),
    sessionTranscript,
  });
}

/** Tells the MCP server who makes a call. Answers nothing, so that the user's permissions decide whether it is made. */
export async function beforeMcpCall(input: HookInput, { folder, hasState }: Session): Promise<Answer> {
  const { agentId, agentType = 'agent' } = input;
  if (!hasState) return NOTHING;
  // It has started before the swarm existed, or another hook has sent it back to work after `SubagentStop`.
  if (agentId !== undefined && findSubagent(folder, agentId) === undefined) {
    beginSubagent(folder, newSubagent({ ...input, agentId, agentType }));
  }
  noteToolCaller(folder, input.toolUseId, present({ agentId }));
  return NOTHING;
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
      `On the command line, pass --as ${memberId} to claim tasks and reserve files. Your leases are renewed while you run and released when you stop.`,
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

/** Ends a subagent that has given its answer. A teammate stays between its turns, until it is shut down. */
export async function onSubagentStop(input: HookInput, session: Session): Promise<Answer> {
  const { agentId, agentType } = input;
  if (agentId === undefined || agentType === undefined || !session.hasState) return NOTHING;
  if (!isTeammate(session.folder, agentId)) return finish({ ...input, agentId }, session, { success: 'true' });
  if (await staysInTeam(agentType, input, session)) {
    noteTeammate(session.folder, agentId, 'pauses');
    return NOTHING;
  }
  // Only its transcript tells a teammate that was stopped from one that has agreed to shut down.
  await delay(TRANSCRIPT_DELAY_MS);
  const isStopped = endsInterrupted(textOf(input.fields, 'agent_transcript_path') ?? '');
  return finish({ ...input, agentId }, session, { success: isStopped ? 'false' : 'true' });
}

/** Time for Claude Code to write the last lines of a transcript. */
const TRANSCRIPT_DELAY_MS = 200;

/** Releases the leases of a subagent that has ended, removes its node, and runs its post hook, all once. */
async function finish(
  input: HookInput & { readonly agentId: string },
  session: Session,
  run: Partial<PostRun> & Pick<PostRun, 'success'>,
): Promise<Answer> {
  const { agentId, agentType = '' } = input;
  const { isFirst, subagent } = endSubagent(session.folder, agentId);
  if (!isFirst) return NOTHING;
  // The post hook runs even if the release fails.
  const [post, left] = await Promise.allSettled([
    // The type of a teammate in these events is its name.
    runPost(input, session, { agentType, task: '', ...subagent?.call, ...run }),
    leave(input, session, subagent),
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

/** Ends the subagents and teammates that are gone without a `SubagentStop` event. */
export function endLostSubagents(input: HookInput, session: Session): Promise<Answer> {
  return endSubagents(input, session, (subagent) =>
    isTeammate(session.folder, subagent.agentId)
      ? !isInTeam(subagent.agentType, input, session)
      : // `TaskStop` returns before the transcript is written.
        subagent.agentId === input.toolResponse.task_id || hasSubagentEnded(session.folder, subagent),
  );
}

/** Ends, as failed, the subagents that are gone. The answer has the messages of their post hooks. */
export async function endSubagents(
  input: HookInput,
  session: Session,
  isGone: (one: Subagent) => boolean,
): Promise<Answer> {
  const end = ({ agentId, agentType }: Subagent) =>
    tolerate(() => finish({ ...input, agentId, agentType }, session, { success: 'false' }));
  const answers = await Promise.all(listSubagents(session.folder).filter(isGone).map(end));
  const text = answers.flatMap((answer) => (answer?.kind === 'warn' ? answer.text : [])).join('\n');
  return text === '' ? NOTHING : { kind: 'warn', text };
}

async function leave(input: HookInput, session: Session, subagent: Subagent | undefined): Promise<void> {
  if (subagent === undefined) return;
  const { memberId } = subagent;
  const holders = namesOf(subagent);
  await tolerate(() =>
    setHolders(input, session, ({ holder }) => (holders.includes(holder ?? '') ? undefined : holder)),
  );
  await session.withNode(READ_TIMEOUT, async (node) => {
    await releaseLeases(node, { holders, reason: 'the subagent has ended' });
    // If a process hosts the session, that removes the member with its node.
    if (memberId !== undefined && holderOf(session.folder.root) === undefined)
      await node.execute({ kind: 'retire', memberId });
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
