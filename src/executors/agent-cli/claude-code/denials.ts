import type { Denials } from '../../denials.ts';
import type { ResultEvent, Transcript } from './events.ts';

export const STILL_DENIED =
  'it was granted, but Claude Code still denies it; check your settings for an ask rule or disabled hooks';

/** Adds the shell commands in the client's result. */
export function addDenials(
  denials: Denials,
  { denied }: ResultEvent,
  { asked, refused }: Pick<Transcript, 'asked' | 'refused'>,
): void {
  for (const { command, id, leavesSandbox, tool } of denied) {
    if (tool !== 'Bash' || command === undefined) continue;
    const causes = [
      refused.has(id) &&
        'a deny rule, hook or permission mode in your Claude Code settings or the agent file forbids it',
      asked.has(id) && 'an ask rule in your Claude Code settings requires a prompt for it',
      leavesSandbox && 'the agent asked to run it outside the sandbox of Claude Code',
    ];
    denials.add(
      command,
      causes.find((cause) => cause !== false),
    );
  }
}
