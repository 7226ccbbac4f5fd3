/** The backlog of `npm run bench night`: its tasks, how long each role takes, and the ideal time of the night. */

export const AGENTS = 4;
const TASK_ITEMS = 8;

/**
 * The seconds of a real night with 37 issues and four agents. `coder` and `pass` are those of the slowest task. A division and
 * a review each had a twelfth of the price of both, and get that share of their time.
 */
const REAL_SECONDS = {
  planner: 66,
  coder: 625,
  pass: 575,
  divider: 100,
  reviewer: 100,
  tester: 270,
  writer: 0,
  setup: 36,
  verify: 120,
} as const;

/** The time of each task relative to the slowest, repeated as needed. Tasks that ended together would always share a batch. */
const EFFORTS = [0.85, 1, 0.7, 0.9, 0.75, 0.95, 0.8] as const;
/** A reviewer reads a rewritten assertion, and an added one is left to the run of the earlier tests. */
const TEST_EDITS = [undefined, 'rewrites', undefined, 'adds'] as const;

export type Role = Exclude<keyof typeof REAL_SECONDS, 'setup' | 'verify'>;

export interface NightTask {
  readonly id: string;
  /** The numbers of its issues. */
  readonly items: readonly number[];
  /** The factor for the time of its coder and its second pass. */
  readonly effort: number;
  /** How it edits the existing test of each item, if at all. The earlier assertion still holds. */
  readonly testEdit: 'adds' | 'rewrites' | undefined;
}

export interface Backlog {
  readonly tasks: readonly NightTask[];
  readonly seconds: Readonly<Record<keyof typeof REAL_SECONDS, number>>;
}

/** A backlog of `size` issues. `scale` is the factor for all real durations. */
export function createBacklog({ scale, size }: Readonly<Record<'scale' | 'size', number>>): Backlog {
  const count = Math.max(Math.ceil(size / TASK_ITEMS), Math.min(size, AGENTS));
  const numbers = Array.from({ length: size }, (_, at) => at + 1);
  const tasks = Array.from({ length: count }, (_, at) => {
    const items = numbers.filter((number) => Math.floor(((number - 1) * count) / size) === at);
    const effort = ((EFFORTS[at % EFFORTS.length] ?? 1) * items.length) / TASK_ITEMS;
    return { id: `t${at + 1}`, items, effort, testEdit: TEST_EDITS[at % TEST_EDITS.length] };
  });
  const scaled = Object.entries(REAL_SECONDS).map(([name, seconds]) => [name, seconds * scale]);
  return { tasks, seconds: Object.fromEntries(scaled) };
}

/**
 * The longest chain of agents, and one run of each command. The agents take the tasks in order without a pause, and the last
 * second pass is followed by one tester. Divisions and reviews are not in the chain, because they can run beside the tester.
 */
export function idealSeconds({ seconds, tasks }: Backlog): number {
  const freeAt = Array.from({ length: AGENTS }, () => 0);
  for (const { effort } of tasks) {
    const start = Math.min(...freeAt);
    freeAt[freeAt.indexOf(start)] = start + effort * (seconds.coder + seconds.pass);
  }
  return seconds.planner + seconds.setup + Math.max(...freeAt) + seconds.verify + seconds.tester;
}
