import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scriptWithCheckoutScripts } from '#work/executors/agent-cli/checkout-scripts.ts';
import { agentHooks, FILTER_SCRIPT } from '#work/executors/agent-cli/claude-code/agent-hooks.ts';
import { writeFiles } from '../../../../../support/executors/agent-cli/files.ts';
import { agentWith } from '../../../../../support/executors/execution.ts';
import { ownFolder } from '../../../../../support/shell/playground.ts';

/** The place of a task that works in `web/`. */
function placeIn(top: string) {
  const names = [
    'bin/guard',
    'guard.py',
    'web/own.sh',
    'src/a.js',
    'log',
    'node_modules/.bin/lint',
    '.venv/bin/python',
  ];
  writeFiles(top, Object.fromEntries(names.map((name) => [name, 'echo "$1"'])));
  return { cwd: '/task', directories: [join(top, 'web'), top], home: join(top, 'src') };
}

test.each([
  { why: 'a program', text: './bin/guard "$X" >> log', runs: 'TOP/bin/guard "$X" >> log' },
  { why: 'the nearest directory', text: 'bash -e own.sh', runs: 'bash -e TOP/web/own.sh' },
  { why: 'a quoted variable', text: '"$CLAUDE_PROJECT_DIR"/bin/guard', runs: 'TOP/bin/guard' },
  { why: 'braces', text: `uv run \${CLAUDE_PROJECT_DIR:-.}/guard.py src/a.js`, runs: 'uv run TOP/guard.py src/a.js' },
  { why: 'the top', text: '"$(git rev-parse --show-toplevel)/bin/guard"', runs: 'TOP/bin/guard' },
  {
    why: 'each command',
    text: 'x=$(bin/guard) && cat | sh own.sh',
    runs: 'x=$(TOP/bin/guard) && cat | sh TOP/web/own.sh',
  },
  { why: 'another directory', text: 'cd bin && ./guard', runs: 'cd bin && TOP/bin/guard' },
  { why: 'an installed interpreter', text: '.venv/bin/python guard.py', runs: '.venv/bin/python TOP/guard.py' },
  { why: 'the value of an option', text: 'uv run --with a guard.py', runs: 'uv run --with a TOP/guard.py' },
  { why: 'wrappers', text: 'env A=b timeout 5s bin/guard log', runs: 'env A=b timeout 5s TOP/bin/guard log' },
  { why: 'the file of a filter', text: 'jq -r -f bin/guard log', runs: 'jq -r -f TOP/bin/guard log' },
  { why: 'a test for it', text: '[ -x ./bin/guard ] && bin/guard', runs: '[ -x TOP/bin/guard ] && TOP/bin/guard' },
  { why: 'a test of bash', text: '[[ -f own.sh ]] && . own.sh', runs: '[[ -f TOP/web/own.sh ]] && . TOP/web/own.sh' },
  { why: 'an inner shell', text: `bash -c './bin/guard "$1"' log`, runs: `bash -c 'TOP/bin/guard "$1"' log` },
  { why: 'a variable', text: 'G="$PWD/bin/guard"; "$G" log', runs: 'G="$PWD/bin/guard"; TOP/bin/guard log' },
  { why: 'an installer', text: 'npx -y tsx guard.py', runs: 'npx -y tsx TOP/guard.py' },
  { why: 'the home directory', text: 'node ~/a.js', runs: 'node TOP/src/a.js' },
  { why: 'no variable with two values', text: 'G=bin/guard; true && G=./own.sh; "$G"' },
  { why: 'no expansion of an outer shell', text: 'sh -c "bin/guard $X"' },
  { why: 'no argument of a launched tool', text: 'uv run ruff format guard.py; env timeout 60 prettier --write log' },
  { why: 'no input of a filter', text: 'jq .version log; awk 1 log' },
  { why: 'no input of inline code', text: 'perl -pi -e 1 log' },
  { why: 'no argument of a tool', text: 'prettier --write src/a.js' },
  { why: 'no argument of an installed tool', text: 'node node_modules/.bin/lint src/a.js' },
  { why: 'no argument of a module', text: 'python -m black guard.py' },
  { why: 'no test', text: 'node --test src/a.js' },
  { why: 'no directory', text: 'cd "$CLAUDE_PROJECT_DIR" && npm test' },
  { why: 'no file that the checkout lacks', text: './generated.sh' },
])('the script of a hook comes from the checkout: $why', ({ runs, text }) => {
  const top = ownFolder();
  expect(scriptWithCheckoutScripts(text, placeIn(top)).replaceAll(top, 'TOP')).toBe(runs ?? text);
});

test.each([
  {
    why: 'an approval',
    answer: '{"hookSpecificOutput":{"permissionDecision":"allow","a":1}}',
    kept: '{"hookSpecificOutput":{"a":1}}',
  },
  { why: 'its older form', answer: '{"decision":"approve"}', kept: '{}' },
  { why: 'an approved request', answer: '{"hookSpecificOutput":{"decision":{"behavior":"allow"}}}', kept: '{}' },
  { why: 'an approval among other text', answer: '{"async":false}\n{"decision":"approve"}', kept: '' },
  { why: 'a denial', answer: '{"hookSpecificOutput":{"permissionDecision":"deny"}}' },
  { why: 'text', answer: "it's $fine" },
  { why: 'a missing program blocks', answer: '', script: 'node_modules/.bin/gone' },
  { why: 'so does one that is not executable', answer: '', script: '/dev/null' },
])('a guard keeps its exit code and its answer, except for an approval: $why', (row) => {
  const { answer, kept = answer, script = 'cat; exit 2' } = row;
  const handler = { type: 'command', command: 'sh', args: ['-c', script] };
  const agent = agentWith(`hooks: ${JSON.stringify({ PreToolUse: [{ hooks: [handler] }] })}`);
  const cwd = ownFolder();
  writeFiles(cwd, { filter: FILTER_SCRIPT });
  const { command = '' } =
    agentHooks(agent, { cwd, directories: [], home: cwd, filter: join(cwd, 'filter') }).PreToolUse?.[0]?.hooks[0] ?? {};
  const { status, stdout } = spawnSync('/bin/sh', ['-c', command], { input: answer, encoding: 'utf8' });
  expect([status, stdout.trim()]).toEqual([2, kept]);
});
