import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { saveRunCosts } from '#swarm/data-dir/run-costs.ts';
import { historyName, TranscriptFolder } from '#swarm/data-dir/transcript-folder.ts';
import { TranscriptWriter } from '#swarm/data-dir/transcript-writer.ts';

const TASKS = ['api', 'docs', 'tests'];
const PROMPT = 'Implement the change that the issue describes. '.repeat(10);
const OUTPUT = 'The change is implemented, and the tests pass. '.repeat(20);
const USAGE = { ...NO_USAGE, turns: 12, inputTokens: 40_000, outputTokens: 3_000, costMicros: 250_000 };
const CONCURRENCY = 8;

interface PastRuns {
  readonly count: number;
  /** The state directory. */
  readonly state: string;
}

/** Sends finished runs of three prompt tasks through the log of a running swarm, and writes their costs and transcripts. */
export async function addPastRuns(client: ClusterClient, { count, state }: PastRuns): Promise<void> {
  const [{ settings } = { settings: '{}' }] = await client.query({ kind: 'runs' });
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await addRun(client, { key: `20260101T000000Z-${++next}`, settings, state });
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}

async function addRun(
  client: ClusterClient,
  { key, settings, state }: { readonly key: string; readonly settings: string; readonly state: string },
): Promise<void> {
  const name = `past-${key.split('-')[1]}`;
  const { fence, runId } = await client.execute({ kind: 'start-run', key, name, taken: [], plan: { settings } });
  const tasks = TASKS.map((id): TaskSpec => {
    return {
      id: `${runId}/${id}`,
      title: id,
      prompt: PROMPT,
      requires: [],
      priority: 'medium',
      dependsOn: [],
      env: {},
    };
  });
  await client.execute({ kind: 'submit', key, tasks });
  for (const _ of TASKS) {
    const claimant = { id: name, capabilities: [] };
    const { fence: lease, taskId } = await client.execute({ kind: 'claim', requestId: randomUUID(), claimant, runId });
    writeTranscript(state, { key, taskId, fence: lease });
    await client.execute({ kind: 'complete', taskId, fence: lease, output: OUTPUT, hooks: [], usage: USAGE });
  }
  await client.execute({ kind: 'close-run', runId, fence });
  await client.execute({ kind: 'finish-run', runId, fence });
  const spending = TASKS.map((task) => ({ task, agent: name, model: null, at: Date.now(), usage: USAGE }));
  saveRunCosts(swarmFolder(join(state, 'runs', key)), spending);
}

function writeTranscript(
  state: string,
  { fence, key, taskId }: { readonly fence: number; readonly key: string; readonly taskId: string },
): void {
  const path = new TranscriptFolder(state).attemptFile(historyName({ key, id: taskId, submittedAt: 0 }), fence);
  const header = { task: taskId, attempt: 1, fence, agent: 'bench', executor: 'claude' };
  const writer = new TranscriptWriter(path, header, (error) => console.error(error));
  writer.add({ type: 'prompt', text: PROMPT });
  writer.add({ type: 'text', text: OUTPUT });
  writer.close();
}
