import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { COMMANDS } from './commands.ts';
import { runScenario } from './interpreter.ts';

// Each test/correctness/scenarios/*/*.txt is one test: commands with their expected output. To write the actual output into the
// files, and then review the difference:
//
//   UPDATE_SCENARIOS=1 npx vitest run --project unit test/correctness/scenarios
const isUpdate = process.env.UPDATE_SCENARIOS === '1';

const FOLDER = new URL('./', import.meta.url);
const files = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.txt'));
const read = (file: string): string => readFileSync(new URL(file, FOLDER), 'utf8');

describe('scenarios', () => {
  test.each(files)('%s', (file) => {
    const actual = runScenario(`test/correctness/scenarios/${file}`, read(file));
    if (isUpdate) writeFileSync(new URL(file, FOLDER), actual);
    expect(actual).toBe(read(file));
  });

  test.each(files)('%s cites the rule that it tests', (file) => {
    const [scenario] = read(file).split('\n\n');
    expect(scenario).toMatch(/§|etcd|raft-dev/);
  });

  test('use every command', () => {
    const all = files.map(read).join('\n');
    const unused = Object.keys(COMMANDS).filter((name) => !new RegExp(`^(quietly )?${name}( |$)`, 'm').test(all));
    expect(unused).toEqual([]);
  });
});

describe('the interpreter', () => {
  const run = (...lines: readonly string[]): string =>
    runScenario('a.txt', ['# A scenario.', '', ...lines, ''].join('\n'));

  test('replaces the expected output of a block with the actual output', () => {
    expect(run('cluster n1', 'elect n1', 'state', '----', 'something else')).toBe(
      [
        '# A scenario.',
        '',
        'cluster n1',
        'elect n1',
        'state',
        '----',
        'n1 stood for election at term 1',
        'n1 became leader at term 1',
        'n1 committed 1',
        'n1 leader at term 1, log 1, committed 1',
        '',
      ].join('\n'),
    );
  });

  test('prints `no change` for an empty output, and nothing for `quietly`', () => {
    expect(run('cluster n1', 'quietly elect n1', '----')).toContain('----\nno change\n');
  });

  test.each([
    {
      why: 'unknown command',
      lines: ['cluster n1', 'elekt n1'],
      error: /^a\.txt:4: elekt n1\nunknown command elekt/,
    },
    {
      why: 'unknown node',
      lines: ['cluster n1', 'crash n2'],
      error: /^a\.txt:4: crash n2\nthere is no node n2/,
    },
    {
      why: 'an extra word',
      lines: ['cluster n1', 'heal n1'],
      error: /^a\.txt:4: heal n1\nn1: not understood/,
    },
    { why: 'a missing word', lines: ['cluster n1', 'crash'], error: /^a\.txt:4: crash\na node is missing/ },
    {
      why: 'not a duration',
      lines: ['cluster n1', 'elapse soon'],
      error: /a\.txt:4: .*\nsoon is not a time/,
    },
    {
      why: 'no cluster',
      lines: ['elapse 1s'],
      error: /^a\.txt:3: elapse 1s\nno voters: start with cluster NODE/,
    },
    {
      why: 'an unknown setting',
      lines: ['cluster n1', 'config speed=9', 'heal'],
      error: /a\.txt:5: .*\n.*speed/,
    },
    {
      why: 'a setup command too late',
      lines: ['cluster n1', 'heal', 'log n1 = 1'],
      error: /a\.txt:5: .*\nsetup commands must stand before/,
    },
    {
      why: 'a node that is down',
      lines: ['cluster n1', 'crash n1', 'read n1 1'],
      error: /a\.txt:5: .*\nn1 is down/,
    },
    {
      why: 'no message to deliver',
      lines: ['cluster n1', 'deliver'],
      error: /a\.txt:4: deliver\nno message matches/,
    },
    {
      why: 'output without a command',
      lines: ['cluster n1', '', '----', 'x'],
      error: /^a\.txt:5: output without a command/,
    },
    {
      why: 'a comment after a command',
      lines: ['cluster n1', '# And?', 'heal'],
      error: /^a\.txt:4: comments must stand before/,
    },
    {
      why: 'two blank lines',
      lines: ['cluster n1', '', '', 'heal'],
      error: /^a\.txt:5: blocks are separated/,
    },
  ])('an error names file and line: $why', ({ lines, error }) => {
    expect(() => run(...lines)).toThrow(error);
  });

  test('a scenario without a comment at its beginning is refused', () => {
    expect(() => runScenario('a.txt', 'cluster n1\n')).toThrow(/^a\.txt:1: a scenario begins with a # comment/);
  });
});
