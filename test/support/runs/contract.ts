/** What every surface can do with a run. The CLI, MCP, the API and the board each pass it through their own driver. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { isSettled, TASK_STATES } from '../../../src/tasks/task/task.ts';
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
 * Stands in for a coding agent, and writes TASK.txt. `ask` changes nothing until it has an answer, which parks it. `held`
 * waits for a file with its exit code.
 */
const AGENT = `here=$(dirname "$0")
case $TASK_ID in
ask)
  grep -o 'Use port [0-9]*' "$1" | head -n 1 > "$here/answer"
  if [ -s "$here/answer" ]; then cp "$here/answer" ask.txt; fi ;;
held)
  echo "$RAFT_MANAGER_RUN" > held.txt
  touch "$here/started-$RAFT_MANAGER_RUN"
  until [ -s "$here/exit-$RAFT_MANAGER_RUN" ]; do sleep 0.05; done
  exit "$(cat "$here/exit-$RAFT_MANAGER_RUN")" ;;
*) echo "$TASK_ID" >> "$TASK_ID.txt" ;;
esac
`;

function task(id: string, ...dependsOn: readonly string[]): ContractTask {
  const steps = { workspace: 'worktree', verify: 'test -s base.txt', retries: 0 } as const;
  return { id, prompt: `Write ${id}.txt.`, ...steps, ...(dependsOn.length === 0 ? {} : { dependsOn }) };
}

type OpenDriver = (setting: RunSetting) => RunDriver | Promise<RunDriver>;

async function openStory(openDriver: OpenDriver, tasks: readonly ContractTask[]) {
  const repository = new TestRepository();
  const base = repository.commit({ 'base.txt': 'base\n' });
  const project = openProject();
  const plan: ContractPlan = {
    path: project.write('plan.json', JSON.stringify({ tasks })),
    tasks,
    executor: `exec: bash ${project.write('agent.sh', AGENT)} {promptFile}`,
    agents: 1,
  };
  const driver = await openDriver({ project, repository, executor: plan.executor });
  return {
    base,
    driver,
    git: repository.git,
    files: (revision: string) => repository.git('ls-tree', '--name-only', revision).split('\n'),
    /** Starts a run, and waits until its agent is in the task `held`. */
    async startHeld(): Promise<string> {
      const run = await driver.start(plan);
      await eventually(`held to start in ${run}`, () => existsSync(join(project.folder, `started-${run}`)));
      return run;
    },
    release: (run: string, exitCode: number) => void project.write(`exit-${run}`, String(exitCode)),
    /** Waits until the run leaves `states`. A wrong outcome then fails an assertion instead of a timeout. */
    async after(run: string, ...states: readonly string[]) {
      const left = await eventually(`${run} to leave ${states.join(' and ')}`, async () => {
        const observed = await driver.get(run);
        return !states.includes(observed.state) && observed;
      });
      return statesOf(left);
    },
  };
}

function statesOf({ state, tasks }: ObservedRun) {
  return { state, tasks: Object.fromEntries(tasks.map((one) => [one.id, one.state])) };
}

export function runContract(name: string, openDriver: OpenDriver): void {
  describe(`runs through ${name}`, () => {
    test('a run takes an added task, stops for an answer, continues with it, lands, and is reverted', () =>
      answerStory(openDriver));
    test('of two runs of one file, one is cancelled, and the other fails and is resumed', () => pairStory(openDriver));
    test('the default run takes a task, an answer and a follow-up', () => defaultRunStory(openDriver));
  });
}

async function answerStory(openDriver: OpenDriver): Promise<void> {
  const { after, base, driver, files, git, release, startHeld } = await openStory(openDriver, [task('held')]);
  const run = await startHeld();
  await driver.add(run, task('ask', 'held'));
  expect(statesOf(await driver.get(run))).toEqual({ state: 'running', tasks: { held: 'running', ask: 'queued' } });

  release(run, 0);
  expect(await after(run, 'running')).toEqual({ state: 'needs-review', tasks: { held: 'completed', ask: 'parked' } });
  expect(files(`raft/${run}/result`)).toEqual(['base.txt', 'held.txt']);

  await driver.answer(run, 'ask', 'Use port 8080.');
  expect(await after(run, 'needs-review', 'running')).toEqual({
    state: 'finished',
    tasks: { held: 'completed', ask: 'completed' },
  });
  expect(git('rev-parse', 'main')).toBe(base);

  await driver.land(run, 'main');
  expect(files('main')).toEqual(['ask.txt', 'base.txt', 'held.txt']);
  expect(git('show', 'main:ask.txt')).toBe('Use port 8080');
  expect(git('log', '--reverse', '--format=%B', 'main').match(/(?<=^Raft-Task: ).+/gm)).toEqual([
    `${run}/held`,
    `${run}/ask`,
  ]);
  expect(git('status', '--porcelain')).toBe('');
  expect(await driver.list()).toMatchObject([{ id: run, state: 'finished' }]);

  const [continuation = ''] = (await driver.revert(run, 'ask')).split('/');
  expect(await after(continuation, 'running')).toEqual({ state: 'finished', tasks: { 'revert-ask': 'completed' } });
  expect(files('main')).toEqual(['base.txt', 'held.txt']);
  await expect(driver.revert(run, 'ask')).rejects.toThrow(`already reverted by ${continuation}/revert-ask`);
}

async function defaultRunStory(openDriver: OpenDriver): Promise<void> {
  const { driver, files, git } = await openStory(async (setting) => {
    const { executor, project, repository } = setting;
    const up = await project.run(['up', '--agents', '1', '--executor', executor], { cwd: repository.top });
    expect(up.exitCode, up.stderr).toBe(0);
    return openDriver(setting);
  }, []);
  const { defaultRun } = driver;
  const settled = (id: string) =>
    eventually(`${id} to settle`, async () => {
      const state = await defaultRun.stateOf(id);
      return TASK_STATES.find((known) => known === state && isSettled(known));
    });
  await defaultRun.add(task('ask'));
  expect(await settled('ask')).toBe('parked');
  await expect(defaultRun.stateOf('no-such-task')).rejects.toThrow('no-such-task');

  await defaultRun.answer('ask', 'Use port 8080.');
  expect(await settled('ask')).toBe('completed');
  expect(git('show', 'raft/tasks/result:ask.txt')).toBe('Use port 8080');
  expect(await driver.list()).toEqual([]);

  if (defaultRun.followUp === undefined) return;
  await defaultRun.followUp('ask', 'Document the port.');
  expect(await settled('ask-follow-up')).toBe('completed');
  expect(files('raft/tasks/result')).toEqual(['ask-follow-up.txt', 'ask.txt', 'base.txt']);
}

async function pairStory(openDriver: OpenDriver): Promise<void> {
  const story = await openStory(openDriver, [task('first'), task('held', 'first')]);
  const { after, base, driver, files, git, release, startHeld } = story;
  const cancelled = await startHeld();
  const resumed = await startHeld();
  expect(await driver.list()).toMatchObject([
    { id: resumed, state: 'running' },
    { id: cancelled, state: 'running' },
  ]);
  await expect(driver.get('no-such-run')).rejects.toThrow(resumed);
  const prefix = resumed.slice(0, 2);
  await expect(driver.cancel(prefix)).rejects.toThrow(
    `run ${prefix} is ambiguous; specify one of ${resumed} (running), ${cancelled} (running)`,
  );

  await driver.cancel(cancelled);
  const ended = { state: 'cancelled', tasks: { first: 'completed', held: 'cancelled' } };
  expect(await after(cancelled, 'running')).toEqual(ended);
  expect(statesOf(await driver.get(resumed))).toEqual({
    state: 'running',
    tasks: { first: 'completed', held: 'running' },
  });

  release(resumed, 1);
  expect(await after(resumed, 'running')).toEqual({
    state: 'needs-review',
    tasks: { first: 'completed', held: 'failed' },
  });
  await expect(driver.resume(cancelled)).rejects.toThrow('cancelled');

  release(resumed, 0);
  await driver.resume(resumed);
  expect(await after(resumed, 'needs-review', 'running')).toEqual({
    state: 'finished',
    tasks: { first: 'completed', held: 'completed' },
  });
  expect(git('show', `raft/${resumed}/result:held.txt`)).toBe(resumed);
  expect(git('show', `raft/${resumed}/result:first.txt`)).toBe('first');
  expect(files(`raft/${cancelled}/result`)).toEqual(['base.txt', 'first.txt']);
  expect(statesOf(await driver.get(cancelled))).toEqual(ended);
  expect(git('rev-parse', 'main')).toBe(base);
}
