import type { RunFence } from '#domain/commands/command.ts';
import { RULE_LEVELS } from '#domain/commands/level-rules.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { RunPhase } from '#domain/run/run-record.ts';
import { Log } from './log.ts';

type Fields = Readonly<Record<string, unknown>>;

export const PLAN = { settings: '{}' } as const;

/** A log at the level of runs. The key of a run is `key-NAME`. */
export class RunLog extends Log {
  constructor() {
    super();
    this.ok({ kind: 'raise-level', level: RULE_LEVELS.tasksInRuns });
  }

  start(name: string, more: Fields = {}): RunFence {
    return this.ok({ kind: 'start-run', key: `key-${name}`, name, plan: PLAN, ...more });
  }

  /** Starts a run with the task `a`, and brings it into `phase`. */
  enter(name: string, phase: RunPhase): RunFence {
    const held = this.start(name);
    this.submit(`${name}/a`);
    if (phase === 'stopped') this.ok({ kind: 'stop-run', ...held });
    if (phase === 'cancelled') this.ok({ kind: 'cancel-run', runId: name });
    if (phase !== 'landing' && phase !== 'finished') return held;
    this.complete(`${name}/a`);
    this.ok({ kind: 'close-run', ...held });
    if (phase === 'finished') this.ok({ kind: 'finish-run', ...held });
    return held;
  }

  complete(taskId: string, more: Fields = {}): void {
    this.ok({ kind: 'complete', taskId, fence: this.claim(taskId), ...more });
  }

  run(runId: string): RunJson {
    const [run] = this.machine.describeRuns(runId);
    if (run === undefined) throw new Error(`no run ${runId}`);
    return run;
  }

  get runIds(): readonly string[] {
    return [...this.machine.runs.keys()];
  }
}
