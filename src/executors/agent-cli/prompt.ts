import type { Execution } from '../port.ts';
import { nextTaskPrompt, resumePrompt, systemPrompt, taskPrompt } from '../prompt.ts';
import type { ClientSession } from './client.ts';

/** The message that starts or resumes a client's session. */
export function promptOf(execution: Execution, { kind }: Pick<ClientSession, 'kind'>): string {
  // A session keeps its system prompt, which names the previous task and its worktree.
  if (kind === 'follow-up') return `${rulesOf(execution)}${nextTaskPrompt(execution)}\n\n`;
  return `${kind === 'new' ? taskPrompt(execution) : resumePrompt(execution, 'repeat-task')}\n\n`;
}

/** For clients that accept no system prompt: the first message of a new session includes it. */
export function promptWithRules(execution: Execution, session: Pick<ClientSession, 'kind'>): string {
  const prompt = promptOf(execution, session);
  return session.kind === 'new' ? `${rulesOf(execution)}${prompt}` : prompt;
}

function rulesOf(execution: Execution): string {
  return `${systemPrompt(execution, { reservations: 'cli' })}\n\n---\n\n`;
}
