import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DIVISION_RULES } from '#prompts/division.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { startModelApi, toolsIn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE } from './scripted-clients.ts';

const WRITE = 'echo known-to-the-author; echo 1 > a.txt; echo 2 > b.txt';
const DONE = { status: 'done', summary: 'It works.', reason: '', testChanges: '', commitMessage: 'Add both' };
const commits = [
  { message: 'Add b', items: ['item-2'], lines: '2' },
  { message: 'Add a', items: ['item-1'], lines: '1' },
];
const PLAN = {
  ...{ goal: '1. Add a\n2. Add b', workspace: 'worktree', history: 'items', planner: false, tester: false },
  criteria: ['a', 'b'].map((name, at) => ({
    id: `item-${at + 1}`,
    text: `Add ${name}`,
    item: true,
    coveredBy: ['both'],
  })),
  tasks: [{ id: 'both', prompt: 'Do both.', retries: 0 }],
};

const CLAUDE = {
  format: 'messages',
  run: (command) => ({ calls: { Bash: { command } } }),
  configure: ({ url }, home) => ({
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    CLAUDE_CONFIG_DIR: home,
    ANTHROPIC_BASE_URL: url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  }),
};

const asTool = (value) => ({ calls: { StructuredOutput: value } });
const asJson = (value) => ({ says: JSON.stringify(value) });
const asProse = (value, body) => ({
  says: value === DONE ? 'DONE\nCOMMIT: Add both' : `${/VERDICT \w+:/.exec(body)?.[0]} ${JSON.stringify(value)}`,
});

test.each([
  { executor: 'claude-code', client: CLAUDE, end: asTool },
  { executor: 'claude', client: CLAUDE, end: asProse },
  { executor: 'codex', client: CODEX, end: asJson },
  { executor: 'gemini', client: GEMINI, end: asProse },
  { executor: 'opencode', client: OPENCODE, end: asProse },
])('$executor: a new conversation without tools divides the change', async ({ client, end, executor }) => {
  const api = await startModelApi(client.format, async (body) => {
    if (body.includes(DIVISION_RULES[0])) return end({ commits }, body);
    return body.includes('known-to-the-author') ? end(DONE, body) : client.run(WRITE);
  });
  const repository = TestRepository.withFiles({ 'README.md': 'Letters\n' });
  const project = openProject();
  const home = join(repository.folder, 'client');
  mkdirSync(home);
  Object.assign(project.env, client.configure(api, home));
  const file = project.write('plan.json', JSON.stringify(PLAN));

  const { stderr, stdout } = await project.run(['run', file, '--executor', executor, '--agents', '1', '--json'], {
    cwd: repository.top,
  });

  const log = repository.git('log', '--reverse', '--format=%s', '--name-only', `main..${repository.merges().result}`);
  expect(log, stdout + stderr).toBe('Add b\n\nb.txt\nAdd a\n\na.txt');
  const questions = api.requests.filter((body) => body.includes(DIVISION_RULES[0]));
  expect(questions.join()).not.toContain('known-to-the-author');
  // Clients keep some tools for their own bookkeeping.
  expect(questions.flatMap(toolsIn).join()).not.toMatch(/bash|shell|exec|read|\bwrite|edit|patch|grep|glob|fetch/i);
});
