import { randomBytes, randomUUID } from 'node:crypto';
import { hasCode } from '#base/errors/errors.ts';
import { MAX_CRDT_VALUE_CHARS } from '#base/limits/documents.ts';
import { MAX_OUTPUT_CHARS, MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { pack, REQUEST } from '#swarm/client/wire.ts';
import type { Swarm } from '#swarm/port.ts';

export const WORKLOADS = ['submit', 'claim-complete', 'read', 'documents', 'mixed', 'reserve'] as const;

export type Workload = (typeof WORKLOADS)[number];

/** The requests of one measurement. */
export interface Requests {
  /** Makes what `expected` requests need. */
  prepare?(expected: number): Promise<void>;
  /** Sends one and waits for its answer. False when nothing is left to request. */
  send(): Promise<boolean>;
  /** Removes what they have left. */
  cleanUp?(): Promise<void>;
}

/** What a benchmark has written to a swarm that others use. */
export interface Traces {
  /** Completed or cancelled. They leave the history as all finished tasks do. */
  tasks: number;
  /** Name of a shared document that stays, without content. */
  document: string | null;
}

interface Context {
  readonly client: Pick<Swarm, 'execute' | 'query' | 'ask'>;
  /** The size of a prompt, an output or a value. */
  readonly bytes: number;
  readonly traces: Traces;
}

/** No instance has it, so that the tasks wait for the benchmark. */
const ABILITY = 'performance-benchmark';
const DOCUMENT = 'performance-benchmark';
/** Open tasks of one measurement: more would take longer to remove than to measure. */
const MAX_TASKS = 10_000;
const AT_ONCE = 64;

export function requestsOf(workload: Workload, context: Context): Requests {
  switch (workload) {
    case 'submit':
      return submissions(context);
    case 'claim-complete':
      return claims(context);
    case 'read':
      return reads(context);
    case 'documents':
      return documents(context);
    case 'reserve':
      return reservations(context);
    case 'mixed':
      return mixture(context);
  }
}

function newTask({ bytes, traces }: Context): TaskSpec {
  traces.tasks += 1;
  const id = `bench-${randomBytes(8).toString('hex')}`;
  const prompt = 'x'.repeat(Math.max(1, bytes));
  return { id, title: id, prompt, requires: [ABILITY], priority: 'low', dependsOn: [], env: {} };
}

function submissions(context: Context): Requests {
  const { client } = context;
  const open: string[] = [];
  return {
    async send() {
      if (open.length >= MAX_TASKS) return false;
      const task = newTask(context);
      open.push(task.id);
      await client.execute({ kind: 'submit', key: task.id, tasks: [task] });
      return true;
    },
    cleanUp: () => cancelAll(context, open),
  };
}

function claims(context: Context): Requests {
  const waiting: string[] = [];
  return {
    async prepare(expected) {
      // Their size counts in what is recorded when they are completed.
      const tasks = Array.from({ length: Math.min(expected, MAX_TASKS) }, () => newTask({ ...context, bytes: 1 }));
      for (let at = 0; at < tasks.length; at += MAX_TASKS_PER_SUBMISSION) {
        const part = tasks.slice(at, at + MAX_TASKS_PER_SUBMISSION);
        await context.client.execute({ kind: 'submit', key: randomUUID(), tasks: part });
        waiting.push(...part.map(({ id }) => id));
      }
    },
    async send() {
      const id = waiting.pop();
      if (id === undefined) return false;
      await work(context, id);
      return true;
    },
    cleanUp: () => cancelAll(context, waiting),
  };
}

/** Claims a task and completes it, as an agent would. */
async function work({ bytes, client }: Context, taskId: string): Promise<void> {
  const claimant = { id: ABILITY, capabilities: [ABILITY] };
  const { fence } = await client.execute({ kind: 'claim', requestId: randomUUID(), claimant, taskId });
  const output = 'x'.repeat(Math.min(bytes, MAX_OUTPUT_CHARS));
  await client.execute({ kind: 'complete', taskId, fence, output, hooks: [] });
}

async function cancelAll({ client }: Context, ids: string[]): Promise<void> {
  const next = async (): Promise<void> => {
    for (let taskId = ids.pop(); taskId !== undefined; taskId = ids.pop()) {
      try {
        await client.execute({ kind: 'cancel', taskId, reason: 'benchmark cleanup' });
      } catch (error) {
        // Its submission has failed, or its end was recorded although the answer was lost.
        if (!hasCode(error, 'UNKNOWN_TASK', 'WRONG_STATE')) throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, next));
}

/** Linearizable, and as small as an answer can be. */
function reads({ client }: Context): Requests {
  return {
    async send() {
      await client.query({ kind: 'task', id: ABILITY });
      return true;
    },
  };
}

function documents({ bytes, client, traces }: Context): Requests {
  const mutate = (operation: object): Promise<unknown> => {
    return client.ask(REQUEST.crdt, pack({ kind: 'mutate', operations: [operation] }));
  };
  const value = 'x'.repeat(Math.min(bytes, MAX_CRDT_VALUE_CHARS - 2));
  return {
    async send() {
      traces.document = DOCUMENT;
      await mutate({ op: 'set', path: DOCUMENT, value });
      return true;
    },
    async cleanUp() {
      await mutate({ op: 'set', path: DOCUMENT, value: '' });
    },
  };
}

/** The smallest writes that leave nothing: an unused path is reserved, and released by the next request. */
function reservations({ client }: Context): Requests {
  const held: { readonly reservationId: string; readonly fence: number }[] = [];
  const release = async (): Promise<boolean> => {
    const one = held.pop();
    if (one !== undefined) await client.execute({ kind: 'release-reservation', ...one });
    return one !== undefined;
  };
  return {
    async send() {
      if (await release()) return true;
      const reservationId = `bench-${randomBytes(8).toString('hex')}`;
      const paths = [`${ABILITY}/${reservationId}`];
      const terms = { holder: ABILITY, paths, mode: 'exclusive', leaseMs: 60_000 } as const;
      const { fence } = await client.execute({ kind: 'reserve', reservationId, ...terms });
      held.push({ reservationId, fence });
      return true;
    },
    async cleanUp() {
      while (await release());
    },
  };
}

/** A mixed workload. Of ten requests five read, two reserve, two do a whole task, and one changes a document. */
function mixture(context: Context): Requests {
  const [read, reserve, document] = [reads(context), reservations(context), documents(context)];
  const wholeTask = async (): Promise<boolean> => {
    const task = newTask(context);
    await context.client.execute({ kind: 'submit', key: task.id, tasks: [task] });
    await work(context, task.id);
    return true;
  };
  const turns = [read.send, reserve.send, read.send, wholeTask, read.send, document.send, read.send, reserve.send];
  turns.push(read.send, wholeTask);
  let number = 0;
  return {
    send() {
      number += 1;
      return (turns[number % turns.length] ?? read.send)();
    },
    async cleanUp() {
      await reserve.cleanUp?.();
      await document.cleanUp?.();
    },
  };
}
