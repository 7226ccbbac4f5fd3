import { expect, test } from 'vitest';
import { FollowedProject } from '../../support/forge/followed-project.ts';

const AGENT = `if [ -z "$TASK_ID" ]; then echo '{"tasks": [{"id": "copy", "prompt": "Copy it."}]}'
else cp base.txt copy.txt; echo DONE; fi`;

test('`plan --run --pr` builds on what was merged on GitHub, and on no unpushed commit', async () => {
  const { bare, project, repository } = await FollowedProject.open();
  const merged = repository.commit({ 'base.txt': 'merged\n' });
  repository.git('push', '--quiet', bare, 'main');
  repository.git('reset', '--quiet', '--hard', 'HEAD^');
  repository.git('checkout', '--quiet', '-b', 'experiment');
  repository.commit({ 'private.txt': '' });
  const before = repository.state();
  const flags = ['--executor', `exec: sh ${project.write('agent.sh', AGENT)}`, '--verify', 'grep merged base.txt'];
  const out = project.write('night.yaml', '');
  const night = ['--out', out, '--force', '--no-review', '--run', '--yes', '--agents', '1', '--pr'];
  const { exitCode, stderr, stdout } = await project.run(['plan', 'Copy the base', ...flags, ...night]);
  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toMatch(/without 1 commit of experiment(?=.*asking).*trying the fetched commit: verify/s);
  expect((stdout + stderr).match(/starting from/g)).toHaveLength(1);
  expect(stdout + stderr).not.toMatch(/outdated|lacks/);
  const branch = repository.in(bare, 'for-each-ref', '--format=%(refname)', 'refs/heads/raft');
  expect(repository.in(bare, 'rev-parse', `${branch}^`)).toBe(merged);
  expect(repository.state()).toEqual(before);

  const later = await project.run(['run', out, '--pr', '--dry-run']);
  expect(later.stderr).toContain(`starting from origin/main at ${merged.slice(0, 12)}`);
  const withBase = await project.run(['run', out, '--pr', '--with-base', '--dry-run']);
  expect(withBase.stderr).toMatch(/starting from experiment.*These commits will be published too/s);
});
