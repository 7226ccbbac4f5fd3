import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { ApiRequest } from '../../support/anthropic-api/request.ts';
import { type Reply, says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { PageReader, stepsOf } from '../../support/cli/page-steps.ts';
import { allGone, openProject, ROOT } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { taskIn } from './scripted-agents.ts';

const ANSWER = 'Use three dots.';
const MESSAGE = 'Give one example for each function.';

const task = (id: string, title: string, dependsOn: readonly string[] = []) => ({
  id,
  title,
  prompt: `${title}.`,
  acceptance: ['npm test passes'],
  dependsOn,
  files: [],
});

const TASKS = [
  task('slug', 'Add slug'),
  task('truncate', 'Add truncate'),
  task('readme', 'Describe the helpers', ['slug', 'truncate']),
];

function helper(name: string, source: string, assertion: string): Readonly<Record<string, string>> {
  const imports = `import assert from 'node:assert';\nimport { test } from 'node:test';\nimport { ${name} } from './${name}.js';`;
  return {
    [`${name}.js`]: `export const ${name} = ${source};\n`,
    [`${name}.test.js`]: `${imports}\n\ntest('${name}', () => assert.equal(${assertion}));\n`,
  };
}

/** The files that the agent of a task writes, which depend on what it has been told. */
function filesOf(id: string, conversation: string): Readonly<Record<string, string>> {
  if (id === 'slug') return helper(id, "(text) => text.toLowerCase().replaceAll(' ', '-')", "slug('A b'), 'a-b'");
  if (id === 'truncate')
    return helper(id, "(text, length) => text.slice(0, length).concat('...')", "truncate('abc', 1), 'a...'");
  return { 'README.md': conversation.includes(MESSAGE) ? "Example: slug('A b')\n" : 'No examples.\n' };
}

function reports(result: object): Reply {
  const blank = { summary: '', reason: '', commitMessage: '', testChanges: '', concerns: [], keep: [] };
  return wants(use('StructuredOutput', { ...blank, ...result }));
}

function code(id: string, conversation: string, worktrees: string): Reply {
  if (id === 'truncate' && !conversation.includes(ANSWER))
    return reports({ status: 'question', reason: 'Which suffix should truncate use?' });
  const files = filesOf(id, conversation);
  if (conversation.includes('"name":"Write"')) {
    const commitMessage = TASKS.find((one) => one.id === id)?.title;
    return reports({ status: 'done', summary: `Added ${Object.keys(files).join(' and ')}.`, commitMessage });
  }
  const run = readdirSync(worktrees).find((name) => existsSync(join(worktrees, name, id))) ?? '';
  const write = ([name, content]: [string, string]) =>
    use('Write', { file_path: join(worktrees, run, id, name), content });
  return wants(...Object.entries(files).map(write));
}

function secondPass(conversation: string): Reply {
  if (!conversation.includes('"name":"Bash"')) return wants(use('Bash', { command: 'node --test | tail' }));
  return reports({ status: 'done', summary: 'I found nothing to repair.', findings: [], answers: [], notSearched: '' });
}

/** Plays the planner, the authors and their second passes. */
function playModel(worktrees: string) {
  return ({ body }: ApiRequest): Reply => {
    const conversation = JSON.stringify(body.messages);
    if (JSON.stringify(body).includes('# Second pass')) return secondPass(conversation);
    const id = taskIn(conversation);
    if (id !== undefined) return code(id, conversation, worktrees);
    const schema = JSON.stringify(body.tools?.find(({ name }) => name === 'StructuredOutput') ?? '');
    return schema.includes('"tasks"') ? wants(use('StructuredOutput', { tasks: TASKS })) : says('fine');
  };
}

test('the commands of docs/tutorial.md print what it shows, and land three commits and a revert', async () => {
  const steps = stepsOf(readFileSync(join(ROOT, 'docs/tutorial.md'), 'utf8'));
  // Provides a home directory with a git identity.
  const { folder: home, in: git } = new TestRepository();
  const top = join(home, 'raft-tutorial');
  const prefix = join(home, 'npm');
  mkdirSync(prefix);
  const api = await startClaudeApi(Array(200).fill(playModel(`${top}.worktrees`)), () => undefined);
  const project = openProject({
    PATH: `${prefix}/bin:${dirname(process.env.CLAUDE_CLIENT ?? '')}:${process.env.PATH}`,
    RAFT_MANAGER_DIR: undefined,
    ANTHROPIC_BASE_URL: api.url,
    CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    npm_config_prefix: prefix,
    npm_config_offline: 'true',
  });
  const reader = new PageReader(project, ROOT);

  for (const step of steps.slice(0, -1)) await reader.follow(step);

  // It exits with 1 because the run needs review.
  expect(reader.failed).toEqual(['raft-manager runs watch']);
  expect(git(top, 'log', '--format=%s').split('\n')).toEqual([
    'Revert "Describe the helpers"',
    'Describe the helpers',
    'Add truncate',
    'Add slug',
    'Add shout',
  ]);
  expect(git(top, 'show', 'main~:README.md')).toContain('Example');
  expect(git(top, 'for-each-ref', '--format=%(refname)')).toBe('refs/heads/main');
  expect(git(top, 'status', '--porcelain')).toBe('?? plan.yaml');
  await allGone(project);

  for (const step of steps.slice(-1)) await reader.follow(step);
  expect(readdirSync(home).filter((name) => name.startsWith('raft-tutorial'))).toEqual([]);
});
