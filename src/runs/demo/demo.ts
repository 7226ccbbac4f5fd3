/** Runs the plan of `examples/demo` with scripted agents, and checks the result. */
import { join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { mkdirSync, writeFileSync } from '#base/shell/files.ts';
import { runGit } from '#base/shell/git.ts';
import { runProgram } from '#base/shell/program.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import type { PlannedCriterion } from '#domain/goal/goal.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { UNATTENDED } from '../host/detach.ts';
import { executeRun } from '../host/lifecycle.ts';
import { hasSucceeded, type RunReport } from '../host/report.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { planRun } from '../prepare/plan.ts';
import type { RunContext } from '../record/context.ts';
import type { RunEvent } from '../record/events.ts';
import { Director } from './director.ts';
import { initRepository, type Sample } from './sample.ts';

export type DemoEvent =
  | RunEvent
  | { readonly type: 'planned'; readonly items: readonly PlannedCriterion[]; readonly voters: number }
  /** The coordinator was sent SIGKILL. */
  | { readonly type: 'killed'; readonly id: string; readonly pid: number };

export interface DemoHost extends Pick<RunContext, 'identity' | 'removeLog'> {
  /** Kills the instances; the event `halted` follows. */
  readonly haltSignal: AbortSignal;
  onEvent(event: DemoEvent): void;
}

export interface DemoResult {
  readonly report: RunReport;
  /** The outcome of the project's tests on `main`. */
  readonly tests: { readonly hasPassed: boolean; readonly passed: number; readonly output: string };
  /** The lines of `git log --oneline main`. */
  readonly log: readonly string[];
  /** Whether all tasks have landed and the tests pass. */
  readonly hasSucceeded: boolean;
}

const TEST_TIMEOUT_MS = 60_000;

/**
 * Runs the demo in `sample`, and then the sample's tests. The environment of this process must be that of the sample,
 * because git and the trust store read it.
 */
export async function runDemo(sample: Sample, host: DemoHost): Promise<DemoResult> {
  const { environment, repository: cwd } = sample;
  const { haltSignal, identity, onEvent, removeLog } = host;
  await initRepository(sample);
  const project = await takeOverProject({ cwd });
  const warn = (text: string): void => onEvent({ type: 'warning', text });
  const context = { project, cwd, environment, identity, removeLog, warn };
  const run = await planDemo(sample, context);
  const voters = run.settings.roster.nodes.filter(({ voter }) => voter).length;
  onEvent({ type: 'planned', items: run.goal?.criteria ?? [], voters });
  const director = openDirector(sample, host);
  const report = await executeRun(
    run,
    UNATTENDED,
    {
      signal: new AbortController().signal,
      haltSignal,
      onEvent: (event) => {
        onEvent(event);
        director.onEvent(event);
      },
    },
    context,
  );
  const tests = await runTests(sample, haltSignal);
  if (haltSignal.aborted) onEvent({ type: 'halted' });
  const { stdout } = await runGit(['log', '--oneline', '--abbrev=8', 'main'], { cwd });
  const hasLanded = hasSucceeded(report) && report.landing?.into === 'main';
  return { report, tests, log: stdout.trim().split('\n'), hasSucceeded: hasLanded && tests.hasPassed };
}

async function planDemo({ agent, planFile }: Sample, context: RunContext): Promise<PlannedRun> {
  const agentFile = join(agent, 'scripted-coder.md');
  await openTrustStore().allow((await loadAgentFile(agentFile)).source);
  // With `{session}`, feedback continues the conversation instead of starting a new one.
  const executor = `exec: node ${shellWord(join(agent, 'main.mjs'))} {session}` as const;
  return planRun(
    { path: planFile },
    { ...BOOTSTRAP_DEFAULTS, agents: 3, agentFile: [agentFile], executor, review: false },
    context,
  );
}

function openDirector({ agent }: Sample, { onEvent }: DemoHost): Director {
  const cues = join(agent, 'cues');
  mkdirSync(cues);
  return new Director({
    cue: (name) => writeFileSync(join(cues, name), ''),
    signal: ({ id, pid }, name) => {
      const isSent = orElse(() => process.kill(pid, name), ifCode('ESRCH'));
      if (isSent && name === 'SIGKILL') onEvent({ type: 'killed', id, pid });
    },
  });
}

async function runTests({ environment, repository: cwd }: Sample, signal: AbortSignal): Promise<DemoResult['tests']> {
  const command = { program: process.execPath, args: ['--test', '--test-reporter=tap'] };
  const { end, output } = await runProgram({ ...command, cwd, environment, signal, timeoutMs: TEST_TIMEOUT_MS });
  const passed = Number(/^# pass (\d+)$/m.exec(output)?.[1] ?? 0);
  return { hasPassed: end.kind === 'exited' && end.exitCode === 0 && passed > 0, passed, output };
}
