import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { readPlanId } from '#definitions/task-file/plan-id.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import { checkPlanPath, savePlan } from '#runs/planning/save.ts';
import { composeObjective, MAX_SPECIFICATION_BYTES, readSpecification } from '#runs/planning/specification.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { NO_SANDBOX } from '#work/sandbox/availability.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { writeAllowed } from '../../../support/runs/project-file.ts';
import { write } from '../../../support/worktree/repository.ts';

const FILES = { 'price.txt': '10\n', Makefile: 'test:\n\ttrue\n' };
const PRICE = { id: 'price', title: 'Set a price', prompt: 'Set it.', acceptance: ['It is 12'], files: ['price.txt'] };
const CART = { id: 'cart', prompt: 'Sum it up.', dependsOn: ['price'] };
const PLAN = { tasks: [PRICE, CART] };

test('a goal becomes a task file that runs without options, and the planner changes nothing', async () => {
  const bench = new PlanningBench({
    ...FILES,
    '.mcp.json': '{}',
    '.claude/settings.json': '{}',
    '.claude/CLAUDE.md': 'Prices are cents.',
    'opencode.json': '{"plugin": ["x"], "permission": {"*": "ask", "read": "allow"}}',
  });
  write(bench.repository.top, { 'price.txt': 'uncommitted\n' });
  const before = bench.state();
  const script = `(cat price.txt opencode.json; ls -A . .claude) > "$OUT/seen"
echo 99 > price.txt; git commit -qam mine; git update-ref refs/heads/main HEAD`;
  const request = bench.request([`Here:\n${JSON.stringify(PLAN)}`], script);
  const context = bench.context();
  const plan = await draftPlan(request, context);
  expect(bench.state()).toEqual(before);
  expect(bench.read('seen')).toMatch(/^10\n.*"permission".*CLAUDE\.md/s);
  expect(bench.read('seen')).not.toMatch(/plugin|settings\.json|\.mcp\.json/);
  expect(bench.read('prompt-1')).toMatch(/You cannot edit files.*goal: "Sell roses".*"make test"/s);
  expect(bench.events).toContainEqual({
    type: 'warning',
    text: expect.stringMatching(/uncommitted changes in price\.txt$/),
  });
  expect(plan).toMatchObject({ ...PLAN, goal: 'Sell roses', stages: [['price'], ['cart']] });
  expect(plan.choices.map(({ value }) => value)).toEqual([request.executor, null, 'make test']);

  const { file: path } = savePlan(plan.text, { path: 'plan.yaml' }, context);
  const { settings, tasks } = await planRun({ path }, BOOTSTRAP_DEFAULTS, context);
  expect(settings.roster.executor).toBe(request.executor);
  expect(tasks[0]).toMatchObject({
    goal: 'Sell roses',
    prompt: 'Set it.\n\nAcceptance criteria:\n- It is 12',
    worktree: { verify: 'make test', review: {} },
  });
});

test('errors go back to the planner twice', async () => {
  const bench = new PlanningBench(FILES);
  const cyclic = { tasks: [{ ...PRICE, dependsOn: ['cart'] }, CART, CART, { ...CART, id: 'x', dependsOn: ['prize'] }] };
  const request = bench.request([{ tasks: [{ ...PRICE, run: 'true' }] }, cyclic, PLAN]);
  expect(await draftPlan(request, bench.context())).toMatchObject(PLAN);
  expect(bench.read('prompt-2')).toMatch(/goal: "Sell roses".*tasks\[0\] has the key `run`/s);
  expect(bench.read('prompt-3')).toMatch(/dependency cycle.*duplicate id `cart`; give.*`prize`, which does not exist/);
  expect(bench.events.filter(({ type }) => type === 'rejected')).toHaveLength(2);
});

test.each([
  {
    why: 'prose',
    answers: ['Roses are \u001b[8malready sold.', 'As I said.', { tasks: [] }],
    error: 'no valid plan in 3 attempts: tasks is empty. It said: "Roses are already sold."',
  },
  { why: 'an exit code', script: 'echo half; echo broken >&2; exit 3', error: /exit code 3: broken.*"half"/ },
  { why: 'a timeout', script: 'exec tail -f /dev/null', timeoutMs: 200, error: 'did not finish within 1 s' },
])('$why is one error, and leaves nothing', async ({ answers = [PLAN], error, script, timeoutMs = 60_000 }) => {
  const bench = new PlanningBench(FILES);
  const before = bench.state();
  const planned = draftPlan({ ...bench.request(answers, script), timeoutMs }, bench.context());
  await expect(planned).rejects.toThrow(error);
  await expect(planned).rejects.toMatchObject({ code: 'PLANNING_FAILED' });
  expect(bench.state()).toEqual(before);
});

test('an interruption ends the planner and removes its checkout', async () => {
  const bench = new PlanningBench(FILES);
  const before = bench.state();
  const stop = new AbortController();
  const request = bench.request([PLAN], 'echo $$ > "$OUT/pid"; echo started; exec tail -f /dev/null');
  const planned = draftPlan(
    {
      ...request,
      signal: stop.signal,
      onEvent: ({ type }) => type === 'output' && stop.abort(),
    },
    bench.context(),
  );
  await expect(planned).rejects.toMatchObject({ code: 'STOPPED' });
  expect(() => process.kill(Number(bench.read('pid')), 0)).toThrow('ESRCH');
  expect(bench.state()).toEqual(before);
});

test('the checkout of a planner that was killed is removed by the next one', async () => {
  const bench = new PlanningBench(FILES);
  const before = bench.state();
  const { pid } = spawnSync('true');
  const head = bench.repository.git('rev-parse', 'HEAD');
  (await openCheckout({ ...bench.repository.place, run: `plan-${pid}-00+`, head })).release();
  await draftPlan(bench.request([PLAN]), bench.context());
  expect(bench.state()).toEqual(before);
});

test("in a subdirectory, the project's planner plans a long specification, and revises the user's edits", async () => {
  const agent = '---\nname: planner\ndescription: Ours\nhooks:\n  pre: exit 1\n---\nPlan like a florist.\n';
  const bench = new PlanningBench({ 'web/a.txt': '', '.claude/agents/planner.md': agent });
  const cwd = join(bench.repository.top, 'web');
  write(cwd, { 'SPEC.md': `# Roses\n${'More words.\n'.repeat(2_000)}The end.` });
  const context = bench.context({ cwd });
  const { goal: _goal, ...request } = bench.request([PLAN], 'pwd > "$OUT/cwd"');
  const plan = await draftPlan({ ...request, from: 'SPEC.md', verify: '', setup: 'true || node' }, context);
  expect(bench.read('prompt-1')).toMatch(/goal outdates is allowed.*runtimes are installed.*\{"node":"v\d+\./s);
  expect(bench.read('cwd')).toMatch(/\.worktrees\/.*\/web\n$/);
  expect(bench.read('prompt-1')).toMatch(/like a florist.*The end\..*receives the whole goal/s);
  expect(plan.text).toMatch(/^goal: \|-\n {2}# Roses\n.*longer specification.*\ndirectory: web\n/ms);

  const text = plan.text.replace('Set it.', 'Set it in cents.').replace('id: cart', 'id: cart\n    verify: make cart');
  const { onEvent } = bench.request([{ tasks: [{ ...CART, dependsOn: [] }] }]);
  const revised = await draftPlan({ onEvent, revise: { plan: { ...plan, text }, text: 'Only the cart' } }, context);
  expect(bench.read('prompt-1')).toMatch(/The end\..*Set it in cents.*revision: "Only the cart"/s);
  expect(revised.tasks).toMatchObject([{ id: 'cart', verify: 'make cart', dependsOn: [] }]);
  expect(revised.choices).toEqual(plan.choices);
  expect(revised.goal).toBe(plan.goal);
  expect(parseTaskFile('plan.yaml', revised.text).runGoal?.specification).toMatch(
    /^# Roses.*The end\..*overrides.*Only the cart$/s,
  );
});

describe('the planner is not called for', () => {
  test.each([
    { why: 'an empty goal', request: { goal: ' \n' }, error: 'the goal is empty' },
    { why: 'an executor without prompts', request: { executor: 'command' }, error: 'cannot run prompts' },
    { why: 'a missing program', request: { planner: 'exec: no-such-planner' }, error: 'was not found in PATH' },
    { why: 'an invalid branch', request: { into: 'a..b' }, error: 'a..b' },
    { why: 'an invalid host', request: { sandboxHosts: ['a b'] }, error: 'a b' },
    { why: 'an invalid edit', request: { revise: { plan: { text: 'tasks: 1' }, text: 'x' } }, error: 'plan.yaml:1:8' },
  ] as const)('$why', async ({ error, request }) => {
    const bench = new PlanningBench(FILES);
    const planned = draftPlan({ ...bench.request([PLAN]), ...request }, bench.context());
    await expect(planned).rejects.toMatchObject({ code: 'BAD_INPUT', message: expect.stringContaining(error) });
    expect(bench.read('prompt-1')).toBeUndefined();
  });

  test('a strict plan without a sandbox', async () => {
    const bench = new PlanningBench(FILES);
    const context = bench.context({ environment: { ...process.env, [NO_SANDBOX]: '1' } });
    const planned = draftPlan({ ...bench.request([PLAN]), sandbox: 'strict' }, context);
    await expect(planned).rejects.toMatchObject({ code: 'SANDBOX_UNAVAILABLE' });
    expect(bench.read('prompt-1')).toBeUndefined();
  });

  test('no repository, no commit, or a directory that is not committed', async () => {
    const bench = new PlanningBench();
    const planIn = (cwd: string) => draftPlan(bench.request([PLAN]), bench.context({ cwd }));
    await expect(planIn(bench.out)).rejects.toThrow('is not in a git repository');
    await expect(planIn(bench.repository.top)).rejects.toThrow('has no commits yet');
    bench.repository.commit(FILES);
    write(bench.repository.top, { 'new/a.txt': '' });
    await expect(planIn(join(bench.repository.top, 'new'))).rejects.toThrow(/cannot plan in new: .*commit its files/);
    expect(bench.read('prompt-1')).toBeUndefined();
  });
});

test('only a task file with a goal gets the installed client, and options outrank it', async () => {
  const bench = new PlanningBench(FILES);
  const text = 'tasks: [{id: a, prompt: p}]';
  const executorOf = async (file: string, environment: NodeJS.ProcessEnv, options = {}) => {
    const planned = planRun(
      { name: 'p', text: file },
      { ...BOOTSTRAP_DEFAULTS, ...options },
      bench.context({ environment }),
    );
    return (await planned).settings.roster.executor;
  };
  const installed = { RAFT_MANAGER_CODEX: '/bin/sh' };
  expect(await executorOf(`goal: g\n${text}`, installed)).toBe('codex');
  expect(await executorOf(`executor: gemini\n${text}`, installed, { executor: 'codex' })).toBe('codex');
  await expect(executorOf(text, installed)).rejects.toThrow('choose an --executor');
  await expect(executorOf(`goal: g\n${text}`, {})).rejects.toThrow('no coding agent is available');
  await expect(draftPlan({ goal: 'g' }, bench.context({ environment: {} }))).rejects.toThrow('no coding agent');
});

describe('a specification', () => {
  const read = async (bytes: Buffer, goal = '') =>
    composeObjective({ goal }, { file: await readSpecification('-', { stdin: Readable.from([bytes]) }, '/') });

  test.each([
    { why: 'a byte order mark and CRLF', bytes: Buffer.from('\ufeff# Rosé\r\n\r\nSell.\r\n') },
    { why: 'UTF-16', bytes: Buffer.from('\ufeff# Rosé\n\nSell.', 'utf16le') },
  ])('is read with $why', async ({ bytes }) => {
    expect(await read(bytes)).toEqual({ goal: '# Rosé\n\nSell.' });
  });

  test('follows the goal', async () => {
    expect(await read(Buffer.from('Sell.'), 'Only part 2')).toEqual({ goal: 'Only part 2\n\nSell.' });
  });

  test.each([
    { why: 'blank', bytes: Buffer.from('\ufeff \n'), error: 'the specification is empty' },
    { why: 'binary', bytes: Buffer.from('a\0b'), error: 'contains NUL' },
    { why: 'Latin-1', bytes: Buffer.from('Rosé', 'latin1'), error: 'invalid UTF-8' },
    { why: 'too large', bytes: Buffer.alloc(MAX_SPECIFICATION_BYTES + 1, 'a'), error: 'exceeds the limit of 256 KiB' },
  ])('is rejected if it is $why', async ({ bytes, error }) => {
    await expect(read(bytes)).rejects.toThrow(error);
  });

  test.each([
    { from: 'no-such-file.md', error: 'no-such-file.md: no such file' },
    { from: '.', error: 'is a directory' },
    { from: '/dev/zero', error: 'exceeds the limit' },
  ])('is not read from $from', async ({ error, from }) => {
    await expect(readSpecification(from, {}, '/')).rejects.toThrow(error);
  });
});

test('a plan replaces a file only if asked to, and is never written through a link', async () => {
  const bench = new PlanningBench();
  const { top } = bench.repository;
  const context = bench.context();
  checkPlanPath({ path: 'new/plan.yaml' }, context.cwd);
  expect(existsSync(join(top, 'new'))).toBe(false);
  const saved = savePlan('one', { path: 'new/plan.yaml' }, context);
  expect(saved.text).toBe('# yaml-language-server: $schema=../.git/.raft-manager/task-file.schema.json\none');
  expect(readFileSync(saved.file, 'utf8')).toBe(saved.text);

  const file = join(top, 'private.yaml');
  writeFileSync(file, 'mine', { mode: 0o600 });
  expect(() => savePlan('two', { path: file }, context)).toThrow(
    expect.objectContaining({ details: { file, exists: true } }),
  );
  expect(readFileSync(file, 'utf8')).toBe('mine');
  const { text } = savePlan('two', { path: file, overwrite: true }, context);
  expect([readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([text, 0o600]);

  symlinkSync(bench.out, join(top, 'link'));
  const errors = {
    link: 'a symbolic link',
    'link/a': 'a symbolic link',
    new: 'a directory',
    'private.yaml/a': 'directory',
  };
  for (const [path, error] of Object.entries(errors)) {
    expect(() => checkPlanPath({ path, overwrite: true }, context.cwd)).toThrow(error);
  }
  expect(readdirSync(top).sort()).toEqual(['.git', 'link', 'new', 'private.yaml']);
});

test('a custom planner gets the variables that the project file lists, and no others', async () => {
  const bench = new PlanningBench(FILES);
  await writeAllowed(bench.repository.top, 'envFrom: [AGENT_KEY]\n');
  const environment = { ...process.env, AGENT_KEY: 'listed', OTHER_KEY: 'unlisted' };
  await draftPlan(bench.request([PLAN], 'echo "$AGENT_KEY,$OTHER_KEY" > "$OUT/seen"'), bench.context({ environment }));
  expect(bench.read('seen')).toBe('listed,\n');
});

test.each([
  { why: 'continues for the same goal', goal: 'Sell roses', sessions: 1 },
  { why: 'starts again for another goal', goal: 'Sell tulips', sessions: 2 },
])('a planner that has reached a usage limit $why, and leaves nothing', async ({ goal, sessions }) => {
  const bench = new PlanningBench(FILES);
  const before = bench.state();
  const ask = (script: string, changes = {}) => {
    const request = bench.request([PLAN], `echo "$1 $PWD" >> "$OUT/sessions"; echo reading; ${script}`);
    return draftPlan({ ...request, executor: `${request.executor} {session}`, ...changes }, bench.context());
  };
  await expect(ask('echo "You\'ve hit your usage limit" >&2; exit 1')).rejects.toThrow('continues where');
  await ask('', { goal });
  expect(new Set(bench.read('sessions')?.trim().split('\n')).size).toBe(sessions);
  expect(bench.read('prompt-1')?.includes('You were interrupted')).toBe(sessions === 1);
  expect(bench.state()).toEqual(before);
});

test('a revision keeps the id of its plan, and another plan has another', async () => {
  const bench = new PlanningBench(FILES);
  const plan = await draftPlan(bench.request([PLAN]), bench.context());
  const request = bench.request([{ tasks: [PRICE] }]);
  const revised = await draftPlan({ ...request, goal: undefined, revise: { plan, text: 'No cart.' } }, bench.context());
  const [id, ...later] = [plan, revised, await draftPlan(request, bench.context())].map(({ text }) => readPlanId(text));
  expect(later.map((one) => one === id)).toEqual([true, false]);
});
