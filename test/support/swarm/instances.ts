import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { type RunningInstance, startInstance } from '#compose/instance.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { createSwarmFolder, type Roster } from '#swarm/data-dir/roster.ts';
import { planSwarm } from '#swarm/hosting/plan-swarm.ts';
import type { Notice } from '#swarm/port.ts';
import type { Executor } from '#work/executors/port.ts';
import { waitFor } from '../waits.ts';

interface Founding {
  readonly instances: number;
  /** So many of them, the last ones, never come up. */
  readonly absent?: number;
  readonly executor: Executor;
  readonly leaseMs?: number;
  readonly work?: Partial<Roster>;
  /** With certificates: before its instances come up this is done to its folder. */
  secure?(folder: SwarmFolder): Promise<unknown>;
  onNotice?(notice: Notice): void;
  onTrouble?(id: string, error: unknown): void;
  onStopped?(id: string, error: Error): void;
}

export interface Standing {
  readonly folder: SwarmFolder;
  readonly client: ClusterClient;
  readonly instances: Map<string, RunningInstance>;
  /** Brings up one that was absent. */
  raise(id: string): Promise<void>;
}

/** As long as a test may take: with many instances in one process on a busy machine, everything takes its time. */
const PATIENCE_MS = 120_000;

export const idle: Executor = {
  name: 'test',
  refuse: () => undefined,
  execute: () => Promise.reject(new Error('there is nothing to do')),
};

/** The folder of a swarm that has never been up. */
export async function found({
  instances,
  leaseMs = 60_000,
  work,
}: {
  instances: number;
  leaseMs?: number | undefined;
  work?: Founding['work'] | undefined;
}): Promise<{ folder: SwarmFolder; roster: Roster }> {
  const root = mkdtempSync(join(tmpdir(), 'raft-manager-swarm-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const definition = await loadAgentFile(resolve(PACKAGE_AGENTS, 'raft-manager.md'));
  const roster = planSwarm({
    name: 'test',
    definitions: [definition],
    instances,
    port: 0,
    workspace: root,
    requireHooks: false,
    leaseMs,
    work: { executor: 'command', ...work },
  });
  return { folder: createSwarmFolder(join(root, 'swarm'), roster), roster };
}

/** A swarm in this process that has a coordinator. */
export async function stand({
  instances,
  absent = 0,
  executor,
  leaseMs,
  work,
  secure,
  onNotice,
  onTrouble,
  onStopped,
}: Founding): Promise<Standing> {
  const { folder, roster } = await found({ instances, leaseMs, work });
  await secure?.(folder);
  const running = new Map<string, RunningInstance>();
  const raise = async (id: string): Promise<void> => {
    const instance = await startInstance({
      folder,
      id: id as NodeId,
      version: 'test',
      executor,
      onTrouble: (error) => onTrouble?.(id, error),
      onRoleChanged: () => undefined,
      onStopped: (error) => onStopped?.(id, error),
    });
    running.set(id, instance);
    onTestFinished(async () => {
      if (running.delete(id)) await instance.stop('at-once');
    });
  };
  await Promise.all(roster.nodes.slice(0, instances - absent).map(({ id }) => raise(id)));
  const client = new ClusterClient({
    folder,
    name: 'test',
    version: 'test',
    timeoutMs: PATIENCE_MS,
    ...(onNotice === undefined ? {} : { onNotice }),
  });
  onTestFinished(() => client.close());
  await client.query({ kind: 'overview' });
  return { folder, client, instances: running, raise };
}

const MAX_PAUSE_MS = 50;

/** Polls until the test times out. The pauses grow, because each query takes the CPU from the swarm in this process. */
export function until(isSo: () => Promise<boolean>): Promise<void> {
  const poll = async (): Promise<void> => {
    for (let pauseMs = 1; !(await isSo()); pauseMs = Math.min(pauseMs + 1, MAX_PAUSE_MS)) await delay(pauseMs);
  };
  return waitFor(() => String(isSo), poll());
}
