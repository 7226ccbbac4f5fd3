import { expect, test } from 'vitest';
import { ok } from '../../support/process/harness.ts';
import { installGh } from '../../support/runs/install-gh.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { addRemote } from '../../support/worktree/queue.ts';

/** The repair passes `verify`, and breaks the criterion. */
const SCRIPTS = {
  coder: 'touch "$TASK_ID.txt"; echo DONE',
  planner: `echo '{"tasks": [{"id": "repair", "title": "Add a default", "prompt": "Add a default."}]}'`,
  tester: `[ -e repair.txt ] && status=unmet || status=met
    printf 'VERDICT %s: {"criteria": [{"id": "c1", "status": "%s", "evidence": "ran ls"}], "findings": [%s]}\\n' \\
      "$RAFT_REVIEW_ID" "$status" '{"kind": "defect", "summary": "There is no default.", "evidence": "ran it"}'`,
};

test.each([
  { run: 'local', flags: [] },
  { run: 'shared', flags: ['--remote', 'origin'] },
])('the pull request of a $run run lacks an abandoned repair, and names the defect', async ({ flags }) => {
  const project = openRepositoryProject();
  const { repository } = project;
  const remote = addRemote(repository);
  installGh(project);
  const executor = (role: keyof typeof SCRIPTS) => `exec: sh ${project.write(`${role}.sh`, SCRIPTS[role])}`;
  const plan = project.plan({
    verify: 'test -e base.txt',
    criteria: ['feature.txt exists.'],
    tester: { executor: executor('tester') },
    planner: { executor: executor('planner') },
    tasks: [{ id: 'feature', prompt: 'Write it.' }],
  });

  const output = await ok(project, ['run', plan, '--agents', '1', '--executor', executor('coder'), '--pr', ...flags]);
  expect(output).toContain('the repair of the defects was removed from the result');
  const result = repository.in(remote, 'for-each-ref', '--format=%(refname)', 'refs/heads/raft/*/result');
  expect(repository.in(remote, 'ls-tree', '--name-only', result).split('\n')).toEqual(['base.txt', 'feature.txt']);
  expect(project.read('pull-request')).toContain('There is no default.');
  const kept = repository.git('for-each-ref', '--format=%(refname)', 'refs/heads/raft/*/task/repair');
  expect(project.files(kept)).toContain('repair.txt');
});
