import { SwarmError } from '#base/errors/errors.ts';
import { toDetail, toJson } from '#domain/task/task-json.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import type { Query } from '#swarm/port.ts';
import { Log } from '../../../support/domain/log.ts';

/** A client of a swarm without processes: commands are applied to a task machine at once. */
export function machineClient(): { readonly log: Log; readonly client: ClusterClient } {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  const client = {
    async execute(body: Parameters<Log['apply']>[0]) {
      const { result } = log.apply(body);
      if (result.ok) return result.value;
      throw new SwarmError(result.code, result.message);
    },
    async query(query: Query) {
      if (query.kind === 'task') return toDetail(log.task(query.id));
      return [...log.machine.tasks.values()].map(toJson);
    },
  };
  return { log, client: client as unknown as ClusterClient };
}

/** Works on a task as an agent outside the swarm does. */
export function finish(log: Log, taskId: string): void {
  const claimant = { id: 'agent', capabilities: [] };
  const { fence } = log.ok({ kind: 'claim', requestId: `r${log.index}`, claimant, taskId });
  log.ok({ kind: 'complete', taskId, fence, output: 'ok', hooks: [] });
}
