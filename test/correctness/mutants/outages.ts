import type { Mutant } from './mutant.ts';

const SIMULATOR = 'correctness/simulation/merge-queue/outages.gate.test.ts';

export const OUTAGE_MUTANTS: readonly Mutant[] = [
  {
    id: 'interrupted-response-fails',
    bug: 'a response that an outage breaks off fails the attempt',
    file: 'work/executors/results/failures.ts',
    find: 'isInterrupted === true || ',
    replace: '',
    killedBy: SIMULATOR,
  },
  {
    id: 'outage-reaches-agent',
    bug: 'the error of a model API replaces the feedback for the agent',
    file: 'work/executors/calls/model-outage.ts',
    find: 'isRepeated: true',
    replace: 'isRepeated: true, followUp: result.reason',
    killedBy: SIMULATOR,
  },
  {
    id: 'outage-without-backoff',
    bug: 'the delay between tries does not grow',
    file: 'base/time/outage-wait.ts',
    find: 'outageDelayMs(failures,',
    replace: 'outageDelayMs(1,',
    killedBy: SIMULATOR,
  },
  {
    id: 'outage-reason-stays',
    bug: 'a task shows an outage that is over',
    file: 'base/time/outage-wait.ts',
    find: 'await this.#options.show(undefined);',
    replace: '',
    killedBy: SIMULATOR,
  },
  {
    id: 'lost-response-restarts-limit',
    bug: 'a lost response of the log starts the time of an outage again',
    file: 'work/merge-queue/driver.ts',
    find: '!keepsReason && ',
    replace: '',
    killedBy: SIMULATOR,
  },
  {
    id: 'deferred-work-prevents-stop',
    bug: 'work that waits for a repair keeps a run going beyond its outage limit',
    file: 'runs/host/outage-watch.ts',
    find: 'queued.includes(id)',
    replace: 'false',
    killedBy: SIMULATOR,
  },
];
