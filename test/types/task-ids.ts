/** Compiled by `npm run check`, and never run. The compiler reports each `@ts-expect-error` whose line it accepts. */
import type { NodeId, TaskId } from '#base/values/ids.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { FoundTask } from '#runs/project/project.ts';
import type { Run } from '#runs/project/run.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { taskBranch } from '#work/git/place.ts';

declare const machine: TaskMachine;
declare const record: TaskRecord;
declare const found: FoundTask;
declare const run: Run;
declare const client: TaskClient;
declare const node: NodeId;

machine.tasks.get(run.fullId(found.id));
// @ts-expect-error the state machine knows tasks by their full ids
machine.tasks.get(found.id);

taskBranch('run', bareId(record.id));
// @ts-expect-error a branch is named after the bare id
taskBranch('run', record.id);

for (const { id } of await run.tasks()) {
  taskBranch('run', id);
  // @ts-expect-error a run shows bare ids
  machine.tasks.get(id);
  // @ts-expect-error a bare id differs from the full id of the same task
  void (id === record.id);
}

// The type of a client does not say whether it sees one run or the whole swarm.
for (const { id } of await client.query({ kind: 'tasks' })) {
  // @ts-expect-error the id may be bare
  machine.tasks.get(id);
  // @ts-expect-error the id may be full
  taskBranch('run', id);
}

// @ts-expect-error the id of a node is no id of a task
node satisfies TaskId;
