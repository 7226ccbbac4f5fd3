import { expect, test } from 'vitest';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { allGone, eventually, json, ok } from '../../support/process/harness.ts';

test('an edited comment is answered again in the same reply, and a follow-up joins the pull request', async () => {
  const it = await FollowedProject.open();
  const { model, project } = it;
  const id = await it.deliver();
  const thread = model.thread('ann', 'a.txt:1', 'do: echo one > a.txt');
  const [comment] = thread.comments;
  const follower = it.follow('--json');
  await it.reply(comment, /addressed/);
  if (comment) model.edit(comment, 'do: echo two > a.txt');
  await it.reply(comment, /addressed in.*addressed in/s);
  expect({ file: it.file('a.txt'), comments: thread.comments.length }).toEqual({ file: 'two', comments: 2 });

  const description = model.pull.body.split('<!-- end of later commits -->')[1];
  const { runId } = await json<{ runId: string }>(project, ['task', 'follow-up', `${id}/b`, 'More', '--id', 'c']);
  await eventually(
    'the follow-up to land',
    async () => (await it.runs()).find((run) => run.id === runId)?.state === 'finished',
  );
  expect({ c: it.file('c.txt'), a: it.file('a.txt'), pulls: model.pulls.length, body: model.pull.body }).toEqual({
    c: 'c',
    a: 'two',
    pulls: 1,
    body: expect.stringContaining(description ?? 'a notice of the repairs'),
  });
  expect(model.pull.body).toContain(`> - ${model.headOf().slice(0, 8)} `);

  // As with GitHub's setting that deletes merged branches.
  model.squash(model.pull, 'CLOSED');
  model.git('update-ref', '-d', `refs/heads/${model.pull.branch}`);
  const { exitCode, stdout } = await follower.ended;
  expect([exitCode, JSON.parse(stdout).follow.state]).toEqual([0, 'merged']);
  expect(it.refs).toEqual([]);

  await ok(project, ['task', 'follow-up', `${id}/b`, 'After the merge', '--id', 'd']);
  const second = await eventually('a second pull request', () => model.pulls[1]);
  expect(model.git('diff', '--name-only', 'main', model.headOf(second))).toBe('d.txt');
  await allGone(project);
});
