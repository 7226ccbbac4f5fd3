import type { TaskFence } from '#domain/commands/command.ts';
import type { QueueFence, Rejection } from '#domain/commands/queue-command.ts';
import type { RequestStatus } from '#domain/queue/queue-record.ts';
import type { QueueView } from '#domain/queue/queue-view.ts';
import { leaseOf, PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import type { Log } from './log.ts';
import { RunLog } from './run-log.ts';

type Fields = Readonly<Record<string, unknown>>;
type Body = Parameters<Log['apply']>[0];

export const commitId = (number: number): string => String(number).padStart(40, '0');
export const BASE = commitId(0);

/** A log with the run `r`, whose merge queue starts at `BASE` and is held. Task names are without the run. */
export class MergeLog extends RunLog {
  readonly host = this.start('r');
  holder: QueueFence;

  constructor(...names: readonly string[]) {
    super();
    this.ok({ kind: 'start-queue', queue: 'r', head: BASE });
    this.holder = this.take('holder');
    for (const name of names) this.add(name);
  }

  add(name: string, worktree: Fields = {}, more: Fields = {}): void {
    const spec = { run: 'r', base: BASE, verify: 'npm test', ...worktree };
    const present = Object.fromEntries(Object.entries(spec).filter(([, value]) => value !== undefined));
    this.submit({ id: `r/${name}`, prompt: 'work', worktree: present, ...more });
  }

  addWorker(instanceId: string, capacity: number): void {
    this.register(instanceId, { capacity, runKey: 'key-r', capabilities: [PROMPT_WORK, WORKTREE_WORK] });
  }

  /** Assigns what the coordinator would, and returns the task ids. */
  schedule(): readonly string[] {
    const { assigned } = this.ok({ kind: 'assign', assignments: this.machine.plan(this.at) });
    return assigned.map(({ taskId }) => taskId);
  }

  take(holder: string): QueueFence {
    const { fence, queue } = this.ok({ kind: 'take-queue', queue: 'r', holder });
    return { queue, fence };
  }

  get view(): QueueView {
    const view = this.machine.viewOfQueue('r');
    if (view === undefined) throw new Error('r has no queue');
    return view;
  }

  status(name: string): RequestStatus | undefined {
    return this.task(`r/${name}`).merge?.status;
  }

  /** The lease of the task, which is claimed if it has none. */
  held(name: string): TaskFence {
    const taskId = `r/${name}`;
    return { taskId, fence: leaseOf(this.task(taskId))?.fence ?? this.claim(taskId) };
  }

  /** An `enqueue` of a new commit. */
  request(name: string, more: Fields = {}): Body {
    const held = this.held(name);
    const commit = commitId(this.index);
    const work = { branch: name, commit, merged: false, verified: false };
    return { kind: 'enqueue', ...held, work, requested: { commit, start: BASE }, commentsUpTo: this.index, ...more };
  }

  enqueue(...names: readonly string[]): void {
    for (const name of names) this.ok(this.request(name));
  }

  /** A `decide-merge` of the current requests of these tasks, whose commits are all the new head. */
  decision(names: readonly string[], more: Fields = {}): Body {
    const to = commitId(1_000 + this.index);
    const tasks = names.map((name) => ({ ...this.#requestOf(name), commit: to }));
    return {
      kind: 'decide-merge',
      ...this.holder,
      from: this.view.head,
      to,
      tasks,
      rewritten: [],
      verified: true,
      ...more,
    };
  }

  record(more: Fields = {}): void {
    this.ok({ kind: 'record-merge', ...this.holder, head: this.view.head, ...more });
  }

  merge(...names: readonly string[]): void {
    this.ok(this.decision(names));
    this.record();
  }

  rejection(name: string, fields: Partial<Rejection> = {}): Body {
    const rejection = { code: 'VERIFY_FAILED', reason: 'tests fail', output: '', head: this.view.head, ...fields };
    return { kind: 'reject-merge', ...this.holder, ...this.#requestOf(name), rejection };
  }

  reject(name: string, fields: Partial<Rejection> = {}): void {
    this.ok(this.rejection(name, fields));
  }

  /** The attempt gives up on its rejected work. */
  park(name: string): void {
    const { rejection, result } = this.task(`r/${name}`).merge ?? {};
    const fields = { code: rejection?.code, work: result?.work, reason: 'needs review', next: 'park' };
    this.ok({ kind: 'fail', ...this.held(name), ...fields });
  }

  loseLease(name: string): void {
    const renewedAt = leaseOf(this.task(`r/${name}`))?.renewedAt;
    this.ok({ kind: 'expire', ...this.held(name), renewedAt });
  }

  #requestOf(name: string): Fields {
    return { taskId: `r/${name}`, index: this.task(`r/${name}`).merge?.index };
  }
}
