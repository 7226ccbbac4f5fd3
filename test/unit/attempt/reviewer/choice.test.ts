import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { REVIEW_AGENT } from '../../../../src/agents/places.ts';
import { checkReviewers, chooseReviewer } from '../../../../src/attempt/reviewer/choice.ts';
import type { TaskSpec } from '../../../../src/tasks/commands/command.ts';
import type { ReviewSpec } from '../../../../src/tasks/task/evidence.ts';
import { write } from '../../../support/worktree/repository.ts';

const agentFile = (name: string, ...lines: readonly string[]): string =>
  `---\nname: ${name}\ndescription: reviews\n${lines.join('\n')}\n---\nReview.\n`;

/** A worker with a project in `shop/` and a home directory in `home/`. */
function workerWith(files: Readonly<Record<string, string>> = {}, executor = 'claude') {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  write(folder, { 'shop/.git/HEAD': '', ...files });
  const environment = { HOME: join(folder, 'home'), PATH: '/bin:/usr/bin', ANTHROPIC_API_KEY: 'made-up' };
  return { environment, executor, model: 'haiku', repository: join(folder, 'shop') };
}

const specOf = (review: ReviewSpec) => ({ run: 'r', base: '', review });

test("the default is the packaged agent with the worker's executor and model, not a reviewer of the user", async () => {
  const worker = workerWith({ 'home/.claude/agents/reviewer.md': agentFile('reviewer') });
  expect(await chooseReviewer(specOf({}), worker)).toMatchObject({
    definition: { source: { path: REVIEW_AGENT } },
    executor: { name: 'claude' },
    model: 'haiku',
  });
  expect(await chooseReviewer(specOf({ executor: 'exec: sh' }), worker)).toMatchObject({ model: undefined });
});

test.each([
  { why: 'no list', lines: [], allowed: ['Read', 'Grep', 'Glob'] },
  { why: 'tools that write', lines: ['tools: Read(src/**), Write, Bash, mcp__db__*'], allowed: ['Read(src/**)'] },
  { why: 'only a shell', lines: ['tools: Bash'], allowed: ['Read', 'Grep', 'Glob'] },
])("the project's reviewer with $why can only read", async ({ allowed, lines }) => {
  const more = ['permissionMode: bypassPermissions', 'disallowedTools: Read(.env)', 'hooks:', '  pre: touch x'];
  const worker = workerWith({ 'shop/.claude/agents/own.md': agentFile('reviewer', ...lines, ...more) });
  const { definition } = await chooseReviewer(specOf({}), worker);
  expect(definition.tools).toEqual({ allowed, denied: ['Read(.env)'] });
  expect([definition.hooks.pre, definition.extra]).toEqual([[], {}]);
});

test.each([
  { why: 'an unknown agent', review: { agent: 'strict' }, error: 'the review agent "strict" does not exist' },
  { why: 'an invalid agent file', files: { 'shop/.claude/agents/reviewer.md': '---\nname: [\n---\n' }, error: '.md:' },
  { why: 'a missing client', review: { executor: 'exec: no-such-program' }, error: 'was not found in PATH' },
  { why: 'a worker that runs only commands', executor: 'command', error: 'executor "command" cannot run a reviewer' },
])('$why is reported before a task starts', async ({ error, executor, files, review = {} }) => {
  const task = { id: 'a', run: 'true', worktree: specOf(review) } as TaskSpec;
  await expect(checkReviewers([task], [workerWith(files, executor)])).rejects.toMatchObject({
    code: 'BAD_INPUT',
    message: expect.stringMatching(`^cannot review task a: .*${error}`),
  });
});
