import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { sha256Of } from '#base/shell/digest.ts';
import { effectiveConfig } from '#runs/config/effective.ts';
import { allowProjectFile, loadAllowedKeys, loadProjectFile } from '#runs/config/project-file.ts';
import { checkLandingWithin } from '#runs/config/restrictions.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import { readPlan } from '#runs/planning/read-plan.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { openTrustStore } from '#work/executors/trust/hook-policy.ts';
import { openPlayground, recorded, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient } from '../../../support/mcp/client.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { writeAllowed } from '../../../support/runs/project-file.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

const NAME = 'raft-manager.yaml';
const AGENT = { RAFT_MANAGER_WORK: 'mark' };
const FILES = { Makefile: 'test:\n\ttrue\n', 'web/a.txt': 'a' };
const agentsIn = async (cwd: string, environment = {}) => (await loadProjectFile({ cwd, environment }))?.keys.agents;

test('only content that the user has allowed applies', async () => {
  const { top } = new TestRepository();
  const source = { path: join(top, NAME), sha256: sha256Of('agents: 1') };
  write(top, { [NAME]: 'agents: 1' });
  await expect(allowProjectFile(source, AGENT)).rejects.toMatchObject({ code: 'OWN_WORK' });
  await expect(agentsIn(top)).rejects.toThrow(/has not been allowed.*raft-manager trust /);
  await allowProjectFile(source, {});
  expect(await agentsIn(top)).toBe(1);
  await openTrustStore().deny(source);
  await expect(agentsIn(top)).rejects.toThrow('was denied');
  write(top, { [NAME]: '' });
  await expect(agentsIn(top)).rejects.toThrow('has changed');
});

test('a linked worktree shares the file and its trust, and a task cannot use its own copy', async () => {
  const repository = new TestRepository();
  repository.commit(FILES);
  const linked = join(repository.folder, 'linked');
  repository.git('worktree', 'add', '-q', linked);
  await writeAllowed(repository.top, 'agents: 1');
  expect(await agentsIn(join(linked, 'web'))).toBe(1);
  write(linked, { [NAME]: 'agents: 1' });
  expect(await agentsIn(linked)).toBe(1);
  write(linked, { [NAME]: 'agents: 2' });
  await expect(agentsIn(linked)).rejects.toThrow('has changed');
  expect(await agentsIn(linked, AGENT)).toBe(1);
});

test('a directory without git has a project file, whose trust a link cannot borrow', async () => {
  const { folder, top } = new TestRepository();
  await writeAllowed(folder, 'agents: 1');
  expect([await agentsIn(folder), await agentsIn(top)]).toEqual([1, undefined]);
  symlinkSync(join(folder, NAME), join(top, NAME));
  await expect(agentsIn(top)).rejects.toThrow('is a symbolic link');
});

test('allowing another file of the repository does not allow the commands in it', async () => {
  const { top } = new TestRepository();
  write(top, { '.npmrc': 'verify: make' });
  symlinkSync('.npmrc', join(top, NAME));
  await openTrustStore().allow({ path: join(top, '.npmrc'), sha256: sha256Of('verify: make') });
  await expect(agentsIn(top)).rejects.toThrow('is a symbolic link');
});

test('settings under the extension .yml are not ignored', async () => {
  const { top } = new TestRepository();
  write(top, { 'raft-manager.yml': 'verify: make' });
  await expect(agentsIn(top)).rejects.toThrow('rename it');
});

test('in a project that is set up, a prompt without a goal gets the installed client', async () => {
  const bench = new PlanningBench(FILES);
  await writeAllowed(bench.repository.top, 'agents: 1');
  const context = bench.context({ environment: { ...process.env, RAFT_MANAGER_CLAUDE: 'true' } });
  const run = await planRun({ name: 'p', text: 'tasks: [{id: a, prompt: x}]' }, BOOTSTRAP_DEFAULTS, context);
  expect(run.settings.roster.executor).toBe('claude-code');
});

test('a plan copies nothing from the file, and its run names what it overrides', async () => {
  const bench = new PlanningBench(FILES);
  const { executor, ...request } = bench.request([{ tasks: [{ id: 'a', prompt: 'x' }] }]);
  const keys = {
    executor,
    model: 'large',
    verify: 'make all',
    review: false,
    into: 'main',
    notify: 'http://127.0.0.1:1/secret',
  };
  await writeAllowed(bench.repository.top, JSON.stringify(keys));
  const context = bench.context({ cwd: join(bench.repository.top, 'web') });
  const { choices, text } = await draftPlan(request, context);
  expect(parse(text)).toEqual({ goal: 'Sell roses', tasks: [expect.not.objectContaining({ model: 'large' })] });
  expect(choices).toContainEqual({
    what: 'verify',
    value: 'make all',
    reason: `set in ${NAME}`,
    source: 'project-file',
  });
  await expect(draftPlan({ ...request, verify: '' }, context)).rejects.toThrow('cannot remove');

  const run = await planRun({ name: 'p', text }, { ...BOOTSTRAP_DEFAULTS, into: 'next' }, context);
  expect(run).toMatchObject({ into: 'next', notify: keys.notify, tasks: [{ model: 'large' }] });
  expect(run.tasks[0]?.worktree).toEqual({ run: run.name, base: run.base, verify: 'make all' });
  expect(JSON.stringify(run.settings)).not.toContain('secret');
  expect(bench.warnings).toContain('overriding raft-manager.yaml: into (options)');
});

test('config describes what a plan gets, which is no detected setup if the file has verify', async () => {
  const bench = new PlanningBench({ 'package.json': '{"dependencies": {"a": "1"}, "scripts": {"test": "a"}}' });
  await writeAllowed(bench.repository.top, 'verify: make all');
  const plan = parse((await draftPlan(bench.request([{ tasks: [{ id: 'a', prompt: 'x' }] }]), bench.context())).text);
  expect(plan.setup).toBeUndefined();
  const { settings } = await effectiveConfig(bench.context());
  expect(Object.fromEntries(settings.map((setting) => [setting.key, setting]))).toMatchObject({
    setup: { value: null },
    review: { detail: `{when: findings} after a second pass, or else ${plan.review} for "plan"; otherwise false` },
    into: { detail: expect.stringMatching(/^the current branch/) },
    sandbox: { detail: expect.stringMatching(/^auto/) },
  });
});

test('the effective settings have sources and no secrets, and need no trust', async () => {
  const bench = new PlanningBench({
    ...FILES,
    [NAME]: 'agents: 2\nnotify: http://127.0.0.1:1/s3cr3t\nenv: {API_TOKEN: s3cr3t, DB: "pg://me:s3cr3t@db"}',
    'plan.yaml': 'agents: 4\nenv: {A: a}\ntasks: [{id: a, run: x}]',
  });
  const rowsOf = async (file?: string) =>
    (await effectiveConfig(bench.context(), file)).settings.map(
      ({ key, source, value }) => `${key} ${source} ${value}`,
    );
  const rows = await rowsOf();
  expect(rows).toEqual(
    expect.arrayContaining(['agents project-file 2', 'verify detected make test', 'into default null']),
  );
  expect(rows.join()).not.toContain('s3cr3t');
  expect(await rowsOf(join(bench.repository.top, 'plan.yaml'))).toEqual(
    expect.arrayContaining(['agents task-file 4', 'env.A task-file a', 'env.DB project-file pg://me:[redacted]@db']),
  );
});

test("a session's tasks get the defaults, and its model cannot loosen them", async () => {
  const play = openPlayground();
  const { client } = await startSwarm(play);
  const mcp = await connectClient(play);
  const tasks = [{ id: 'a', run: 'true' }];
  play.write(NAME, 'timeout: 1m');
  for (const tool of ['run_start', 'task_submit']) expect(await mcp.refusal(tool, { tasks })).toBe('HOOK_DENIED');
  await writeAllowed(play.folder, 'timeout: 1m\nbudgetUsd: 1\nretries: 0');
  play.write('plan.json', JSON.stringify({ budgetUsd: 2, tasks }));
  const longer = [{ run: 'true', timeout: 61 }];
  for (const [tool, input] of [
    ['run_start', { tasks, maxCostUsd: 2 }],
    ['run_start', { file: 'plan.json' }],
    ['run_start', { tasks: longer }],
    ['task_submit', { tasks: longer }],
    ['task_submit', { tasks: [{ run: 'true', retries: 1 }] }],
  ] as const) {
    expect(JSON.stringify(await mcp.ask(tool, input))).toContain('which only the user may do');
  }
  await mcp.call('task_submit', { tasks });
  await play.hook(recorded('TaskCreated'));
  const specs = (await client.query({ kind: 'tasks' })).map(({ id }) => client.query({ kind: 'spec', id }));
  expect(await Promise.all(specs)).toMatchObject([{ timeoutMs: 60_000 }, { timeoutMs: 60_000 }]);
});

test('a plan shows `pr`, --no-into turns it off, and a model cannot land without it', async () => {
  const bench = new PlanningBench(FILES);
  await writeAllowed(bench.repository.top, 'pr: true\ninto: main');
  const source = { name: 'p', text: 'tasks: [{id: a, run: x}]' };
  expect(await readPlan(source, 'p', bench.context())).toMatchObject({ into: 'main', pr: true });
  const { into, settings } = await planRun(source, { ...BOOTSTRAP_DEFAULTS, noInto: true }, bench.context());
  expect([into, settings.worktrees?.pullRequest]).toEqual([undefined, undefined]);
  for (const options of [{}, { into: 'main' }]) {
    expect(() => checkLandingWithin(settings, options)).toThrow('asks for a pull request');
    expect(() => checkLandingWithin(settings, { ...options, pr: true })).not.toThrow();
  }
});

test("workers with another executor do not get the project's model", async () => {
  const bench = new PlanningBench(FILES);
  await writeAllowed(bench.repository.top, 'executor: "exec: cat"\nmodel: large');
  const modelWith = async (executor: `exec:${string}`) => {
    const options = { ...BOOTSTRAP_DEFAULTS, worker: ['command', executor] as const };
    return (await planRun({ name: 'p', text: 'tasks: [{id: a, prompt: x}]' }, options, bench.context())).tasks[0]
      ?.model;
  };
  expect([await modelWith('exec: cat'), await modelWith('exec: true')]).toEqual(['large', undefined]);
});

test.each([
  { why: 'text that YAML cuts', text: 'notify: desktop\nverify: ! false', notify: 'desktop' },
  { why: 'any other problem', text: 'notify: desktop\nremoved: key', notify: undefined },
])('for a stored run, an allowed file may have $why', async ({ notify, text }) => {
  const { top } = new TestRepository();
  const caller = { cwd: top, environment: {} };
  await writeAllowed(top, text);
  await expect(loadProjectFile(caller)).rejects.toMatchObject({ code: 'BAD_INPUT' });
  expect((await loadAllowedKeys(caller))?.notify).toBe(notify);
  write(top, { [NAME]: `${text}\nagents: 2` });
  await expect(loadAllowedKeys(caller)).rejects.toMatchObject({ code: 'BAD_INPUT' });
  write(top, { [NAME]: 'agents: 2' });
  await expect(loadAllowedKeys(caller)).rejects.toMatchObject({ code: 'HOOK_DENIED' });
});
