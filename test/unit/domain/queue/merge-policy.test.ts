import { describe, expect, test } from 'vitest';
import { type Batch, type Failure, MergePolicy } from '#domain/queue/merge-policy.ts';
import { bareId } from '#domain/task/task-id.ts';
import { failsAlike } from '#work/checks/failure-signature.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';
import { Chance } from '../../../support/simulation/chance.ts';

/** The tests that fail with the work of these tasks. `run` counts the runs of `verify` from 1. */
type Tests = (names: readonly string[], run: number, setup: 'fresh' | 'reused') => readonly string[];

const namesOf = ({ requests }: Batch): readonly string[] => requests.map(({ taskId }) => bareId(taskId));

/** Follows the policy with one job, and keeps a story of its steps. */
class Holder {
  readonly story: string[] = [];
  runs = 0;
  reusesSetup = false;
  readonly #log: MergeLog;
  readonly #tests: Tests;
  readonly #policy = new MergePolicy(failsAlike);
  readonly #merged: string[] = [];

  constructor(log: MergeLog, tests: Tests) {
    this.#log = log;
    this.#tests = tests;
  }

  /** Executes rejections until there is a batch to verify; undefined if the policy waits. */
  next(): Batch | undefined {
    for (;;) {
      const step = this.#policy.next(this.#log.view, [], 0);
      if (step.kind !== 'reject') return step.kind === 'verify' ? step.batch : undefined;
      const name = bareId(step.request.taskId);
      this.story.push(`reject ${name}: ${step.rejection.code}`);
      this.#log.reject(name, step.rejection);
    }
  }

  verify(batch: Batch): void {
    const names = namesOf(batch);
    const isSetupReused = this.reusesSetup && !batch.isFresh;
    if (this.reusesSetup && batch.isFresh) this.story.push('setup');
    const output = this.#tests([...this.#merged, ...names], ++this.runs, isSetupReused ? 'reused' : 'fresh').map(
      (name) => `not ok - ${name}`,
    );
    const failure: Failure | undefined =
      output.length === 0 ? undefined : { code: 'VERIFY_FAILED', reason: 'exit code 1', output: output.join('\n') };
    const flaky = failure === undefined && this.#policy.earlierFailure(batch.requests) !== undefined ? ', flaky' : '';
    this.story.push(`${names.join('') || 'base'} ${failure === undefined ? 'passes' : 'fails'}${flaky}`);
    if (names.length === 0) this.#policy.onBase(batch, failure);
    else if (failure === undefined) {
      this.#log.merge(...names);
      for (const name of names) this.#log.ok({ kind: 'complete', ...this.#log.held(name) });
      this.#merged.push(...names);
      this.#policy.onMerged(batch.requests, this.#log.view.head);
    } else this.#policy.onFailed(batch, batch.requests, failure, { isSetupReused });
  }

  drain(): string {
    for (let batch = this.next(); batch !== undefined; batch = this.next()) this.verify(batch);
    return this.story.join('; ');
  }
}

const when = (isFailing: boolean, name: string): readonly string[] => (isFailing ? [name] : []);

describe('the policy', () => {
  test.each<{ why: string; tasks: string; tests: Tests; story: string }>([
    { why: 'verifies all that waits at once', tasks: 'abcd', tests: () => [], story: 'abcd passes' },
    {
      why: 'halves a batch until the culprit has failed twice',
      tasks: 'abcd',
      tests: (names) => when(names.includes('d'), 'd'),
      story: 'abcd fails; base passes; ab passes; c passes; d fails; reject d: VERIFY_FAILED',
    },
    {
      why: 'rejects the later of two changes that fail only together',
      tasks: 'ab',
      tests: (names) => when(names.length === 2, 'pair'),
      story: 'ab fails; base passes; a passes; b fails; reject b: VERIFY_FAILED',
    },
    {
      why: 'reports a failure that does not recur as flaky',
      tasks: 'a',
      tests: (_, run) => when(run === 1, 'timing'),
      story: 'a fails; base passes; a passes, flaky',
    },
    {
      why: 'blames a base that fails twice',
      tasks: 'a',
      tests: () => ['old'],
      story: 'a fails; base fails; base fails; reject a: BASE_FAILING',
    },
    {
      why: 'does not blame a flaky base',
      tasks: 'a',
      tests: (_, run) => when(run <= 2, 'timing'),
      story: 'a fails; base fails; base passes; a passes, flaky',
    },
    {
      why: 'blames a new failure on a failing base on its task',
      tasks: 'a',
      tests: (names) => ['old', ...when(names.includes('a'), 'new')],
      story: 'a fails; base fails; a fails; base fails; reject a: VERIFY_FAILED',
    },
    {
      why: 'finds the tasks that fix the base together, beside one that breaks something else',
      tasks: 'abc',
      tests: (names) => [
        ...when(!names.includes('a'), 'a'),
        ...when(names.includes('b'), 'b'),
        ...when(!names.includes('c'), 'c'),
      ],
      story: 'abc fails; base fails; a fails; b fails; c fails; ac passes; b fails; b fails; reject b: VERIFY_FAILED',
    },
  ])('$why', ({ story, tasks, tests }) => {
    const log = new MergeLog(...tasks);
    log.enqueue(...tasks);
    expect(new Holder(log, tests).drain()).toBe(story);
  });

  test.each<{ why: string; tasks: string; tests: Tests; story: string }>([
    {
      why: 'only to confirm a failure',
      tasks: 'abcd',
      tests: (names) => when(names.includes('d'), 'd'),
      story: 'abcd fails; base passes; ab passes; c passes; setup; d fails; reject d: VERIFY_FAILED',
    },
    {
      why: 'and calls no test flaky if that helps',
      tasks: 'a',
      tests: (names, _, setup) => when(names.length > 0 && setup === 'reused', 'stale'),
      story: 'a fails; base passes; setup; a passes',
    },
    {
      why: 'before it blames the base',
      tasks: 'a',
      tests: () => ['old'],
      story: 'a fails; base fails; setup; a fails; setup; base fails; reject a: BASE_FAILING',
    },
  ])('repeats a reused setup $why', ({ story, tasks, tests }) => {
    const log = new MergeLog(...tasks);
    log.enqueue(...tasks);
    const holder = new Holder(log, tests);
    holder.reusesSetup = true;
    expect(holder.drain()).toBe(story);
  });

  test.each([
    { why: 'another verify', worktree: { verify: 'make' }, more: {} },
    { why: 'another directory', worktree: { directory: 'web' }, more: {} },
    { why: 'another setup', worktree: { setup: 'npm ci' }, more: {} },
    { why: 'other variables', worktree: {}, more: { env: { CI: '1' } } },
    { why: 'variables of the worker', worktree: {}, more: { envFrom: ['TOKEN'] } },
    { why: 'batch: 1', worktree: { batch: 1 }, more: {} },
  ])('verifies a task with $why separately', ({ more, worktree }) => {
    const log = new MergeLog('a', 'c');
    log.add('b', worktree, more);
    log.enqueue('a', 'b', 'c');
    expect(new Holder(log, () => []).drain()).toBe('ac passes; b passes');
  });

  test('verifies the base once while the first agent works', () => {
    const log = new MergeLog('a');
    log.held('a');
    expect(new Holder(log, () => []).drain()).toBe('base passes');
  });

  test('repeats a first check that fails, and verifies the base again before it blames it', () => {
    const log = new MergeLog('a');
    log.held('a');
    const holder = new Holder(log, (names, run) => when(run <= 2 || names.includes('a'), 'test'));
    expect(holder.drain()).toBe('base fails; base fails');
    log.enqueue('a');
    expect(holder.drain()).toBe('base fails; base fails; a fails; base passes; a fails; reject a: VERIFY_FAILED');
  });

  test('verifies a base that has passed again when work fails on a port that stays held', () => {
    const log = new MergeLog('a');
    log.enqueue('a');
    const policy = new MergePolicy(failsAlike);
    policy.next(log.view, [], 0);
    const { requests } = log.view;
    for (const task of requests) {
      policy.onBase({ task, requests: [] }, undefined);
      policy.onFailed({ task, requests }, requests, {
        code: 'VERIFY_FAILED',
        reason: '',
        output: '',
        hasHeldPort: true,
      });
    }
    expect(policy.next(log.view, [], 0)).toMatchObject({ batch: { requests: [] } });
  });

  test('stacks a further batch on one that is running, but not after a failure', () => {
    const log = new MergeLog('a', 'b', 'c');
    const policy = new MergePolicy(failsAlike);
    const next = (...running: readonly Batch[]): readonly Batch[] => {
      const step = policy.next(log.view, running, 0);
      return step.kind === 'verify' ? [step.batch] : [];
    };
    log.enqueue('a', 'b');
    const first = next();
    log.enqueue('c');
    expect([...first, ...next(...first)].map(namesOf)).toEqual([['a', 'b'], ['c']]);
    for (const batch of first)
      policy.onFailed(batch, batch.requests, { code: 'VERIFY_FAILED', reason: '', output: '' });
    expect(next(...next())).toEqual([]);
  });
});

/** 24 tasks on 8 agents. The seed chooses the tasks whose first version is bad, and varies the time of the work. */
class Benchmark {
  readonly #log = new MergeLog();
  readonly #chance: Chance;
  readonly #bad: Set<string>;
  readonly #holder = new Holder(this.#log, (names) => names.filter((name) => this.#bad.has(name)));
  /** When each agent finishes, in ms. */
  readonly #agents = new Map<string, number>();

  constructor({ batch, failing, seed }: { readonly batch?: number; readonly failing: number; readonly seed: number }) {
    const names = Array.from({ length: 24 }, (_, at) => `t${at}`);
    this.#chance = new Chance(seed);
    this.#bad = new Set(this.#chance.shuffle(names).slice(0, failing));
    for (const name of names) this.#log.add(name, { batch });
    this.#log.addWorker('w1', 8);
  }

  /** The runs of `verify` until all tasks are completed. */
  run(): number {
    let running: { readonly batch: Batch; readonly endsAt: number } | undefined;
    for (let now = 0; this.#log.machine.hasWork;) {
      this.#finishAgents(now);
      if (running === undefined || running.endsAt <= now) {
        if (running !== undefined) this.#holder.verify(running.batch);
        this.#log.schedule();
        const batch = this.#holder.next();
        running = batch && { batch, endsAt: now + 5_000 };
      }
      this.#startAgents(now);
      now = Math.min(...this.#agents.values(), running?.endsAt ?? Number.MAX_VALUE);
    }
    expect(this.#log.machine.counts.completed).toBe(24);
    return this.#holder.runs;
  }

  #finishAgents(now: number): void {
    for (const [name] of [...this.#agents].filter(([, endsAt]) => endsAt <= now)) {
      if (this.#log.status(name) === 'revising') this.#bad.delete(name);
      this.#log.enqueue(name);
      this.#agents.delete(name);
    }
  }

  #startAgents(now: number): void {
    this.#log.schedule();
    const working = this.#log.machine
      .leased()
      .filter(({ merge }) => merge === undefined || merge.status === 'revising');
    for (const name of working.map(({ id }) => bareId(id))) {
      if (!this.#agents.has(name)) this.#agents.set(name, now + this.#chance.integer(10_000, 10_500));
    }
  }
}

test('the task that is known to lose tests is tried alone, where no other can hide its loss', () => {
  const log = new MergeLog(...'abcd');
  log.enqueue(...'abcd');
  const policy = new MergePolicy(failsAlike);
  const next = (): Batch => (policy.next(log.view, [], 0) as { batch: Batch }).batch;
  const batch = next();
  policy.onBase(batch, undefined);
  policy.onFailed(
    batch,
    batch.requests,
    { code: 'TESTS_LOST', reason: '', output: '' },
    { culprit: batch.requests[1] },
  );
  expect(namesOf(next())).toEqual(['b']);
});

describe('24 tasks on 8 agents, with 10 s of work and 5 s of tests', () => {
  const SEEDS = [1, 2, 3, 4, 5];

  test.each([
    { who: 'none fails', failing: 0, atMost: 10 },
    { who: 'three fail', failing: 3, atMost: 30 },
  ])('take at most $atMost runs of verify when $who once', ({ atMost, failing }) => {
    const runs = SEEDS.map((seed) => new Benchmark({ failing, seed }).run());
    expect(Math.max(...runs)).toBeLessThanOrEqual(atMost);
  });

  test('take at most 1.3 times the runs of a serial queue when half fail once', () => {
    const serial = new Benchmark({ failing: 12, seed: 1, batch: 1 }).run();
    const runs = SEEDS.map((seed) => new Benchmark({ failing: 12, seed }).run());
    // The base, a pass for each task, and two failures for each bad one.
    expect(serial).toBe(1 + 24 + 2 * 12);
    expect(Math.max(...runs)).toBeLessThanOrEqual(1.3 * serial);
  });
});
