/** Keeps what an agent reported before its last message, as it does if a hook asks for one more turn. */
import { hasExplicitResult, readFinalMessage, unclosedStop } from '#definitions/agents/final-message.ts';
import type { WorkEntry } from '../history.ts';

/** Maximum number of reports that are kept. Claude Code lets a hook send the agent back eight times in a row. */
const MAX_REPORTS = 20;

export interface Earlier {
  /** The messages with a result or a closing question, oldest first. */
  readonly reports: readonly string[];
  /** The latest message with a JSON object, such as a verdict, unless the agent has called a tool since. */
  readonly verdict: string | undefined;
}

export function hasJsonObject(message: string): boolean {
  return /\{\s*"/.test(message);
}

/** Collects `Earlier` from the transcript of one call. */
export class EarlierMessages {
  #reports: readonly string[] = [];
  #verdict: string | undefined;
  /** The latest message, and the type of the entry that follows it. */
  #latest: { readonly text: string; next?: WorkEntry['type'] } = { text: '' };

  add(entry: WorkEntry): void {
    this.#latest.next ??= entry.type;
    if (entry.type === 'tool-call') this.#verdict = undefined;
    if (entry.type !== 'text') return;
    if (hasJsonObject(entry.text)) this.#verdict = entry.text;
    this.#reports = this.#withLatest();
    this.#latest = { text: entry.text };
  }

  /** What precedes `answer`, which is the latest message unless it is empty. */
  before(answer: { readonly text: string; readonly structured?: unknown }): Earlier {
    const reports = answer.text === '' && answer.structured === undefined ? this.#withLatest() : this.#reports;
    return { reports: reports.filter((text) => text !== answer.text), verdict: this.#verdict };
  }

  #withLatest(): readonly string[] {
    const { next, text } = this.#latest;
    // A question before a tool call is one that the agent asks itself.
    const isQuestion = next !== 'tool-call' && readFinalMessage(text).doubt === 'question';
    const hasStatusField = /^\{/m.test(text) && text.includes('"status"');
    const isReport = isQuestion || hasStatusField || hasExplicitResult(text) || unclosedStop(text) !== undefined;
    return isReport ? [...this.#reports, text].slice(-MAX_REPORTS) : this.#reports;
  }
}
