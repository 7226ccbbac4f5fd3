import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { slowCommandHook, withoutClientNotice } from '#work/executors/agent-cli/claude-code/slow-commands.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

test('each slow command is named once in a conversation, whether it passes or fails', () => {
  const transcript = join(ownFolder(), 'session.jsonl');
  /** Runs the hook as the client does, which adds the notice to its transcript. */
  const noticeAfter = (command: string, seconds: number, event = 'PostToolUse') => {
    const input = {
      hook_event_name: event,
      tool_input: { command },
      duration_ms: seconds * 1_000,
      transcript_path: transcript,
    };
    const script = slowCommandHook().hooks[event][0].hooks[0].command;
    const output = execFileSync('sh', ['-c', script], { input: JSON.stringify(input), encoding: 'utf8' });
    appendFileSync(transcript, output);
    return output === '' ? undefined : JSON.parse(output).hookSpecificOutput;
  };

  expect(noticeAfter('npm test -- "é"\nls', 95, 'PostToolUseFailure')).toEqual({
    hookEventName: 'PostToolUseFailure',
    additionalContext: expect.stringContaining(
      'The command "npm test -- \\"é\\"\\nls" took 95 seconds. If it runs tests',
    ),
  });
  expect(noticeAfter('npm test -- "é"\nls', 120)).toBeUndefined();
  expect(noticeAfter('npm test', 29)).toBeUndefined();
  expect(noticeAfter('npm test', 30).additionalContext).toMatch(/^The command "npm test" took 30 seconds/);
});

test("the user's capabilities of models stay, and come last", () => {
  const { CLAUDE_CODE_MODEL_CAPABILITIES: value } = withoutClientNotice({ CLAUDE_CODE_MODEL_CAPABILITIES: 'm=effort' });
  expect(value).toBe('-slow_command_note;m=effort');
});
