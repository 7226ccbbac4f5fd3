/** The output of `status`: the runs, what needs the user, and the next command. */

import { plain } from '#base/shell/plain-text.ts';
import type { Agenda } from '#runs/read/agenda.ts';
import { type EndingOptions, endingLines, runNeed, taskNeed } from './ending.ts';
import { runTable } from './runs.ts';

interface AgendaOptions extends EndingOptions {
  /** Wall clock in ms. */
  readonly now: number;
  /** The default task file exists, and has not been run. */
  readonly hasNewPlan: boolean;
  /** Lines on the swarm and its merge queues, which follow the runs. */
  readonly swarm?: readonly string[];
}

export function agendaLines({ delay, runs, waiting }: Agenda, options: AgendaOptions): readonly string[] {
  const { command, hasNewPlan, swarm = [] } = options;
  const decisions = waiting.map((task) => {
    const run = runs.find(({ id }) => id === task.runId);
    const criteria = (task.role === 'tester' && run?.goal?.criteria) || [];
    const open = criteria.filter(({ status }) => status !== 'met');
    return taskNeed(task, { command, run, details: open.map((one) => plain(`${one.status} ${one.id}: ${one.text}`)) });
  });
  // Following again resumes them.
  const repairs = runs.flatMap(({ follow }) => (follow?.state === 'stopped' ? follow.repairRuns : []));
  const others = runs
    .filter(({ id }) => !repairs.includes(id))
    .flatMap((run) => runNeed(run, { command, hasDecisions: waiting.some(({ runId }) => runId === run.id) }));
  const running = runs.find(({ state }) => state === 'running');
  const start = hasNewPlan ? 'run' : 'plan "GOAL"';
  const otherwise = `${command} ${running === undefined ? start : `runs watch ${running.id}`}`;
  const delayed = delay === undefined ? [] : [`run ${runs[0]?.id} was ${plain(delay)}`];
  const happened = () => [...(runs.length === 0 ? ['no runs'] : runTable(runs, options)), ...delayed, ...swarm];
  return endingLines({ happened, needs: [...decisions, ...others], otherwise }, options);
}
