import { expect, test } from 'vitest';
import { projectForge } from '#runs/config/forge.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

test('the forge of a project follows its remote, and needs none', async () => {
  const repository = new TestRepository();
  const context = { cwd: repository.top, environment: process.env };
  expect(await projectForge(context)).toBe('github');
  repository.git('remote', 'add', 'origin', 'https://gitlab.localhost/acme/app.git');
  expect(await projectForge(context)).toBe('gitlab');
});
