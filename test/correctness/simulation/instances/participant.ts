/** Acts on the swarm until it is told to leave. */
export abstract class Participant {
  protected isOpen = true;
  /** What it is doing now; undefined when it has gone. */
  doing: string | undefined = 'nothing yet';
  readonly #onAlarm: (error: unknown) => void;

  constructor(onAlarm: (error: unknown) => void) {
    this.#onAlarm = onAlarm;
  }

  begin(): void {
    this.live().catch(this.#onAlarm);
  }

  /** It finishes what it is doing, and starts nothing else. */
  leave(): void {
    this.isOpen = false;
  }

  protected abstract live(): Promise<void>;
}
