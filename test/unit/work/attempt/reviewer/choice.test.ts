import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { packagedFile } from '#definitions/agents/roles.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import { checkReviewers, chooseAgent, chooseReviewer } from '#work/attempt/reviewer/choice.ts';
import { write } from '../../../../support/worktree/repository.ts';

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

test("the default is the packaged agent with the worker's executor and model", async () => {
  const worker = workerWith();
  expect(await chooseReviewer(specOf({}), worker)).toMatchObject({
    definition: { source: { path: packagedFile('reviewer') } },
    executor: { name: 'claude' },
    model: 'haiku',
  });
  expect(await chooseReviewer(specOf({ executor: 'exec: sh' }), worker)).toMatchObject({ model: undefined });
});

const [OF_PROJECT, OF_USER] = ['shop/.claude/agents/core/own.md', 'home/.claude/agents/own.md'];

test.each([
  { why: "the user's reviewer", name: 'reviewer', files: [OF_USER] },
  { why: "the project's planner, before the user's,", name: 'planner', files: [OF_PROJECT, OF_USER] },
  { why: "the project's tester", name: 'tester', files: [OF_PROJECT] },
  { why: 'a named tester', name: 'tester', agent: 'expert', files: [OF_USER] },
] as const)('$why gets the method of the role, then its own instructions', async ({ files, name, ...choice }) => {
  const agent = 'agent' in choice ? choice.agent : undefined;
  const worker = workerWith(Object.fromEntries(files.map((path) => [path, agentFile(agent ?? name)])));
  const { body, source } = (await chooseAgent({ name, ...(agent && { agent }) }, worker)).definition;
  expect(source.path).toBe(join(worker.repository, '..', files[0]));
  expect(body).toMatch(new RegExp(`^# ${name}.*add expertise.*Review.$`, 'is'));
});

test('a tester without tools and sandbox has those of the packaged one, unless the user names it', async () => {
  const worker = workerWith({ [OF_PROJECT]: agentFile('tester') });
  const { sandbox, tools } = await loadAgentFile(packagedFile('tester'));
  expect((await chooseAgent({ name: 'tester' }, worker)).definition).toMatchObject({ sandbox, tools });
  const named = (await chooseAgent({ name: 'tester', agent: 'tester' }, worker)).definition;
  expect([named.sandbox, named.tools.allowed]).toEqual([undefined, undefined]);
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
