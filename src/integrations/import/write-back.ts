import { closeSync, readFileSync, writeSync } from 'node:fs';
import * as z from 'zod';
import { packageVersion } from '../../cli/own-package.ts';
import { OPERATOR } from '../../cli/reach.ts';
import { messageOf, orElse, SwarmError } from '../../protocol/errors.ts';
import { MAX_LINE_CHARS } from '../../protocol/limits.ts';
import { openSync } from '../../shell/files.ts';
import { expectRunning, SwarmClient } from '../../swarm/client/client.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import type { Notice } from '../../swarm/port.ts';
import { isSettled, type TaskJson } from '../../tasks/task.ts';
import { clip } from '../../tasks/text.ts';
import { readKeyed } from './checklist-items.ts';
import { ask, findRepository, type Repository, refusalOf } from './github.ts';
import { decode, keyIn } from './source.ts';
import type { Tool } from './tool.ts';

/** Marks the item of a completed task as done. The words say what was done; undefined: it was marked before. */
export type WriteBack = (key: string, task: TaskJson) => Promise<string | undefined>;

export interface FollowOptions {
  readonly folder: SwarmFolder;
  readonly timeoutMs: number;
  readonly origin: string;
  /** Keys of the items that are open at their source. */
  readonly open: ReadonlySet<string>;
  readonly writeBack: WriteBack;
  /** Ends the wait early. */
  readonly interrupted: Promise<void>;
  onWritten(words: string): void;
}

export interface Followed {
  readonly isInterrupted: boolean;
  /** Ids of tasks whose items were marked. */
  readonly written: readonly string[];
  readonly unwritten: readonly { readonly id: string; readonly why: string }[];
  /** Tasks that did not complete: failed, cancelled, or waiting for a person. */
  readonly unfinished: readonly TaskJson[];
}

const LOOK_MS = 5_000;

/** Follows the tasks of a source until none can go on by itself, and marks the items of those that complete. */
export async function followAndWrite(options: FollowOptions): Promise<Followed> {
  const { folder, interrupted, origin, timeoutMs } = options;
  const tasks = new FollowedTasks(({ source }) => options.open.has(keyIn(origin, source) ?? ''));
  const identity = { folder, name: OPERATOR, version: packageVersion(), timeoutMs };
  const client = new SwarmClient({
    ...identity,
    onNotice: (notice) => tasks.take(notice),
    onRelinked: () => tasks.onMissed(),
  });
  let isInterrupted = false;
  void interrupted.then(() => {
    isInterrupted = true;
    tasks.wake();
  });
  const written: string[] = [];
  const failures = new Map<string, string>();
  const write = async (task: TaskJson): Promise<void> => {
    try {
      const words = await options.writeBack(keyIn(origin, task.source) ?? '', task);
      failures.delete(task.id);
      if (words === undefined) return;
      written.push(task.id);
      options.onWritten(words);
    } catch (error) {
      failures.set(task.id, messageOf(error));
    }
  };
  let lost: unknown;
  const look = setInterval(() => {
    expectRunning(identity).catch((error: unknown) => {
      lost = error;
      tasks.wake();
    });
  }, LOOK_MS);
  try {
    await client.watch(timeoutMs);
    for (;;) {
      const changed = tasks.nextChange();
      await tasks.catchUp(client);
      for (const task of tasks.takeCompleted()) await write(task);
      if (isInterrupted || lost !== undefined || tasks.areSettled) break;
      await changed;
    }
    for (const task of tasks.all.filter(({ id }) => failures.has(id))) await write(task);
  } finally {
    clearInterval(look);
    await client.close();
  }
  if (lost !== undefined && !tasks.areSettled) throw lost;
  return {
    isInterrupted,
    written,
    unwritten: [...failures].map(([id, why]) => ({ id, why })),
    unfinished: tasks.all.filter(({ state }) => state !== 'completed'),
  };
}

/** The latest known state of some tasks. */
class FollowedTasks {
  readonly #isOurs: (task: TaskJson) => boolean;
  readonly #latest = new Map<string, TaskJson>();
  readonly #taken = new Set<string>();
  /** What came while the list was asked for: it is newer than the list. */
  #heard: TaskJson[] = [];
  #hasMissed = true;
  #wake: () => void = () => undefined;

  constructor(isOurs: (task: TaskJson) => boolean) {
    this.#isOurs = isOurs;
  }

  get all(): readonly TaskJson[] {
    return [...this.#latest.values()];
  }

  get areSettled(): boolean {
    return this.all.every(({ state }) => isSettled(state));
  }

  wake(): void {
    this.#wake();
  }

  nextChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  take(notice: Notice): void {
    if (notice.type !== 'applied') return;
    this.#heard.push(...notice.tasks);
    if (this.#note(notice.tasks)) this.#wake();
  }

  onMissed(): void {
    this.#hasMissed = true;
    this.#wake();
  }

  async catchUp(client: SwarmClient): Promise<void> {
    if (!this.#hasMissed) return;
    this.#hasMissed = false;
    this.#heard = [];
    this.#note([...(await client.query({ kind: 'tasks' })), ...this.#heard]);
  }

  /** Each completed task once. */
  takeCompleted(): readonly TaskJson[] {
    const fresh = this.all.filter(({ id, state }) => state === 'completed' && !this.#taken.has(id));
    for (const { id } of fresh) this.#taken.add(id);
    return fresh;
  }

  #note(tasks: readonly TaskJson[]): boolean {
    const ours = tasks.filter(this.#isOurs);
    for (const task of ours) this.#latest.set(task.id, task);
    return ours.length > 0;
  }
}

// How an item is marked as done: once, also after a crash, and never against what a person has done meanwhile.

/** An editor that saves by replacing the file can take a tick away with it. */
const MAX_TICKS = 5;

/** Ticks boxes in a Markdown file. One byte changes, in place: whatever else is written to the file meanwhile stays. */
export function ticker(path: string): WriteBack {
  return async (key, { id, title }) => {
    for (let ticks = 0; ; ticks += 1) {
      if (!tick(path, key, title)) return ticks === 0 ? undefined : `${id} is completed, and ticked in ${path}`;
      if (ticks === MAX_TICKS) throw new SwarmError('BAD_INPUT', `another program keeps writing to ${path}`);
    }
  };
}

/** Returns false when the item was ticked already. */
function tick(path: string, key: string, title: string): boolean {
  const file = openSync(path, 'r+');
  try {
    const { byteAt, text } = decode(path, readFileSync(file));
    const { boxes, problems } = readKeyed(text);
    const [problem] = problems;
    if (problem !== undefined) throw new SwarmError('BAD_INPUT', `${path} cannot be read now: ${problem.message}`);
    const box = boxes.get(key);
    if (box === undefined) throw new SwarmError('BAD_INPUT', `${key} is not in ${path} any more`);
    if (box.state !== 'open') return false;
    if (clip(box.text === '' ? key : box.text, MAX_LINE_CHARS) !== title) {
      throw new SwarmError(
        'BAD_INPUT',
        `${key} in ${path} says something else than its task did; tick it, or give it another id to have it done`,
      );
    }
    writeSync(file, 'x', byteAt(box.at));
    return true;
  } finally {
    closeSync(file);
  }
}

const stateSchema = z.object({
  state: z.string(),
  comments: z.object({ nodes: z.array(z.object({ body: z.string(), viewerDidAuthor: z.boolean() }).nullable()) }),
  timelineItems: z.object({ nodes: z.array(z.object({ createdAt: z.string() }).nullable()) }),
});

/** Comments on issues and closes them. */
export function issueCloser(gh: Tool, repo: string | undefined): WriteBack {
  let repository: Promise<Repository> | undefined;
  return async (key, { endedAt, id }) => {
    repository ??= findRepository(gh, repo);
    const { path } = await repository;
    const fields = `i: issue(number: ${Number(key)}) {
      state
      comments(last: 100) { nodes { body viewerDidAuthor } }
      timelineItems(last: 1, itemTypes: [REOPENED_EVENT]) { nodes { ... on ReopenedEvent { createdAt } } }
    }`;
    const { error, found } = await ask(gh, await repository, fields);
    if (found === undefined) throw error;
    const issue = stateSchema.parse(found.i);
    if (issue.state !== 'OPEN') return undefined;
    const reopenedAt = Date.parse(issue.timelineItems.nodes[0]?.createdAt ?? '');
    if (reopenedAt > (endedAt ?? 0)) {
      throw new SwarmError('BAD_INPUT', `${path}#${key} was opened again after its task had ended, and stays open`);
    }
    // Invisible on the page. It is there if an earlier run was ended between the comment and the closing.
    const mark = `<!-- raft-manager: ${id} -->`;
    const isTold = issue.comments.nodes.some((comment) => comment?.viewerDidAuthor && comment.body.includes(mark));
    const target = [`--repo=${path}`, key];
    const body = `Done as task \`${id}\` of raft-manager.\n\n${mark}`;
    if (!isTold) await run(gh, ['issue', 'comment', ...target, `--body=${body}`]);
    await run(gh, ['issue', 'close', ...target, '--reason=completed']);
    return `${id} is completed, and ${path}#${key} closed`;
  };
}

async function run(gh: Tool, args: readonly string[]): Promise<void> {
  const end = await gh(args);
  if (end.exitCode !== 0) throw refusalOf(end);
}

const beadSchema = z.object({ status: z.string(), updated_at: z.string().default('') });

/** Closes issues of beads with its own program. */
export function beadCloser(bd: Tool): WriteBack {
  return async (key, { endedAt, id }) => {
    const shown = await bd(['show', `--id=${key}`, '--json']);
    const byHand = `close it with "bd close ${key}"`;
    if (shown.exitCode === undefined) throw new SwarmError('BAD_INPUT', `bd is not installed here; ${byHand}`);
    const value: unknown = orElse(
      (): unknown => JSON.parse(shown.stdout),
      () => undefined,
    );
    // From release 2 on, or with BD_JSON_ENVELOPE=1, the answer is in `data`.
    const { data = value } = (value ?? {}) as { readonly data?: unknown };
    const bead = beadSchema.safeParse(Array.isArray(data) ? data[0] : data).data;
    if (shown.exitCode !== 0 || bead === undefined) {
      throw new SwarmError('BAD_INPUT', `bd does not show ${key}: ${firstLine(shown.stderr)}; ${byHand}`);
    }
    if (bead.status === 'closed') return undefined;
    if (Date.parse(bead.updated_at) > (endedAt ?? 0)) {
      throw new SwarmError(
        'BAD_INPUT',
        `${key} was changed after its task had ended, and stays open; ${byHand} if it is done`,
      );
    }
    const closed = await bd(['close', key, `--reason=task ${id} of raft-manager`]);
    if (closed.exitCode !== 0) throw new SwarmError('BAD_INPUT', `bd: ${firstLine(closed.stderr)}`);
    return `${id} is completed, and closed in beads`;
  };
}

function firstLine(text: string): string {
  return text.trim().split('\n')[0] ?? '';
}
