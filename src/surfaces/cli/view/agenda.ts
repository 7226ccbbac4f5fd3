/** The start of `status`: the runs, what needs the user, and the next command. */

import { plain } from '#base/shell/plain-text.ts';
import { clip } from '#base/values/text.ts';
import { isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import { awaitsLanding, type RunJson } from '#consensus/tasks/run/run.ts';
import type { Agenda } from '#runs/read/agenda.ts';
import { followNeedsUser, followSummary } from '#views/follow.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { interruptionLine, resumeArguments } from '#views/interruption.ts';
import { checkHints } from './goal.ts';
import { type RunViewOptions, runTable } from './runs.ts';
import { section } from './task-record.ts';

const MAX_TASKS = 10;
const MAX_REASON_CHARS = 200;

/** Something that waits for the user, and the arguments of the command that deals with it. */
interface Need {
  readonly text: string;
  readonly next: string;
}

/** `hasNewPlan`: the default task file exists, and has not been run. */
export function agendaLines(
  { runs, waiting }: Agenda,
  { command, hasNewPlan, ...options }: RunViewOptions & { readonly hasNewPlan: boolean },
): readonly string[] {
  const decisions = waiting.slice(0, MAX_TASKS).flatMap((task) => {
    const { id, reason, role, runId, state } = task;
    const { criteria = [] } = runs.find((run) => run.id === runId && role === 'tester')?.goal ?? {};
    const open = criteria.filter(({ status }) => status !== 'met').map((one) => `${one.status} ${one.id}: ${one.text}`);
    const details = [...open.map((text) => clip(plain(text), MAX_REASON_CHARS)), ...checkHints(task, command)];
    return [`${id} (${state}): ${clip(plain(reason), MAX_REASON_CHARS)}`, ...details.map((line) => `  ${line}`)];
  });
  if (waiting.length > MAX_TASKS) decisions.push(`… and ${waiting.length - MAX_TASKS} more`);
  // Following again resumes them.
  const repairs = runs.flatMap(({ follow }) => (follow?.state === 'stopped' ? follow.repairRuns : []));
  const needs = [
    ...decisions.map((text) => ({ text, next: 'review' })),
    ...runs.flatMap((run) => (repairs.includes(run.id) ? [] : (needOf(run, command) ?? []))),
  ];
  const running = runs.find(({ state }) => state === 'running');
  const start = hasNewPlan ? 'run' : 'plan "GOAL"';
  const next = needs[0]?.next ?? (running === undefined ? start : `runs watch ${running.id}`);
  const texts = needs.map(({ text }) => plain(text));
  return [
    ...(runs.length === 0 ? ['no runs'] : runTable(runs, options)),
    ...section('needs you', texts),
    '',
    `next: ${command} ${next}`,
  ];
}

function needOf(run: RunJson, command: string): Need | undefined {
  const { follow, goal, id, paused, result, state } = run;
  if (state === 'interrupted') return { text: interruptionLine(run, command), next: resumeArguments(run) };
  if (state === 'running' && paused !== null) {
    return { text: `run ${id} is paused: ${paused}`, next: `swarm resume --run ${id}` };
  }
  if (follow !== undefined && (follow.state === 'stopped' || followNeedsUser(follow))) {
    const text = `the pull request of run ${id}: ${followSummary(follow)}`;
    return { text, next: `runs ${follow.state === 'stopped' ? 'follow' : 'show'} ${id}` };
  }
  if (!awaitsLanding(run)) return undefined;
  if (isGoalOpen(goal)) return { text: `run ${id} did not land: ${goalHeadline(goal)}`, next: `runs show ${id}` };
  const outcome = result?.error == null ? 'is ready to land' : `did not land: ${clip(result.error, MAX_REASON_CHARS)}`;
  return { text: `run ${id} ${outcome}`, next: `land ${id}` };
}
