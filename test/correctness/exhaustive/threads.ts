import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import type { Bounds } from './node-steps.ts';
import { Search, type Violation } from './search.ts';
import { BUGS, PRODUCT } from './subjects.ts';
import { Visited } from './visited.ts';

export interface Order {
  readonly bounds: Bounds;
  /** The bug in the checked core; none by default. */
  readonly bug?: string | undefined;
  readonly threads: number;
  /** Slots for states, a power of two. */
  readonly slots: number;
  /** When to give up, by `Date.now()`. */
  readonly deadline: number;
}

interface Progress {
  /** New states in the last round. */
  readonly left: number;
  readonly states: number;
  readonly events: number;
  readonly isCut: boolean;
  readonly violation: Violation | undefined;
}

export interface Report {
  /** All orders of so many events were tried. */
  readonly depth: number;
  /** All orders of any number of events were tried. */
  readonly isComplete: boolean;
  readonly states: number;
  readonly events: number;
  readonly violation: Violation | undefined;
}

interface Assignment extends Order {
  readonly share: number;
  readonly buffer: SharedArrayBuffer;
}

/** Threads do not inherit the loader of TypeScript. */
const START = `import('tsx/esm/api').then(({ register }) => {
  register();
  return import(${JSON.stringify(import.meta.url)});
})`;

/** States for each thread, before they divide the search between them. */
const ENOUGH_TO_SHARE = 256;

/** Searches in several threads, which share the set of visited states and go through each depth together. */
export async function search(order: Order): Promise<Report> {
  const { buffer } = new Visited(order.slots);
  const workers = Array.from({ length: order.threads }, (_, share) => {
    return new Worker(START, { eval: true, workerData: { ...order, share, buffer } satisfies Assignment });
  });
  try {
    // Each thread repeats the beginning for itself.
    const ready = await Promise.all(workers.map((worker) => once(worker, 'message')));
    let depth = ready[0]?.[0] as number;
    for (;;) {
      const parts = (await Promise.all(workers.map(goOn))) as readonly Progress[];
      const sum = (of: (part: Progress) => number): number => parts.reduce((total, part) => total + of(part), 0);
      const violation = parts.find((part) => part.violation !== undefined)?.violation;
      const isCut = violation !== undefined || parts.some((part) => part.isCut);
      if (!isCut) depth += 1;
      const isComplete = !isCut && sum(({ left }) => left) === 0;
      if (!isCut && !isComplete) continue;
      return { depth, isComplete, states: sum(({ states }) => states), events: sum(({ events }) => events), violation };
    }
  } finally {
    await Promise.all(workers.map((worker) => worker.terminate()));
  }
}

async function goOn(worker: Worker): Promise<Progress> {
  worker.postMessage('go on');
  return (await once(worker, 'message'))[0] as Progress;
}

async function work({ bounds, bug, threads, share, buffer, deadline }: Assignment): Promise<void> {
  const subject = bug === undefined ? PRODUCT : await BUGS[bug]?.subject();
  if (subject === undefined) throw new Error(`there is no bug ${bug}`);
  const all = new Visited(buffer);
  const one = new Search(subject, bounds, share === 0 ? all : new Visited(1 << 16));
  let left = 1;
  let depth = 0;
  while (left > 0 && left < threads * ENOUGH_TO_SHARE && one.violation === undefined) {
    left = one.round();
    depth += 1;
  }
  let expanded = 0;
  let isCut = false;
  const isOver = (): boolean => {
    expanded += 1;
    if (expanded % 1024 === 0) isCut = Date.now() > deadline || one.states * threads > all.capacity;
    return isCut;
  };
  parentPort?.postMessage(depth);
  parentPort?.once('message', () => one.join(all, { share, of: threads }));
  parentPort?.on('message', () => {
    left = one.round(isOver);
    const { states, events, violation } = one;
    parentPort?.postMessage({ left, states, events, isCut, violation } satisfies Progress);
  });
}

if (!isMainThread) await work(workerData as Assignment);
