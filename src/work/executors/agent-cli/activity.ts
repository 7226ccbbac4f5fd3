/** Tells progress from noise in the output of a client. */
import { clip } from '#base/values/text.ts';
import { MAX_REASON_CHARS } from '../failures.ts';
import type { Activity } from '../port.ts';
import type { ParsedLine, Transcript } from './client.ts';

/** Undefined for a line that shows neither progress nor a retry, such as a warning or an unknown event. */
export function activityOf(
  line: ParsedLine,
  { end, isBusy }: Pick<Transcript, 'end' | 'isBusy'>,
): Activity | undefined {
  const { entries = [], isProgress, isTurn, text } = line;
  // A client that does not exit after its result has its own limit, which keeps the result.
  if (isBusy === true || end !== undefined) return { type: 'busy' };
  if (entries[0]?.type === 'notice') return retryIn(text);
  return isProgress === true || isTurn || text !== '' || entries.length > 0 ? { type: 'progress' } : undefined;
}

/** `text` must be the client's own, and not that of its model or tools. */
export function retryIn(text: string, noticeIn = lineWithRetry): Activity | undefined {
  const notice = noticeIn(text);
  return notice === undefined ? undefined : { type: 'retry', notice: clip(notice, MAX_REASON_CHARS) };
}

function lineWithRetry(text: string): string | undefined {
  return text.split('\n').find((line) => /\b(retrying|reconnecting)\b/i.test(line));
}
