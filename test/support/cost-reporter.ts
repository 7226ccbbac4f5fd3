import { cpus } from 'node:os';
import type { Reporter, TestModule } from 'vitest/node';

const SHOWN_FILES = 10;

/** Of the whole machine, because detached swarms are not children of the test runner. */
function cpuSeconds(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) / 1_000;
}

/** Ends a run of many files with its CPU time and its slowest files. */
export class CostReporter implements Reporter {
  #cpuAtStart = 0;

  onTestRunStart(): void {
    this.#cpuAtStart = cpuSeconds();
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length <= SHOWN_FILES) return;
    const slowest = modules
      .map((module) => ({ path: module.relativeModuleId, seconds: module.diagnostic().duration / 1_000 }))
      .sort((a, b) => b.seconds - a.seconds)
      .slice(0, SHOWN_FILES)
      .map(({ path, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${path}`);
    const cpu = Math.round(cpuSeconds() - this.#cpuAtStart);
    console.log(['', `CPU time of this machine: ${cpu} s. The slowest files:`, ...slowest].join('\n'));
  }
}
