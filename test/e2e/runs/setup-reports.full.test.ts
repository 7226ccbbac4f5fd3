import { expect, test } from 'vitest';
import { LandingProject } from '../../support/runs/landing.ts';

const SETUP = 'echo added $((40 + 2)) packages';

test('progress names setup without its output, and the report asks for it after new dependencies', async () => {
  const story = new LandingProject({ during: 'echo six > requirements.txt; echo "wrote $PWD/requirements.txt"' });
  const { stdout } = await story.startRun('--setup', SETUP, '--into', 'main', '--verbose').ended;
  expect(stdout).toContain(`| setup: ${SETUP}\n`);
  expect(stdout).toContain('| wrote requirements.txt\n');
  expect(stdout).not.toContain('42 packages');
  expect(stdout).toContain(`your checkout of main:\n  ${SETUP}\n`);
  expect((await story.show()).run.result).toMatchObject({ into: 'main', setup: SETUP });
  expect((await story.command('task', 'logs', 'a')).stdout).toContain('42 packages');
  const record = (await story.command('task', 'show', 'a')).stdout;
  expect(record).toMatch(/^commit +\w+ \(merged, verified\)/m);
  expect(record).not.toMatch(/^(priority|branch)/m);
});

test("a later landing shows the output of a setup that fails, and ignores the user's own dependencies", async () => {
  const story = new LandingProject();
  const { run } = await story.run('--setup', `${SETUP}; test ! -e broken`);
  story.git('switch', '--quiet', `raft/${run}/result`);
  story.repository.commit({ broken: '' });
  story.git('switch', '--quiet', 'main');
  expect((await story.command('runs', 'land', run)).stderr).toMatch(/42 packages\n.*running it again/);
  story.git('branch', '--force', `raft/${run}/result`, `raft/${run}/result~1`);
  story.repository.commit({ 'requirements.txt': 'six' });
  const { exitCode, stderr, stdout } = await story.command('runs', 'land', run);
  expect(exitCode).toBe(0);
  expect(stdout + stderr).not.toMatch(/42 packages|run setup/);
});
