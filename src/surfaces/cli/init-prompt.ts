import type { Extent } from '#integrations/init/desired-state.ts';
import { askText, type Terminal } from './prompt.ts';

const OFFER = `init lets Claude Code work in a swarm in this repository. It adds:
  .claude/agents/raft-manager.md   an agent that coordinates other agents
  .claude/skills/                  skills that start runs and show their status
  .mcp.json                        tools for tasks, files and swarm status
  .claude/settings.json            hooks that report status and guard edits

Existing content is preserved.
To remove the additions, run "raft-manager init --undo".
`;

const QUESTION = 'Continue? [Y]es / [a]ll (adds four specialist agents and all tools) / [n]o';

/** Asks what to install. Undefined on "no", Ctrl-C, Escape, Ctrl-D and end of input. */
export async function askExtent(terminal: Terminal): Promise<Extent | undefined> {
  terminal.output.write(OFFER);
  for (;;) {
    // A text prompt and not a menu, in which "n" and Enter would select the default.
    const answer = (await askText(terminal, QUESTION))?.trim().toLowerCase() ?? 'no';
    if (answer === '' || answer === 'y' || answer === 'yes') return 'some';
    if (answer === 'a' || answer === 'all') return 'all';
    if (answer === 'n' || answer === 'no') return undefined;
  }
}
