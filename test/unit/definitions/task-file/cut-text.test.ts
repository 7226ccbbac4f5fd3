import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readYaml } from '#definitions/agents/yaml.ts';
import { findCuts } from '#definitions/task-file/cut-text.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { withTasks } from '#runs/planning/plan-file.ts';

const fileWith = (keys: string) =>
  parseTaskFile('plan.yaml', `workspace: worktree\ntasks:\n- id: a\n${keys.replace(/^/gm, '  ')}\n`);
const warningsOf = (keys: string): readonly string[] => fileWith(keys).warnings;

test.each([
  { why: 'a title', keys: 'title: Fix #12\nrun: a', places: ['4:14'] },
  { why: 'a comment that the shell has too', keys: `run: echo "it's" #1`, places: ['4:20'] },
  { why: 'a number sign', keys: 'prompt: Print the # of rows', places: ['4:21'] },
  { why: 'a variable', keys: 'run: a\nenv:\n  BUILD: 7 #2', places: ['6:14'] },
  { why: 'quoted text', keys: 'prompt: "Fix #12" # soon', places: [] },
  { why: 'a block', keys: 'prompt: | # soon\n  Fix #12', places: [] },
  { why: 'a part of a word', keys: 'prompt: Port it to C#', places: [] },
  { why: 'deliberate comments', keys: 'prompt: Fix it  # soon\n#title: a', places: [] },
  { why: 'a key without free text', keys: 'run: a\nretries: 1 #flaky', places: [] },
])('warns at $places for $why', ({ keys, places }) => {
  expect(warningsOf(keys).map((warning) => /^plan\.yaml:(\S+): .*quote/.exec(warning)?.[1])).toEqual(places);
});

test.each([
  ['prompt: Fix issue #12 and test', '4:21'],
  ['prompt: Fix  #12', '4:16'],
  ['prompt: Fix\n  issue #12', '5:11'],
  ['prompt: Fix issue\n  #12 and test', '5:5'],
  ['prompt: #12 crashes,\n  fix it', '4:11'],
  ['prompt: a\nacceptance:\n- closes #12', '6:12'],
  ['run: echo "a #1"', '4:16'],
  ["run: a\nverify: grep ' # ' a", '5:18'],
  ['prompt: #12 crashes', '4:11'],
  ['run: a\nenv:\n  COLOR: #fff', '6:12'],
  ['prompt: a\nacceptance:\n- #12 is fixed', '6:5'],
])('the error for %j names the comment', (keys, place) => {
  expect(() => warningsOf(keys)).toThrow(`plan.yaml:${place}: \`#\` starts a YAML comment`);
});

test.each([
  { why: 'a negation', typed: '! grep -q TODO a.txt' },
  { why: 'a negated test', typed: '! [ -f a ]' },
  { why: 'a negation before what YAML rejects', typed: '! [ -f a ] && b' },
  { why: 'a negated word in quotes', typed: '! "$CHECK"' },
  { why: 'quotes and a number sign', typed: "! grep -q ' #1' a" },
  { why: 'a negation without a space', typed: '!grep a' },
  { why: 'a redirection', typed: '&>log make' },
  { why: 'a word that looks like an anchor', typed: '&mut self is wrong' },
  { why: 'nothing else', typed: '&nbsp;' },
])('text is rejected with a quoted form that keeps it: $why', ({ typed }) => {
  const form = `'${typed.replaceAll("'", "''")}'`;
  expect(() => fileWith(`run: ${typed}  # why`)).toThrow(/^plan\.yaml:4:8: YAML reads `[!&]/);
  expect(() => fileWith(`run: ${typed}  # why`)).toThrow(`; quote the value: ${form}`);
  expect(fileWith(`run: ${form}`).tasks[0]?.run).toBe(typed);
});

test.each([
  { why: 'an item', keys: 'prompt: a\nacceptance:\n- ! is shown', told: /:6:5: .*: '! is shown'$/ },
  { why: 'braces', keys: 'run: a\nenv: {A: ! b, C: d}', told: /:5:12: .*: '! b'$/ },
  { why: 'brackets', keys: 'run: a\nfiles: [a, ! b]', told: /:5:14: .*: '! b'$/ },
  { why: 'two lines', keys: 'run: ! grep\n  -q a', told: /:4:8: .* below `\|`$/ },
  { why: 'a block', keys: 'run: ! |\n  grep a', told: /:4:8: .* below `\|`$/ },
])('a `!` is not dropped in $why', ({ keys, told }) => {
  expect(() => fileWith(keys)).toThrow(told);
});

test.each([
  { why: 'a type', keys: 'run: !!str 1' },
  { why: 'an anchor before quotes', keys: 'run: &one "1"' },
  { why: 'an anchor of a map', keys: 'run: 1\nenv: &common\n  A: b' },
])('$why is deliberate', ({ keys }) => {
  expect(fileWith(keys)).toMatchObject({ tasks: [{ run: '1' }], warnings: [] });
});

test.each([
  { why: 'a no-break space', keys: 'run: make\u00a0test', told: [/:4:12: .*U\+00A0.*regular space/] },
  { why: 'no width, in a block', keys: 'run: |\n  a\n  b\u200b', told: [/:6:6: .*U\+200B/] },
  { why: 'an agent', keys: 'prompt: a\nreview: {executor: "exec: a\u2009b"}', told: [/:5:30: .*U\+2009/] },
  { why: 'an escape of YAML', keys: 'run: "! grep \\bTODO a"', told: [/:4:8: .*U\+0008.*single quotes/] },
  { why: 'two commands', keys: 'run:\n  make\n  make test', told: [/:6:5: YAML joins the lines of `run`/] },
  { why: 'a backslash before a line break', keys: 'run: make \\\n  -j', told: [/:5:5: YAML joins/] },
  { why: 'one command on several lines', keys: 'run: make\n  -j &&\n  make test\n  || true', told: [] },
  { why: 'prose', keys: 'prompt: Use 5\u00a0kB\n  at most', told: [] },
])('the warnings about a command with $why', ({ keys, told }) => {
  expect(warningsOf(keys)).toEqual(told.map((pattern) => expect.stringMatching(pattern)));
});

test('numbers may be in quotes', () => {
  const keys = 'prompt: a\nretries: "2"\nmaxTurns: "5"\ntimeout: "90"\nmaxCostUsd: "0.5"';
  expect(fileWith(keys).tasks).toEqual(fileWith(keys.replaceAll('"', '')).tasks);
});

test('a revised plan has the warnings that it had before', () => {
  const before = 'goal: Count # of rows\nworkspace: worktree\nverify: make   # slow\ntasks: []\n';
  const task = { id: 'a', title: 'Fix #1', prompt: 'Fix #1', acceptance: ['closes #1'], dependsOn: [], files: [] };
  expect(parseTaskFile('p', withTasks(before, [task]).text).warnings).toEqual([expect.stringMatching(/^p:1:13: /)]);
});

test('the examples and the manual have no cut text', () => {
  const top = join(import.meta.dirname, '../../../..');
  const paths = ['docs', 'examples', 'skills'].flatMap((directory) =>
    readdirSync(join(top, directory), { encoding: 'utf8', recursive: true }).map((name) => join(directory, name)),
  );
  for (const path of ['README.md', ...paths.filter((name) => /\.(?:md|yaml)$/.test(name))]) {
    const text = readFileSync(join(top, path), 'utf8');
    const samples = path.endsWith('.md') ? (text.match(/(?<=```yaml[^\n]*\n).*?(?=```)/gs) ?? []) : [text];
    expect(
      samples.flatMap((sample) => findCuts(sample, readYaml(sample, { depth: 20 }).root)),
      path,
    ).toEqual([]);
  }
});
