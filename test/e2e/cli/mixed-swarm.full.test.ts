import { expect, test } from 'vitest';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { MAIN, openProject } from '../../support/process/harness.ts';
import { runFolder } from '../../support/process/swarm-view.ts';

test('instances with different executors do the work of one swarm', async () => {
  const project = openProject();
  // Each waits for the other, so that no one can do both.
  const agent = (name: string): string =>
    `touch ${name}; until [ -e one ] && [ -e two ]; do sleep 0.05; done; grep -c '^task: ' "$1"; echo "by ${name}"`;
  project.write('one.sh', agent('one'));
  project.write('two.sh', agent('two'));
  const tasks = [
    { id: 'a', prompt: 'prune' },
    { id: 'b', prompt: 'water' },
    { id: 'c', run: 'echo by bash' },
  ];
  const file = project.write('tasks.json', JSON.stringify({ tasks }));
  const workers = ['exec: bash one.sh {promptFile}=1', 'exec: bash two.sh {promptFile}=1', 'command=1'];
  const options = workers.flatMap((worker) => ['--worker', worker]);
  const { exitCode, stdout, stderr } = await project.run(['run', file, ...options, '--json', '--keep']);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const outputs = (JSON.parse(stdout) as { tasks: { output: string }[] }).tasks.map(({ output }) => output.trim());
  expect(outputs.toSorted()).toEqual(['1\nby one', '1\nby two', 'by bash']);

  const folder = await runFolder(project);
  expect(loadRoster(folder).nodes.map(({ executor }) => `${executor}=1`)).toEqual(workers);
});

test('a command in an agent file does no work before a person has allowed it', async () => {
  const project = openProject();
  project.write('agent.sh', 'cat >/dev/null; echo pruned');
  const agent = project.write(
    'gardener.md',
    '---\nname: gardener\ndescription: prunes\nexecutor: "exec: bash agent.sh"\n---\nYou prune.\n',
  );
  const file = project.write('tasks.json', JSON.stringify({ tasks: [{ id: 'roses', prompt: 'prune' }] }));
  const run = ['run', file, '--agents', '1', '--agent-file', agent, '--json'];
  expect(await project.run(run)).toMatchObject({ stdout: '', stderr: expect.stringContaining('trust') });
  expect((await project.run(['trust', agent])).stdout).toContain('gardener executor:\n  exec: bash agent.sh');
  const { exitCode, stdout } = await project.run(run);
  expect(exitCode).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ tasks: [{ output: 'pruned' }] });
});

test('an agent at work does not start its own swarm a second time', async () => {
  const project = openProject();
  // As in the sandbox of Codex, where all processes outside look dead.
  project.write('agent.sh', `node ${MAIN} up 2>&1; echo "exit $?"`);
  const file = project.write('tasks.json', JSON.stringify({ tasks: [{ id: 'a', prompt: 'prune' }] }));
  const { stdout } = await project.run(['run', file, '--worker', 'exec: bash agent.sh=1', '--json']);
  const [task] = (JSON.parse(stdout) as { tasks: { output: string }[] }).tasks;
  expect(task?.output).toMatch(/assigned this agent's task.*exit [1-9]/s);
});

test.each([
  {
    why: 'a client that is not installed',
    options: ['--worker', 'command=1', '--worker', 'codex=2'],
    says: /requires Codex/,
  },
  { why: 'an unknown executor', options: ['--worker', 'codec=2'], says: /expected command, claude, .*codex/ },
  {
    why: 'two ways to say it',
    options: ['--worker', 'command=1', '--executor', 'command'],
    says: /cannot be used together/,
  },
  {
    why: 'another number of instances',
    options: ['--worker', 'command=2', '--agents', '3'],
    says: /--worker specifies 2/,
  },
])('$why is told before anything starts', async ({ options, says }) => {
  const project = openProject({ RAFT_MANAGER_CODEX: '/nowhere/codex' });
  const file = project.write('tasks.json', JSON.stringify({ tasks: [{ id: 'a', run: 'touch begun' }] }));
  expect(await project.run(['run', file, ...options])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringMatching(says),
  });
  expect(project.read('begun')).toBe('');
});
