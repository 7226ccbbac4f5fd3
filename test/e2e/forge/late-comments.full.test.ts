/** What a later `land` means for the comments and the records of a night. */
import { expect, test } from 'vitest';
import { nights } from '../../support/forge/item-nights.ts';

test('`land` writes a comment that the run has failed to write, except with --no-comment', async () => {
  const { it, model, night, project } = await nights(['', 'Ask']);
  for (const issue of model.issues) issue.by = 'me';
  model.jobPermissions = { contents: 'write', 'pull-requests': 'write', issues: 'read' };
  await night();
  model.jobPermissions = undefined;
  const [{ id }] = await it.runs();
  await project.run(['land', id, '--no-comment']);
  expect(model.issues[1].comments).toBeUndefined();
  expect((await project.run(['land', id])).stderr).toContain('commented on #102');
});

test('a pull request that follows a refusal lets a fresh clone plan again', async () => {
  const { it, listOpen, model, night, project } = await nights([''], '--pr');
  const message = 'GitHub Actions is not permitted to create or approve pull requests';
  const refusal = { status: 200, body: { errors: [{ type: 'FORBIDDEN', message }] } };
  it.github.intercept = async ({ name }, execute) => (name === 'createPullRequest' ? refusal : execute());
  await night();
  expect(JSON.stringify(model.issues[0].comments)).toContain('refused to open its pull request');
  const [{ id }] = await it.runs();
  it.github.intercept = async (_, execute) => execute();
  await project.run(['land', id]);
  model.issues.push({ number: 102, body: 'Ask' });
  const { stderr } = await night('--dir', `${project.folder}/fresh`);
  expect([listOpen().length, stderr]).toEqual([1, expect.stringContaining('commented on #102')]);
});
