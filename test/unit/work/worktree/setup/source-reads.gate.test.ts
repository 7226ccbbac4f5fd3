import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SourceReads } from '#work/worktree/setup/source-reads.ts';
import { bash, pathWith } from '../../../../support/worktree/isolation.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { runWithSetup } from '../../../../support/worktree/setup-reuse.ts';

/** Its dependency copies `schema.txt` while it is installed. */
async function projectWithGenerator() {
  const generator = { name: 'dep', version: '1.0.0', scripts: { postinstall: 'cp ../../schema.txt client.txt' } };
  const files = {
    '.gitignore': 'node_modules\n',
    '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
    'package.json': '{"name":"app","dependencies":{"dep":"file:dep.tgz"}}',
    'package/package.json': JSON.stringify(generator),
    'schema.txt': 'old\n',
  };
  const run = await runWithSetup(files, { command: 'npm install --no-package-lock' });
  run.commit('tar czf dep.tgz package; rm -r package');
  return run;
}

test('a dependency that reads a source is installed again', async () => {
  const { commit, queue, setUpQueue } = await projectWithGenerator();
  const reasons: string[] = [];
  await setUpQueue({ onNotReusable: (reason) => reasons.push(reason) });
  expect(reasons).toEqual([expect.stringMatching(/(reads schema.txt|no access times); list its inputs/)]);
  commit('echo new >schema.txt');
  expect([await setUpQueue(), read(queue.path, 'node_modules/dep/client.txt')]).toEqual(['ran', 'new\n']);
});

test('a second read of a source counts too', async () => {
  const { openTask } = await runWithSetup({ 'package.json': 'a', source: 'b' }, { command: 'true' });
  const task = await openTask('a');
  const output = { 'node_modules/dep/package.json': '{"scripts":{"install":"x"}}' };
  write(task.path, output);
  bash(task.path, 'touch -a -t 200106150000 package.json; touch -a -t 203706150000 source');
  const reads = new SourceReads(task, new Set(['package.json']));
  await reads.watch(async () => bash(task.path, 'cat package.json source'));
  expect(reads.findOtherInput(Object.keys(output))).toMatch(/reads source|no access times/);
});

test('watching leaves no file that git takes for modified', async () => {
  const { openTask } = await runWithSetup({ source: '' }, { command: 'true' });
  const task = await openTask('a');
  await new SourceReads(task, new Set()).watch(async () => bash(task.path, 'touch -t 200106150000 source'));
  expect(bash(task.path, 'git diff-files --name-only')).toBe('');
});

test('listed inputs are not checked against reads', async () => {
  const { setUpQueue } = await projectWithGenerator();
  const inputs = ['package.json'];
  expect([await setUpQueue({ inputs }), await setUpQueue({ inputs })]).toEqual(['ran', 'reused']);
});

test.for([
  { script: 'postinstall', second: 'ran' },
  { script: 'test', second: 'reused' },
])('where no read is recorded, a dependency with the script $script gives $second', async ({ script, second }) => {
  const { commit, repository, setUpQueue, step } = await runWithSetup(
    { 'package.json': '{}', 'package-lock.json': '' },
    { command: 'npm ci' },
  );
  const install = `mkdir -p node_modules/@a/b; echo '{"scripts":{"${script}":"x"}}' >node_modules/@a/b/package.json`;
  write(repository.folder, { 'bin/npm': `#!/bin/sh\n${install}\nrm package-lock.json; touch package-lock.json\n` });
  chmodSync(join(repository.folder, 'bin/npm'), 0o755);
  const environment = { ...step.environment, ...pathWith(join(repository.folder, 'bin')) };
  await setUpQueue({ environment });
  commit('touch source');
  expect(await setUpQueue({ environment })).toBe(second);
});
