import { expect, test } from 'vitest';
import type { RunJson } from '../../../src/tasks/run/run.ts';
import { eventually, json, ok, openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

test('landing records a result that was merged by hand, whether or not its branch still exists', async () => {
  const project = openProject();
  const repository = new TestRepository();
  repository.commit({ 'a.txt': 'a' });
  const git = (...args: readonly string[]): string => repository.git(...args);
  const inRepository = { ...project, run: (args: readonly string[]) => project.run(args, { cwd: repository.top }) };
  const finish = async (name: string): Promise<string> => {
    const plan = { workspace: 'worktree', tasks: [{ id: 'a', run: `echo x > ${name}.txt` }] };
    const file = project.write(`${name}.json`, JSON.stringify(plan));
    return (await json<{ run: string }>(inRepository, ['run', file, '--agents', '1'])).run;
  };

  const kept = await finish('kept');
  git('merge', '--quiet', `raft/${kept}/result`);
  expect(await ok(inRepository, ['runs', 'land', kept])).toBe('merged 1 of 1 tasks into main');

  const cleaned = await finish('cleaned');
  expect(await ok(inRepository, ['runs', 'land', cleaned, '--into', 'mian'])).toContain('created branch mian');
  expect(await inRepository.run(['runs', 'land', cleaned, '--into', 'main'])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('git merge mian'),
  });
  git('merge', '--quiet', 'mian');
  expect(await ok(inRepository, ['runs', 'land', cleaned, '--into', 'main'])).toBe('already merged into main');
  const runs = await json<RunJson[]>(inRepository, ['runs', 'list']);
  expect(runs.map(({ result }) => result?.into)).toEqual(['main', 'main']);
  expect(git('branch', '--list', 'raft/*').trim()).toBe('');
});

test('a task that was edited after an interrupt does not start again in its old form', async () => {
  const project = openProject();
  const planOf = (run: string) =>
    project.write('plan.json', JSON.stringify({ tasks: ['a', 'b'].map((id) => ({ id, run })) }));
  const first = project.start(['run', planOf('echo old >>ran; exec sleep 600'), '--agents', '2']);
  await eventually('both tasks to start', () => project.read('ran') === 'old\nold\n');
  first.signal('SIGKILL');
  await first.ended;
  expect(await ok(project, ['runs', 'show'])).not.toContain('running');

  planOf('echo new >>ran');
  expect(await json(project, ['run', '--resume'])).toMatchObject({ state: 'finished' });
  expect(project.read('ran')).toBe('old\nold\nnew\nnew\n');
});
