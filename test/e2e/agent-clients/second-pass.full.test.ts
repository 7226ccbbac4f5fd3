import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findingsOfTask } from '#domain/findings/collect.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { startModelApi } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE } from './scripted-clients.ts';

const WRITE = 'echo 13 > price.txt; echo known-to-the-author';
const REPAIR = 'git archive HEAD~ | tar -x -O price.txt | sed "s/^/was /" && echo 12 > price.txt';

const ANSWER = { id: 'price#1', state: 'absent', evidence: 'It is in cents.' };
const FINDING = {
  summary: 'The price is 13',
  evidence: 'cat price.txt',
  kind: 'defect',
  severity: 'high',
  state: 'repaired',
};
const DONE = { status: 'done', summary: 'It works.', reason: '', testChanges: '' };
const FIELDS = {
  author: { ...DONE, commitMessage: 'Set the price', concerns: ['[defect, low] The unit is unclear.'] },
  pass: { ...DONE, commitMessage: 'Repair it', answers: [ANSWER], findings: [FINDING], notSearched: 'Taxes' },
};
const PROSE = {
  author: 'It works.\nCONCERN: The unit is unclear.\nDONE\nCOMMIT: Set the price',
  pass: `It works.\nANSWER: ${JSON.stringify(ANSWER)}\nFINDING: ${JSON.stringify(FINDING)}\nNOT SEARCHED: Taxes\nDONE`,
};

/** Runs a task whose author writes a wrong price. `requests` returns what the model has received. */
async function expectRepair(executor: string, configure: (home: string) => object, requests: () => readonly string[]) {
  const repository = TestRepository.withFiles({ 'price.txt': '10\n' });
  const project = openProject();
  const home = join(repository.folder, 'client');
  mkdirSync(home);
  Object.assign(project.env, configure(home));
  const tasks = [{ id: 'price', prompt: 'Set the price to 12.', retries: 0 }];
  const plan = { workspace: 'worktree', secondPass: true, review: { when: 'findings' }, tasks };
  const args = [
    'run',
    project.write('plan.json', JSON.stringify(plan)),
    '--executor',
    executor,
    '--agents',
    '1',
    '--json',
  ];

  const { stderr, stdout } = await project.run(args, { cwd: repository.top });

  const [task] = (JSON.parse(stdout) as { tasks: TaskJson[] }).tasks;
  expect(task, stderr).toMatchObject({ state: 'completed', secondPass: { state: 'done', notSearched: 'Taxes' } });
  expect(findingsOfTask(task).map(({ state }) => state.is)).toEqual(['absent', 'repaired']);
  const { result } = repository.merges();
  expect(repository.git('show', `${result}:price.txt`)).toBe('12');
  expect(repository.git('log', '--format=%s', `main..${result}`)).toBe('Set the price');
  expect(requests()).toHaveLength(4);
  for (const text of ['# Second pass', 'price#1', 'was 10']) expect(requests()[3]).toContain(text);
  expect(requests()[3]).not.toMatch(/# Coder|known-to-the-author/);
}

test.each([
  { executor: 'claude-code', end: (role: 'author' | 'pass') => wants(use('StructuredOutput', FIELDS[role])) },
  { executor: 'claude', end: (role: 'author' | 'pass') => says(PROSE[role]) },
])('$executor: a new conversation runs the start in the sandbox, and repairs the work', async ({ end, executor }) => {
  const run = (command: string) => wants(use('Bash', { command }));
  const api = await startClaudeApi([run(WRITE), end('author'), run(REPAIR), end('pass')], () => undefined);
  const configure = (home: string) => ({
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    CLAUDE_CONFIG_DIR: home,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  });
  await expectRepair(executor, configure, () => api.requests.map(({ body }) => JSON.stringify(body)));
});

test.each([
  { executor: 'codex', client: CODEX, author: JSON.stringify(FIELDS.author), pass: JSON.stringify(FIELDS.pass) },
  { executor: 'gemini', client: GEMINI, ...PROSE },
  { executor: 'opencode', client: OPENCODE, ...PROSE },
])('$executor: a new conversation runs the start, and repairs the work', async ({ author, client, executor, pass }) => {
  const api = await startModelApi(client.format, [
    client.run(WRITE),
    { says: author },
    client.run(REPAIR),
    { says: pass },
  ]);
  await expectRepair(
    executor,
    (home) => client.configure(api, home),
    () => api.requests,
  );
});
