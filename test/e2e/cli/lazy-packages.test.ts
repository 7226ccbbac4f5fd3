import { expect, test } from 'vitest';
import { ok, openProject } from '../../support/process/harness.ts';

/** Preloaded into a command: appends the URL of every imported module and the path of every required one to a file. */
const RECORDER = `import { appendFileSync } from 'node:fs';
import { createRequire, register } from 'node:module';
import { isMainThread } from 'node:worker_threads';
const record = (text) => appendFileSync(new URL('loaded.txt', import.meta.url), text + '\\n');
export function load(url, context, next) {
  record(url);
  return next(url, context);
}
if (isMainThread) {
  register(import.meta.url);
  process.on('exit', () => record(Object.keys(createRequire(import.meta.url).cache).join('\\n')));
}`;

const RARELY_NEEDED = [
  '@anthropic-ai/sdk',
  '@clack/prompts',
  '@modelcontextprotocol/server',
  '@peculiar/x509',
  'execa',
  'gray-matter',
  'hdr-histogram-js',
  'mdast-util-from-markdown',
  'pino',
  'prom-client',
  'yaml',
  'yjs',
];

test('a command loads only the packages that it uses', async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1']);
  project.env.NODE_OPTIONS = `--import ${project.write('recorder.mjs', RECORDER)}`;
  const packagesOf = async (...args: readonly string[]): Promise<readonly string[]> => {
    project.write('loaded.txt', '');
    await project.run(args);
    const names = project.read('loaded.txt').matchAll(/node_modules\/((?:@[^/]+\/)?[^/]+)/g);
    return [...new Set([...names].map(([, name = '']) => name))];
  };
  expect(await packagesOf('hook')).toEqual([]);
  expect(await packagesOf('--help')).toEqual(['commander']);
  for (const command of [['status'], ['task', 'list']]) {
    const loaded = await packagesOf(...command);
    expect(loaded).toContain('ws');
    expect(loaded.filter((name) => RARELY_NEEDED.includes(name))).toEqual([]);
  }
});
