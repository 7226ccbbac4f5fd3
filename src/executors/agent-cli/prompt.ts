import { withoutDelivered } from '../inbox.ts';
import type { Execution } from '../port.ts';
import { nextTaskPrompt, resumePrompt, systemPrompt, taskPrompt } from '../prompt.ts';
import type { ClientCall, ClientSession } from './client.ts';

type Schema = ClientCall['schema'];

/** The message that starts or resumes a client's session. */
export function promptOf(execution: Execution, { kind }: Pick<ClientSession, 'kind'>, schema?: Schema): string {
  // A session keeps its system prompt, which names the previous task and its worktree.
  if (kind === 'follow-up') return `${rulesOf(execution, schema)}${nextTaskPrompt(execution)}\n\n`;
  return `${kind === 'new' ? taskPrompt(execution, { isStructured: schema !== undefined }) : resumePrompt(withoutDelivered(execution), 'repeat-task')}\n\n`;
}

/** For clients that accept no system prompt: the first message of a new session includes it. */
export function promptWithRules(execution: Execution, session: Pick<ClientSession, 'kind'>, schema?: Schema): string {
  const prompt = promptOf(execution, session, schema);
  return session.kind === 'new' ? `${rulesOf(execution, schema)}${prompt}` : prompt;
}

function rulesOf(execution: Execution, schema: Schema): string {
  return `${systemPrompt(execution, { reservations: 'cli', isStructured: schema !== undefined })}\n\n---\n\n`;
}
