/** The output of `status`: the runs, what needs the user, and the next command. */

import { plain } from '#base/shell/plain-text.ts';
import { isOpenFinding } from '#domain/findings/finding.ts';
import { isPassing } from '#domain/goal/goal.ts';
import { awaitsLanding, type RunJson } from '#domain/run/run.ts';
import { bareId } from '#domain/task/task-id.ts';
import { type Agenda, reportedRun } from '#runs/inspect/agenda.ts';
import { incidentsOf } from '#runs/read/incidents.ts';
import { countKinds } from '#views/finding-text.ts';
import { incidentFacts } from '#views/incidents.ts';
import { withItemNames } from '#views/item-names.ts';
import { type EndingOptions, endingLines, itemsNeed, runNeed, taskNeed } from './ending.ts';
import { runTable } from './runs.ts';
import { wrapLines } from './wrap.ts';

interface AgendaOptions extends EndingOptions {
  /** Wall clock in ms. */
  readonly now: number;
  /** The default task file exists, and has not been run. */
  readonly hasNewPlan: boolean;
  /** The agents of this machine are down, in a swarm of several machines. */
  readonly isMachineDown?: boolean;
  /** Lines on the swarm and its merge queues, which follow the runs. */
  readonly swarm?: readonly string[];
}

export function agendaLines(agenda: Agenda, options: AgendaOptions): readonly string[] {
  const { delay, isIncomplete, runs, waiting } = agenda;
  const { command, hasNewPlan, isMachineDown, swarm = [] } = options;
  const decisions = waiting.map((task) => {
    const run = runs.find(({ id }) => id === task.runId);
    const criteria = (task.role === 'tester' && run?.goal?.criteria) || [];
    const open = criteria.filter((one) => !isPassing(one));
    const items =
      run?.goal?.items?.filter((one) => one.state === 'pending' && one.tasks.includes(bareId(task.id))) ?? [];
    const details = [
      ...open.map((one) => `${one.status} ${one.id}: ${one.text}`),
      ...items.map((one) => `holds up ${one.id}: ${one.title}`),
    ];
    return taskNeed(task, {
      command,
      run,
      details: details.map((text) => plain(withItemNames(text, run?.goal?.items))),
    });
  });
  // Following again resumes them.
  const repairs = runs.flatMap(({ follow }) => (follow?.state === 'stopped' ? follow.repairRuns : []));
  // `up` lands what a stand-in has finished, or shows why it cannot.
  const waitsForUp = (run: RunJson): boolean =>
    isMachineDown === true && run.sharing?.standsInFor !== undefined && awaitsLanding(run);
  const others = runs
    .filter((run) => !repairs.includes(run.id) && !waitsForUp(run))
    .flatMap((run) => runNeed(run, { command, hasDecisions: waiting.some(({ runId }) => runId === run.id) }));
  const items = runs.flatMap((run) => itemsNeed(run, command));
  const running = runs.find(({ state }) => state === 'running');
  const start = hasNewPlan ? 'run' : 'plan "GOAL"';
  const usual = running === undefined ? start : `runs watch ${running.id}`;
  const otherwise = `${command} ${isMachineDown ? 'up' : usual}`;
  const delayed = delay === undefined ? [] : [`run ${runs[0]?.id} was ${plain(delay)}`];
  const none = isIncomplete ? [] : ['no runs'];
  const happened = () => [
    ...(runs.length === 0 ? none : runTable(runs, options)),
    ...(isIncomplete ? ['shared runs are not shown until the agents of this machine are up'] : []),
    ...incidentLines(runs),
    ...delayed,
    ...swarm,
  ];
  const report = () => wrapLines(findingLines(agenda, command), options.columns);
  return endingLines({ happened, needs: [...decisions, ...others, ...items], report, otherwise }, options);
}

/** The counts of the open findings, after an empty line. Empty if there are none. */
function findingLines({ findings = [], runs }: Agenda, command: string): readonly string[] {
  const id = reportedRun(runs)?.id;
  const suspected = findings.filter(({ state }) => state.is === 'suspected').length;
  const counts = countKinds(findings.filter(isOpenFinding)) + (suspected === 0 ? '' : ` (${suspected} not reproduced)`);
  return counts === '' ? [] : ['', `open in run ${id}: ${counts}; see "${command} runs show ${id}"`];
}

/** The incidents of the newest run that is not a repair, together with those of its repairs. */
function incidentLines(runs: Agenda['runs']): readonly string[] {
  const newest = reportedRun(runs);
  const incidents = runs
    .filter((run) => run === newest || newest?.follow?.repairRuns.includes(run.id))
    .flatMap(incidentsOf);
  return incidentFacts(incidents).map(([heading, text]) => plain(`${heading} in run ${newest?.id}: ${text}`));
}
