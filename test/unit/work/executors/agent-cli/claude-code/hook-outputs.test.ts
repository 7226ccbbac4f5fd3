import { join } from 'node:path';
import { expect, test } from 'vitest';
import { outputsOf } from '#work/executors/agent-cli/claude-code/hook-outputs.ts';
import { configuredHooks } from '#work/executors/agent-cli/claude-code/plugins.ts';
import { installation, KIT } from '../../../../../support/agents/installation.ts';

const hooksOf = (command: string) => ({ PreToolUse: [{ hooks: [{ type: 'command', command }] }] });

test.each([
  { why: 'the command redirects to it', command: 'date >"$CLAUDE_PROJECT_DIR"/stamp', file: 'stamp', is: true },
  { why: 'the script appends to it', script: 'jq -r .a >> "$DIR/calls.txt"', file: 'x/calls.txt', is: true },
  { why: 'a variable calls it a log', script: 'LOG_FILE="$(dirname "$0")/calls.txt"', file: 'calls.txt', is: true },
  { why: 'its name does', script: `open(root / 'audit.jsonl', 'a')`, file: 'x/audit.jsonl', is: true },
  { why: 'its name has a date', script: 'f=bash-$(date +%F).log', file: 'bash-2026-03-01.log', is: true },
  { why: 'a guard protects it', script: 'console.log("package-lock.json is protected")', file: 'package-lock.json' },
  { why: 'another variable has it', script: 'CHANGELOG=NEWS.txt', file: 'NEWS.txt' },
  { why: 'it is no log', script: 'echo logs >>.gitignore', file: 'web/.gitignore' },
  { why: 'it is another log', script: 'date >> all-test.log', file: 'test.log' },
])('whether a file is the output of a hook: $why', async ({ command = 'sh ~/hook', file, is = false, script = '' }) => {
  const { root } = installation({ 'home/hook': script });
  const isOutput = await outputsOf([hooksOf(command)], { cwd: '/task', directories: [], home: join(root, 'home') });
  expect(isOutput(join('/task', file))).toBe(is);
});

test("the scripts of a plugin's hooks count too", async () => {
  const { root, search } = installation({
    ...KIT,
    'kit/hooks/hooks.json': { hooks: hooksOf(`sh "\${CLAUDE_PLUGIN_ROOT}/note.sh"`) },
    'kit/note.sh': 'date >>calls.txt',
  });
  const hooks = await configuredHooks([], search.directory, search.environment);
  expect((await outputsOf(hooks, { cwd: '/task', directories: [], home: root }))('/task/calls.txt')).toBe(true);
});
