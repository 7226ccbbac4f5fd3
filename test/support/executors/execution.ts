import { lintAgent } from '#definitions/agents/load.ts';
import { noTasks } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { TaskHistory, WorkEntry } from '#work/executors/history.ts';
import type { Checkpoint, Execution, SavedTurn, SwarmTools } from '#work/executors/port.ts';
import { PATH } from '../shell/playground.ts';

const AGENT = `---
name: gardener
description: looks after roses
---
You look after roses.
`;

/** The definition in `text`, which must be an agent. */
export function agentOf(text: string): Execution['agent'] {
  const { definition } = lintAgent({ path: 'gardener.md', text, sha256: '0'.repeat(64) });
  if (definition === undefined) throw new Error('the text is no agent');
  return definition;
}

/** An agent with these further lines in its frontmatter. */
export function agentWith(...lines: readonly string[]): Execution['agent'] {
  return agentOf(['---', 'name: gardener', 'description: d', ...lines, '---', 'You look after roses.', ''].join('\n'));
}

/** Keeps turns in memory, in the order in which they came. */
export class MemoryCheckpoint implements Checkpoint {
  readonly saved: SavedTurn[] = [];

  async load(): Promise<SavedTurn | undefined> {
    return this.saved.at(-1);
  }

  async save(turn: SavedTurn): Promise<void> {
    this.saved.push(turn);
  }
}

/** The history of one task. `previous`: that of the task that it follows up. */
export class MemoryHistory implements TaskHistory {
  readonly entries: WorkEntry[] = [];
  readonly #previous: MemoryHistory | undefined;
  #kept: Uint8Array | undefined;

  constructor(previous?: MemoryHistory) {
    this.#previous = previous;
  }

  /** The entries without notices, which depend on the release of a client. */
  get work(): readonly WorkEntry[] {
    return this.entries.filter(({ type }) => type !== 'notice');
  }

  record(entry: WorkEntry): void {
    this.entries.push(entry);
  }

  keep(state: Uint8Array): void {
    this.#kept = state;
  }

  earlier(): Uint8Array | undefined {
    return this.#previous === undefined ? undefined : this.#previous.#kept;
  }
}

/** An empty swarm, in which nothing is reserved and submitted tasks stay queued. */
export function emptySwarm(): SwarmTools {
  return {
    async status() {
      const empty = { instances: [], reservations: [], usage: NO_USAGE };
      return { coordinator: null, term: 0, paused: null, counts: noTasks(), ...empty };
    },
    reservationsAround: async () => [],
    submit: async (tasks) => tasks.map(({ id }) => id),
    note: async () => undefined,
    reserve: async (paths) => paths.join('-'),
    release: async () => undefined,
    task: async () => undefined,
  };
}

/** The first attempt of a task that asks for nothing special. */
export function executionOf(changed: Partial<Execution>): Execution {
  return {
    taskId: 'roses',
    title: 'roses',
    run: undefined,
    prompt: undefined,
    agent: agentOf(AGENT),
    instanceId: 'gardener-1',
    fence: 7,
    attempt: 1,
    notes: [],
    coordinator: 'gardener-1',
    model: undefined,
    maxTurns: undefined,
    budget: { spent: NO_USAGE },
    swarmBudget: {},
    checkpoint: new MemoryCheckpoint(),
    swarm: emptySwarm(),
    environment: { PATH },
    cwd: '/',
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    ...changed,
  };
}
