import { ifCode } from '#base/errors/errors.ts';
import { asData } from '#base/values/text.ts';
import { countsText } from '#domain/task/task.ts';
import type { Brief } from '#swarm/brief.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { queueRow, queueText } from './queue-view.ts';
import type { Session } from './session.ts';

/** Keeps the result small enough for a model's context. */
const MAX_RESERVATIONS_SHOWN = 30;

interface Status {
  readonly [field: string]: unknown;
  readonly me: string | null;
  readonly coordinator: string | null;
  readonly quorum: boolean;
  readonly tasks?: Record<string, number>;
  /** A one-line summary. */
  readonly text: string;
}

/** The state of the swarm. Without a quorum only the nodes' states are known, and not the log's. */
export async function statusOf(session: Session): Promise<Status> {
  const clusterStatus = await session.clusterStatus();
  const brief = clusterStatus.quorum ? await briefOf(session) : undefined;
  const { coordinator, nodes, swarm, term } = clusterStatus;
  const quorum = brief !== undefined;
  const state = nodes.map(({ id, role }) => ({ id, role }));
  const head = { swarm, me: session.name ?? null, coordinator, term, quorum, nodes: state };
  if (brief === undefined)
    return { ...head, text: `no quorum: ${nodesText(clusterStatus)}; no changes can be committed` };
  const { counts, held, paused, queues, ready, reservations } = brief;
  return {
    ...head,
    paused,
    tasks: { ...counts },
    held: held.map(({ id, fence, title }) => ({ taskId: id, fence, title })),
    ready,
    reservations: reservations.slice(-MAX_RESERVATIONS_SHOWN),
    ...(queues.length === 0 ? {} : { queues: queues.map(queueRow) }),
    text: [textOf(clusterStatus, brief), ...queues.map(queueText)].join('; '),
  };
}

/** Undefined if the quorum was just lost. */
function briefOf(session: Session): Promise<Brief | undefined> {
  const { capabilities, name } = session;
  const holders = name === undefined ? [] : [name];
  return session.query({ kind: 'brief', holders, capabilities, since: null }).catch(ifCode('NO_QUORUM'));
}

function nodesText({ nodes }: ClusterStatus): string {
  const voters = nodes.filter(({ voter }) => voter);
  return `${voters.filter(({ role }) => role !== 'down').length} of ${voters.length} voters up`;
}

function textOf(clusterStatus: ClusterStatus, { counts, held, paused, ready, reservations }: Brief): string {
  const parts = [
    `coordinator ${clusterStatus.coordinator} in term ${clusterStatus.term}`,
    nodesText(clusterStatus),
    ...(clusterStatus.etcd?.warnings ?? []).map(({ code }) => `etcd: ${code} (see "raft-manager status")`),
    ...(paused === null ? [] : [`PAUSED${paused === '' ? '' : ` (${asData(paused)})`}`]),
    `tasks: ${countsText(counts) || 'none'}`,
    `your tasks: ${held.map(({ id, fence }) => `${id} (fence ${fence})`).join(', ') || 'none'}`,
    ...(ready === null ? [] : [`next ready task: ${ready.id}`]),
    ...(reservations.length === 0 ? [] : [`${reservations.length} reservations`]),
  ];
  return parts.join('; ');
}
