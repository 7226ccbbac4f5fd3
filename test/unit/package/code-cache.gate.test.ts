import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

/** The built loader in real processes, with a small program in place of ours. */

const ROOT = join(import.meta.dirname, '../../..');
const { toChunk } = await import(join(ROOT, 'scripts/chunk.js'));

/** Preloaded: prints whether V8 has used a cache. */
const RECORDER = `const vm = require('node:vm');
vm.Script = class extends vm.Script {
  constructor(text, options) {
    super(text, options);
    console.log({ undefined: 'miss', true: 'rejected', false: 'hit' }[this.cachedDataRejected]);
  }
};`;

async function installProgram(source = 'console.log("apple")') {
  const directory = fs.mkdtempSync(join(tmpdir(), 'raft-manager-cache-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const at = (...names: readonly string[]): string => join(directory, ...names);
  const writeChunk = async (name: string, text: string) => fs.writeFileSync(at(name), await toChunk(text, {}));
  for (const name of ['main.js', 'package.json']) fs.copyFileSync(join(ROOT, 'dist/bin', name), at(name));
  await writeChunk('dispatch.js', source);
  /** `prelude` runs before the loader. Returns the lines of the output, joined by spaces. */
  const run = async (prelude = '', flags: readonly string[] = []): Promise<string> => {
    const args = [...flags, '-e', `{${RECORDER}} ${prelude}; require('./main.js')`];
    const { stderr, stdout } = await promisify(execFile)(process.execPath, args, { cwd: directory, env: {} });
    return `${stdout}${stderr}`.trim().replaceAll('\n', ' ');
  };
  const runtimes = (): readonly string[] => fs.readdirSync(at('cache'));
  const cacheFile = (): string => at('cache', runtimes()[0] ?? '', 'dispatch.js.bin');
  return { at, cacheFile, run, runtimes, writeChunk };
}

const changeConstant = (path: string): void =>
  fs.writeFileSync(path, fs.readFileSync(path, 'latin1').replace('apple', 'wrong'), 'latin1');

test.each<{ why: string; damage: (path: string) => void }>([
  { why: 'missing', damage: (path) => fs.rmSync(path) },
  { why: 'empty', damage: (path) => fs.truncateSync(path) },
  { why: 'truncated', damage: (path) => fs.truncateSync(path, 100) },
  { why: 'corrupt in a way that V8 accepts', damage: changeConstant },
  { why: 'writable by other users', damage: (path) => fs.chmodSync(path, 0o664) },
])('a cache that is $why is replaced', async ({ damage }) => {
  const { cacheFile, run } = await installProgram();
  await run();
  damage(cacheFile());
  expect([await run(), await run()]).toEqual(['miss apple', 'hit apple']);
});

test('a cache is stale after a change that keeps the length of the source', async () => {
  const { run, writeChunk } = await installProgram();
  await run();
  await writeChunk('dispatch.js', 'console.log("melon")');
  expect([await run(), await run()]).toEqual(['miss melon', 'hit melon']);
});

test('a cache that V8 rejects is replaced', async () => {
  const { run } = await installProgram();
  const sameTag = 'require("node:v8").cachedDataVersionTag = () => 1';
  await run(sameTag, ['--no-opt']);
  expect([await run(sameTag), await run(sameTag), await run(sameTag)]).toEqual([
    'rejected apple',
    'miss apple',
    'hit apple',
  ]);
});

test('the program runs if the directory or the file of the cache cannot be written', async () => {
  const { at, cacheFile, run } = await installProgram();
  // Permissions would not restrict root.
  fs.writeFileSync(at('cache'), '');
  expect(await run()).toBe('miss apple');
  fs.rmSync(at('cache'));
  await run();
  fs.rmSync(cacheFile());
  fs.mkdirSync(cacheFile());
  expect(await run()).toBe('miss apple');
  expect(fs.readdirSync(dirname(cacheFile()))).toEqual(['dispatch.js.bin']);
});

test('only the owner of the program writes a cache, and only files of the owner are used', async () => {
  const { at, run } = await installProgram();
  // Only root could really change the user.
  const anotherUser = 'process.geteuid = () => -1';
  const anotherAuthor = 'const { fstatSync } = fs; fs.fstatSync = (file) => ({ ...fstatSync(file), uid: -1 })';
  expect(await run(anotherUser)).toBe('miss apple');
  expect(fs.existsSync(at('cache'))).toBe(false);
  await run('process.umask(0)');
  expect([await run(anotherUser), await run(anotherAuthor)]).toEqual(['hit apple', 'miss apple']);
});

test('concurrent writers leave one valid file, and remove that of a killed writer', async () => {
  const { cacheFile, run } = await installProgram();
  await run();
  fs.utimesSync(cacheFile(), 0, 0);
  fs.renameSync(cacheFile(), `${cacheFile()}.1.tmp`);
  for (const output of await Promise.all([run(), run(), run(), run()])) expect(output).toMatch(/^(hit|miss) apple$/);
  expect(await run()).toBe('hit apple');
  expect(fs.readdirSync(dirname(cacheFile()))).toEqual(['dispatch.js.bin']);
});

test('each Node and each set of flags has its own cache, and the latest eight are kept', async () => {
  const { run, runtimes } = await installProgram();
  for (const major of [1, 2, 3, 4, 5, 6, 7]) {
    expect(await run(`Object.defineProperty(process, 'version', { value: 'v${major}.0.0' })`)).toBe('miss apple');
  }
  expect([await run(), await run('', ['--no-opt']), await run()]).toEqual(['miss apple', 'miss apple', 'hit apple']);
  expect(runtimes()).toHaveLength(8);
});

test('cached chunks keep dynamic imports, live bindings and stack traces', async () => {
  const { at, run, writeChunk } = await installProgram(
    `import { count } from './counter.js';
    import('./counter.js').then(({ next }) => console.log(next(), 'count', count));`,
  );
  await writeChunk(
    'counter.js',
    'let count = 0; function increment() { count++; return new Error().stack } export { count, increment as next };',
  );
  const compiled = await run();
  expect(compiled).toContain(`at increment (${at('counter.js')}:`);
  expect(compiled).toMatch(/^miss miss .* count 1$/);
  expect(await run()).toBe(compiled.replace('miss miss', 'hit hit'));
});

test('a chunk that an update has removed is reported with a remedy', async () => {
  const { run } = await installProgram('import("./gone.js").catch((error) => console.log(error.code, error.message))');
  expect(await run()).toMatch(/undefined cannot read .*gone.js \(ENOENT\); restart raft-manager/);
});
