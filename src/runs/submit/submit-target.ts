import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { RunContext } from '../record/context.ts';

export type SubmitContext = Pick<RunContext, 'cwd' | 'environment' | 'identity' | 'project'>;

export interface SubmitTarget {
  /** A client that sees only the tasks of the run, under their bare ids. */
  readonly client: TaskClient;
  readonly folder: SwarmFolder;
  /** The run that receives the tasks; undefined for the default run. */
  readonly run: RunJson | undefined;
}

/** Describes a run as the target of a submission. `client` is the one that `Run.connect` provides. */
export function targetOf(
  { folder, record }: { readonly folder: SwarmFolder; readonly record: RunJson | undefined },
  client: TaskClient,
): SubmitTarget {
  return { client: record === undefined ? withoutRuns(client) : client, folder, run: record };
}

/** A client whose task list has only the default run. */
export function withoutRuns(client: TaskClient): TaskClient {
  return {
    execute: (command, options) => client.execute(command, options),
    async query(query, options) {
      const answer = await client.query(query, options);
      if (query.kind !== 'tasks' || query.runId !== undefined) return answer;
      return (answer as readonly TaskJson[]).filter(({ runId = null }) => runId === null) as unknown as typeof answer;
    },
  };
}
