import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readYaml } from '../../../src/agents/yaml.ts';
import { withTasks } from '../../../src/runs/planning/plan-file.ts';
import { findCuts } from '../../../src/task-file/cut-text.ts';
import { parseTaskFile } from '../../../src/task-file/task-file.ts';

const warningsOf = (keys: string): readonly string[] =>
  parseTaskFile('plan.yaml', `workspace: worktree\ntasks:\n- id: a\n${keys.replace(/^/gm, '  ')}\n`).warnings;

test.each([
  { why: 'an issue number', keys: 'prompt: Fix issue #12 and test', places: ['4:21'] },
  { why: 'a number sign', keys: 'prompt: Print the # of rows', places: ['4:21'] },
  { why: 'two spaces before a number', keys: 'prompt: Fix  #12', places: ['4:16'] },
  { why: 'the last of two lines', keys: 'prompt: Fix\n  issue #12', places: ['5:11'] },
  { why: 'the first of two lines', keys: 'prompt: #12 crashes,\n  fix it', places: ['4:11'] },
  { why: "the shell's quotes", keys: 'run: echo "a #1"\nverify: grep " # " a', places: ['4:16', '5:18'] },
  { why: 'a variable', keys: 'run: a\nenv:\n  BUILD: 7 #2', places: ['6:14'] },
  { why: 'an item', keys: 'prompt: a\nacceptance:\n- closes #12', places: ['6:12'] },
  { why: 'quoted text', keys: 'prompt: "Fix #12" # soon', places: [] },
  { why: 'a block', keys: 'prompt: | # soon\n  Fix #12', places: [] },
  { why: 'a part of a word', keys: 'prompt: Port it to C#', places: [] },
  { why: 'deliberate comments', keys: 'prompt: Fix it  # soon\n#title: a', places: [] },
  { why: 'a key without free text', keys: 'run: a\nretries: 1 #flaky', places: [] },
])('warns at $places for $why', ({ keys, places }) => {
  expect(warningsOf(keys).map((warning) => /^plan\.yaml:(\S+): .*quote/.exec(warning)?.[1])).toEqual(places);
});

test.each([
  ['prompt: #12 crashes', '4:11'],
  ['run: a\nenv:\n  COLOR: #fff', '6:12'],
  ['prompt: a\nacceptance:\n- #12 is fixed', '6:5'],
])('the error for %j names the comment', (keys, place) => {
  expect(() => warningsOf(keys)).toThrow(`plan.yaml:${place}: \`#\` starts a YAML comment`);
});

test('a revised plan has the warnings that it had before', () => {
  const before = 'goal: Close #12\nworkspace: worktree\nverify: make   # slow\ntasks: []\n';
  const task = { id: 'a', title: 'Fix #1', prompt: 'Fix #1', acceptance: ['closes #1'], dependsOn: [], files: [] };
  expect(parseTaskFile('p', withTasks(before, [task]).text).warnings).toEqual([expect.stringMatching(/^p:1:13: /)]);
});

test('the examples and the manual have no cut text', () => {
  const top = join(import.meta.dirname, '../../..');
  const paths = ['docs', 'examples', 'skills'].flatMap((directory) =>
    readdirSync(join(top, directory), { encoding: 'utf8', recursive: true }).map((name) => join(directory, name)),
  );
  for (const path of ['README.md', ...paths.filter((name) => /\.(?:md|yaml)$/.test(name))]) {
    const text = readFileSync(join(top, path), 'utf8');
    const samples = path.endsWith('.md') ? (text.match(/(?<=```yaml\n).*?(?=```)/gs) ?? []) : [text];
    expect(
      samples.flatMap((sample) => findCuts(sample, readYaml(sample, { depth: 20 }).root)),
      path,
    ).toEqual([]);
  }
});
