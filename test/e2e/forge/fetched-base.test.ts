import { expect, test } from 'vitest';
import { FollowedProject } from '../../support/forge/followed-project.ts';

const AGENT = `if [ -z "$TASK_ID" ]; then echo '{"tasks": [{"id": "copy", "prompt": "Copy it."}]}'
else cp base.txt copy.txt; echo DONE; fi`;

test('`plan --run --pr` builds on what was merged on GitHub, and `run --pr` warns that it does not', async () => {
  const { bare, project, repository } = await FollowedProject.open();
  const merged = repository.commit({ 'base.txt': 'merged\n' });
  repository.git('push', '--quiet', bare, 'main');
  repository.git('reset', '--quiet', '--hard', 'HEAD^');
  const before = repository.state();
  const flags = ['--executor', `exec: sh ${project.write('agent.sh', AGENT)}`, '--verify', 'grep merged base.txt'];
  const out = project.write('night.yaml', '');
  const night = ['--out', out, '--force', '--no-review', '--run', '--yes', '--agents', '1', '--pr'];
  const { exitCode, stderr, stdout } = await project.run(['plan', 'Copy the base', ...flags, ...night]);
  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toMatch(/starting from the fetched commit.*asking.*trying the fetched commit: passed/s);
  expect(stdout + stderr).not.toMatch(/outdated|lacks/);
  const branch = repository.in(bare, 'for-each-ref', '--format=%(refname)', 'refs/heads/raft');
  expect(repository.in(bare, 'rev-parse', `${branch}^`)).toBe(merged);
  expect(repository.state()).toEqual(before);

  const later = await project.run(['run', out, '--pr', '--dry-run']);
  expect(later.stderr).toContain('main is 1 commit behind origin/main, so the work starts from outdated code');
});
