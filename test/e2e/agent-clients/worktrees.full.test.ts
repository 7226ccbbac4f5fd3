import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { NodeId } from '#base/values/ids.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { type Command, eventually, kill, openProject, type Project } from '../../support/process/harness.ts';
import { ask, coordinatorOf, runFolder } from '../../support/process/swarm-view.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';
import { startModelApi } from './model-api.ts';
import { editsLeft, Gate, type Job, type Jobs, limitReached, meeting, playAgents, taskIn } from './scripted-agents.ts';
import { CODEX, GEMINI, type ScriptedClient } from './scripted-clients.ts';

const FILES = {
  'package.json': '{ "type": "module", "scripts": { "test": "node --test" } }\n',
  'src/price.js': `/** The price of an order in cents. */
export function priceOf(order) {
  let total = order.items.reduce((sum, { price, count }) => sum + price * count, 0);
  return total;
}
`,
  'src/greet.js': "export const greet = (name) => 'Hello ' + name;\n",
  'test/greet.test.js': `import assert from 'node:assert/strict';
import { test } from 'node:test';
import { greet } from '../src/greet.js';

test('greets by name', () => assert.match(greet('Ann'), /Ann/));

test('greets politely', () => assert.match(greet('Ann'), /^Hello/));
`,
};

const testOf = (name: string, module: string, check: string): string => `import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ${name} } from '../src/${module}.js';

test('${name}', () => assert.equal(${check}));
`;

/** A line in the one function that three tasks change, with a test. */
const surcharge = (id: string, cents: number): Job['edits'] => {
  const line = `  if (order.${id}) total += ${cents};\n`;
  return {
    'src/price.js': (text) => (text.includes(line) ? text : text.replace('  return total', `${line}  return total`)),
    [`test/${id}.test.js`]: () => testOf('priceOf', 'price', `priceOf({ items: [], ${id}: true }), ${cents}`),
  };
};

/** A new function with a test. */
const addition = (id: string): Job['edits'] => ({
  [`src/${id}.js`]: () => `export const ${id} = () => '${id}';\n`,
  [`test/${id}.test.js`]: () => testOf(id, id, `${id}(), '${id}'`),
});

/** Must outlast the exit of the client: a reset time that has passed by then leads to a hold of 15 minutes. */
const LIMIT_SECONDS = 20;

interface Shop {
  readonly project: Project;
  readonly repository: TestRepository;
  /** Starts a run with a task for each job, whose agents of Claude Code ask the scripted model. */
  run(jobs: Jobs, options: readonly string[]): Promise<Command>;
}

/** A repository in which a person is at work. */
function openShop(): Shop {
  const repository = new TestRepository('shop');
  repository.commit(FILES);
  write(repository.top, { 'notes.txt': 'of the user\n', 'src/greet.js': '// half an idea\n' });
  const project = openProject();
  const run: Shop['run'] = async (jobs, options) => {
    const answer = playAgents(jobs, repository.place.root);
    const api = await startClaudeApi(
      Array.from({ length: 1_000 }, () => answer),
      () => undefined,
    );
    Object.assign(project.env, {
      RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
      ANTHROPIC_BASE_URL: api.url,
      CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
      CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
      DISABLE_AUTOUPDATER: '1',
      DISABLE_TELEMETRY: '1',
    });
    const tasks = Object.keys(jobs).map((id) => ({ id, prompt: `Add ${id}, with a test.` }));
    const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', verify: 'npm test', tasks }));
    return project.start(['run', plan, ...options, '--json', '--keep'], { cwd: repository.top });
  };
  return { project, repository, run };
}

/** All tasks are merged once each, the merged tests pass, and the person finds everything as it was. */
async function expectMerged(run: Command, { repository }: Shop, before: readonly string[], jobs: Jobs): Promise<void> {
  const { exitCode, stderr, stdout } = await run.ended;
  const { tasks } = JSON.parse(stdout) as { tasks: TaskJson[] };
  const ends = tasks.map((task) => ({ id: task.id, merged: task.merged, state: task.state, reason: task.reason }));
  const ids = Object.keys(jobs);
  expect(ends, stderr).toEqual(ids.map((id) => ({ id, merged: true, state: 'completed', reason: '' })));
  expect(exitCode).toBe(0);
  expect(repository.state()).toEqual(before);
  const { result, tasks: merged } = repository.merges();
  expect(merged.toSorted()).toEqual(ids.toSorted());
  const taken = join(repository.folder, 'taken');
  repository.git('worktree', 'add', '--quiet', '--detach', taken, result);
  execFileSync('npm', ['test'], { cwd: taken, stdio: 'pipe' });
  for (const id of ids)
    for (const file of Object.keys(jobs[id]?.edits ?? {})) repository.git('show', `${result}:${file}`);
}

test('twelve tasks of four agents are merged once each, whatever happens meanwhile', async () => {
  const shop = openShop();
  const { project, repository } = shop;
  const before = repository.state();
  const together = meeting(3);
  const [interrupted, lost, approved] = [new Gate(), new Gate(), new Gate()];
  let limits = 0;
  const jobs: Jobs = {
    express: { edits: surcharge('express', 500), before: () => together('express') },
    gift: { edits: surcharge('gift', 200), before: () => together('gift') },
    fragile: { edits: surcharge('fragile', 100), before: () => together('fragile') },
    // It says that all tests pass, and then makes them pass by deleting one.
    polite: {
      edits: { 'src/greet.js': () => "export const greet = (name) => 'Good day, ' + name;\n" },
      whenRed: { 'test/greet.test.js': (text) => text.replace(/\ntest\('greets politely.*\n/, '') },
    },
    limited: {
      edits: addition('limited'),
      before: () => (++limits === 1 ? limitReached(Math.ceil(Date.now() / 1_000) + LIMIT_SECONDS) : undefined),
    },
    interrupted: {
      edits: addition('interrupted'),
      before: () => {
        interrupted.open();
        return lost.isOpen;
      },
    },
    ...Object.fromEntries(['one', 'two', 'three', 'four', 'five'].map((id) => [id, { edits: addition(id) }])),
    last: { edits: addition('last'), before: () => approved.isOpen },
  };
  const run = await shop.run(jobs, ['--executor', 'claude-code', '--agents', '4']);

  await interrupted.isOpen;
  const folder = await runFolder(project);
  const coordinator = await coordinatorOf(folder);
  // If the coordinator has the interrupted task, all others may be between two tasks or held by the usage limit.
  const other = await eventually('another agent to be at work', async () => {
    const tasks = await ask(folder, { kind: 'tasks' });
    const others = tasks.filter(({ agent, state }) => state === 'running' && agent !== coordinator.id);
    return others.find(({ id }) => id === 'interrupted') ?? others[0];
  });
  for (const pid of [coordinator.pid, findEndpoint(folder, other.agent as NodeId)?.pid]) {
    expect(pid).toBeGreaterThan(0);
    kill(pid ?? 0, 'SIGKILL');
  }
  lost.open();

  const parked = await eventually('a task to wait for a person', async () => {
    const task = await ask(folder, { kind: 'task', id: 'polite' });
    return task?.state === 'parked' && task;
  });
  expect(parked).toMatchObject({ code: 'NEEDS_APPROVAL', reason: expect.stringContaining('greet.test.js') });
  expect(await project.run(['task', 'approve', 'polite'], { cwd: repository.top })).toMatchObject({ exitCode: 0 });
  approved.open();
  await expectMerged(run, shop, before, jobs);
});

test('three different clients work on one function', async () => {
  const shop = openShop();
  const { project, repository } = shop;
  const before = repository.state();
  const together = meeting(3);
  const jobs: Jobs = Object.fromEntries(
    ['express', 'gift', 'fragile'].map((id, at) => [id, { edits: surcharge(id, at + 1), before: () => together(id) }]),
  );
  const configure = async ({ client, configure: settle, format, write: writes }: ScriptedClient): Promise<void> => {
    const api = await startModelApi(format, async (body) => {
      const task = taskIn(body) ?? '';
      await jobs[task]?.before?.();
      const [edit] = editsLeft(jobs, { task, told: body, worktrees: repository.place.root });
      return edit === undefined ? { says: 'done' } : writes(edit.path, edit.text);
    });
    const home = join(repository.folder, client.name);
    write(home, { '.keep': '' });
    Object.assign(project.env, settle(api, home));
  };
  await configure(CODEX);
  await configure(GEMINI);
  const workers = ['claude-code=1', 'codex=1', 'gemini=1'].flatMap((worker) => ['--worker', worker]);
  await expectMerged(await shop.run(jobs, workers), shop, before, jobs);
});
