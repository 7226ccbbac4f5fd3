/** `plan --run` starts its coders while the tests of the base are still running. */
import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { plannedProject } from '../../support/cli/planned-project.ts';
import { eventually } from '../../support/process/harness.ts';

/** A project with one task. The tests of its base end once the file `go` exists, or at once with `fast`, and one of its two checks of CI fails. */
function slowProject() {
  const planned = plannedProject();
  const { executor, planner, project, repository } = planned;
  const { folder } = project;
  repository.commit({
    'package.json': JSON.stringify({ scripts: { test: `sh ${folder}/test.sh`, lint: 'true', types: 'false' } }),
    '.github/workflows/ci.yml': 'on: push\njobs: { a: { steps: [{ run: npm run lint }, { run: npm run types }] } }',
  });
  project.write(
    'test.sh',
    `if [ -e first.txt ]; then echo result >>${folder}/runs; exit; fi
echo base >>${folder}/runs; [ -e ${folder}/fast ] || until [ -e ${folder}/go ]; do sleep 0.1; done`,
  );
  project.write('plan.json', JSON.stringify({ tasks: [{ id: 'first', prompt: 'Write.' }] }));
  const place = { cwd: repository.top };
  const night = ['plan', 'goal', '--planner', planner, '--executor', executor, '--run', '--yes', '--agents', '1'];
  const isInQueue = async (): Promise<boolean> =>
    /"waiting": ?\[\s*"first"/.test((await project.run(['runs', 'show', '--json'], place)).stdout);
  return {
    ...planned,
    place,
    start: (...flags: readonly string[]) => project.start([...night, '--no-review', ...flags], place),
    submitted: () =>
      eventually('the work to wait for the base', async () => project.read('runs') !== '' && isInQueue()),
  };
}

test('a detached run continues the tests of the base, and merges with the checks that have passed', async () => {
  const { planText, project, repository, start, submitted } = slowProject();
  const { exitCode, stderr, stdout } = await start('--detach').ended;
  expect(exitCode, stderr).toBe(0);
  expect(stdout).toContain('continue while the agents work');
  await submitted();
  project.write('go', '');
  await eventually('the run to end', () => project.processes().length === 0);
  expect([repository.git('ls-files', '*.txt'), project.read('runs')]).toEqual(['first.txt', 'base\nresult\n']);
  expect(planText()).toContain('\nverify: npm test && npm run lint\n');
  expect(readdirSync(project.state).filter((name) => name.endsWith('.log'))).toEqual([]);
});

test.each(['SIGINT', 'SIGKILL'] as const)(
  'after %s, a resumed run finishes the trial before it merges',
  async (signal) => {
    const { place, project, start, submitted } = slowProject();
    const night = start();
    await submitted();
    night.signal(signal);
    await night.ended;
    // After a kill, the tests that still wait are left to the resumed run.
    const isLeft = (): boolean => project.processes().length > 0;
    if (signal === 'SIGINT') await eventually('no process to be left', () => !isLeft());
    project.write('fast', '');
    const { exitCode, stderr, stdout } = await project.run(['runs', 'resume', '--json'], place);
    expect(exitCode, stderr).toBe(0);
    expect(JSON.parse(stdout).tasks).toMatchObject([
      { evidence: { verification: { command: 'npm test && npm run lint' } } },
    ]);
    expect(project.read('runs')).toBe('base\nbase\nresult\n');
    await eventually('no process to be left', () => !isLeft());
  },
);

test('a run that is cancelled during its trial ends the tests of the base, and merges nothing', async () => {
  const { place, project, repository, start, submitted } = slowProject();
  const night = start();
  await submitted();
  const [id = ''] = /plan-\d+-\d+-\w+/.exec((await project.run(['runs', 'show'], place)).stdout) ?? [];
  const { exitCode, stderr } = await project.run(['runs', 'cancel', id], place);
  expect(exitCode, stderr).toBe(0);
  await night.ended;
  await eventually('no process to be left', () => project.processes().length === 0);
  expect([repository.git('ls-files', '*.txt'), project.read('runs')]).toEqual(['', 'base\n']);
});

test('an interrupt during planning ends the process that was to host the detached run', async () => {
  const { project, start } = slowProject();
  project.write('planner.sh', 'exec sleep 600');
  const night = start('--detach');
  await eventually('the tests of the base', () => project.read('runs') !== '');
  night.signal('SIGINT');
  expect(await night.ended).toMatchObject({ exitCode: 1 });
  expect([project.processes(), readdirSync(project.state).filter((name) => name.endsWith('.log'))]).toEqual([[], []]);
});
