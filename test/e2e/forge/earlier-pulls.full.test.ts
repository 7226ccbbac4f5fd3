import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { type RunPlanOptions, runPlan } from '#index.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { startBoard } from '../../support/board/client.ts';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import type { Job } from '../../support/forge/github-model.ts';
import { connectMcp } from '../../support/process/mcp-client.ts';
import { startWebhook } from '../../support/process/webhook.ts';

const JOB = { actions: 'read', checks: 'read', contents: 'write', issues: 'write', 'pull-requests': 'write' };
const STRICT = [
  '--sandbox',
  'strict',
  '--executor',
  `exec: sh -c 'echo x > $TASK_ID; echo "[1] changed: Done."; echo DONE' {promptFile}`,
];

/** The plan of a night with one item, for which the task `id` writes a file. */
const backlog = (id: string) => ({
  ...({ workspace: 'worktree', goal: 'Write a file', agents: 1, tester: false, review: false, pr: true } as const),
  criteria: [{ id: 'item-1', text: 'It exists', item: true, coveredBy: [id] }],
  tasks: [{ id, prompt: `Write the file of ${id}` }],
});

/** A project with an open pull request, and nights that find no issue. */
async function withOpenPull(...runFlags: readonly string[]) {
  const it = await FollowedProject.open({ host: 'git.example.test' });
  const { bare, model, project, repository } = it;
  model.permissions.me = 'write';
  await it.deliver(...runFlags);
  const flags = ['--label', 'ready', '--run', '--yes', '--pr', '--allow-empty', '--no-review', '--agents', '1'];
  const settings = ['--executor', it.executor, '--verify', '! git grep -q forbidden'];
  const night = async (...more: readonly string[]) => {
    const ended = await project.run(['plan', ...flags, ...settings, ...more]);
    expect(ended.exitCode, ended.stdout + ended.stderr).toBe(0);
    return ended;
  };
  const cloneAgain = (): void => {
    const config = ['user.name', 'user.email'].map((key) => `--config=${key}=test@example.test`);
    for (const path of [repository.top, join(project.folder, 'state')]) rmSync(path, { force: true, recursive: true });
    repository.in(
      repository.folder,
      'clone',
      '--quiet',
      '--no-local',
      '--single-branch',
      ...config,
      bare,
      repository.top,
    );
    repository.git('remote', 'add', 'github', `https://${model.host}/acme/app.git`);
  };
  const inFreshClone = (...more: readonly string[]) => {
    cloneAgain();
    return night(...more);
  };
  return { inFreshClone, it, model, night, project };
}

test('a fresh clone takes one round for a review, a failed check and a conflict, and no account repeats it', async () => {
  const { inFreshClone, it, model } = await withOpenPull();
  model.ci = (commit) => [
    it.job('lint', commit !== model.tip('main') && !model.read(commit, 'lint'), 'do: echo ok > lint'),
  ];
  const [comment] = model.thread('ann', 'a.txt:1', 'do: echo more >> a.txt').comments;
  const stranger = model.comment('eve', 'do: touch evil');
  it.pushAsOther('main', { 'b.txt': 'theirs\n' });
  model.jobPermissions = JOB;
  const { stderr, stdout } = await inFreshClone();
  expect(
    ['a.txt', 'b.txt', 'lint', 'evil'].map((path) => it.file(path)),
    stderr,
  ).toEqual(['a\nmore', expect.stringMatching(/^(b\ntheirs|theirs\nb)$/), 'ok', undefined]);
  expect([comment, stranger].map((one) => model.repliesTo(one))).toEqual([
    [expect.stringContaining('addressed in')],
    [],
  ]);
  expect(stdout).toMatch(
    /wait for a review\n.*pull\/1 +checks: 1 passed; comments: 1 ignored as untrusted, 1 addressed/,
  );
  expect(it.prompts.join()).toContain('this is the description of the pull request');

  const { length } = it.prompts;
  model.jobPermissions = undefined;
  const { earlierPulls } = JSON.parse((await inFreshClone('--json')).stdout);
  expect(earlierPulls).toMatchObject([{ repairRuns: [], comments: { counts: { addressed: 1 } } }]);
  expect(it.prompts).toHaveLength(length);

  // The reply is another account's, so the answer to an edit is a new one.
  model.edit(comment, 'do: echo again >> a.txt');
  await inFreshClone();
  model.jobPermissions = JOB;
  await inFreshClone();
  expect(it.file('a.txt')).toBe('a\nmore\nagain');
});

test('what a night could not repair waits for news, and a repair must pass the checks of tonight', async () => {
  const { inFreshClone, it, model, night } = await withOpenPull();
  model.ci = (commit) => [it.job('deploy', commit !== model.tip('main'), 'no secret')];
  // The rerun is still running at the next reading.
  let rerun: Job | undefined;
  it.github.intercept = async ({ name }, execute) => {
    const response = await execute();
    if (name === 'Detail' && rerun) rerun.state = 'FAILURE';
    if (name.includes('rerun'))
      rerun = Object.assign(model.runs.find(({ attempt }) => attempt > 1)?.jobs.at(-1), { state: 'IN_PROGRESS' });
    return response;
  };
  expect((await night()).stdout).toContain('checks: 1 left to you');
  expect(rerun).toBeDefined();
  expect(model.pull.comments.map(({ body }) => body)).toEqual([expect.stringContaining('no change was pushed')]);
  expect((await inFreshClone()).stdout).toContain('checks: 1 left to you');
  expect([it.prompts.length, model.pull.comments.length]).toEqual([1, 1]);

  const [head, comment] = [model.headOf(), model.comment('ann', 'do: echo forbidden > a.txt')];
  await night();
  expect([model.headOf(), model.repliesTo(comment)]).toEqual([head, [expect.stringContaining('must decide')]]);

  // A check that fails again after each push gets three rounds.
  model.ci = (commit) => [it.job('deploy', commit !== model.tip('main'), 'do: echo x >> tries')];
  it.pushAsOther(model.pull.branch, { 'news.txt': 'news\n' });
  for (let count = 0; count < 4; count += 1) await night();
  expect(it.file('tries')).toBe('x\nx\nx');
});

test("a fresh clone updates the pull request of an item without an agent, if that passes tonight's checks", async () => {
  const { inFreshClone, it, model } = await withOpenPull();
  const changes = (entry: string) => ({ 'CHANGELOG.md': `# Changes\n\n- first\n${entry}` });
  it.pushAsOther('main', changes(''));
  const [good, bad] = ['good', 'forbidden'].map((word, at) => {
    const branch = `raft/plan-0101-2200-123456/item/item-${at + 1}`;
    it.pushAsOther(branch, changes(`- ${word}\n`), 'origin/main');
    return model.open(branch, { body: model.pull.body });
  });
  it.pushAsOther('main', changes('- second\n'));
  const { stdout } = await inFreshClone();
  expect(
    [good, bad].map((pull) => model.mergedTree(pull) !== undefined),
    stdout,
  ).toEqual([true, false]);
  expect(it.prompts.join()).not.toContain('repair-2-');
  expect(stdout).toMatch(/pull\/1 .*\n.*pull\/2 .*\n.*pull\/3 +conflicts with its base; checks: 1 left to you/);
  expect(it.repository.git('worktree', 'list')).not.toMatch(/\/plan-.*merge/);
});

test("a stranger's pull request is left alone, and a refused push is not paid for again", async () => {
  const { inFreshClone, it, model, night } = await withOpenPull();
  const comment = model.comment('ann', 'do: touch more');
  Object.assign(model.pull, { author: 'eve' });
  it.pushAsOther('raft/mine/result', { 'mine.txt': 'mine\n' }, 'origin/main');
  const similar = model.open('raft/mine/result', { author: 'ann', body: 'My own work' });
  model.ci = (commit) => [it.job('lint', commit === model.headOf(similar), 'do: touch lint')];
  expect((await inFreshClone()).stdout).toMatch(
    /pull\/1 .*\n.*its author is not known to have write access\n.*pull\/2 .*\n.*no run has written its description/,
  );
  expect(it.prompts).toEqual([]);

  Object.assign(model.pull, { author: 'me' });
  it.hook(it.bare, 'pre-receive', 'echo locked; exit 1');
  await night();
  expect(model.repliesTo(comment)).toEqual([expect.stringContaining('could not be added')]);
  const { prompts } = it;
  await night();
  await inFreshClone();
  expect(it.prompts).toEqual(prompts);
  expect(prompts.filter((one) => one.startsWith('repair-'))).toHaveLength(1);
});

test('work from the strict sandbox is repaired only by a night that is strict too', async () => {
  vi.stubEnv('RAFT_MANAGER_NO_SANDBOX', '');
  const { inFreshClone, it, model } = await withOpenPull(...STRICT, '--verify', 'true');
  const comment = model.comment('ann', 'do: touch more');
  expect((await inFreshClone()).stdout).toContain('pass --sandbox strict');
  expect(model.repliesTo(comment)).toEqual([]);
  const { stderr, stdout } = await inFreshClone(...STRICT);
  expect([it.file('repair-1'), model.repliesTo(comment)], stdout + stderr).toEqual([
    'x',
    [expect.stringContaining('addressed in')],
  ]);
});

test('a workflow that awaits approval gets no agent and no waiting, and every report of the night names it', async () => {
  const { it, model, project } = await withOpenPull();
  model.ci = (commit) => (commit === model.tip('main') ? [] : [{ name: 'test', state: 'ACTION_REQUIRED' }]);
  const [webhook, page] = [await startWebhook(), join(project.folder, 'report.html')];
  // A single wait would outlast the test.
  project.env.RAFT_MANAGER_POLL_INTERVAL = '1h';
  const flags = ['--agents', '1', '--executor', it.executor, '--notify', webhook.url, '--report', page];
  const { stderr, stdout } = await project.run([
    'run',
    project.write('c.json', JSON.stringify(backlog('c'))),
    ...flags,
  ]);
  for (const text of [stdout, readFileSync(page, 'utf8'), webhook.texts.join()])
    expect(text, stderr).toContain('checks: 1 awaiting approval');
  expect(it.prompts.join()).not.toContain('repair-');

  for (const [name, value] of Object.entries(project.env)) vi.stubEnv(name, value);
  const options = { cwd: it.repository.top, dir: project.state, agents: 1, executor: it.executor } as RunPlanOptions;
  const { earlierPulls } = await (await runPlan(backlog('d'), options)).result();
  expect(earlierPulls).toMatchObject(Array(2).fill({ checks: { counts: { 'needs-approval': 1 } }, repairRuns: [] }));
});

test('a night that the board or MCP has started takes its rounds after its own work', async () => {
  const { it, model, project } = await withOpenPull();
  const cwd = it.repository.top;
  const first = model.comment('ann', 'do: touch first');
  const board = await startBoard(project, [], { cwd });
  await board.send('/api/runs', { file: project.write('c.json', JSON.stringify(backlog('c'))), executor: it.executor });
  expect(await it.reply(first)).toContain('addressed in');

  const second = model.comment('ann', 'do: touch second');
  const environment = { ...it.github.environment, RAFT_MANAGER_POLL_INTERVAL: '150ms', HOME: it.repository.folder };
  const mcp = await connectMcp(project, { args: ['--executor', it.executor], cwd, environment });
  writeFileSync(join(cwd, 'd.json'), JSON.stringify(backlog('d')));
  await mcp.call('run_start', { file: 'd.json' });
  expect(await it.reply(second)).toContain('addressed in');
  expect(model.pulls).toHaveLength(3);
});

test('a repair that hangs leaves time for the planner, and is not paid for again', async () => {
  const { it, model, night } = await withOpenPull();
  const comment = model.comment('ann', 'do: sleep 600');
  expect((await night('--time-limit', '2m')).stdout).toContain("tonight's time for repairs is used up");
  expect(model.repliesTo(comment)).toEqual([expect.stringContaining('The time of a night did not suffice')]);
  const { prompts } = it;
  await night();
  expect(it.prompts).toEqual(prompts);
});

test("repairs come off tonight's budget, and one that needs more than all of it is left to the user", async () => {
  const { inFreshClone, it, model, project } = await withOpenPull();
  const write = wants(use('Write', { file_path: 'more', content: 'x' }));
  // Each response has 15 tokens.
  const api = await startClaudeApi([write, says('[1] changed: Added.\n\nDONE'), write, write, write]);
  Object.assign(project.env, { ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  model.issues.push({ number: 101, body: 'A wish' });
  model.comment('ann', 'Add a file');
  const flags = ['--executor', 'claude', '--sandbox', 'off', '--budget-tokens', '20'];
  const { stdout } = await inFreshClone(...flags, '--no-hard-budget');
  expect(stdout).toContain('repairs of pull requests have used the budget: 30 of 20 tokens');
  expect([it.file('more'), api.requests.length]).toEqual(['x', 2]);

  const comment = model.comment('ann', 'Rewrite it all');
  const { nightCost } = JSON.parse((await inFreshClone(...flags, '--json')).stdout);
  expect(nightCost.repairs.usage.outputTokens).toBeGreaterThan(0);
  expect(model.repliesTo(comment)).toEqual([expect.stringContaining('The budget of a night did not suffice')]);
});

test('the JSON of a run has the cost of its night', async () => {
  const { model, project } = await withOpenPull();
  const write = (path: string) => wants(use('Write', { file_path: path, content: 'x' }));
  const api = await startClaudeApi([write('more'), says('[1] changed: Added.\n\nDONE'), write('c'), says('DONE')]);
  Object.assign(project.env, { ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  model.comment('ann', 'Add a file');
  const file = project.write('c.json', JSON.stringify(backlog('c')));
  const flags = ['--executor', 'claude', '--sandbox', 'off', '--dir', join(project.folder, 'fresh'), '--json'];
  const { stderr, stdout } = await project.run(['run', file, ...flags]);
  const { nightCost, usage } = JSON.parse(stdout);
  const counts = [nightCost?.repairs.usage, nightCost?.total.usage].map(
    (one) => one?.outputTokens / usage.outputTokens,
  );
  expect(counts, stdout + stderr).toEqual([1, 2]);
});
