import { asData, clip } from '#base/values/text.ts';
import type { LogLine } from '#swarm/port.ts';
import type { Session } from './session.ts';

/** Maximum length of a command's JSON. */
const MAX_COMMAND_CHARS = 240;
const MAX_TEXT_CHARS = 80;

/** The last committed entries, or the first ones from index `from` on. */
export async function logLines(
  session: Session,
  { from, limit }: { readonly from?: number | undefined; readonly limit: number },
) {
  const first = from ?? (await tailStart(session, limit));
  const { lines } = await session.query({ kind: 'log', from: first, limit });
  return { lines: lines.map(formatLine), nextIndex: (lines.at(-1)?.index ?? first - 1) + 1 };
}

async function tailStart(session: Session, limit: number): Promise<number> {
  const { commitIndex } = await session.query({ kind: 'log', from: 1, limit: 0 });
  return Math.max(1, commitIndex - limit + 1);
}

function formatLine({ index, term, kind, at, command }: LogLine): string {
  const time = at === null ? '-' : new Date(at).toISOString();
  if (kind !== 'command') return `${index} term ${term} ${time} ${kind}`;
  const { kind: name = 'unreadable', ...rest } = (command ?? {}) as { readonly kind?: string };
  return `${index} term ${term} ${time} ${name} ${detailsOf(rest)}`;
}

/** Truncated details are returned as one JSON string, so that they remain valid JSON. */
function detailsOf(command: object): string {
  const whole = asData(command, { maxChars: MAX_TEXT_CHARS });
  return whole.length <= MAX_COMMAND_CHARS ? whole : asData(`${clip(whole, MAX_COMMAND_CHARS)}…`);
}
