/** Talks to a board over HTTP, as its page does. */
import { onTestFinished } from 'vitest';
import type { BoardMessage, Card, Foot, Refused } from '#surfaces/board/wire.ts';
import { eventually, type Project } from '../process/harness.ts';
import { jsonLines } from './json-lines.ts';

/** What a page displays; updated as messages arrive. */
export interface Displayed {
  readonly cards: Map<string, Card>;
  foot?: Foot;
}

export function boardClient(link: string) {
  const [origin = '', token = ''] = link.split('/#');
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const send = (path: string, body?: object): Promise<Response> =>
    fetch(`${origin}${path}`, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
  return {
    send,
    /** The body of the response, also that of an error. */
    ask: async <T>(path: string, body?: object) => (await (await send(path, body)).json()) as T & Partial<Refused>,
    /** Resolves once the first message has arrived. */
    async follow(path = '/api/board'): Promise<Displayed> {
      const displayed: Displayed = { cards: new Map() };
      const gone = new AbortController();
      onTestFinished(() => gone.abort());
      const { body } = await fetch(`${origin}${path}`, { headers, signal: gone.signal });
      const messages = jsonLines<BoardMessage>(body);
      apply(displayed, (await messages.next()).value);
      const read = async (): Promise<void> => {
        for await (const message of messages) apply(displayed, message);
      };
      // The stream breaks when the board or the test ends.
      read().catch(() => undefined);
      return displayed;
    },
  };
}

function apply(displayed: Displayed, message: BoardMessage): void {
  if (message.type !== 'cards') displayed.foot = message.foot;
  if (message.type === 'foot') return;
  if (message.type === 'board') displayed.cards.clear();
  else for (const id of message.removed) displayed.cards.delete(id);
  for (const card of message.type === 'board' ? message.cards : message.changed) displayed.cards.set(card.id, card);
}

/** Starts `raft-manager board ARGS`. */
export async function startBoard(project: Project, args: readonly string[] = [], place?: { readonly cwd: string }) {
  const command = project.start(['board', '--json', ...args], place);
  await eventually('the link of the board', () => command.stdout().endsWith('\n'));
  const { link } = JSON.parse(command.stdout()) as { link: string };
  return { ...boardClient(link), command, link };
}
