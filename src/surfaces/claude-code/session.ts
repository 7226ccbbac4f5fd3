import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Brief } from '#swarm/brief.ts';
import {
  findSubagent,
  hostedFolder,
  listSubagents,
  readHost,
  type SessionFolder,
  type Subagent,
  sessionHolder,
} from '#swarm/data-dir/claude-session.ts';
import { openProject, type ProjectFolder, swarmsOf } from '#swarm/data-dir/state-folder.ts';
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
 * The timeout for hooks that only read. A read usually takes milliseconds, and does not wait if no node listens. An
 * overloaded machine may need longer, and a guard that gives up allows everything. Without a quorum every edit waits
 * for this long.
 */
export const READ_TIMEOUT: LinkTimeout = { forMs: 2_000, retry: false };
/** The timeout for hooks that make changes, which may have to wait for a new leader. */
export const WRITE_TIMEOUT: LinkTimeout = { forMs: 5_000, retry: true };

export function sessionOf(input: HookInput, environment: Readonly<Record<string, string | undefined>>): Session {
  const project = openProject({
    environment,
    cwd: resolve(environment.CLAUDE_PROJECT_DIR ?? input.cwd),
    allowReplaced: true,
  });
  return {
    project,
    environment,
    folder: hostedFolder(project.state, input.sessionId),
    holder: sessionHolder(input.sessionId),
    hasState: existsSync(project.state),
    withNode: (timeout, work) => withNode(swarmsOf(project), timeout, work),
  };
}

/** Names of the session itself: its own, and that of its MCP server's node. */
export function ownNames({ folder, holder }: Session): readonly string[] {
  return [...new Set([holder, ...(readHost(folder)?.holders ?? [])])];
}

/** Names of the session or subagent that caused the event. A subagent may also use what its session holds. */
export function namesIn(session: Session, { agentId }: HookInput): readonly string[] {
  const subagent = agentId === undefined ? undefined : findSubagent(session.folder, agentId);
  return [...ownNames(session), ...namesOf(subagent)];
}

/** The name under which the cause of the event claims: that of its node, which renews the lease, if it has one. */
export function claimantIn(session: Session, input: HookInput): string {
  return namesIn(session, input).at(-1) ?? session.holder;
}

export function allNames(session: Session): readonly string[] {
  return [...ownNames(session), ...listSubagents(session.folder).flatMap(namesOf)];
}

export function namesOf(subagent: Subagent | undefined): readonly string[] {
  if (subagent === undefined) return [];
  const { memberId, name } = subagent;
  return memberId === undefined ? [name] : [name, memberId];
}

/** Queries everything that hooks need in one request. */
export function briefFor(node: NodeLink, holders: readonly string[], since: number | null = null): Promise<Brief> {
  return node.query({ kind: 'brief', holders, capabilities: [], since });
}
