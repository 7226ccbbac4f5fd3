/** Writes to the log whether this clone could stand in for a shared run that has just started. `night-check.ts` reads that. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { MAX_RECORD_WRITES } from '#base/limits/tasks.ts';
import { stateAround } from '#base/state/user-folder.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import { READINESS_NAMESPACE } from '#domain/run/succession.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import type { InstancePlugin, PluginHost } from '#swarm/server/instance-plugin.ts';
import type { Readiness } from './night-check.ts';

type Member = Pick<PluginHost, 'execute' | 'folder' | 'id' | 'machine' | 'onTrouble' | 'readBarrier'>;

/** Creates the plugin that reports a member's readiness to stand in. `clone` is the directory in which the instance works. */
export function reportStandInReadiness(member: Member, clone: string): InstancePlugin {
  return {
    onApplied(index, events): void {
      for (const event of events) {
        if (event.type !== 'run' || event.change !== 'running') continue;
        const { sharing } = member.machine.runs.get(event.runId)?.plan ?? {};
        if (sharing === undefined || sharing.standsInFor !== undefined) continue;
        // A report that is missing costs only a warning.
        report(member, clone, { runId: event.runId, fence: index }).catch(ifSwarmError).catch(member.onTrouble);
      }
    },
  };
}

async function report(member: Member, cwd: string, start: { readonly runId: string; readonly fence: number }) {
  // An instance that replays its log sees runs that started long ago.
  await member.readBarrier();
  const [run] = member.machine.describeRuns(start.runId);
  const machine = member.machine.instances.get(member.id)?.machine;
  if (run?.state !== 'running' || run.fence !== start.fence) return;
  if (machine === undefined || machine === run.sharing?.host) return;
  const { readinessFor } = await import('./night-check.ts');
  const project = openProject({ cwd, dir: stateAround(member.folder.root) });
  const readiness = await readinessFor(run, machine, { cwd, environment: process.env, project });
  if (readiness === undefined) return;
  await member.execute({ kind: 'record', writes: reportWrites(member, readiness) });
}

/**
 * Returns the writes that store the report of a member on one start of a run, and delete the reports on runs that have
 * stopped since.
 */
export function reportWrites({ id, machine }: Pick<Member, 'id' | 'machine'>, readiness: Readiness): RecordWrite[] {
  const namespace = READINESS_NAMESPACE;
  const running = [...machine.runs.values()].filter(({ phase }) => phase === 'running');
  const fences = [readiness.fence, ...running.map(({ fence }) => fence)];
  const outdated = [...machine.records.values()]
    .filter((one) => one.namespace === namespace && !fences.some((fence) => one.key.startsWith(`${fence}:`)))
    .map(({ key }) => ({ namespace, key }));
  const value = JSON.stringify({ format: 1, ...readiness });
  return [{ namespace, key: `${readiness.fence}:${id}`, value }, ...outdated].slice(0, MAX_RECORD_WRITES);
}
