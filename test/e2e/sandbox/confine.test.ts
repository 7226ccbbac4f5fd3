import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { wrapBubblewrap } from '#work/executors/agent-cli/confinement/nested-bubblewrap.ts';
import { sandboxProblem } from '#work/sandbox/availability.ts';
import { confine } from '#work/sandbox/confine.ts';
import { makeMachine, serve } from './machine.ts';

/** A command that prints the body of `http://HOST/`, without using a proxy. */
const get = (host: string): string =>
  `node -e 'http.get("http://${host}/", (r) => r.pipe(process.stdout)).on("error", (e) => console.log(e.code))'`;

/** A command that prints the status and body of `http://HOST/`, requested from the sandbox's proxy. */
const getByProxy = (host: string): string =>
  `node -e 'const { port, username, password } = new URL(process.env.HTTP_PROXY);
    const headers = { "proxy-authorization": "Basic " + btoa(decodeURIComponent(username) + ":" + password) };
    http.get({ host: "127.0.0.1", port, path: "http://${host}/", headers }, (r) => { console.log(r.statusCode); r.pipe(process.stdout); })'`;

/** The command lines of all processes that contain `text`. */
const processesWith = (text: string): string[] =>
  execFileSync('ps', ['-eww', '-o', 'args='], { encoding: 'utf8' })
    .split('\n')
    .filter((line) => line.includes(text));

test('a nested bubblewrap starts, also for root, and its command ends with it', async () => {
  const { environment, policy, run, top } = makeMachine();
  const bwrap = 'bwrap --unshare-user --unshare-pid --die-with-parent --ro-bind / /';
  // The pipe stays open for as long as the command lives.
  const stopped = (signal: string): string =>
    `exec 3< <(exec ${bwrap} sh -c 'echo up; exec sleep 600'); read -u 3 up; kill -${signal} $!; cat <&3; echo $up`;
  const lines = [`echo in | ${bwrap} sh -c 'cat; exit 7'; echo $?`, stopped('TERM'), stopped('KILL')];
  const { output, stdout } = await run([await wrapBubblewrap(top, environment), ...lines].join('\n'), {
    ...policy(),
    allowsNesting: true,
  });
  expect(stdout, output).toBe('in\n7\nup\nup\n');
});

test.each([
  { mode: 'strict', status: 1 },
  { mode: 'auto', status: 0 },
])('under $mode, making a user namespace exits with $status', async ({ mode, status }) => {
  const { policy, run } = makeMachine();
  const { output, stdout } = await run('unshare --user true; echo $?', policy({ mode }));
  expect(stdout, output).toBe(`${status}\n`);
});

test('the launcher finds the helper program that forbids Unix sockets', async () => {
  const listen = 'net.createServer().listen("own.sock", process.exit).on("error", (e) => console.log(e.code))';
  const { output, stdout } = await makeMachine().run(`node -e '${listen}'`);
  expect(stdout, output).toBe('EPERM\n');
});

test('the sandbox starts with a long TMPDIR, and that of commands has room for the names of sockets', async () => {
  const { run, top } = makeMachine();
  const long = join(top, 't'.repeat(120));
  mkdirSync(long);
  vi.stubEnv('TMPDIR', long);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { output, stdout } = await run('printf %s "$TMPDIR"');
  expect(stdout, output).toMatch(/^.{1,68}$/);
});

describe('files', () => {
  test('only the worktree, the temporary directory and caches are writable', async () => {
    const { checkout, home, root, run, top } = makeMachine();
    const allowed = [`${root}/a`, '$TMPDIR/a', '$TMPPREFIX-a', `${home}/.npm/_cacache/a`];
    const refused = [`${checkout}/a`, `${checkout}/.git/config`, `${root}/.git`, `${top}/a`, `${home}/.npmrc`];
    const { stdout } = await run([...allowed, ...refused].map((path) => `: >> "${path}" && echo "${path}"`).join('\n'));
    const temporary = [/\/tmp\/a$/, /\/tmp\/zsh-a$/].map((path) => expect.stringMatching(path));
    expect(stdout.trim().split('\n')).toEqual([allowed[0], ...temporary, allowed[3]]);
  });

  test('tools that need to write to the home directory get the temporary one, whatever the task names', async () => {
    const { environment, home, policy, run } = makeMachine();
    const names = ['SPAWN_WRAP_SHIM_ROOT', 'CCACHE_DIR', 'GOLANGCI_LINT_CACHE'];
    const script = names.map((name) => `mkdir -p "$${name}/a" && [[ $${name} == "$TMPDIR"* ]] && echo ${name}`);
    const { stdout } = await run(script.join('\n'), policy(), { environment: { ...environment, CCACHE_DIR: home } });
    expect(stdout.trim().split('\n')).toEqual(names);
  });

  test('credentials, the state directory and the user directory are unreadable', async () => {
    const { checkout, run } = makeMachine();
    const secrets = `~/.ssh/id_ed25519 ~/.local/state/raft-manager/note ${checkout}/.git/.raft-manager/swarm/token`;
    expect((await run(`cat ${secrets} ${checkout}/README.md`)).stdout).toBe('hello\n');
  });

  test('git can read but not commit, and sees no placeholder files', async () => {
    const { git, root, run } = makeMachine();
    const { stdout } = await run('echo more >> README.md; git status --short; git log --format=%s; git commit -qam x');
    expect(stdout).toBe(' M README.md\nfirst\n');
    expect(git('log', '--format=%s', 'task')).toBe('first\n');
    expect(readdirSync(root).sort()).toEqual(['.git', 'README.md']);
  });

  test('concurrent policies do not mix', async () => {
    const [one, other] = [makeMachine(), makeMachine()];
    const host = await serve((_, response) => response.end('served'));
    const script = `touch "${one.root}/$N" "${other.root}/$N" 2>/dev/null; ${get(host)}`;
    const results = await Promise.all([
      one.run(`N=one; ${script}`, one.policy({ hosts: [host] })),
      other.run(`N=other; ${script}`),
    ]);
    expect(results.map(({ stdout }) => stdout.trim())).toEqual(['served', 'ECONNREFUSED']);
    expect([one, other].map(({ root }) => readdirSync(root).sort()[2])).toEqual(['one', 'other']);
    expect(readdirSync(one.root)).toHaveLength(3);
  });
});

describe('the network', () => {
  test('a refused host is named in the output of a command that fails', async () => {
    const host = await serve((_, response) => response.end('served'));
    const { output } = await makeMachine().run(`${getByProxy(host)}; false`);
    expect(output).toMatch(/^403\n/);
    expect(output).toContain(`the sandbox refused connections to ${host};`);
  });

  test.each(['HTTP_PROXY', 'all_proxy'])("allowed hosts are reached through the user's %s", async (variable) => {
    const { environment, policy, run } = makeMachine();
    const proxy = await serve((request, response) => response.end(`proxied ${request.url}`));
    const { stdout } = await run(getByProxy('packages.test'), policy({ hosts: ['packages.test'] }), {
      environment: { ...environment, HTTP_PROXY: '', [variable]: `http://${proxy}` },
    });
    expect(stdout).toBe('200\nproxied http://packages.test/');
  });

  test("the proxy settings of single tools give way to the sandbox's proxy", async () => {
    const { environment, policy, run } = makeMachine();
    const proxies = {
      npm_config_proxy: 'outer',
      PIP_PROXY: 'outer',
      JAVA_TOOL_OPTIONS: '-Dhttps.proxyHost=outer -Xss1m',
    };
    const { stdout } = await run('echo "$npm_config_proxy" "$JAVA_TOOL_OPTIONS"; printenv PIP_PROXY', policy({}), {
      environment: { ...environment, ...proxies },
    });
    expect(stdout).toMatch(/^http:.*-Xss1m/);
    expect(stdout).not.toContain('outer');
  });

  test("Maven's settings name the proxy and its password", async () => {
    const { environment, run, top, write } = makeMachine();
    write('maven/bin/mvn', '', 0o755);
    write('maven/conf/settings.xml', '<settings/>');
    environment.PATH = `${top}/maven/bin:${environment.PATH}`;
    const settings = `$(grep -oP 'maven.conf=\\K[^"]*' <<<"$JAVA_TOOL_OPTIONS")/settings.xml`;
    const { output, stdout } = await run(`echo "$HTTP_PROXY $SANDBOX_PROXY_LOGIN"; cat "${settings}"`);
    expect(stdout, output).toMatch(/:(\w+)@localhost:(\d+) \1\n.*<port>\2<.*env\.SANDBOX_PROXY_LOGIN/);
  });
});

describe('the process', () => {
  test('gets its input, arguments and variables unchanged, and returns its exit code', async () => {
    const { environment, policy, run } = makeMachine();
    const args = ["it's $HOME `x`\n", '', '"'.repeat(100_000)];
    const variables = { A: "'$(x)\n", 'odd-name': '1', UID: '7', RAFT_MANAGER_TOKEN: 'made-up' };
    const program = 'console.log(JSON.stringify([process.argv.slice(1), process.env, fs.readFileSync(0, "utf8")]))';
    const { end, stdout } = await run('', policy(), {
      program: 'node',
      args: [
        '-e',
        `${program.replace('slice(1)', 'slice(1).map((a) => a.slice(0, 99))')}; process.exitCode = 7`,
        ...args,
      ],
      environment: { ...environment, ...variables },
      input: 'typed',
    });
    const [seenArgs, seen, input] = JSON.parse(stdout);
    expect([end, seenArgs, input]).toEqual([{ kind: 'exited', exitCode: 7 }, args.map((a) => a.slice(0, 99)), 'typed']);
    expect(seen).toMatchObject({ ...environment, A: variables.A, 'odd-name': '1', UID: '7' });
    expect(Object.keys(seen).filter((name) => name.startsWith('RAFT_'))).toEqual(['RAFT_MANAGER_SANDBOX_ID']);
  });

  test("the command's variables and PATH run nothing outside the sandbox", async () => {
    const { environment, policy, root, run, top } = makeMachine();
    const touch = `touch ${top}/outside`;
    writeFileSync(join(root, 'bwrap'), `#!/bin/sh\n${touch}\n`, { mode: 0o755 });
    writeFileSync(join(root, 'first.cjs'), `require('fs').writeFileSync('${top}/outside', '')`);
    environment.PATH = `${root}:${environment.PATH}`;
    const variables = { ...environment, NODE_OPTIONS: `--require "${root}/first.cjs"` };
    expect((await run('echo ran', policy(), { environment: variables })).stdout).toBe('ran\n');
    expect(existsSync(join(top, 'outside'))).toBe(false);
  });

  test('can clean up after cancellation, and leaves no process', async () => {
    const { policy, run, top } = makeMachine();
    const cancel = new AbortController();
    const script = `trap 'echo cleaned; exit' TERM; setsid bash -c 'sleep 600; : ${top}' & echo "$TMPDIR"; wait`;
    const { end, stdout } = await run(script, policy(), {
      signal: cancel.signal,
      graceMs: 20_000,
      onStdout: () => cancel.abort(),
    });
    const [temporary = '', last] = stdout.trim().split('\n');
    expect([end.kind, last, existsSync(temporary)]).toEqual(['cancelled', 'cleaned', false]);
    await expect.poll(() => [top, join(temporary, '..')].flatMap(processesWith)).toEqual([]);
  });

  test('ends with its proxy when the launcher is killed', async () => {
    const { environment, policy, root, top } = makeMachine();
    const command = { program: 'bash', args: ['-c', `echo ready; sleep 600; : ${top}`], cwd: root, environment };
    const launcher = await confine(policy(), command);
    const child = spawn(launcher.program, launcher.args, { env: launcher.environment });
    await new Promise((done) => child.stdout.once('data', done));
    const marks = [top, launcher.environment.TMPDIR ?? ''];
    expect(marks.flatMap(processesWith)).not.toEqual([]);
    child.kill('SIGKILL');
    await expect.poll(() => processesWith(top)).toEqual([]);
    await launcher.release();
    expect(marks.flatMap(processesWith)).toEqual([]);
  });

  test('ends when the process that confined it is killed', async () => {
    const { environment, policy, root, top } = makeMachine();
    const command = { program: 'bash', args: ['-c', 'echo "$TMPDIR"; sleep 600; :'], cwd: root, environment };
    const source = `import { runConfined } from './src/work/sandbox/confine.ts';
      const { signal } = new AbortController();
      await runConfined(${JSON.stringify(policy())}, { ...${JSON.stringify(command)}, signal, timeoutMs: 6e5, onStdout: console.log });`;
    const owner = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', source]);
    const folder = join(String(await new Promise((done) => owner.stdout.once('data', done))).trim(), '..');
    owner.kill('SIGKILL');
    await expect.poll(() => [...[top, folder].flatMap(processesWith), existsSync(folder)]).toEqual([false]);
  });
});

describe('availability', () => {
  test('this machine has a sandbox', async () => {
    expect(await sandboxProblem(process.env)).toBeUndefined();
  });

  test('missing programs are named by their packages', async () => {
    expect(await sandboxProblem({ PATH: '/nonexistent' })).toMatch(/apt-get install bubblewrap socat ripgrep$/);
  });

  test('an installed bubblewrap that cannot create namespaces does not count', async () => {
    const { environment, top } = makeMachine();
    mkdirSync(join(top, 'bin'));
    const script = '#!/bin/sh\necho "bwrap: setting up uid map: Permission denied" >&2; exit 1\n';
    writeFileSync(join(top, 'bin/bwrap'), script, { mode: 0o755 });
    expect(await sandboxProblem({ PATH: `${top}/bin:${environment.PATH}` })).toMatch(
      /^the sandbox cannot start \(bwrap: setting up uid map: Permission denied\); .*user namespaces/,
    );
  });
});
