import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, json, ok } from '../../support/process/harness.ts';
import { standingFolder } from '../../support/process/swarm-view.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { addRemote, cloneOf } from '../../support/worktree/queue.ts';

const RESULT = 'raft/tasks/result';

test('the clone that added a task gets the work of another clone, and is told of a commit that it has dropped', async () => {
  const project = openRepositoryProject();
  const { repository } = project;
  const { git } = repository;
  addRemote(repository);
  const other = { cwd: cloneOf(repository).repository };
  for (const key of ['user.name', 'user.email']) repository.in(other.cwd, 'config', key, git('config', key));
  const base = repository.commit({ 'key.txt': 'secret\n' });
  const flags = ['--run', 'touch a.txt', '--workspace', 'worktree', '--requires', 'far', '--remote', 'origin'];
  await ok(project, ['up', '--agents', '1']);
  expect((await project.run(['task', 'add', 'a', ...flags])).stderr).toContain(`git fetch origin ${RESULT} &&`);

  const agent = project.write('far.md', '---\nname: far\ndescription: builds\ncapabilities: [far]\n---\nYou build.\n');
  const { nodes } = await json<{ nodes: { url: string }[] }>(project, ['status']);
  const joining = ['--join', nodes[0]?.url ?? '', '--token-file', standingFolder(project).token];
  const member = project.start(['agent', agent, ...joining, '--dir', join(project.folder, 'other')], other);
  const hasWork = (): boolean => git('branch', '--list', RESULT) !== '' && project.files(RESULT).includes('a.txt');
  await eventually('the running instance to fetch the result', hasWork);

  member.signal('SIGINT');
  await member.ended;
  await ok(project, ['down']);
  git('branch', '--force', RESULT, base);
  await ok(project, ['up']);
  await eventually('the restarted instance to fetch the result', hasWork);

  git('branch', '--force', RESULT, base);
  git('reset', '--quiet', '--hard', 'HEAD~');
  const warning = `1 commit that main lacks (${base.slice(0, 12)}`;
  expect((await project.run(['task', 'watch', 'a'])).stderr).toContain(warning);
  expect(hasWork()).toBe(true);
  expect((await project.run(['task', 'add', 'b', ...flags])).stderr).toContain(warning);
  await ok(project, ['down']);
});
