/** What will apply to a run, taken from the validated run and not from the flags. */

import type { TaskSpec } from '#domain/commands/command.ts';
import { SANDBOX_MODES, type SandboxMode } from '#domain/task/sandbox.ts';
import { isPrompt } from '#domain/task/task.ts';
import { usdText } from '#domain/task/usage.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { loadWorkers } from '#swarm/data-dir/node-agents.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import { confinesUnderAuto } from '#work/executors/port.ts';
import { sandboxModeOf } from '#work/executors/trust/sandbox-trust.ts';
import { sandboxProblem } from '#work/sandbox/availability.ts';
import { hasFileSandbox } from '#work/sandbox/file-sandbox.ts';
import { needsFileSandbox } from '#work/sandbox/unconfined-steps.ts';
import { type Setting, targetSetting } from '../view/plan.ts';

/** What holds for the processes in each mode. */
const SANDBOX_EFFECTS: Readonly<Record<SandboxMode, string>> = {
  strict:
    'can write only to their worktree and caches, reach only registries and the model, and read no known credentials (strict)',
  auto: 'cannot write to your checkout or home directory, except to caches, or read known credentials (auto)',
  off: 'will run with your rights',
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

/** Says which processes are confined on this machine, what that prevents, and which are not. */
async function sandboxText({ settings, tasks }: PlannedRun, environment: NodeJS.ProcessEnv): Promise<string> {
  const workers = await loadWorkers(settings.roster);
  const agents = tasks.filter(isPrompt).flatMap((task) =>
    workers.map(({ executor, inWorktree, own }) => ({
      executor,
      mode: sandboxModeOf(task, task.worktree ? inWorktree : own),
    })),
  );
  const asksForAuto = agents.some(({ executor, mode }) => mode === 'auto' && confinesUnderAuto(executor));
  const underAuto = hasFileSandbox(environment) ? 'auto' : 'off';
  const lacksFiles = underAuto === 'off' && tasks.some(needsFileSandbox);
  const problem = asksForAuto || lacksFiles ? await sandboxProblem(environment) : undefined;
  const processes = [
    ...tasks.flatMap((task) => commandsOf(task, underAuto)),
    ...agents.flatMap(({ executor, mode }): readonly Processes[] => {
      if (mode !== 'auto' || problem !== undefined) return [{ name: 'agents', mode: mode === 'strict' ? mode : 'off' }];
      if (!confinesUnderAuto(executor)) return [{ name: `"${executor.replace(/:.*/s, ':')}" agents`, mode: 'off' }];
      const unconfined = ['grants', 'allowed git/gh', 'some hooks', 'MCP servers'];
      return [{ name: "agents' commands", mode }, ...unconfined.map((name) => ({ name, mode: 'off' as const }))];
    }),
  ];
  const list = (names: readonly string[]): string => new Intl.ListFormat('en-GB').format(new Set(names));
  const confined = tasks.filter(({ sandbox }) => sandbox !== 'off');
  const hosts = list(confined.flatMap(({ sandboxHosts = [] }) => sandboxHosts));
  const paths = list(confined.flatMap(({ sandboxPaths = [] }) => sandboxPaths));
  const effects = SANDBOX_MODES.map((mode) => {
    const names = list(processes.flatMap((one) => (one.mode === mode ? one.name : [])));
    return names && `${names} ${SANDBOX_EFFECTS[mode]}`;
  });
  const notes = [
    hosts && `additional hosts: ${hosts}`,
    paths && `additional paths: ${paths}`,
    problem && `not available: ${problem}`,
  ];
  return [...effects, ...notes].filter(Boolean).join('; ');
}

/** A kind of process of a run, and the sandbox that it gets on this machine. */
interface Processes {
  readonly name: string;
  readonly mode: SandboxMode;
}

/** The shell commands of a task. `underAuto` is the sandbox that they get in a worktree in the mode `auto`. */
function commandsOf(task: TaskSpec, underAuto: SandboxMode): readonly Processes[] {
  const { sandbox = 'auto', worktree } = task;
  const mode = sandbox !== 'auto' ? sandbox : worktree ? underAuto : 'off';
  const steps = (['setup', 'verify'] as const).filter((name) => worktree?.[name]);
  return [...steps, ...(isPrompt(task) ? [] : ['"run" tasks'])].map((name) => ({ name, mode }));
}

function counted(names: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}
