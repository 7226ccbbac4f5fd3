/** The part of a run's host that has the rows of the closing message written, once for each last verdict. */

import { ifCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { isCheck } from '#domain/goal/round.ts';
import { canProgress } from '#domain/run/completion.ts';
import { hasBudgetLeft } from '#domain/run/run.ts';
import { bareId } from '#domain/task/task-id.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { hasFewFindings, listRemarks } from '#views/closing/remarks.ts';
import { deriveReport } from '#views/report-facts.ts';
import type { RunStore } from '../read/run-store.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';
import type { Workplace } from './port.ts';

interface DigestAccess extends Pick<Workplace, 'askWriter'> {
  readonly client: TaskClient;
  readonly store: RunStore;
  readonly signal: AbortSignal;
  warn(text: string): void;
}

/** Asks for the rows and records them, if the run is a backlog with many findings, and about to stop. A failed call is not repeated. */
export async function writeDueDigest({ askWriter, client, signal, store, warn }: DigestAccess): Promise<void> {
  const [run, tasks] = [await store.run(), await store.tasks()];
  const { goal } = run;
  const testers = tasks.filter(isCheck);
  const last = testers.find(({ id }) => bareId(id) === goal?.check?.task);
  const verdict = Math.max(...testers.map(({ fence }) => fence ?? 0));
  if (goal?.items === undefined || last === undefined || canProgress(tasks) || !hasBudgetLeft(run)) return;
  const { facts } = deriveReport(goal, tasks);
  const remarks = listRemarks(facts);
  if (hasFewFindings(facts) || testers.some((one) => one.digest?.verdict === verdict)) return;
  const tester = await store.spec(last.id);
  if (tester === null || signal.aborted) return;
  const { askForRows } = await import('./digest-question.ts');
  const { question, read } = askForRows(remarks, goal.items);
  const { answer, failure, usage } = await askWriter({ question, run, signal, task: tester }).catch(
    (error: unknown) => {
      if (!signal.aborted && !(error instanceof SwarmError)) throw error;
      return { answer: undefined, failure: messageOf(error), usage: undefined };
    },
  );
  // An interrupted call is repeated by the next host.
  const digest = { verdict: signal.aborted && answer === undefined ? 0 : verdict, rows: read(answer) };
  const isRejected = answer !== undefined && digest.rows.length === 0 && remarks.some(({ isMinor }) => !isMinor);
  const problem = isRejected ? 'its answer has no valid row' : failure;
  if (problem !== undefined && !signal.aborted)
    warn(`the agent that shortens the closing message has failed, so the findings are listed one by one: ${problem}`);
  await client
    .execute({ kind: 'record-digest', taskId: last.id, digest, ...present({ usage }) }, LONG_TIMEOUT)
    .catch(ifCode('UNKNOWN_TASK'));
}
