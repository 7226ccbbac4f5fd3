/** A model of a test runner's results, and the `TestHistory` of one process, which a crash erases. */
import type { TestResults } from '#work/checks/test-results/results.ts';
import type { Checked, TestHistory, VerifyRun } from '#work/merge-queue/port.ts';
import { MAIN_VERIFY, PLAIN_VERIFY } from './plan.ts';
import type { Change } from './repository.ts';
import type { World } from './world.ts';

export class ModelTests implements TestHistory {
  readonly #world: World;
  readonly #runs = new Map<string, readonly VerifyRun[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /** `failures`: the tests that fail in this run. Those that the base lacks are reported like files that do not load. */
  resultsOf(verify: string, all: readonly Change[], failures: readonly string[]): TestResults | undefined {
    const { chance, plan } = this.#world;
    const changes = all.filter((change) => change.verify === verify);
    const altered = changes.flatMap(({ alters }) => alters ?? []);
    if (verify === PLAIN_VERIFY || altered.some(({ how }) => how === 'vanish')) return undefined;
    const having = (wanted: string) => altered.filter(({ how }) => how === wanted).map(({ test }) => test);
    const inherited = verify === MAIN_VERIFY ? plan.failing : [];
    const old = [...inherited, ...plan.tasks.map(({ id }) => `old-${id}`)];
    const passed = [
      'smoke',
      ...old.filter((name) => !failures.includes(name) && !altered.some(({ test }) => test === name)),
      ...having('rename').map((test) => `renamed-${test}`),
      ...changes
        .filter(({ suite = 'main' }) => suite === 'main')
        .flatMap(({ adds = 0, name }) => Array.from({ length: adds }, (_, at) => `new-${name}-${at}`)),
      ...(plan.hasRandomName ? [`user-${chance.integer(0, 2 ** 30).toString(36)}`] : []),
    ];
    const failed = failures.map((test) => (inherited.includes(test) ? test : `${test}.js`));
    const skipped = having('skip');
    const counts = { passed: passed.length, failed: failed.length, skipped: skipped.length };
    // Of the suites that tasks add to, only `other` has no test that runs.
    const lacksTests = all.some(({ removes }) => removes !== undefined && removes !== 'other');
    if (plan.hasNoNames)
      return { counts: { ...counts, ...(lacksTests && { passed: 1 }) }, runners: ['model'], isNamed: false };
    return { counts, runners: ['model'], names: { passed, failed, skipped }, isNamed: true };
  }

  async read(checked: Checked): Promise<readonly VerifyRun[]> {
    return this.#runs.get(this.#keyOf(checked)) ?? [];
  }

  async add(checked: Checked, run: VerifyRun): Promise<void> {
    this.#runs.set(this.#keyOf(checked), [...(await this.read(checked)), run].slice(-3));
  }

  async mayRunTests({ task }: Checked): Promise<boolean> {
    return task.worktree.verify !== PLAIN_VERIFY;
  }

  async mayHideOutput(): Promise<boolean> {
    return false;
  }

  async withheld(): Promise<undefined> {
    return undefined;
  }

  #keyOf({ commit, task }: Checked): string {
    const files = this.#world.repository.changesOf(commit).map(({ name }) => name);
    return `${task.worktree.verify}: ${files.sort()}`;
  }
}
