import { parseDuration } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { ScenarioError } from './parser.ts';

/** The words of one command, taken one after the other. `"…"` is one word. */
export class Words {
  readonly #words: string[];

  constructor(text: string) {
    this.#words = text.match(/"[^"]*"|\S+/g) ?? [];
  }

  get isEmpty(): boolean {
    return this.#words.length === 0;
  }

  get next(): string | undefined {
    return this.#words[0];
  }

  /** @throws ScenarioError when no word is left; `what` names what is missing. */
  take(what: string): string {
    const word = this.#words.shift();
    if (word === undefined) throw new ScenarioError(`${what} is missing`);
    return word;
  }

  /** Takes the next word if it is `word`. */
  takeIf(word: string): boolean {
    if (this.#words[0] !== word) return false;
    this.#words.shift();
    return true;
  }

  /** One of `choices`. */
  takeOf<Choice extends string>(choices: readonly Choice[]): Choice {
    const word = this.take(choices.join(' or '));
    const choice = choices.find((each) => each === word);
    if (choice === undefined) throw new ScenarioError(`${word} is not ${choices.join(', ')}`);
    return choice;
  }

  takeNumber(what: string): number {
    const word = this.take(what);
    if (!/^\d+$/.test(word)) throw new ScenarioError(`${what}: ${word} is not a number`);
    return Number(word);
  }

  takeDuration(): Millis {
    const word = this.take('a time such as 100ms or 2s');
    const ms = parseDuration(word);
    if (ms === undefined) throw new ScenarioError(`${word} is not a time such as 100ms or 2s`);
    return ms;
  }

  /** Takes the words up to `end`, and `end` itself; all words when it does not occur. */
  takeUntil(end: string): string[] {
    const at = this.#words.indexOf(end);
    const taken = this.#words.splice(0, at < 0 ? this.#words.length : at);
    this.takeIf(end);
    return taken;
  }

  takeRest(): string[] {
    return this.#words.splice(0);
  }

  /** @throws ScenarioError when words are left over. */
  end(): void {
    if (!this.isEmpty) throw new ScenarioError(`${this.#words.join(' ')}: not understood`);
  }
}
