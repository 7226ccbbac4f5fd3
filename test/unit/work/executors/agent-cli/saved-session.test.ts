import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { encodeSession, sessionIn, terminalCommand } from '#work/executors/agent-cli/saved-session.ts';

const ID = '0b8e1f0a-5b1c-4f0e-9a53-6d3f5a1c2e77';

test.each([
  { executor: 'claude-code', configFolder: '', command: `cd '/w/it'\\''s' && claude --resume ${ID}` },
  { executor: 'claude-code', configFolder: '/my conf', command: `CLAUDE_CONFIG_DIR='/my conf' claude --resume ${ID}` },
  { executor: 'codex', configFolder: '', command: `codex resume ${ID}` },
  { executor: 'gemini', configFolder: '', command: `gemini --resume ${ID}` },
  { executor: 'opencode', configFolder: '', command: `opencode --session ${ID}` },
])('a person continues the session in a terminal: $command', ({ command, configFolder, executor }) => {
  const state = encodeSession(ID, NO_USAGE, { executor, configFolder, cwd: "/w/it's", agent: 'a' });
  const session = sessionIn({ turn: 1, state });
  const told = session === null ? '' : terminalCommand(session);
  expect(told?.slice(-command.length)).toBe(command);
});

test.each([
  {
    why: 'of a client that keeps none',
    state: encodeSession(ID, NO_USAGE, { executor: 'exec:x', configFolder: '', cwd: '/', agent: '' }),
  },
  { why: 'of another kind', state: new TextEncoder().encode('{"messages":[]}') },
])('there is no command for a saved state $why', ({ state }) => {
  const session = sessionIn({ turn: 1, state });
  expect(session === null || terminalCommand(session) === undefined).toBe(true);
});
