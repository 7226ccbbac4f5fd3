import type { QueueFence } from '#domain/commands/queue-command.ts';
import type { ApplyResult } from '#domain/machine/machine.ts';
import { leaseOf, type TaskJson } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { noticeOfRun } from '#swarm/client/run-view.ts';
import { unpackNotice } from '#swarm/client/wire.ts';
import type { Notice } from '#swarm/port.ts';
import { Watchers } from '#swarm/server/service.ts';
import { RunLog } from './run-log.ts';

type Fields = Readonly<Record<string, unknown>>;

const BASE = 'b'.repeat(40);
const COMMIT = 'c'.repeat(40);
export const FAILURE = '"npm test" failed: exit code 1';

/** The run `plan` with a merge queue, and the notices that a client of that run receives. Task ids are bare. */
export class ShownQueue extends RunLog {
  readonly #notices: Notice[] = [];
  readonly #watchers = new Watchers(this.machine);
  readonly #held: QueueFence;

  /** One instance, `coder`, with room for one task. It holds the queue. */
  constructor(...ids: readonly string[]) {
    super();
    this.start('plan', { plan: { settings: '{}', base: BASE } });
    this.register('coder', { capacity: 1, runKey: 'key-plan', capabilities: ['worktree-work'] });
    const worktree = { run: 'plan', base: BASE, verify: 'npm test' };
    this.submit(...ids.map((id) => ({ id: `plan/${id}`, run: 'work', worktree })));
    this.ok({ kind: 'start-queue', queue: 'plan', head: BASE });
    const { fence, queue } = this.ok({ kind: 'take-queue', queue: 'plan', holder: 'coder' });
    this.#held = { fence, queue };
    const push = (bytes: Uint8Array): void => {
      const notice = unpackNotice(bytes);
      const seen = notice.ok && notice.value.type === 'applied' ? noticeOfRun('plan', notice.value) : undefined;
      if (seen !== undefined) this.#notices.push(seen);
    };
    this.#watchers.add({ push } as never, {} as never);
  }

  override append(data: Uint8Array): ApplyResult {
    const applied = super.append(data);
    // The constructor of the base class appends too.
    if (#watchers in this) this.#watchers.onApplied(this.index, applied.events);
    return applied;
  }

  /** Those since the previous call. */
  takeNotices(): readonly Notice[] {
    return this.#notices.splice(0);
  }

  json(id: string): TaskJson {
    return { ...toJson(this.task(`plan/${id}`)), id };
  }

  leaseOn(id: string): { readonly taskId: string; readonly fence: number } {
    return { taskId: `plan/${id}`, fence: leaseOf(this.task(`plan/${id}`))?.fence ?? 0 };
  }

  /** Starts a task on `coder`. */
  work(id: string): void {
    this.claim(`plan/${id}`, 'coder');
    this.ok({ kind: 'report-phase', ...this.leaseOn(id), phase: 'working' });
  }

  /** Starts each task, and submits its commit. */
  enqueue(...ids: readonly string[]): void {
    for (const id of ids) {
      this.work(id);
      const work = { branch: `raft/plan/task/${id}`, commit: COMMIT, merged: false, verified: false };
      const requested = { commit: COMMIT, start: BASE };
      this.ok({ kind: 'enqueue', ...this.leaseOn(id), output: `${id} is done`, work, requested, commentsUpTo: 0 });
    }
  }

  report(fields: Fields): void {
    this.ok({ kind: 'report-queue', ...this.#held, ...fields });
  }

  verify(...ids: readonly string[]): void {
    this.report({ verifying: ids.map((id) => `plan/${id}`) });
  }

  failBase(failure = FAILURE): void {
    this.report({ base: { commit: BASE, failure } });
  }

  reject(id: string, more: Fields = {}): void {
    const rejection = { code: 'VERIFY_FAILED', reason: FAILURE, output: '', head: BASE, ...more };
    this.ok({ kind: 'reject-merge', ...this.#held, ...this.#request(id), rejection });
  }

  merge(ids: readonly string[], more: Fields = {}): void {
    const tasks = ids.map((id) => ({ ...this.#request(id), commit: COMMIT }));
    const decision = { from: BASE, to: COMMIT, tasks, rewritten: [], verified: true, ...more };
    this.ok({ kind: 'decide-merge', ...this.#held, ...decision });
    this.ok({ kind: 'record-merge', ...this.#held, head: COMMIT });
  }

  /** Ends the attempt, and leaves its work in the queue. */
  leave(id: string): void {
    this.ok({ kind: 'release', ...this.leaseOn(id), reason: 'the instance stopped' });
  }

  /** Parks a task because the base fails. */
  standBy(id: string): void {
    this.enqueue(id);
    this.reject(id, { code: 'BASE_FAILING', isBaseRed: true });
    const { work } = this.task(`plan/${id}`).merge?.result ?? {};
    this.ok({ kind: 'fail', ...this.leaseOn(id), reason: FAILURE, next: 'park', code: 'BASE_FAILING', work });
  }

  vacate(): void {
    this.ok({ kind: 'release-queue', ...this.#held });
  }

  #request(id: string) {
    return { taskId: `plan/${id}`, index: this.task(`plan/${id}`).merge?.index };
  }
}
