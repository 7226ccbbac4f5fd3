import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LEVEL_FILES, levelViolations } from '../support/architecture/levels.ts';
import { readSource } from '../support/architecture/source.ts';

const importing = (names: string, module: string): string => `import { ${names} } from '#domain/${module}.ts';`;

const LATEST = importing('LATEST_LEVEL', 'commands/level');
const CONVERSION = importing('convertTask', 'old-records/convert');

test('the rules for levels name only files that exist', () => {
  expect(LEVEL_FILES.filter((path) => !existsSync(new URL(`../../${path}`, import.meta.url)))).toEqual([]);
});

test.each([
  { why: 'the table of rules', path: 'runs/a', text: importing('applies', 'commands/level-rules') },
  { why: 'the latest level', path: 'work/a', text: LATEST },
  {
    why: 'levelOf, even in the raise',
    path: 'swarm/server/level-barrier',
    text: importing('levelOf', 'commands/level'),
  },
  { why: 'a comparison with a number', path: 'swarm/a', text: 'machine.level >= 7;' },
  { why: 'a comparison of an answer', path: 'runs/a', text: '(await store.level()) < 7;' },
  { why: 'a rule without a name', path: 'domain/a', text: 'state.level < 7;', remedy: 'name a rule' },
  { why: 'an old record in a view', path: 'views/a', text: CONVERSION, remedy: "read today's fields" },
  { why: 'an old record in a prompt', path: 'prompts/a', text: CONVERSION, remedy: "read today's fields" },
])('rejects $why', ({ path, remedy = 'assume the latest level', text }) => {
  expect(levelViolations(readSource(`src/${path}.ts`, text))).toEqual([expect.stringContaining(remedy)]);
});

test.each([
  {
    why: 'a rule in the state machine',
    path: 'domain/a',
    text: "import { applies } from './commands/level-rules.ts';",
  },
  {
    why: 'the latest level in the raise',
    path: 'swarm/server/level-barrier',
    text: `${LATEST} level === LATEST_LEVEL;`,
  },
  { why: 'showing the level', path: 'surfaces/cli/a', text: 'level === undefined ? [] : [level];' },
  { why: 'the name of a command', path: 'swarm/a', text: "kind === 'raise-level';" },
  { why: 'the conversion of an archive', path: 'swarm/data-dir/run-folder', text: CONVERSION },
])('allows $why', ({ path, text }) => {
  expect(levelViolations(readSource(`src/${path}.ts`, text))).toEqual([]);
});
