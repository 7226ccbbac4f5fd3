import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { bash, pathWith } from '../../support/worktree/isolation.ts';
import { write } from '../../support/worktree/repository.ts';
import { disguisedEdit, runWithSetup } from '../../support/worktree/setup-reuse.ts';

const PACK = `mkdir package
echo '{"name":"dep","version":"'$V'.0.0","bin":"cli.js"}' >package/package.json
printf '#!/usr/bin/env node\\nconsole.log("v%s")' $V >package/cli.js
tar czf dep$V.tgz package; rm -r package
echo '{"name":"app","dependencies":{"dep":"file:dep'$V'.tgz"}}' >package.json`;
/** Lends pip to each environment, because installing it there takes seconds. */
const PYTHONPATH = dirname(execFileSync('python3', ['-c', 'import pip; print(*pip.__path__)'], { encoding: 'utf8' }));
const NODE = {
  file: 'node_modules/dep/cli.js',
  probe: 'node_modules/.bin/dep',
  addBuild: `npm pkg set scripts.postinstall='cp source.txt built.txt'`,
  build: '',
};
const TOOLS = [
  { ...NODE, name: 'npm', command: 'npm ci', lock: `${PACK}; npm install --package-lock-only` },
  {
    ...NODE,
    name: 'pnpm',
    command: 'pnpm install --frozen-lockfile',
    lock: `${PACK}; pnpm install --lockfile-only`,
  },
  {
    name: 'a Python environment',
    command: 'python3 -m venv .venv --without-pip && .venv/bin/python -m pip install --no-index -r requirements.txt',
    lock: `info=dep-$V.dist-info; mkdir $info; echo "print('v$V')" >dep.py
printf 'Metadata-Version: 2.1\\nName: dep\\nVersion: %s\\n' $V >$info/METADATA
printf 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\n' >$info/WHEEL; touch $info/RECORD
python3 -m zipfile -c dep-$V-py3-none-any.whl dep.py $info; rm -r dep.py $info
echo ./dep-$V-py3-none-any.whl >requirements.txt`,
    file: '.venv/lib/*/site-packages/dep.py',
    probe: '.venv/bin/python -m dep',
    addBuild: 'true',
    build: ' && cp source.txt built.txt',
  },
];

const SET_UP_QUEUE = `
import { runSetup } from './src/work/worktree/steps/step.ts';
import { openCheckout } from './src/work/worktree/open/merge-checkout.ts';
import { makeClean } from './src/work/worktree/open/clean-checkout.ts';
const { commit, place, step } = JSON.parse(process.argv[1]);
(await import('node:fs')).writeFileSync(step.environment.HOME + '/bin/cp.pid', String(process.pid));
const checkout = await openCheckout(place);
await makeClean(checkout, commit);
await runSetup(checkout, { ...step, signal: new AbortController().signal });`;

describe.for(TOOLS)('with $name', ({ addBuild, build, command, file, lock, probe }) => {
  async function project() {
    const files = {
      '.gitignore': 'node_modules\n.venv\n',
      '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
    };
    const environment = { ...pathWith(resolve('node_modules/.bin')), PIP_DISABLE_PIP_VERSION_CHECK: '1', PYTHONPATH };
    const run = await runWithSetup(files, { command, environment });
    run.commit(`V=1; ${lock}`);
    return run;
  }

  test('packages are reused without the edits of agents and tests, until the lock file changes', async () => {
    const { commit, openTask, queue, setUp, setUpQueue } = await project();
    const task = await openTask('a');
    expect(await setUp(task)).toBe('ran');
    expect(bash(task.path, `${disguisedEdit(file)}; grep -o v9 ${file}`)).toBe('v9');
    expect([await setUpQueue(), bash(queue.path, probe)]).toEqual(['reused', 'v1']);
    expect(bash(queue.path, `grep -rIlF '${task.path}' . || true`)).toBe('');
    bash(queue.path, disguisedEdit(file));
    expect([await setUpQueue(), bash(queue.path, `grep -o v1 ${file}; ${probe}`)]).toEqual(['reused', 'v1\nv1']);
    expect(bash(queue.path, 'find ../.. -type f -links +1')).toBe('');
    commit(`V=2; ${lock}`);
    expect([await setUpQueue(), bash(queue.path, probe)]).toEqual(['ran', 'v2']);
  });

  test('a setup that builds from sources sees their changes', async () => {
    const { commit, queue, setUpQueue } = await project();
    for (const text of ['old', 'new']) {
      commit(`${addBuild}; echo ${text} >source.txt`);
      await setUpQueue({ command: command + build });
      expect(bash(queue.path, 'cat built.txt')).toBe(text);
    }
  });

  test('a kill while the output is stored leaves neither a lock nor half a copy', async () => {
    const { queue, repository, setUpQueue, step } = await project();
    const { folder } = repository;
    write(folder, { 'bin/cp': '#!/bin/sh\nfor to; do :; done\nmkdir "$to/half"\nkill -9 $(cat "$0.pid")\n' });
    chmodSync(join(folder, 'bin/cp'), 0o755);
    queue.release();
    const request = JSON.stringify({ place: repository.place, step, commit: repository.git('rev-parse', 'HEAD') });
    const holder = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', SET_UP_QUEUE, request], {
      env: { ...process.env, ...pathWith(join(folder, 'bin')) },
      stdio: 'inherit',
    });
    expect(await once(holder, 'exit')).toEqual([null, 'SIGKILL']);
    expect([await setUpQueue(), await setUpQueue(), bash(queue.path, probe)]).toEqual(['ran', 'reused', 'v1']);
    expect(bash(queue.path, 'find ../.. -name half')).toBe('');
  });
});
