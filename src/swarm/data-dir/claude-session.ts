import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { mkdirSync, renameSync, rmSync } from '#base/shell/files.ts';
import { processStart } from '#base/shell/processes.ts';
import { isId, type Millis } from '#base/values/ids.ts';
import { isMissing, modifiedAt, readJson, writeNew, writeWhole } from './files.ts';

/**
 * What the processes of one Claude Code session tell each other: its hooks come and go with every event, and the one
 * that hosts its subagents (its MCP server) may be there or not. So they do not talk but leave files: hooks write who
 * ought to be there, and the host makes it so, sooner or later.
 *
 * Read by hooks within milliseconds: no schema library here. The folder is private to its owner, as all state is.
 */
export type SessionFolder = Readonly<ReturnType<typeof sessionFolder>>;

export function sessionFolder(state: string, sessionId: string) {
  const root = join(sessionsOf(state), fileNameOf(sessionId));
  return {
    root,
    /** Who hosts, and under which names the session works. */
    host: join(root, 'host.json'),
    /** One file for each subagent that ought to be a node, while it lives. */
    agents: join(root, 'agents'),
    /** One file for each that has ended and has been seen to. */
    ended: join(root, 'ended'),
    /** One file for each teammate, with what it does. */
    teammates: join(root, 'teammates'),
    /** One file for each call of the Agent tool whose subagent has not begun. */
    calls: join(root, 'calls'),
    /** One file for each call of an MCP tool that the server has yet to receive, with its caller. */
    callers: join(root, 'callers'),
    /** One file for each member id under which a subagent has used the MCP server. */
    claimants: join(root, 'claimants'),
    /** The id under which the session's MCP server knows it, if that is an earlier one. */
    alias: join(root, 'alias.json'),
    /** Index of the log up to which the session knows what happened. */
    seen: join(root, 'seen.json'),
    /** One file for each task that was offered to a teammate. */
    offered: join(root, 'offered'),
    /** One folder for each subagent's node. */
    nodes: join(root, 'nodes'),
  };
}

/** The folder that a session shares with its MCP server, which keeps the earlier session id after `/clear` or `/resume`. */
export function hostedFolder(state: string, sessionId: string): SessionFolder {
  const own = sessionFolder(state, sessionId);
  const alias = readJson(own.alias) as { readonly id: string } | undefined;
  return alias === undefined ? own : { ...sessionFolder(state, alias.id), seen: own.seen };
}

/** Points `hostedFolder` to the MCP server that the client's process has already started, if there is one. */
export function linkToHost(state: string, sessionId: string, clientPid: number): void {
  const { alias } = sessionFolder(state, sessionId);
  const client = clientKey(clientPid);
  const hosted = namesIn(sessionsOf(state)).filter((one) => existsSync(sessionFolder(state, one).host));
  const id = hosted.find((one) => readHost(sessionFolder(state, one))?.client === client);
  if (id === undefined) rmSync(alias, { force: true });
  else writeWhole(alias, JSON.stringify({ id }), 0o600);
}

/** Identifies the process of a client, even if its pid is reused. */
export function clientKey(pid: number): string {
  return `${pid} ${processStart(pid)}`;
}

/** Where the folders of all sessions lie. */
export function sessionsOf(state: string): string {
  return join(state, 'sessions');
}

/** The name under which a session works on its own behalf, also from its shells. */
export function sessionHolder(sessionId: string): string {
  return `claude-${fileNameOf(sessionId).slice(0, 8)}`;
}

/** The name of a subagent's node: what it is, and which one. */
export function subagentName(agentType: string, agentId: string): string {
  const stem = plain(agentType.slice(agentType.lastIndexOf(':') + 1)).slice(0, 32) || 'agent';
  return `${stem}-${plain(agentId).slice(0, 12)}`;
}

function plain(text: string): string {
  return text
    .replace(/[^A-Za-z0-9._-]+/g, '-')
    .replace(/^[-.]+|[-.]+$/g, '')
    .toLowerCase();
}

/** Ids come from outside: one that is no plain name must not lead out of the folder. */
function fileNameOf(id: string): string {
  return isId(id) && !/^\.+$/.test(id) ? id : Buffer.from(id).toString('hex').slice(0, 64) || 'none';
}

export interface SessionHost {
  readonly pid: number;
  readonly holders: readonly string[];
  /** The `clientKey` of the process that has started it. */
  readonly client?: string;
}

/** The host wrote it last; that it lives is told by its lock on the folder. */
export function readHost(folder: SessionFolder): SessionHost | undefined {
  return readJson(folder.host) as SessionHost | undefined;
}

export function publishHost(folder: SessionFolder, host: SessionHost): void {
  writeWhole(folder.host, `${JSON.stringify(host)}\n`, 0o600);
}

export interface AgentCall {
  readonly toolUseId: string;
  readonly agentType: string;
  /** The name of a teammate. The teammate's own events carry this name as their agent type. */
  readonly name?: string;
  /** What the subagent was asked to do. */
  readonly task: string;
  /** What its pre hook printed. */
  readonly output?: string;
}

export interface Subagent {
  readonly agentId: string;
  readonly agentType: string;
  /** How its node is called. */
  readonly name: string;
  /** The id that the log gave it; absent when no swarm answered at the time. */
  readonly memberId?: string;
  /** The call that started it, as far as that is known. */
  readonly call?: AgentCall;
  /** The path of its session's transcript, beside which Claude Code keeps its own. */
  readonly sessionTranscript?: string;
  /** Wall clock in ms of its latest start. */
  readonly startedAt?: number;
}

/** Who makes a call of an MCP tool. */
interface ToolCaller {
  /** Absent for the main conversation. */
  readonly agentId?: string;
}

export function noteToolCaller(folder: SessionFolder, toolUseId: string, caller: ToolCaller): void {
  writeWhole(join(folder.callers, fileNameOf(toolUseId)), JSON.stringify(caller), 0o600);
}

/** Reads and removes the caller that a hook has noted; undefined if no hook has. */
export function takeToolCaller(folder: SessionFolder, toolUseId: string): ToolCaller | undefined {
  const path = join(folder.callers, fileNameOf(toolUseId));
  const caller = readJson(path) as ToolCaller | undefined;
  rmSync(path, { force: true });
  return caller;
}

export function noteClaimant(folder: SessionFolder, memberId: string): void {
  writeNew(join(folder.claimants, memberId), '');
}

/** The subagents that have claimed or reserved through MCP. Their work remains the session's own after they have ended. */
export function listClaimants(folder: SessionFolder): readonly string[] {
  return namesIn(folder.claimants);
}

/** False when it was noted before: two of one hook may be installed. */
export function noteCall(folder: SessionFolder, call: AgentCall): boolean {
  return writeNew(join(folder.calls, `${fileNameOf(call.toolUseId)}.json`), JSON.stringify(call));
}

/** Adds the output of the pre hook to a call that was noted. */
export function noteOutput(folder: SessionFolder, call: AgentCall): void {
  writeWhole(join(folder.calls, `${fileNameOf(call.toolUseId)}.json`), JSON.stringify(call), 0o600);
}

export function forgetCall(folder: SessionFolder, toolUseId: string): void {
  rmSync(join(folder.calls, `${fileNameOf(toolUseId)}.json`), { force: true });
}

/**
 * Takes the oldest call for an agent of this type: a subagent's start does not say which call it was. Two of one type
 * that start together may be taken for each other until the first one ends.
 */
export function takeCall(folder: SessionFolder, agentType: string): AgentCall | undefined {
  const files = listFiles(folder.calls)
    .map((path) => ({ path, at: modifiedAt(path) }))
    .sort((a, b) => a.at - b.at);
  for (const { path } of files) {
    const call = readJson(path) as AgentCall | undefined;
    if (call === undefined || ![call.agentType, call.name].includes(agentType)) continue;
    rmSync(path, { force: true });
    return call;
  }
  return undefined;
}

/** A subagent is at work from now on. False when that was said before. */
export function beginSubagent(folder: SessionFolder, subagent: Subagent): boolean {
  const file = `${fileNameOf(subagent.agentId)}.json`;
  const isNew = writeNew(join(folder.agents, file), JSON.stringify(subagent));
  // It may have been at work before, and go on now.
  if (isNew) rmSync(join(folder.ended, file), { force: true });
  return isNew;
}

/** More is known of one that is at work. */
export function noteSubagent(folder: SessionFolder, subagent: Subagent): void {
  const file = join(folder.agents, `${fileNameOf(subagent.agentId)}.json`);
  if (existsSync(file)) writeWhole(file, JSON.stringify(subagent), 0o600);
}

export function findSubagent(folder: SessionFolder, agentId: string): Subagent | undefined {
  return readJson(join(folder.agents, `${fileNameOf(agentId)}.json`)) as Subagent | undefined;
}

/** The time since a subagent's file was last written. A start writes it twice: before and after it asks the log for an id. */
export function silenceOf(folder: SessionFolder, agentId: string): Millis {
  return Date.now() - modifiedAt(join(folder.agents, `${fileNameOf(agentId)}.json`));
}

export function listSubagents(folder: SessionFolder): readonly Subagent[] {
  return listFiles(folder.agents).flatMap((path) => (readJson(path) as Subagent | undefined) ?? []);
}

/**
 * Says that a subagent has ended. Of all who say so, one alone is told that it is the first, with what was known of the
 * subagent.
 */
export function endSubagent(
  folder: SessionFolder,
  agentId: string,
): { readonly isFirst: boolean; readonly subagent: Subagent | undefined } {
  const file = `${fileNameOf(agentId)}.json`;
  const ended = join(folder.ended, file);
  mkdirSync(folder.ended, { recursive: true, mode: 0o700 });
  try {
    renameSync(join(folder.agents, file), ended);
    return { isFirst: true, subagent: readJson(ended) as Subagent | undefined };
  } catch (error) {
    if (!isMissing(error)) throw error;
    return { isFirst: writeNew(ended, '{}'), subagent: undefined };
  }
}

/** A teammate works in turns, and pauses between them. */
export function noteTeammate(folder: SessionFolder, agentId: string, does: 'works' | 'pauses'): void {
  mkdirSync(folder.teammates, { recursive: true, mode: 0o700 });
  writeWhole(join(folder.teammates, `${fileNameOf(agentId)}.json`), JSON.stringify(does), 0o600);
}

export function isTeammate(folder: SessionFolder, agentId: string): boolean {
  return existsSync(join(folder.teammates, `${fileNameOf(agentId)}.json`));
}

/** True between two turns of a teammate. */
export function hasPaused(folder: SessionFolder, agentId: string): boolean {
  return readJson(join(folder.teammates, `${fileNameOf(agentId)}.json`)) === 'pauses';
}

/** Index of the log up to which the session was told what happened; undefined for a new one. */
export function readSeen(folder: SessionFolder): number | undefined {
  const seen = readJson(folder.seen) as { readonly index: number } | undefined;
  return seen?.index;
}

export function noteSeen(folder: SessionFolder, index: number): void {
  writeWhole(folder.seen, JSON.stringify({ index }), 0o600);
}

/** True the first time: a teammate that does not want a task must be let go. */
export function offerOnce(folder: SessionFolder, teammate: string, taskId: string): boolean {
  return writeNew(join(folder.offered, fileNameOf(`${taskId}--${plain(teammate)}`)), '');
}

/** Removes the files of a session that has ended, except for the index it has seen, in case it is resumed. */
export function forgetSession(folder: SessionFolder): void {
  for (const path of [folder.agents, folder.ended, folder.teammates, folder.calls, folder.callers, folder.offered]) {
    // The folder stays: the host watches it.
    for (const name of namesIn(path)) rmSync(join(path, name), { recursive: true, force: true });
  }
}

function namesIn(folder: string): readonly string[] {
  return existsSync(folder) ? readdirSync(folder) : [];
}

function listFiles(folder: string): readonly string[] {
  return namesIn(folder)
    .filter((name) => name.endsWith('.json'))
    .map((name) => join(folder, name));
}
