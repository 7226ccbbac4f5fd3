import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { Order } from './main.ts';
import type { Verdict } from './planter.ts';

/** For one file and one mutant, which may be an endless loop. */
const TIME_LIMIT_MS = 280_000;

/** Runs tests in processes of their own, as many at the same time as there are calls. */
export class PlanterPool {
  readonly #idle: ChildProcess[] = [];

  async run(order: Order): Promise<Verdict> {
    const planter = this.#idle.pop() ?? fork('test/correctness/mutants/main.ts', { execArgv: ['--import', 'tsx'] });
    const late = setTimeout(() => planter.kill('SIGKILL'), TIME_LIMIT_MS);
    const settled = new AbortController();
    planter.send(order);
    const verdict = await Promise.race([
      once(planter, 'message', settled).then(([answer]): Verdict => answer),
      once(planter, 'exit', settled).then((): Verdict => ({ kind: 'unclear', why: 'the tests did not end in time' })),
    ]);
    settled.abort();
    clearTimeout(late);
    if (planter.connected) this.#idle.push(planter);
    return verdict;
  }

  close(): void {
    for (const planter of this.#idle) planter.kill();
  }
}
