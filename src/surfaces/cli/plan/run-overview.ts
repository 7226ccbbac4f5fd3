/** What will apply to a run, taken from the validated run and not from the flags. */

import type { SandboxMode } from '#consensus/tasks/task/sandbox.ts';
import { isPrompt } from '#consensus/tasks/task/task.ts';
import { usdText } from '#consensus/tasks/task/usage.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { loadRosterAgents } from '#swarm/data-dir/node-agents.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { confinesUnderAuto } from '#work/executors/port.ts';
import { sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { sandboxProblem } from '#work/sandbox/availability.ts';
import { type Setting, targetSetting } from '../view/plan.ts';

const SANDBOX_EFFECTS: Readonly<Record<SandboxMode, string>> = {
  auto: "agents' commands cannot write to your files or read your credentials",
  strict: 'agents, setup and verify cannot write to your files or read your credentials',
  off: "none, so agents' commands run with your rights",
};

export async function runSettings(run: PlannedRun, environment: NodeJS.ProcessEnv): Promise<readonly Setting[]> {
  const { roster, worktrees } = run.settings;
  const executors = counted(roster.nodes.map((node) => executorOf(roster, node)));
  const { maxCostMicros, maxTokens } = roster;
  const limits = [
    ...(maxCostMicros === undefined ? [] : [usdText(maxCostMicros)]),
    ...(maxTokens === undefined ? [] : [`${maxTokens} tokens`]),
    ...(roster.hardBudget ? ['hard'] : []),
  ];
  return [
    ['agents', [...executors].map(([name, count]) => `${count} x ${name}`).join(', ') + testerText(run)],
    ['review', reviewText(run)],
    ['sandbox', await sandboxText(run, environment)],
    ['budget', limits.join(', ') || 'none; --budget-usd sets one'],
    targetSetting({ ...run, pr: worktrees?.pullRequest !== undefined }, { ...worktrees?.pullRequest, ...worktrees }),
    ...(run.goal?.unfinished ? [['backlog', 'finished issues land, even if others fail or need you'] as const] : []),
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
    .map(({ when }) => (when === 'findings' ? 'judges doubtful changes, such as weakened tests, in' : 'approves'));
  const shareText = (count: number) => (count === tasks.length ? 'each task' : `${count} of ${tasks.length} tasks`);
  const shares = [...counted(duties)].map(([duty, count]) => `${duty} ${shareText(count)}`);
  const passes = tasks.filter((task) => isPrompt(task) && task.worktree?.secondPass).length;
  const steps = [
    ...(passes === 0 ? [] : [`a second agent tries and repairs ${shareText(passes)}`]),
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
  const unconfined = new Set(
    executors.flatMap((name) => (confinesUnderAuto(name) ? [] : `"${name.replace(/:.*/s, ':')}"`)),
  );
  return [
    ...[...modes].flatMap((mode) =>
      mode === 'auto' && (!mayConfine || problem !== undefined) ? [] : `${SANDBOX_EFFECTS[mode]} (${mode})`,
    ),
    ...(modes.has('auto') && unconfined.size > 0
      ? [`none for ${[...unconfined].join(' and ')} agents; --sandbox strict confines them`]
      : []),
    ...(hosts.size === 0 ? [] : [`additional hosts: ${[...hosts].join(', ')}`]),
    ...(problem === undefined ? [] : [`not available: ${problem}`]),
  ].join('; ');
}

function counted(names: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}
