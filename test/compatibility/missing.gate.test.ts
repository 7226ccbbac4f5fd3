import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ts from '@typescript/typescript6';
import { Command, Option } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { type Break, mismatches } from './breaks.ts';
import { missingCommands, treeOf } from './command-tree.ts';
import { missingFields, shapeOf } from './json-shape.ts';
import { missingTools, type ToolList } from './tool-schema.ts';
import { missingExports } from './type-differences.ts';

/** Tests of the comparisons in `surface.gate.test.ts`: additions are allowed, and losses are named. */

const program = (...commands: readonly Command[]): Command =>
  commands.reduce((parent, command) => parent.addCommand(command), new Command('p'));

test.each([
  { why: 'nothing', now: (c: Command) => c.option('--dir <d>', '', '.').option('-n, --name [n]') },
  {
    why: 'nothing after hiding a flag and adding a flag and a command',
    now: (c: Command) =>
      c.addOption(new Option('--dir <d>').default('.').hideHelp()).option('-n, --name [n]').option('--new'),
  },
  {
    why: 'a flag',
    now: (c: Command) => c.option('--dir <d>', '', '.'),
    missing: ['"go --name" (--name, -n) is gone'],
  },
  {
    why: 'a default',
    now: (c: Command) => c.option('--dir <d>').option('-n, --name [n]'),
    missing: ['"go --dir" was "."'],
  },
  {
    why: 'the permission to omit an argument',
    now: (c: Command) => c.option('--dir <d>', '', '.').option('-n, --name [n]').requiredOption('--must <m>'),
    missing: ['"go" does not work without must'],
  },
])('of a command, $why is reported as missing', ({ now, missing = [] }) => {
  const then = program(new Command('go').option('--dir <d>', '', '.').option('-n, --name [n]'));
  const found = missingCommands(treeOf(then), treeOf(program(now(new Command('go')), new Command('other'))));
  expect(found).toEqual(missing.map((start) => expect.stringContaining(start)));
});

test('a renamed command is reported unless its former name is an alias', () => {
  const then = treeOf(program(new Command('old')));
  expect(missingCommands(then, treeOf(program(new Command('new'))))).toEqual([
    expect.stringContaining('"old" is gone'),
  ]);
  expect(missingCommands(then, treeOf(program(new Command('new').alias('old'))))).toEqual([]);
});

test.each([
  {
    why: 'added fields, and a value instead of null',
    now: { a: [{ b: 1, c: 2 }], d: 'x', e: 1 },
    missing: [],
  },
  { why: 'an empty list, whose elements are unknown', now: { a: [], d: null }, missing: [] },
  { why: 'a missing field of an element', now: { a: [{ c: 1 }], d: null }, missing: ['a[].b is gone'] },
  { why: 'another type', now: { a: [{ b: '1' }], d: null }, missing: ['a[].b was number, and is string'] },
])('missing JSON fields are reported: $why', ({ now, missing }) => {
  expect(missingFields(shapeOf({ a: [{ b: 1 }, { b: 2 }], d: null }), shapeOf(now))).toEqual(missing);
});

test('of a tool, missing arguments, new required ones and missing results are reported', () => {
  const tool = (input: readonly string[], required: readonly string[], output: string): ToolList => {
    const properties = Object.fromEntries(input.map((name) => [name, { type: 'string' }]));
    const outputSchema = { type: 'object', properties: { [output]: { type: 'string' } } };
    return { tools: [{ name: 't', inputSchema: { type: 'object', properties, required }, outputSchema }] };
  };
  const then = tool(['a', 'b'], ['a'], 'out');
  expect(missingTools(then, tool(['a', 'b', 'c'], [], 'out'))).toEqual([]);
  expect(missingTools(then, { tools: [] })).toEqual([expect.stringContaining('the tool t is gone')]);
  expect(missingTools(then, tool(['a', 'c'], ['a', 'c'], 'other'))).toEqual([
    'argument of t: c has to be given now',
    'argument of t: b is gone',
    'result of t: out is gone',
  ]);
});

test.each([
  { why: 'an intended break', comparison: 'commands', differences: ['"old" is gone'], reported: [] },
  { why: 'another difference', comparison: 'commands', differences: ['"old" is gone', 'x'], reported: ['x'] },
  { why: 'a break that is not needed', comparison: 'commands', differences: [], reported: ['remove it'] },
  { why: 'a break of another comparison', comparison: 'tools', differences: ['"old" is gone'], reported: ['"old"'] },
] as const)('the list of breaks is compared with the differences: $why', ({ comparison, differences, reported }) => {
  const breaks: readonly Break[] = [{ name: '"old"', in: ['commands'], reason: 'It is now "new".' }];
  expect(mismatches(comparison, differences, breaks)).toEqual(reported.map((text) => expect.stringContaining(text)));
});

const TYPES = `
export type Code = 'A' | 'B';
export interface Made { readonly id: string; readonly code: Code }
export interface Wish { readonly name?: string }
export declare function make(wish?: Wish): Made;
`;

test.each([
  { why: 'an added code, field and option', change: ["'B'", "'B' | 'C'"], missing: [] },
  {
    why: 'an added optional field',
    change: ['name?: string', 'name?: string; readonly more?: number'],
    missing: [],
  },
  {
    why: 'a removed code',
    change: [" | 'B'", ''],
    missing: [expect.stringMatching(/is never "B" any more$/)],
  },
  {
    why: 'a removed field',
    change: ['readonly id: string; ', ''],
    missing: expect.arrayContaining(['make().id is gone']),
  },
  {
    why: 'a removed option',
    change: ['name?', 'title?'],
    missing: expect.arrayContaining(['Wish.name is gone']),
  },
  {
    why: 'a new required argument',
    change: ['wish?: Wish', 'wish: Wish, more: string'],
    missing: expect.arrayContaining(['make() has to be given more now']),
  },
  {
    why: 'a removed export',
    change: ['function make', 'function build'],
    missing: [expect.stringMatching(/^make is not/)],
  },
])('missing types are reported: $why', ({ change: [from = '', to = ''], missing }) => {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-types-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [then, now] = [join(folder, 'then.d.ts'), join(folder, 'now.d.ts')];
  writeFileSync(then, TYPES);
  writeFileSync(now, TYPES.replace(from, to));
  const options = { strict: true, lib: ['lib.es5.d.ts'], types: [] };
  expect(missingExports(ts.createProgram([then, now], options), then, now)).toEqual(missing);
});
