import type { TaskRecord } from '#domain/task/task.ts';
import type { AttemptHost } from '../port.ts';
import type { AttemptOptions, InstanceServices } from './attempt-options.ts';
import type { LocalLease } from './local-lease.ts';

/** The context of one attempt: its worker, task and lease, which stay the same from its start to its end. */
export interface AttemptContext {
  readonly options: AttemptOptions & InstanceServices;
  readonly host: AttemptHost;
  readonly lease: LocalLease;
  readonly record: TaskRecord;
}
