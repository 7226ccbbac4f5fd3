import type { Execution } from '../port.ts';
import { resumePrompt, systemPrompt, taskPrompt } from '../prompt.ts';
import type { ClientSession } from './client.ts';

/** The message that starts or resumes a client's session. */
export function promptOf(execution: Execution, { kind }: Pick<ClientSession, 'kind'>): string {
  return `${kind === 'new' ? taskPrompt(execution) : resumePrompt(execution, 'repeat-task')}\n\n`;
}

/** For clients that accept no system prompt: the first message of a new session includes it. */
export function promptWithRules(execution: Execution, session: Pick<ClientSession, 'kind'>): string {
  const prompt = promptOf(execution, session);
  if (session.kind === 'resumed') return prompt;
  return `${systemPrompt(execution, { reservations: 'cli' })}\n\n---\n\n${prompt}`;
}
