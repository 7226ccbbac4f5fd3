import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Worktree } from '#work/git/place.ts';
import { withGitWrapper } from '#work/git/wrapper-path.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { uncommittedWork, writtenBy } from '#work/worktree/files/provenance.ts';
import { endDaemons } from '#work/worktree/isolation/daemons.ts';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { discardTrials, leaveTrialCheckout, withDisposablePlace } from '#work/worktree/planning-checkout.ts';
import { readHuskySetting } from '#work/worktree/setup/husky.ts';
import { setAsideOutput } from '#work/worktree/setup/store.ts';
import { guardSharedState } from '#work/worktree/shared-state/guard.ts';
import { runSetup } from '#work/worktree/steps/step.ts';
import { bash, pathWith } from '../../../../support/worktree/isolation.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { disguisedEdit, runWithSetup } from '../../../../support/worktree/setup-reuse.ts';

const INSTALL = 'mkdir -p lib/out; cp lock lib/out/dep; ln -sf dep lib/out/link';
const DEP = 'lib/out/dep';

function project(more = 'true') {
  const files = { '.gitignore': '.env\n', 'lib/source': '', lock: 'v1' };
  return runWithSetup(files, { command: `${INSTALL}; ${more}`, inputs: ['lock'] });
}

test("tasks that start together install once, and get separate files that are setup's", async () => {
  const { openTask, setUp, step } = await project(`echo x >lib/source; chmod 750 ${DEP}; touch -t 200106150000 ${DEP}`);
  const tasks = [await openTask('a'), await openTask('b')];
  const results = tasks.map((task) => setUp(task, { environment: { ...step.environment, TASK_ID: task.branch } }));
  expect((await Promise.all(results)).sort()).toEqual(['ran', 'reused']);
  for (const task of tasks) {
    const { mode, mtime, nlink } = statSync(join(task.path, DEP));
    expect([mode & 0o777, mtime.getFullYear(), nlink]).toEqual([0o750, 2001, 1]);
    expect(bash(task.path, 'readlink lib/out/link; cat lib/source')).toBe('dep');
    expect([await writtenBy(task, 'setup'), await uncommittedWork(task)]).toEqual([[DEP, 'lib/out/link'], []]);
  }
});

test('after a failed install, those that waited run at the same time', async () => {
  const meet = 'echo >>~/arrived; until [ $(wc -l <~/arrived) -eq 2 ]; do sleep 0.02; done';
  const { openTask, step } = await project(`if mkdir ~/first; then exit 1; fi; ${meet}`);
  const tasks = [await openTask('a'), await openTask('b'), await openTask('c')];
  const results = await Promise.all(tasks.map((task) => runSetup(task, step)));
  expect(results.map(({ kind }) => kind).sort()).toEqual(['failed', 'passed', 'passed']);
});

test('the output of a failed install is not reused', async () => {
  const { openTask, setUpQueue, step } = await project('if mkdir ~/first; then exit 1; fi');
  expect((await runSetup(await openTask('a'), step)).kind).toBe('failed');
  expect(await setUpQueue()).toBe('ran');
});

test('nothing that a test has done to the output is reused', async () => {
  const { queue, setUpQueue } = await project();
  await setUpQueue();
  for (const script of [disguisedEdit(DEP), 'rm lib/out/link', 'touch lib/out/new', 'mv lib ~/lib; ln -s ~/lib lib']) {
    bash(queue.path, script, { HOME: dirname(queue.path) });
    expect([await setUpQueue(), bash(queue.path, `ls lib/out; cat ${DEP}`)], script).toEqual([
      'reused',
      'dep\nlink\nv1',
    ]);
  }
});

test("a copy that only gained a cache is moved to the next task, but never to the queue's checkout", async () => {
  const { openTask, queue, setUp, setUpQueue } = await project();
  const [first, second] = [await openTask('a'), await openTask('b')];
  await setUp(first);
  const { ino } = statSync(join(first.path, DEP));
  write(first.path, { 'lib/out/.cache/file': '' });
  await setAsideOutput(first);
  expect([await setUpQueue(), await setUp(second)]).toEqual(['reused', 'reused']);
  expect([queue, second].map(({ path }) => statSync(join(path, DEP)).ino === ino)).toEqual([false, true]);
  expect(bash(second.path, 'ls -A lib/out')).toBe('dep\nlink');
});

test.for([
  { why: 'an edited file', script: disguisedEdit(`*/output-*/original/files/${DEP}`) },
  { why: 'a corrupt entry', script: 'echo { >*/entry.json' },
])('a store with $why is replaced', async ({ script }) => {
  const { openTask, queue, setUp, setUpQueue } = await project();
  await setUp(await openTask('a'));
  bash(queue.path, `cd ../../setup=*; ${script}`);
  expect([await setUpQueue(), await setUpQueue(), read(queue.path, DEP)]).toEqual(['ran', 'reused', 'v1']);
});

test('setup passes when the store cannot be written', async () => {
  const { queue, setUpQueue } = await project();
  await setUpQueue();
  bash(queue.path, 'set -- ../../setup=*; rm -r "$1"; touch "$1"');
  expect(await setUpQueue()).toBe('ran');
});

test('setup runs again for other inputs or variables, and for a commit that has a path of the output', async () => {
  const { commit, setUpQueue, step } = await project();
  await setUpQueue();
  expect(await setUpQueue({ environment: { ...step.environment, NODE_ENV: 'production' } })).toBe('ran');
  expect(await setUpQueue({ environment: { ...step.environment, NODE_ENV: 'test' } })).toBe('ran');
  commit('echo v2 >lock');
  expect(await setUpQueue()).toBe('ran');
  commit('mkdir lib/out; touch lib/out/tracked');
  expect(await setUpQueue()).toBe('ran');
});

test('a fresh setup replaces the stored output', async () => {
  const { queue, setUpQueue } = await project('printf x >>~/runs; cp ~/runs runs');
  expect([await setUpQueue(), await setUpQueue({ isFresh: true }), await setUpQueue()]).toEqual([
    'ran',
    'ran',
    'reused',
  ]);
  expect(read(queue.path, 'runs')).toBe('xx');
});

test.for([
  { why: 'binary data', command: 'printf "%s\\0" "$PWD" >lib/out/home' },
  { why: 'the start of another name', command: 'echo "$PWD.old" >lib/out/home' },
  { why: 'a large file', command: '(printf %1048570s; pwd) >lib/out/large' },
])('output with its path in $why is reused only at that path', async ({ command }) => {
  const { openTask, setUp, setUpQueue } = await project(command);
  expect([await setUpQueue(), await setUp(await openTask('a')), await setUpQueue()]).toEqual(['ran', 'ran', 'reused']);
});

test('text and links get the path of their checkout, also in a copy that another task has used', async () => {
  const script = `printf '#!/bin/sh\\necho é %s/lock\\n' "$PWD" >lib/out/run; chmod +x lib/out/run`;
  const { openTask, queue, setUp, setUpQueue } = await project(`${script}; ln -s "$PWD/lock" lib/out/home`);
  const expectOwnPath = ({ path }: Worktree) =>
    expect(bash(path, 'lib/out/run; readlink lib/out/home')).toBe(`é ${path}/lock\n${path}/lock`);
  const [first, second] = [await openTask('a'), await openTask('ab')];
  expect([await setUpQueue(), await setUp(first)]).toEqual(['ran', 'reused']);
  expectOwnPath(first);
  await setAsideOutput(first);
  expect([await setUp(second), await setUpQueue()]).toEqual(['reused', 'reused']);
  [second, queue].forEach(expectOwnPath);
});

test("Python's bytecode does not bind the output to a path, and is dropped for a rewritten module", async () => {
  const compile = 'mkdir lib/out/__pycache__; printf "%s\\0" "$PWD" >lib/out/__pycache__/finder.cpython-314.pyc';
  const { openTask, setUp } = await project(`pwd >lib/out/finder.py; ${compile}`);
  const [first, second] = [await openTask('a'), await openTask('b')];
  expect([await setUp(first), await setUp(second)]).toEqual(['ran', 'reused']);
  expect(bash(second.path, 'cat lib/out/finder.py; find . -name "*.pyc"')).toBe(second.path);
});

test.for(['a task', 'the queue'])(
  "the hooks that husky has installed for %s replace the user's copy",
  async (first) => {
    const husky =
      'git config core.hooksPath .husky/_; mkdir -p .husky/_; echo "*" >.husky/_/.gitignore; echo new >.husky/_/h';
    const { commit, openTask, queue, setUp, step } = await project(husky);
    commit(`mkdir .husky; touch .husky/pre-commit; ${husky.replace('new', 'old')}`);
    const [a, b] = [await openTask('a'), await openTask('b')];
    await makeClean(queue, bash(a.path, 'git rev-parse HEAD'));
    expect(read(b.path, '.husky/_/h')).toBe('old\n');
    const results: string[] = [];
    for (const checkout of first === 'a task' ? [a, queue, b] : [queue, a, b]) {
      const environment = withGitWrapper(step.environment, checkout);
      results.push(await guardSharedState(checkout, 'command', () => setUp(checkout, { environment })));
      expect([read(checkout.path, '.husky/_/h'), readHuskySetting(checkout)]).toEqual(['new\n', expect.any(String)]);
    }
    expect(results).toEqual(['ran', 'reused', 'reused']);
  },
);

test('when the running setup is stopped, one of those that wait takes over', async () => {
  const { openTask, setUp, step } = await project('if mkdir ~/first; then echo started; sleep 60; fi');
  const [first, ...others] = [await openTask('a'), await openTask('b'), await openTask('c')];
  const [stop, started] = [new AbortController(), Promise.withResolvers<unknown>()];
  const stopped = runSetup(first, { ...step, signal: stop.signal, onOutput: started.resolve });
  await started.promise;
  const waiting = Promise.all(others.map((task) => setUp(task)));
  stop.abort();
  await Promise.allSettled([stopped]);
  expect((await waiting).sort()).toEqual(['ran', 'reused']);
});

const SET_UP_ELSEWHERE = `
import { openWorktree } from './src/work/worktree/open/worktree.ts';
import { runSetup } from './src/work/worktree/steps/step.ts';
const { place, step } = JSON.parse(process.argv[1]);
const onOutput = (text) => process.stdout.write(text);
await runSetup(await openWorktree(place, 'elsewhere'), { ...step, onOutput, signal: new AbortController().signal });`;

test.for([
  { fate: 'passes', outcomes: ['reused', 'reused'] },
  { fate: 'is killed', outcomes: ['ran', 'reused'] },
])('tasks wait for the setup of another process, which $fate', async ({ fate, outcomes }) => {
  const wait = 'echo started; until [ -e ~/go ] || [ ! -e ~/first ]; do sleep 0.02; done';
  const { openTask, repository, setUp, step } = await project(`if mkdir ~/first; then ${wait}; fi`);
  const place = { ...repository.place, head: repository.git('rev-parse', 'HEAD') };
  const args = ['--import', 'tsx', '--input-type=module', '--eval', SET_UP_ELSEWHERE, JSON.stringify({ place, step })];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  await once(child.stdout, 'data');
  const waiting = Promise.all([await openTask('a'), await openTask('b')].map((task) => setUp(task)));
  if (fate === 'is killed') child.kill('SIGKILL');
  write(repository.folder, { go: '' });
  expect((await waiting).sort()).toEqual(outcomes);
  await exited;
});

test.for([
  { why: 'only its inputs', more: 'true', second: 'reused' },
  { why: 'a file that its inputs lack', more: 'cp source lib/out', second: 'ran' },
])('after a setup that reads $why, the first exact one on a later commit is $second', async ({ more, second }) => {
  const { commit, openTask, setUp, setUpQueue } = await project(more);
  commit('echo old >source');
  await setUpQueue();
  commit('echo new >source');
  const exact = async (id: string) => setUp(await openTask(id), { isExact: true });
  expect([await exact('a'), await exact('b'), await setUpQueue()]).toEqual([second, 'reused', 'reused']);
});

describe('a script without inputs', () => {
  const scripted = (inner = '') =>
    runWithSetup({ 'setup.sh': '. ./inner; cp source built', inner, source: 'v1' }, { command: 'bash setup.sh' });

  test('runs once for the tasks of each commit, and again where verify decides', async () => {
    const { commit, openTask, setUp, setUpQueue } = await scripted();
    const together = [await openTask('a'), await openTask('b')];
    expect((await Promise.all(together.map((task) => setUp(task)))).sort()).toEqual(['ran', 'reused']);
    expect(await setUpQueue()).toBe('ran');
    commit('echo v2 >source');
    const later = await openTask('c');
    expect([await setUpQueue(), await setUp(later), read(later.path, 'built')]).toEqual(['ran', 'reused', 'v2\n']);
  });

  test('runs again if an included file has changed', async () => {
    const { commit, openTask, repository, setUp } = await scripted();
    commit('echo .env >.gitignore; echo .env >.worktreeinclude; echo a >.env');
    await setUp(await openTask('a'));
    write(repository.top, { '.env': 'b\n' });
    expect(await setUp(await openTask('b'))).toBe('ran');
  });

  test.for(['echo $RAFT_SLOT >port', ': docker compose create', ': createdb shop'])(
    'runs in every checkout if a file that it reads has %s',
    async (inner) => {
      const { openTask, setUp } = await scripted(inner);
      expect([await setUp(await openTask('a')), await setUp(await openTask('b'))]).toEqual(['ran', 'ran']);
    },
  );
});

test.for([
  { why: 'builds from the sources', script: 'cp package.json built', second: 'reused' },
  { why: 'writes the port of its checkout', script: 'echo $RAFT_SLOT >port', second: 'ran' },
])("an installer whose project's script $why is $second for the next task", async ({ script, second }) => {
  const manifest = JSON.stringify({ scripts: { postinstall: 'sh after.sh', deploy: 'docker push' } });
  const files = { 'after.sh': script, 'package.json': manifest, 'package-lock.json': '{}' };
  const { openTask, repository, setUp, step } = await runWithSetup(files, { command: 'npm ci' });
  write(repository.folder, { 'bin/npm': '#!/bin/sh\ncat package.json; sh after.sh\n' });
  chmodSync(join(repository.folder, 'bin/npm'), 0o755);
  const environment = { ...step.environment, ...pathWith(join(repository.folder, 'bin')) };
  const install = async (id: string) => setUp(await openTask(id), { environment });
  expect([await install('a'), await install('b')]).toEqual(['ran', second]);
});

describe('after a trial', () => {
  async function tried(more?: string) {
    const run = await project(more);
    const { place, top } = run.repository;
    const request = { ...place, commit: run.repository.git('rev-parse', 'HEAD'), run: undefined, warn: expect.fail };
    const ino = await withDisposablePlace({ ...request, signal: run.step.signal }, async (disposable) => {
      const checkout = await openCheckout(disposable);
      await run.setUp(checkout).finally(checkout.release);
      const stats = statSync(checkout.path);
      bash(checkout.path, `echo tests >lib/source; touch coverage; ${disguisedEdit(DEP)}`);
      await leaveTrialCheckout(disposable);
      return stats.ino;
    });
    return { ...run, ino, top };
  }

  test('a task gets its checkout and its output, without what the tests have done', async () => {
    const { ino, openTask, setUp } = await tried();
    const task = await openTask('a');
    expect([await setUp(task), statSync(task.path).ino]).toEqual(['reused', ino]);
    expect(bash(task.path, `cat lib/source ${DEP}; ls`)).toBe('v1lib\nlock');
  });

  test('no copy has the path that the checkout had during the trial', async () => {
    const { openTask, queue, setUp, setUpQueue } = await tried('pwd >lib/out/app.pth');
    const task = await openTask('a');
    expect([await setUp(task), await setUpQueue()]).toEqual(['reused', 'reused']);
    for (const { path } of [task, queue]) expect(read(path, 'lib/out/app.pth')).toBe(`${path}\n`);
  });

  test('a setup that links a dependency beside its checkout runs once more, for the run', async () => {
    const { openTask, setUp, setUpQueue } = await tried('ln -sfn ~ ../units');
    expect([await setUp(await openTask('a')), await setUpQueue()]).toEqual(['ran', 'reused']);
  });

  test.for([
    { why: 'no run starts', end: (top: string) => discardTrials(top) },
    { why: 'any run is cleaned up', end: (top: string) => cleanWorktrees(top, { run: 'other' }) },
  ])('nothing is left when $why', async ({ end }) => {
    const { queue, repository, top } = await tried();
    await end(top);
    expect(readdirSync(repository.place.root)).toEqual([basename(dirname(queue.path))]);
  });
});

test('the store stays until the last run that uses it is cleaned up', async () => {
  const { queue, repository, setUp, setUpQueue } = await project();
  await setUpQueue();
  const other = await openCheckout({ ...repository.place, run: 'other', head: repository.git('rev-parse', 'HEAD') });
  expect(await setUp(other).finally(other.release)).toBe('reused');
  await cleanWorktrees(repository.top, { run: 'other' });
  expect(await setUpQueue()).toBe('reused');
  await cleanWorktrees(repository.top, { run: queue.place.run });
  expect(await setUpQueue()).toBe('ran');
});

test.for([
  { command: 'echo $RAFT_SLOT >port', reason: 'it uses RAFT_SLOT' },
  { command: 'echo x >.env', reason: 'it changes .env' },
  { command: 'git init -q lib/out', reason: 'another repository' },
  { command: 'echo "[a]" >>"$(git rev-parse --git-dir)/config.worktree"', reason: "git's settings" },
  { command: 'ln -s ~ data', reason: 'data is a link out of the checkout' },
  { command: 'rm -r lib/out', reason: 'does not install into the checkout' },
  {
    command: `node -e "child_process.spawn('sleep', ['60'], { detached: true, stdio: 'ignore' }).unref()" # daemon`,
    reason: /a process running|a server/,
  },
])('$command is not reused', async ({ command, reason }) => {
  const { queue, repository, setUpQueue } = await project(command);
  onTestFinished(() => endDaemons(queue));
  write(repository.top, { '.env': '', '.worktreeinclude': '.env\n' });
  const reasons: string[] = [];
  expect([await setUpQueue(), await setUpQueue({ onNotReusable: (text) => reasons.push(text) })]).toEqual([
    'ran',
    'ran',
  ]);
  expect(reasons).toEqual([expect.stringMatching(reason)]);
});

test('output is not stored from a worktree that a hook or an earlier attempt has used', async () => {
  const { openTask, setUp, setUpQueue } = await project();
  (await openTask('reopened')).release();
  await setUp(await openTask('reopened'));
  for (const directory of ['node_modules', 'notes']) {
    const task = await openTask(directory);
    write(task.path, { [`${directory}/file`]: '' });
    await setUp(task);
  }
  expect(await setUpQueue()).toBe('ran');
});

test('the store is private and bounded, and goes with the checkouts', async () => {
  const { openTask, queue, repository, setUp, setUpQueue } = await project();
  await setUpQueue();
  const store = bash(queue.path, 'cd ../../setup=*; mkdir 1 2 3 4 5 6 7 8 9; touch -t 200106150000 ?; pwd');
  const task = await openTask('a');
  await setUp(task, { command: INSTALL });
  expect([statSync(store).mode & 0o777, readdirSync(store).length, await setUpQueue()]).toEqual([0o700, 8, 'reused']);
  await closeWorktree(task);
  queue.release();
  await cleanWorktrees(repository.top);
  expect(existsSync(dirname(store))).toBe(false);
});
