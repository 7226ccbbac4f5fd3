import { readdirSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { everyNth, parseSeed, SEED } from './seed.ts';

/** `randomUUID` is allowed: it names things, and decides nothing. */
const UNSEEDED = [
  /\bMath\.random\b/,
  /\b(randomBytes|randomInt|randomFill|randomFillSync|getRandomValues)\b/,
  /(\bseeds?\b|Seed|SEED|START|createRandom|Chance).*(Date\.now|new Date\(\)|hrtime|process\.pid|randomUUID)/,
  /\b(configureGlobal|resetConfigureGlobal)\b/,
];

/** These name the calls without making them, or are the mechanism. */
const EXEMPT = [
  'unit/architecture.gate.test.ts',
  'support/architecture/rules.ts',
  'support/seed.test.ts',
  'support/setup.ts',
];

const isUnseeded = (line: string): boolean => UNSEEDED.some((pattern) => pattern.test(line));

const findLines = (matches) =>
  readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && !EXEMPT.includes(name))
    .flatMap((name) =>
      readFileSync(`test/${name}`, 'utf8')
        .split('\n')
        .flatMap((line, at) => (matches(line) ? `test/${name}:${at + 1}: ${line.trim()}` : [])),
    );

describe('unseeded randomness', () => {
  test('is in no test', () => {
    expect(findLines(isUnseeded), 'use createRandom(SEED), with SEED of test/support/seed.ts').toEqual([]);
  });

  test.each([
    'random: Math.random,',
    "import { randomBytes } from 'node:crypto';",
    'const SEEDS = [3, Math.floor(Date.now() / 86_400_000)];',
    'const START = Date.now() % 1_000_000;',
    'fc.assert(property, { seed: Date.now() });',
    'new Chance(process.pid)',
    'fc.resetConfigureGlobal();',
  ])('is found in: %s', (line) => {
    expect(isUnseeded(line)).toBe(true);
  });
});

test('property tests get the seed', async () => {
  await expect(fc.assert(fc.property(fc.nat(), () => false))).rejects.toThrow(`seed: ${SEED},`);
});

test('every property is awaited, because its test would otherwise pass before it has run', () => {
  expect(findLines((line) => /(?<!await )\bfc\.assert\(/.test(line))).toEqual([]);
});

describe('TEST_SEED', () => {
  test.each([
    { text: undefined, seed: 1 },
    { text: '', seed: 1 },
    { text: '0', seed: 0 },
    { text: '2147483647', seed: 2_147_483_647 },
  ])('$text means $seed', ({ seed, text }) => {
    expect(parseSeed(text)).toBe(seed);
  });

  test.each(['fresh', '-1', '1.5', '2147483648'])('%s is refused', (text) => {
    expect(() => parseSeed(text)).toThrow(`TEST_SEED must be a whole number from 0 to 2147483647, not "${text}"`);
  });
});

test.each([
  { why: 'has every third case', cases: 'abcdefg', seed: 1, chosen: 'be' },
  { why: 'has other cases with another seed', cases: 'abcdefg', seed: 3, chosen: 'adg' },
  { why: 'of a short list is not empty', cases: 'ab', seed: 2, chosen: 'a' },
])('a sample $why', ({ cases, chosen, seed }) => {
  expect(everyNth([...cases], 3, seed).join('')).toBe(chosen);
});

test.each(['.ci/tools', '.ci/tools/full'])('CI installs exact versions of the tools in %s', (directory) => {
  const read = (name: string) => JSON.parse(readFileSync(`${directory}/${name}.json`, 'utf8'));
  const { dependencies, optionalDependencies } = read('package');
  const pinned = { ...dependencies, ...optionalDependencies };
  const { packages } = read('package-lock');
  const locked = Object.keys(pinned).map((name) => [name, packages[`node_modules/${name}`]?.version]);
  expect(Object.fromEntries(locked)).toEqual(pinned);
  expect(JSON.stringify(packages), 'a lock file names no registry').not.toContain('"resolved"');
});
