/** `setup` and `verify` under `auto`: the user's files are safe, and all else works as it does without a sandbox. */
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type PolicyRequest, sandboxPolicy } from '#work/sandbox/policy.ts';
import { runIn } from '#work/worktree/isolation/confinement.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { guardSharedState } from '#work/worktree/shared-state/guard.ts';
import { taskEnvironment } from '#work/worktree/steps/task-environment.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { write } from '../../support/worktree/repository.ts';
import { withSubmodule } from '../../support/worktree/submodule.ts';
import { type Script, WorktreeSwarm } from '../../unit/work/attempt/worktree-swarm.ts';
import { makeMachine, serve } from './machine.ts';

function makeSteps() {
  const machine = makeMachine();
  const { checkout, environment, git, policy, top } = machine;
  const [root, neighbour] = [join(top, 'worktrees/one'), join(top, 'worktrees/two')];
  for (const path of [root, neighbour]) git('worktree', 'add', '--detach', path);
  machine.write('home/.shop/orders', 'ten years');
  const run = async (script: string, request: Partial<PolicyRequest> = {}) => {
    const { mode = 'auto' } = request;
    const confinement = { mode, environment, policyIn: () => policy({ ...request, mode, root }) };
    const variables = { ...environment, CHECKOUT: checkout, TOP: top };
    const { signal } = new AbortController();
    const command = { program: 'bash', args: ['-ec', script], cwd: root, timeoutMs: 60_000, signal };
    const { end, output } = await runIn({ path: root, record: top }, confinement, {
      ...command,
      environment: variables,
    });
    return { passes: end.kind === 'exited' && end.exitCode === 0, output };
  };
  return { ...machine, neighbour, run };
}

test.each([
  { why: 'the home directory', script: 'touch ~/.shop/orders', passes: false },
  { why: 'a new entry of the home directory', script: 'mkdir ~/.new', passes: false },
  { why: "the user's checkout", script: 'touch $CHECKOUT/README.md', passes: false },
  { why: 'another checkout of the user', script: 'touch "$TOP/work tree/README.md"', passes: false },
  { why: 'the shared git directory', script: 'git branch mine', passes: false },
  { why: 'the worktree of another task', script: 'touch ../two/README.md', passes: false },
  { why: 'the directory of later worktrees', script: 'mkdir ../three', passes: false },
  { why: 'its own worktree and index', script: 'touch new; git rm -q README.md', passes: true },
  { why: 'the cache of any tool', script: 'mkdir ~/.cache/tool', passes: true },
  {
    why: "the place of nyc's wrapper",
    script: 'set -u; rmdir "$(mktemp -d "$SPAWN_WRAP_SHIM_ROOT/.wrap-XXXXXX")"',
    passes: true,
  },
  { why: 'another directory', script: 'touch $TOP/other /dev/null', passes: true },
])('writing to $why passes: $passes', async ({ passes, script }) => {
  expect(await makeSteps().run(script)).toMatchObject({ passes });
});

test("a tool can download into its home, where the user's settings and programs stay read-only", async () => {
  const { home, run } = makeSteps();
  const mine = ['.cargo/config.toml', '.cargo/bin/tool', '.rustup/settings.toml', '.gradle/init.d/mine.gradle'];
  const tools = [
    '.cargo/.global-cache',
    '.cargo/registry/a',
    '.rustup/tmp/1.90',
    '.rustup/toolchains/stable',
    '.gradle/jdks/17',
  ];
  write(home, Object.fromEntries([...mine, ...tools].map((path) => [path, ''])));
  const script = `cd; for path in ${[...mine, ...tools].join(' ')}; do touch $path 2>/dev/null && echo $path; done
    ln .rustup/tmp/1.90 .rustup/toolchains; ln .cargo/registry/a .cargo/a`;
  expect(await run(script)).toEqual({ passes: true, output: `${tools.join('\n')}\n` });
  expect(await run('touch ~/.cargo/bin/tool', { paths: [join(home, '.cargo')] })).toMatchObject({ passes: true });
});

test('deleting everything leaves the data, the keys and the history', async () => {
  const { git, home, neighbour, run } = makeSteps();
  await run('rm -rf ~ $CHECKOUT ../two');
  expect(readFileSync(join(home, '.shop/orders'), 'utf8')).toBe('ten years');
  expect(readFileSync(join(home, '.ssh/id_ed25519'), 'utf8')).toBe('made-up key');
  expect(existsSync(join(neighbour, 'README.md'))).toBe(true);
  expect(git('status', '--porcelain') + git('log', '--format=%s')).toBe('first\n');
});

test('credentials and the state are hidden, but not what the client of Docker needs', async () => {
  const { run, top } = makeSteps();
  write(join(top, 'home'), {
    '.pgpass': 'made-up password',
    '.cache/huggingface/token': 'made-up token',
    '.docker/config.json': '{"auths": {"hub": {"auth": "made-up login"}}}',
    '.docker/cli-plugins/docker-compose': 'a plugin',
  });
  const { output } = await run('find ~ $CHECKOUT/.git/.raft-manager ! -type d -exec cat {} +');
  expect(output).not.toContain('made-up');
  expect(output).toMatch(/a plugin.*ten years|ten years.*a plugin/s);
});

test.each(['auto', 'strict'] as const)(
  'listed paths can be read and written under %s, even hidden ones',
  async (mode) => {
    const { home, policy, run } = makeSteps();
    const paths = [join(home, '.shop'), join(home, '.ssh')];
    const outcome = await run('touch ~/.shop/new ~/.ssh/known_hosts; cat ~/.ssh/id_ed25519', { mode, paths });
    expect(outcome).toEqual({ passes: true, output: 'made-up key' });
    expect(policy({ mode, paths }).writable.filter((path) => paths.includes(path))).toEqual([paths[0]]);
  },
);

test('a command reaches servers on loopback and on a Unix socket in the home directory', async () => {
  const { home, run } = makeSteps();
  const address = await serve((_request, response) => response.end('tcp '));
  const server = createServer((socket) => socket.end('unix'));
  await new Promise<void>((done) => server.listen(join(home, 'db'), done));
  onTestFinished(() => void server.close());
  const script = `fetch("http://${address}").then((one) => one.text()).then((text) => { process.stdout.write(text); net.connect(os.homedir() + "/db").pipe(process.stdout); })`;
  expect(await run(`node -e '${script}'`)).toEqual({ passes: true, output: 'tcp unix' });
});

test.each([
  { why: 'no mode', sandbox: undefined, survives: true },
  { why: 'auto', sandbox: 'auto', survives: true },
  { why: 'off', sandbox: 'off', survives: false },
])('with $why, the data survives a careless test in setup and the queue: $survives', async ({ sandbox, survives }) => {
  const HOME = ownFolder();
  write(HOME, { '.shop/orders': 'ten years', '.gitconfig': '[user]\nname = Test\nemail = test@example.com\n' });
  const swarm = new WorktreeSwarm({
    environment: { HOME },
    files: { 'test.sh': ':' },
    // The daemon has to outlive the command that starts it.
    setup: 'bash test.sh; setsid tail -f /dev/null >/dev/null 2>&1 & echo $! >"$(git rev-parse --git-dir)/daemon"',
    verify: 'bash test.sh; kill -0 "$(cat "$(git rev-parse --git-dir)/daemon")"',
  });
  const careless: Script = ({ cwd }) => {
    write(cwd, { 'test.sh': 'rm -rf ~/.shop || true' });
    return 'done';
  };
  const { t } = await swarm.work({ t: careless }, { t: { sandbox, retries: 0 } });
  expect(t).toMatchObject({ merged: true, verified: true });
  expect(existsSync(join(HOME, '.shop/orders'))).toBe(survives);
});

test("submodules and the files of Git LFS are fetched without a write to the user's git directory", async () => {
  const { git, place, sh, top } = withSubmodule();
  sh(top, `git remote add origin "$LIB"; git submodule -q deinit --all; git lfs install; git lfs track '*.bin'`);
  sh(top, 'echo unpushed >a.bin; git add .; git commit -qm large');
  const worktree = await openWorktree({ ...place, head: git('rev-parse', 'HEAD') }, 'one');
  onTestFinished(() => worktree.release());
  const environment = taskEnvironment({ env: {} }, process.env, worktree);
  const policyIn = (root: string) => sandboxPolicy({ mode: 'auto', root, checkouts: [top], environment: process.env });
  const script = `git submodule -q update --init; git lfs pull >/dev/null; touch a.bin; git status --short
    cat lib/lib.txt a.bin; test -w '${top}/.git/lfs' || echo protected`;
  const { signal } = new AbortController();
  const command = {
    program: 'bash',
    args: ['-ec', script],
    cwd: worktree.path,
    environment,
    timeoutMs: 60_000,
    signal,
  };
  const confinement = { mode: 'auto', environment: process.env, policyIn } as const;
  const { output } = await guardSharedState(worktree, 'command', () => runIn(worktree, confinement, command));
  expect(output).toBe('old\nunpushed\nprotected\n');
});
