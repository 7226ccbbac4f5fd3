import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  findSubagent,
  listSubagents,
  readHost,
  type SessionFolder,
  type Subagent,
  sessionFolder,
  sessionHolder,
} from '../swarm/data-dir/claude-session.ts';
import { openProject, type ProjectFolder, swarmsOf } from '../swarm/data-dir/state-folder.ts';
import type { Brief, ReservationNotice } from '../swarm/worker/brief.ts';
import { countsText } from '../tasks/task.ts';
import { asData } from '../tasks/text.ts';
import type { HookInput } from './hook-format.ts';
import { type LinkTimeout, type NodeLink, withNode } from './node-link.ts';

/** What every hook needs: the project, the session's name, and access to the swarm. */
export interface Session {
  readonly project: ProjectFolder;
  readonly folder: SessionFolder;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The session's name in the log. */
  readonly holder: string;
  /** False if the project never had a swarm: hooks then write nothing into it. */
  readonly hasState: boolean;
  withNode<T>(timeout: LinkTimeout, work: (node: NodeLink) => Promise<T>): Promise<T>;
}

/**
 * For hooks that only read: usually milliseconds, and no wait if no node listens. An overloaded machine may need
 * longer, and a guard that gives up allows everything. Without a quorum every edit waits for this long.
 */
export const READ_TIMEOUT: LinkTimeout = { forMs: 2_000, retry: false };
/** For changes, which may have to wait for a new leader. */
export const WRITE_TIMEOUT: LinkTimeout = { forMs: 5_000, retry: true };

export function sessionOf(input: HookInput, environment: Readonly<Record<string, string | undefined>>): Session {
  const project = openProject({ environment, cwd: resolve(environment.CLAUDE_PROJECT_DIR ?? input.cwd) });
  return {
    project,
    environment,
    folder: sessionFolder(project.state, input.sessionId),
    holder: sessionHolder(input.sessionId),
    hasState: existsSync(project.state),
    withNode: (timeout, work) => withNode(swarmsOf(project), timeout, work),
  };
}

/** Names of the session itself: its own, and that of its MCP server's node. */
export function ownNames({ folder, holder }: Session): readonly string[] {
  return [...new Set([holder, ...(readHost(folder)?.holders ?? [])])];
}

/** Names of the session or subagent that caused the event. A subagent uses its session's tools, and so its name. */
export function namesIn(session: Session, { agentId }: HookInput): readonly string[] {
  const subagent = agentId === undefined ? undefined : findSubagent(session.folder, agentId);
  return [...ownNames(session), ...namesOf(subagent)];
}

export function allNames(session: Session): readonly string[] {
  return [...ownNames(session), ...listSubagents(session.folder).flatMap(namesOf)];
}

export function namesOf(subagent: Subagent | undefined): readonly string[] {
  if (subagent === undefined) return [];
  const { memberId, name } = subagent;
  return memberId === undefined ? [name] : [name, memberId];
}

/** Queries all that hooks need in one request. */
export function briefFor(node: NodeLink, holders: readonly string[], since: number | null = null): Promise<Brief> {
  return node.ask({ kind: 'brief', holders, capabilities: [], since });
}

// The brief as lines for the model. What others wrote is quoted as data.

/** For each text. The tools have the rest. */
const SHORT = { maxChars: 200 };

export function coordinatorLine(swarm: string, { coordinator, term, paused }: Brief): string {
  const led =
    coordinator === null
      ? `Swarm ${swarm} has no coordinator just now.`
      : `Swarm ${swarm}: coordinator ${coordinator}, term ${term}.`;
  if (paused === null) return led;
  return `${led} It is paused, and nothing new is given out. Why: ${asData(paused, SHORT)}`;
}

export function countsLine({ counts }: Brief): string {
  const some = countsText(counts);
  return some === '' ? 'No tasks yet.' : `Tasks: ${some}.`;
}

export function heldLine({ held }: Brief): string {
  if (held.length === 0) return 'You hold no task.';
  return `You hold: ${listed(held.map(({ id, title, fence }) => ({ id, title, fence })))}`;
}

export function readyLine({ ready }: Brief): string | undefined {
  return ready === null ? undefined : `Ready to be claimed: ${asData(ready, SHORT)}`;
}

export function reservedLine({ reservations }: Brief, own: readonly string[]): string | undefined {
  const others = reservations.filter(({ holder }) => !own.includes(holder));
  if (others.length === 0) return undefined;
  const list = others.map(({ holder, paths, until }) => ({ paths, by: holder, until: timeOf(until) }));
  return `Do not edit what others have reserved: ${listed(list)}`;
}

export function changesLine({ changes }: Brief): string | undefined {
  if (changes.length === 0) return undefined;
  const list = changes.map(({ id, state, agent, reason }) => ({
    id,
    state,
    ...(agent === null ? {} : { by: agent }),
    ...(reason === '' ? {} : { reason }),
  }));
  return `While you were away: ${listed(list)}`;
}

/** Why an edit is refused. */
export function refusal(path: string, { id, holder, mode, paths, until }: ReservationNotice): string {
  const reservation = { id, by: holder, mode, paths, until: timeOf(until) };
  return `${asData(path)} is reserved: ${asData(reservation)}. Work on something else, or wait for its release; do not write it by other means.`;
}

/** End of the lease; null: it ends with its release or its task's lease. */
function timeOf(until: number | null): string | null {
  return until === null ? null : new Date(until).toISOString();
}

/** Maximum number of items in a list. The tools have the rest. */
const MAX_NAMED = 8;

function listed(items: readonly object[]): string {
  const shown = asData(items.slice(0, MAX_NAMED), SHORT);
  return items.length > MAX_NAMED ? `${shown} and ${items.length - MAX_NAMED} more` : shown;
}
