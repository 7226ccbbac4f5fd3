/** What will apply to a run, taken from the validated run and not from the flags. */

import { isPrompt } from '#consensus/tasks/task/task.ts';
import { usdText } from '#consensus/tasks/task/usage.ts';
import { isCustomExecutor } from '#definitions/agents/executor-name.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { loadRosterAgents } from '#swarm/data-dir/node-agents.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { confinesUnderAuto } from '#work/executors/port.ts';
import { sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { sandboxProblem } from '#work/sandbox/availability.ts';
import { type Setting, targetSetting } from '../view/plan.ts';

export async function runSettings(run: PlannedRun, environment: NodeJS.ProcessEnv): Promise<readonly Setting[]> {
  const { roster, worktrees } = run.settings;
  const executors = counted(roster.nodes.map((node) => executorOf(roster, node)));
  const { maxCostMicros, maxTokens } = roster;
  const limits = [
    ...(maxCostMicros === undefined ? [] : [usdText(maxCostMicros)]),
    ...(maxTokens === undefined ? [] : [`${maxTokens} tokens`]),
    ...(run.hardBudget ? ['hard'] : []),
  ];
  return [
    ['agents', [...executors].map(([name, count]) => `${count} x ${name}`).join(', ') + testerText(run)],
    ['review', reviewText(run)],
    ['sandbox', await sandboxText(run, environment)],
    ['budget', limits.join(', ') || 'none; --budget-usd sets one'],
    targetSetting({ ...run, pr: worktrees?.pullRequest !== undefined }, worktrees?.pullRequest),
    ...(run.goal?.unfinished
      ? [['backlog', 'finished items land without the others (unfinished: skip)'] as const]
      : []),
    ...(run.settings.follow ? [['follow', followText(run)] as const] : []),
  ];
}

function followText({ settings: { followBots = [] } }: PlannedRun): string {
  const authors = ['writers', ...followBots].join(', ');
  return `agents repair it and reply in your name until it is merged, to feedback of ${authors}`;
}

function testerText({ goal }: PlannedRun): string {
  if (!goal?.criteria.length) return '';
  return goal.tester ? '; at the end, a tester checks the criteria' : '; no tester checks the criteria';
}

function reviewText({ tasks }: PlannedRun): string {
  const duties = tasks
    .flatMap(({ worktree }) => worktree?.review ?? [])
    .map(({ when }) => (when === 'findings' ? 'judges the holds of' : 'approves'));
  const shareText = (count: number) => (count === tasks.length ? 'each task' : `${count} of ${tasks.length} tasks`);
  const shares = [...counted(duties)].map(([duty, count]) => `${duty} ${shareText(count)}`);
  const passes = tasks.filter((task) => isPrompt(task) && task.worktree?.secondPass).length;
  const steps = [
    ...(passes === 0 ? [] : [`a second pass runs and repairs ${shareText(passes)}`]),
    ...(shares.length === 0 ? [] : [`a reviewer agent ${shares.join(', and ')}`]),
  ];
  return steps.join('; ') || 'none';
}

async function sandboxText({ settings, tasks }: PlannedRun, environment: NodeJS.ProcessEnv): Promise<string> {
  const agents = (await loadRosterAgents(settings.roster)).map(({ own }) => own);
  const modes = new Set(tasks.flatMap((task) => agents.map((agent) => sandboxModeOf(task, agent))));
  const hosts = new Set(tasks.flatMap(({ sandboxHosts = [] }) => sandboxHosts));
  const executors = settings.roster.nodes.map((node) => executorOf(settings.roster, node));
  const mayConfine = modes.has('strict') || executors.some(confinesUnderAuto);
  const problem = modes.has('auto') && mayConfine ? await sandboxProblem(environment) : undefined;
  const custom = new Set(executors.filter(isCustomExecutor).map((name) => `"${name.split(':')[0]}:"`));
  return [
    [...modes].join(', '),
    ...(custom.size > 0 && modes.has('auto') ? [`only strict confines ${[...custom].join(' and ')} agents`] : []),
    ...(hosts.size === 0 ? [] : [`additional hosts: ${[...hosts].join(', ')}`]),
    ...(problem === undefined ? [] : [`not available: ${problem}`]),
  ].join('; ');
}

function counted(names: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}
