/** What every surface can do with a run. The CLI, MCP, the API and the board each pass it through their own driver. */
import { expect, test } from 'vitest';
import { isSettled, TASK_STATES } from '#domain/task/task.ts';
import { eventually, openProject, type Project } from '../process/harness.ts';
import { TestRepository } from '../worktree/repository.ts';

/** Where a driver works. Its commands run in `repository.top`, with `project.env`. */
export interface RunSetting {
  readonly project: Project;
  readonly repository: TestRepository;
  readonly executor: ContractPlan['executor'];
}

/** A task in the keys of the task file. It sets `workspace` and `verify` as the plan does. */
interface ContractTask {
  readonly id: string;
  readonly prompt: string;
  readonly workspace: 'worktree';
  readonly verify: string;
  readonly retries: number;
  readonly dependsOn?: readonly string[];
}

interface ContractPlan {
  /** The absolute path of a task file that has `tasks`. A driver may pass either. */
  readonly path: string;
  readonly tasks: readonly ContractTask[];
  /** The values of `--executor` and `--agents`. */
  readonly executor: `exec:${string}`;
  readonly agents: number;
}

interface ObservedRun {
  readonly state: string;
  /** With bare ids, in any order. */
  readonly tasks: readonly { readonly id: string; readonly state: string }[];
}

/**
 * One surface. A method resolves when the surface has accepted the request, and rejects with the surface's error message
 * otherwise. `start`, `answer` and `resume` need not wait for the run. A driver cleans up with `onTestFinished`.
 */
export interface RunDriver {
  /** Resolves with the id of the run, while its tasks are still running. */
  start(plan: ContractPlan): Promise<string>;
  /** Newest first. */
  list(): Promise<readonly { readonly id: string; readonly state: string }[]>;
  get(run: string): Promise<ObservedRun>;
  add(run: string, task: ContractTask): Promise<void>;
  /** `task` is a bare id. */
  answer(run: string, task: string, text: string): Promise<void>;
  cancel(run: string): Promise<void>;
  resume(run: string): Promise<void>;
  land(run: string, into: string): Promise<void>;
  /** Resolves with the full id of the new task. */
  revert(run: string, task: string): Promise<string>;
  /** The tasks without a run, in a swarm that `up` has started. */
  readonly defaultRun: {
    add(task: ContractTask): Promise<void>;
    stateOf(task: string): Promise<string | undefined>;
    answer(task: string, text: string): Promise<void>;
    /** Absent if the surface has no follow-ups. */
    followUp?(task: string, text: string): Promise<void>;
  };
}

/**
 * Stands in for a coding agent. `held` waits for the file `release`, removes it, and fails. Other tasks change nothing until
 * they have an answer, which parks them.
 */
const AGENT = `here=$(dirname "$0")
if [ $TASK_ID = held ]; then
  echo x >> "$here/started"
  until rm "$here/release" 2> /dev/null; do sleep 0.1; done
  exit 1
fi
if answer=$(grep -o 'Use port [0-9]*' "$1"); then echo "$answer" | head -n 1 > "$TASK_ID.txt"; fi
`;

function task(id: string, ...dependsOn: readonly string[]): ContractTask {
  const steps = { workspace: 'worktree', verify: 'test -s base.txt', retries: 0 } as const;
  return { id, prompt: `Write ${id}.txt.`, ...steps, ...(dependsOn.length === 0 ? {} : { dependsOn }) };
}

function statesOf({ state, tasks }: ObservedRun) {
  return { state, tasks: Object.fromEntries(tasks.map((one) => [one.id, one.state])) };
}

/** Waits until the run is not running. A wrong outcome then fails an assertion instead of a timeout. */
function stopped(driver: RunDriver, run: string) {
  return eventually(`${run} to stop`, async () => {
    const observed = await driver.get(run);
    return observed.state !== 'running' && statesOf(observed);
  });
}

/** One story that calls every method of the driver. The tests in `test/unit/runs` have the rules behind them. */
export function runContract(name: string, openDriver: (setting: RunSetting) => RunDriver | Promise<RunDriver>): void {
  test(`${name} can start, extend, answer, resume, cancel, land and revert a run, and use the default run`, async () => {
    const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
    const project = openProject();
    const executor = `exec: bash ${project.write('agent.sh', AGENT)} {promptFile}` as const;
    const up = await project.run(['up', '--agents', '1', '--executor', executor], { cwd: repository.top });
    expect(up.exitCode, up.stderr).toBe(0);
    const setting = { project, repository, executor };
    const driver = await openDriver(setting);
    await useDefaultRun(driver, setting);
    await useRun(driver, setting);
  });
}

async function useDefaultRun({ defaultRun }: RunDriver, { repository }: RunSetting): Promise<void> {
  const settled = () =>
    eventually('the task of the default run to settle', async () => {
      const state = await defaultRun.stateOf('own');
      return TASK_STATES.find((known) => known === state && isSettled(known));
    });
  await defaultRun.add(task('own'));
  expect(await settled()).toBe('parked');
  await expect(defaultRun.stateOf('no-such-task')).rejects.toThrow('no-such-task');

  await defaultRun.answer('own', 'Use port 80.');
  expect(await settled()).toBe('completed');
  expect(repository.git('show', 'raft/tasks/result:own.txt')).toBe('Use port 80');

  if (defaultRun.followUp === undefined) return;
  await defaultRun.followUp('own', 'Document the port.');
  expect(TASK_STATES).toContain(await defaultRun.stateOf('own-follow-up'));
}

async function useRun(driver: RunDriver, { executor, project, repository: { git } }: RunSetting): Promise<void> {
  const heldHasStarted = (times: number) =>
    eventually(`start ${times} of held`, () => project.read('started') === 'x\n'.repeat(times));
  const tasks = [task('ask'), task('held')];
  const path = project.write('plan.json', JSON.stringify({ tasks }));
  const run = await driver.start({ path, tasks, executor, agents: 1 });
  await heldHasStarted(1);
  await eventually('ask to be parked', async () => statesOf(await driver.get(run)).tasks.ask === 'parked');
  await expect(driver.get('no-such-run')).rejects.toThrow(run);

  await driver.add(run, task('added', 'held'));
  await driver.answer(run, 'ask', 'Use port 8080.');
  project.write('release', '');
  expect(await stopped(driver, run)).toEqual({
    state: 'needs-review',
    tasks: { ask: 'completed', held: 'failed', added: 'blocked' },
  });

  await driver.resume(run);
  await heldHasStarted(2);
  await driver.cancel(run);
  expect(await driver.list()).toMatchObject([{ id: run, state: 'cancelled' }]);

  expect(git('ls-files')).toBe('base.txt');
  await driver.land(run, 'main');
  expect(git('show', 'main:ask.txt')).toBe('Use port 8080');

  const [continuation = ''] = (await driver.revert(run, 'ask')).split('/');
  expect(await stopped(driver, continuation)).toEqual({ state: 'finished', tasks: { 'revert-ask': 'completed' } });
  expect([git('ls-files'), git('status', '--porcelain')]).toEqual(['base.txt', '']);
}
