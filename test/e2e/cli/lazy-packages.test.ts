import { expect, test } from 'vitest';
import { ok, openProject } from '../../support/process/harness.ts';

/** Preloaded into a command: appends the first line of every chunk, which names its packages, to a file. */
const RECORDER = `const vm = require('node:vm');
vm.Script = class extends vm.Script {
  constructor(text, options) {
    super(text, options);
    require('node:fs').appendFileSync(__dirname + '/loaded.txt', text.split('\\n', 1) + '\\n');
  }
};`;

const RARELY_NEEDED = [
  '@anthropic-ai/sdk',
  '@clack/prompts',
  '@modelcontextprotocol/server',
  '@peculiar/x509',
  'execa',
  'gray-matter',
  'hdr-histogram-js',
  'mdast-util-from-markdown',
  'parse5',
  'pino',
  'prom-client',
  'yaml',
  'yjs',
];

test('a command loads only the packages that it uses', async () => {
  const project = openProject();
  await ok(project, ['up', '--agents', '1']);
  project.env.NODE_OPTIONS = `--require ${project.write('recorder.cjs', RECORDER)}`;
  const packagesOf = async (...args: readonly string[]): Promise<readonly string[]> => {
    project.write('loaded.txt', '');
    await project.run(args);
    const lists = project.read('loaded.txt').matchAll(/^\/\/ Contains (.*);/gm);
    return [...new Set([...lists].flatMap(([, names = '']) => names.split(', ')))];
  };
  expect((await packagesOf('hook')).filter((name) => RARELY_NEEDED.includes(name))).toEqual([]);
  expect(await packagesOf('--help')).toEqual(['commander']);
  for (const command of [['status'], ['task', 'list']]) {
    const loaded = await packagesOf(...command);
    expect(loaded).toContain('ws');
    expect(loaded.filter((name) => RARELY_NEEDED.includes(name))).toEqual([]);
  }
});
