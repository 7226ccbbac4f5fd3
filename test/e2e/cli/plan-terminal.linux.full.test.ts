import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openTerminal, type Planned } from '../../support/cli/plan-terminal.ts';
import { plannedProject } from '../../support/cli/planned-project.ts';
import { read, write } from '../../support/worktree/repository.ts';

const OFFER = /There is no raft-manager\.yaml/;

test('a plan is edited, corrected, revised and run', async () => {
  const { answer, plan, planText, repository } = openTerminal('--agents 1 --no-review');
  await answer(/Replace it\?/, 'y\r');
  await answer(OFFER, 'n\r');
  await answer(/into +main[\s\S]*Run this plan\?/, 'e\r');
  await answer(/plan\.yaml:\d+:1: .*histroy[\s\S]*cannot run as it is/, 'e\r');
  await answer(/Write second[\s\S]*Run this plan\?/, 'v\r');
  await answer(/What should change\?/, 'add a third\r');
  await answer(/Write third[\s\S]*Run this plan\?/, 'r\r');
  await answer(/fails its checks[\s\S]*anyway\?/, 'y\r');
  expect(await plan.ended).toMatchObject({ exitCode: 0 });
  expect(planText()).toContain('history: linear');
  expect(repository.git('ls-files', '*.txt').split('\n')).toEqual(['first.txt', 'second.txt', 'third.txt']);
});

test('Ctrl-C at the question keeps the plan, and says how to run it', async () => {
  const { answer, plan, planText, repository, screen } = openTerminal('--force --retries 0');
  await answer(OFFER, '\r');
  await answer(/Run this plan\?/, '\u0003');
  expect(await plan.ended).toMatchObject({ exitCode: 1 });
  expect(screen()).toContain('raft-manager run plan.yaml --retries 0');
  expect(planText()).toContain('create:first.txt');
  expect(repository.git('branch', '--list', 'raft/*')).toBe('');
});

test('the planner asks first, and its criteria are shown before the run', async () => {
  const criteria = [{ id: 'exists', text: 'ls shows \u001B[8mfirst.txt.' }];
  const planned = { title: 'Files', criteria, assumptions: ['UTF-8.'], tasks: [{ id: 'first', prompt: 'Write.' }] };
  const { answer, plan, planText } = openTerminal('--force --verify true --no-tester', {
    prepare({ project }) {
      project.write('plan.json', JSON.stringify({ questions: ['How many?', 'Which encoding?'] }));
      project.write('revised.json', JSON.stringify(planned));
    },
  });
  await answer(/How many\?/, 'add a third\r');
  await answer(/Which encoding\?/, '\r');
  await answer(/title +Files.*exists: ls shows first.*- UTF-8.*no tester checks.*Run this plan\?/s, 'q\r');
  await plan.ended;
  expect(planText()).toMatch(/The user answered: add a third.*\ntester: false\n/s);
});

test('the detected client is shown, and is not a warning', async () => {
  const { answer, plan, screen } = openTerminal('--force --no-review --verify true --sandbox off', {
    client: { RAFT_MANAGER_CLAUDE: 'true' },
  });
  await answer(/3 x claude-code[\s\S]*Run this plan\?/, 'q\r');
  await plan.ended;
  expect(screen()).not.toContain('using claude-code');
});

/** The planner answers with a plan and a proposal, whose command counts its runs and fails. The editor corrects it. */
function proposeChecks({ project }: Planned): void {
  const verify = { command: `echo ran >> '${project.write('trials', '')}'; exit 7`, source: 'ci.yml' };
  const proposal = { setup: { command: '', source: '' }, verify, envFrom: [], notes: [] };
  project.write('plan.json', `${project.read('plan.json')}\n${JSON.stringify(proposal)}`);
  project.write('editor.sh', `sed -i 's/exit 7/exit 0/' "$1"`);
}

test('a proposal runs only as it was shown and confirmed, is corrected, and applies to the plan', async () => {
  const { answer, plan, planText, project, repository } = openTerminal('--force', { prepare: proposeChecks });
  await answer(OFFER, 'y\r');
  await answer(/exit 7[\s\S]*planner from ci\.yml[\s\S]*Use these settings/, '');
  write(repository.top, { 'raft-manager.yaml': `${read(join(repository.top, 'raft-manager.yaml'))}agents: 2\n` });
  await answer(/^/, 't\r');
  await answer(/has changed[\s\S]*agents: 2[\s\S]*Use these settings/, 't\r');
  await answer(/trial failed[\s\S]*llow anyway/, 'e\r');
  await answer(/exit 0[\s\S]*Use these settings/, 't\r');
  await answer(/is allowed[\s\S]*exit 0[\s\S]*Run this plan\?/, 'q\r');
  await plan.ended;
  expect(project.read('trials')).toBe('ran\nran\n');
  expect(planText()).not.toContain('verify');
});

test('after a discarded proposal, a project without tests is asked for a command', async () => {
  const prepare = (planned: Planned): void => {
    proposeChecks(planned);
    planned.repository.commit({ 'package.json': '{}' });
  };
  const { answer, plan, planText, project } = openTerminal('--force', { prepare });
  await answer(OFFER, 'y\r');
  await answer(/Use these settings/, 'd\r');
  await answer(/Which command tests/, 'test -f first.txt\r');
  await answer(/Run this plan\?/, 'q\r');
  await plan.ended;
  expect(planText()).toContain('verify: test -f first.txt');
  expect(project.read('trials')).toBe('');
});

test('without a terminal, config --init runs given commands, but no proposal, even with --yes', async () => {
  const planned = plannedProject();
  const { planner, plannerCalls, project, repository } = planned;
  proposeChecks(planned);
  const init = async (...flags: readonly string[]) => {
    const args = ['config', '--init', '--json', '--executor', planner, ...flags];
    const { exitCode, stdout } = await project.run(args, { cwd: repository.top });
    return { exitCode, ...JSON.parse(stdout) };
  };
  expect(await init('--yes', '--verify', 'false')).toMatchObject({ exitCode: 1, state: 'discarded' });
  expect(await init()).toMatchObject({ exitCode: 1, state: 'not-allowed', trial: null });
  expect(await init('--yes')).toMatchObject({ exitCode: 1, state: 'not-allowed', trial: null });
  repository.git('clean', '-f', 'raft-manager.yaml');
  expect(await init('--setup', '', '--verify', 'true')).toMatchObject({ exitCode: 0, state: 'allowed' });
  expect([plannerCalls(), project.read('trials')]).toEqual([1, '']);
});

test('a trial shows its phases and the end of a failure, and --yes continues with a detected file', async () => {
  const { project, repository } = plannedProject();
  const run = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
  const init = (...flags: readonly string[]) => run('config', '--init', ...flags);
  const offline = await init('--yes', '--setup', 'echo download; seq 100; echo dns error; false');
  expect(offline.stderr).toMatch(/running setup\n {2}\| 62\n.*\| 100\n.*check the network/s);
  expect((await init('--setup', '', '--verify', 'seq 3; false')).stderr).toContain('| 3\nthe trial failed');

  repository.commit({ 'package.json': '{"scripts": {"test": "seq 3"}}' });
  expect(await init('--executor', 'exec: false')).toMatchObject({ exitCode: 1 });
  const { exitCode, stderr } = await init('--yes');
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining('running verify\nthe commands passed')]);
  expect(stderr).not.toMatch(/workspace:|directory:|warning: no/);

  write(repository.top, { 'raft-manager.yaml': 'agents: 2' });
  expect((await run('trust', 'raft-manager.yaml')).stdout).toContain('warning: no `verify`');
});

test('config --init says once that it has found no test command, tries nothing, and leaves no file', async () => {
  const { project, repository } = plannedProject();
  repository.commit({ 'package.json': '{}' });
  for (const flags of [['--yes'], ['--executor', 'exec: false']]) {
    const { exitCode, stderr, stdout } = await project.run(['config', '--init', ...flags], { cwd: repository.top });
    expect([exitCode, stderr.match(/no verify command|sets:|trying|warning/g)]).toEqual([1, ['no verify command']]);
    expect(stdout).toContain('--verify COMMAND');
    expect(repository.git('status', '--porcelain')).toBe('');
  }
});

test('the task file of an unfinished run is not offered for replacement', async () => {
  const { plan, project, repository } = plannedProject();
  const run = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
  write(repository.top, { 'plan.yaml': 'tasks: [{id: wait, run: sleep 600}]' });
  expect(await run('run', 'plan.yaml', '--detach', '--agents', '1')).toMatchObject({ exitCode: 0 });
  const whileRunning = await plan('Write files');
  await run('runs', 'cancel');
  expect(whileRunning).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('the unfinished run plan-') });
  expect((await plan('Write files')).stderr).toContain('use --force');
});
