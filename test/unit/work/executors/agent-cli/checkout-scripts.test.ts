import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findHookScripts, hookDirectory } from '#work/clients/hook-scripts.ts';
import { requiredScript } from '#work/executors/agent-cli/checkout-scripts.ts';
import { TaskHooks } from '#work/executors/agent-cli/task-hooks.ts';
import { writeFiles } from '../../../../support/executors/agent-cli/files.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';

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
    why: 'the top, quietly',
    text: 'sh $(git rev-parse --show-toplevel 2>/dev/null)/guard.py',
    runs: 'sh TOP/guard.py',
  },
  {
    why: 'the top, or else',
    text: 'cd "$(git rev-parse --show-toplevel || pwd)"; sh guard.py',
    runs: 'cd "$(git rev-parse --show-toplevel || pwd)"; sh TOP/guard.py',
  },
  { why: 'not the nearest directory for the top', text: 'sh "`git rev-parse --show-toplevel`/own.sh"' },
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
  {
    why: 'the home directory, from a relative one',
    text: 'cd ~ && node a.js; sh "$CLAUDE_PROJECT_DIR/own.sh"',
    runs: 'cd ~ && node TOP/src/a.js; sh TOP/web/own.sh',
  },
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
])('the script of a hook is found: $why', async ({ runs, text }) => {
  const top = ownFolder();
  expect((await TaskHooks.open({})).protect({ command: text }, placeIn(top)).command.replaceAll(top, 'TOP')).toBe(
    runs ?? text,
  );
});

test.each([
  { why: 'a script', command: 'sh "$CLAUDE_PROJECT_DIR/gone.sh"', required: 'gone.sh' },
  { why: 'one that is tested first', command: '[ -x ./gone.sh ] || exit 0; ./gone.sh' },
  { why: 'one that is looked up first', command: 'command -v bin/gone >/dev/null && bin/gone' },
  { why: 'another one that is tested', command: 'test -f a.sh && sh gone.sh', required: 'gone.sh' },
  { why: 'an installed program', command: 'recorder before-tool', unreadable: ['recorder'] },
  { why: 'a computed path', command: 'sh "$TOOLS/gone.sh"', unreadable: ['$TOOLS/gone.sh'] },
])('a hook that lacks $why', ({ command, required, unreadable = [] }) => {
  const scripts = findHookScripts({ command }, () => undefined);
  expect([requiredScript(scripts), scripts.unreadable]).toEqual([required, unreadable]);
});

test.each([
  ['.claude/hooks/before/guard.sh', '.claude/hooks'],
  ['tools/agent-hooks/guard.sh', 'tools/agent-hooks'],
  ['.claude/skills/dig/scripts/guard.sh', '.claude/skills/dig/scripts'],
  ['packages/react-hooks/scripts/guard.sh', 'packages/react-hooks/scripts'],
  ['.claude/guard.sh', undefined],
  ['scripts/guard.sh', undefined],
  ['src/webhooks/guard.sh', undefined],
])('the directory of hooks of %s is %s', (path, directory) => {
  expect(hookDirectory(path)).toBe(directory);
});
