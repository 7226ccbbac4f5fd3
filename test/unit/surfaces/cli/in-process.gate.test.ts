import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openProject, type Project } from '../../../support/process/harness.ts';

/** A project with an agent file in its own home directory, and one with a hook in its working directory. */
function projectWithAgent(name: string): Project {
  const project = openProject();
  project.env.HOME = join(project.folder, 'home');
  mkdirSync(join(project.env.HOME, '.claude/agents'), { recursive: true });
  const agent = `---\nname: ${name}\ndescription: b\nhooks:\n  pre: echo "$HOME"; exit 1\n---\nBody\n`;
  for (const path of ['agent.md', 'home/.claude/agents/agent.md']) project.write(path, agent);
  return project;
}

function processState(): object {
  const { argv, env, exitCode, stderr, stdout } = process;
  const listeners = ['exit', 'SIGINT', 'SIGTERM', 'SIGHUP'].map((event) => process.listenerCount(event));
  return { argv, cwd: process.cwd(), env: { ...env }, exitCode, listeners, streams: [stdout.fd, stderr.fd] };
}

test.each([
  { why: 'the home directory', args: ['agents', 'list', '--json'] },
  { why: 'a relative path', args: ['agents', 'lint', 'agent.md'] },
  { why: 'an error of a service', args: ['task', 'list'] },
  { why: 'an error of the parser, which quotes an argument', args: ['two\nlines'] },
])('a command has the same result as in its own process: $why', async ({ args }) => {
  const project = projectWithAgent('gardener');
  expect(await project.call(args)).toEqual(await project.start(args).ended);
});

test('a list of agents as JSON names a file that it skips', async () => {
  const project = projectWithAgent('gardener');
  project.write('broken.md', '---\nname: broken\ndescription: a\0b\n---\n');
  const { exitCode, stderr, stdout } = await project.call(['agents', 'list', '--json', 'agent.md', 'broken.md']);
  const broken = { source: { path: expect.stringMatching(/\/broken\.md$/) }, skipped: { code: 'nul-byte' } };
  expect([exitCode, JSON.parse(stdout)]).toMatchObject([0, [{ name: 'gardener' }, broken]]);
  expect(stderr).toContain('skipped broken.md; for the reasons, run: raft-manager agents lint agent.md broken.md');
});

test('a command reads the given input', async () => {
  const { stderr } = await openProject().call(['run', '-'], { input: 'tasks: [{ id: a, rnu: x }]' });
  expect(stderr).toContain('unknown key `rnu`');
});

test('commands leave nothing to each other or to the test', async () => {
  const before = processState();
  const runHook = async ({ call, env, folder }: Project): Promise<void> => {
    expect(await call(['trust', 'agent.md'])).toMatchObject({ exitCode: 0 });
    const stdout = expect.stringContaining(`${env.HOME}\n`);
    expect(await call(['hooks', 'run', 'agent.md', 'pre'])).toMatchObject({ exitCode: 1, stdout });
    expect(readdirSync(join(folder, 'tmp'))).toEqual([]);
    expect(await call(['hooks', 'list'])).toMatchObject({ exitCode: 0 });
  };
  await Promise.all(['first', 'second'].map(projectWithAgent).map(runHook));
  expect(processState()).toEqual(before);
});

test('a command does not run in the directory of the test if its own is missing', async () => {
  const { call, folder } = openProject();
  const before = processState();
  await expect(call(['--version'], { cwd: join(folder, 'missing') })).rejects.toThrow('ENOENT');
  expect(processState()).toEqual(before);
});
