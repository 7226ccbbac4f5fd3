import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('the log of a run has a failing check once, and nothing of those that pass', async () => {
  const [repository, project] = [new TestRepository(), openProject()];
  const verify = 'seq -f "ok %g" 50; if test -e bad.txt; then echo "not ok $((50 + 1))"; exit 1; fi';
  const tasks = ['good', 'bad'].map((id) => ({ id, run: `echo made ${id} | tee ${id}.txt`, retries: 0 }));
  repository.commit({ 'plan.yaml': JSON.stringify({ workspace: 'worktree', verify, tasks }) });
  const { exitCode, stdout } = await project.run(['run', '--agents', '1'], { cwd: repository.top });
  expect(exitCode).toBe(1);
  expect(stdout).toContain('good run | made good\n');
  expect(stdout.match(/\| (not )?ok \d+/g)).toEqual(['| not ok 51']);
  expect(stdout).not.toContain('coordinator');
});
