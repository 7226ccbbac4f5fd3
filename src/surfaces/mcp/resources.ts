import {
  type McpServer,
  ProtocolError,
  ProtocolErrorCode,
  type ReadResourceResult,
  ResourceNotFoundError,
  ResourceTemplate,
} from '@modelcontextprotocol/server';
import { ifSwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { asData } from '#base/values/text.ts';
import { isFinished, type TaskJson } from '#domain/task/task.ts';
import { logLines } from './log-lines.ts';
import type { Session } from './session.ts';
import { statusOf } from './status.ts';
import type { SwarmEvent } from './swarm-link.ts';
import { faultOf, faultText } from './tool.ts';

const STATUS_URI = 'swarm://status';
const LOG_URI = 'swarm://log';

const LOG_LINES = 100;
/** Limits the list only: any task can be read by its id. */
const MAX_LISTED = 100;
const MAX_LOOKED_THROUGH = 1_000;
const JSON_TYPE = { mimeType: 'application/json' } as const;

function taskUri(id: string): string {
  return `swarm://tasks/${id}`;
}

/** Resources that a client can read and subscribe to without a tool call. */
export function registerResources(server: McpServer, session: Session): void {
  server.registerResource(
    'status',
    STATUS_URI,
    { title: 'Swarm status', description: 'The coordinator, nodes, task counts and reservations.', ...JSON_TYPE },
    async ({ href }) => json(href, () => statusOf(session)),
  );
  server.registerResource(
    'log',
    LOG_URI,
    { title: 'Log', description: `The last ${LOG_LINES} committed log entries, in order.`, mimeType: 'text/plain' },
    async ({ href }) => {
      const { lines } = await orFail(() => logLines(session, { limit: LOG_LINES }));
      return { contents: [{ uri: href, mimeType: 'text/plain', text: lines.join('\n') }] };
    },
  );
  const tasks = new ResourceTemplate(taskUri('{id}'), {
    list: async () => ({ resources: (await listed(session)).map(resourceOf) }),
    complete: {
      id: async (beginning) => (await listed(session)).map(({ id }) => id).filter((id) => id.startsWith(beginning)),
    },
  });
  const readTask = async (uri: string, id: string): Promise<ReadResourceResult> => {
    const task = await orFail(() => session.query({ kind: 'task', id }));
    if (task === null) throw new ResourceNotFoundError(uri);
    return json(uri, async () => task);
  };
  const description = 'One task with its prompt or command, notes and output.';
  server.registerResource('task', tasks, { title: 'Task', description, ...JSON_TYPE }, ({ href }, { id }) =>
    readTask(href, String(id)),
  );
  server.registerResource(
    'run-task',
    new ResourceTemplate(taskUri('{run}/{id}'), { list: undefined }),
    { title: 'Task of a run', description, ...JSON_TYPE },
    ({ href }, { id, run }) => readTask(href, `${run}/${id}`),
  );
}

async function json(uri: string, read: () => Promise<unknown>): Promise<ReadResourceResult> {
  const text = asData(await orFail(read));
  return { contents: [{ uri, ...JSON_TYPE, text }] };
}

/** Resources report errors as protocol errors only. */
async function orFail<T>(read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    const fault = faultOf(error);
    throw new ProtocolError(ProtocolErrorCode.InternalError, faultText(fault), { ...fault });
  }
}

/** Open tasks first. Empty without a swarm: the other resources report why. */
async function listed(session: Session): Promise<readonly TaskJson[]> {
  const tasks = await allTasks(session);
  const open = tasks.filter(({ state }) => !isFinished(state));
  const finished = tasks.filter(({ state }) => isFinished(state)).reverse();
  return [...open, ...finished].slice(0, MAX_LISTED);
}

/** Empty above a limit: every added task makes clients list again, and sending all would keep the nodes busy. */
async function allTasks(session: Session): Promise<readonly TaskJson[]> {
  const overview = await session.query({ kind: 'overview' }).catch(ifSwarmError);
  const total = Object.values(overview?.counts ?? {}).reduce((sum, count) => sum + count, 0);
  if (overview === undefined || total > MAX_LOOKED_THROUGH) return [];
  return (await session.query({ kind: 'tasks' }).catch(ifSwarmError)) ?? [];
}

function resourceOf({ id, state, title }: TaskJson) {
  return { uri: taskUri(id), name: id, title: `${asData(title)} (${state})`, ...JSON_TYPE };
}

/** Changes are batched: a client that reads after every notification must not do so for each log entry. */
const GATHER_MS: Millis = 250;

/**
 * Tells whether the client has subscribed to a resource. Under protocol revision 2025-11-25 the server keeps the
 * subscriptions; in later ones the transport does.
 */
type Follows = (uri: string) => boolean;

/** Notifies the client of changes to the resources it subscribed to, and to the list. */
export function registerSubscriptions(
  server: McpServer,
  session: Session,
  { era, onTrouble }: { readonly era: 'legacy' | 'modern'; onTrouble(error: unknown): void },
): void {
  server.server.registerCapabilities({ resources: { subscribe: true, listChanged: true } });
  const follows = era === 'legacy' ? subscriptionsOf(server) : (): boolean => true;
  const changed = new Set<string>();
  let isListChanged = false;
  let timer: NodeJS.Timeout | undefined;
  // Before initialization a client accepts no notifications.
  let isReady = era === 'modern';
  server.server.oninitialized = () => {
    isReady = true;
  };
  const send = (): void => {
    timer = undefined;
    const uris = isReady && server.isConnected() ? [...changed] : [];
    if (isReady && isListChanged && server.isConnected()) server.sendResourceListChanged();
    for (const uri of uris) server.server.sendResourceUpdated({ uri }).catch(onTrouble);
    isListChanged = false;
    changed.clear();
  };
  const unlisten = session.listen((event) => {
    for (const uri of urisOf(event)) if (follows(uri)) changed.add(uri);
    isListChanged ||= changesList(event);
    if (isListChanged || changed.size > 0) timer ??= setTimeout(send, GATHER_MS);
  });
  server.server.onclose = () => {
    unlisten();
    clearTimeout(timer);
  };
}

function subscriptionsOf({ server }: McpServer): Follows {
  const followed = new Set<string>();
  server.setRequestHandler('resources/subscribe', ({ params }) => {
    followed.add(params.uri);
    return {};
  });
  server.setRequestHandler('resources/unsubscribe', ({ params }) => {
    followed.delete(params.uri);
    return {};
  });
  return (uri) => followed.has(uri);
}

/** Resources that the event changed. */
function urisOf(event: SwarmEvent): readonly string[] {
  if (event.type === 'role' || event.type === 'gone') return [STATUS_URI];
  if (event.type !== 'applied') return [STATUS_URI, LOG_URI];
  const tasks = event.events.flatMap((one) => ('taskId' in one ? [taskUri(one.taskId)] : []));
  return [...new Set([STATUS_URI, LOG_URI, ...tasks])];
}

/** True if tasks were added or removed, or may have been. */
function changesList(event: SwarmEvent): boolean {
  if (event.type === 'role') return false;
  if (event.type !== 'applied') return true;
  return event.events.some((one) => {
    return one.type === 'task-forgotten' || (one.type === 'task' && one.from === undefined);
  });
}
