import type { Reader } from '#prompts/coder.ts';
import type { Execution } from '../port.ts';
import { nextTaskPrompt, resumePrompt, systemPrompt, taskPrompt } from '../prompt.ts';
import type { ClientCall, ClientSession } from './client.ts';

type Session = Pick<ClientSession, 'kind'>;

export function readerOf(schema?: ClientCall['schema']): Reader {
  return { reservations: 'cli', isClient: true, isStructured: schema !== undefined };
}

/** The message that starts or resumes a client's session. */
export function promptOf(execution: Execution, { kind }: Session, reader = readerOf()): string {
  // A session keeps its system prompt, which has the rules of the previous task.
  if (kind === 'follow-up') return `${rulesOf(execution, reader)}${nextTaskPrompt(execution, reader)}\n\n`;
  return `${kind === 'new' ? taskPrompt(execution, reader) : resumePrompt(execution, reader)}\n\n`;
}

/** The message for a client that accepts no system prompt. The first message of a new session includes the system prompt. */
export function promptWithRules(execution: Execution, session: Session, reader = readerOf()): string {
  const prompt = promptOf(execution, session, reader);
  // A session that was interrupted may lack its first message, without which the agent does not know the markers.
  const mayLackRules = reader.needsMarker && session.kind === 'resumed' && execution.answeredFence === undefined;
  return session.kind === 'new' || mayLackRules ? `${rulesOf(execution, reader)}${prompt}` : prompt;
}

function rulesOf(execution: Execution, reader: Reader): string {
  return `${systemPrompt(execution, reader)}\n\n---\n\n`;
}
