import { MAX_DENIALS } from '#domain/task/denial.ts';
import { GRANTED_MEANWHILE } from '#prompts/feedback.ts';
import { type DenialReport, reportOf } from '../../executors/permissions/denials.ts';
import type { Execution, ExecutionResult } from '../../executors/port.ts';

/** Passes the user's grants to each call of an executor, and collects the commands that are denied in one attempt. */
export class AttemptDenials {
  readonly #granted: () => readonly string[];
  /** The denied commands, each with the reason why it cannot be granted, if there is one. */
  readonly #commands = new Map<string, string | undefined>();

  /** `granted` reads the task's current grants from the log. */
  constructor(granted: () => readonly string[]) {
    this.#granted = granted;
  }

  /** Makes one call. Its result has the denials of the whole attempt, except those that a grant has lifted. */
  async execute(
    execution: Execution,
    call: (granted: Execution) => Promise<ExecutionResult>,
  ): Promise<ExecutionResult> {
    const granted = this.#granted();
    for (const command of this.#lifted(granted)) this.#commands.delete(command);
    const result = await call(granted.length === 0 ? execution : { ...execution, granted });
    for (const command of result.denied ?? []) {
      const cause = result.ungrantable?.find((one) => one.command === command)?.cause;
      this.#commands.delete(command);
      this.#commands.set(
        command,
        cause ?? (granted.includes(command) ? 'it was granted and is still denied' : undefined),
      );
    }
    for (const command of [...this.#commands.keys()].slice(0, -MAX_DENIALS)) this.#commands.delete(command);
    return { ...result, ...this.report };
  }

  /** A message for the agent if a denied command was granted while it worked, for example for the whole run. */
  get followUp(): string | undefined {
    return this.#lifted(this.#granted()).length === 0 ? undefined : GRANTED_MEANWHILE;
  }

  get report(): DenialReport {
    return reportOf(this.#commands);
  }

  #lifted(granted: readonly string[]): readonly string[] {
    return granted.filter((command) => this.#commands.has(command) && this.#commands.get(command) === undefined);
  }
}
