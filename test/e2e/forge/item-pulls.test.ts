import { once } from 'node:events';
import { createServer } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { findTryRecord } from '#integrations/issues/try-record.ts';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { nights } from '../../support/forge/item-nights.ts';
import { eventually } from '../../support/process/harness.ts';

test('each issue is proposed alone unless it needs another, and is then decided on by itself', async () => {
  const { followUp, it, listOpen, model, night, project, pullOf } = await nights([
    ...['', 'do: echo two > rate.txt end', 'do: echo three > rate.txt end'],
    ...['', 'do: echo needs item-104 > item-105 end', '', 'Ask'],
  ]);
  model.template = '## Why\r\n- [ ] Bug fix\r\n- [ ] I have read it';
  let refusals = 1;
  it.github.intercept = async ({ name, variables }, execute) =>
    name === 'createPullRequest' && variables.input.title === 'Add item-106 (#106)' && refusals-- > 0
      ? { status: 200, body: { errors: [{ type: 'UNPROCESSABLE', message: 'A rule forbids this branch' }] } }
      : execute();
  const first = await night();
  const [{ id }] = await it.runs();
  expect(first.exitCode, first.stderr).toBe(1);
  expect(first.stdout).toMatch(
    /There is none for #106.*forbids.*Answer on the issue.*#101 +https:\S+\/pull\/1 +Add item-101/s,
  );
  expect((await project.run(['land', id])).stdout).toContain('pull/4 for #106');
  expect((await project.run(['land', id])).stdout).toContain('no pull request needed a change');
  expect(model.issues.flatMap(({ comments = [], number }) => comments.map(([, body]) => [number, body]))).toEqual([
    [106, expect.stringContaining('did not accept the change')],
    [107, expect.stringContaining('> How many days?')],
  ]);
  expect(listOpen()).toEqual([
    '#101 CHANGELOG.md item-101',
    '#102 #103 CHANGELOG.md item-102 item-103 rate.txt',
    '#104 #105 CHANGELOG.md item-104 item-105',
    '#106 CHANGELOG.md item-106',
  ]);
  expect(model.read(pullOf(106).branch, 'CHANGELOG.md')).toBe('# Changes\n\n- first\n\n- item-106\n  (new)');
  for (const number of [101, 106]) {
    const [heading, answer, boxes] = pullOf(number).body.split('\n\n');
    expect([heading, boxes]).toEqual(['## Why', '- [x] Bug fix\n- [ ] I have read it']);
    expect(answer).toMatch(new RegExp(`^Add item-${number} with (?!.*secret)`));
  }
  expect(pullOf(101)).toMatchObject({
    title: 'Add item-101 (#101)',
    body: expect.stringMatching(/#101: .*missing, @\u200Beve.*The tester saw: ran ls.*judged it together/s),
  });
  expect([pullOf(103).body, pullOf(105).body].join().replaceAll('\u200B', '')).toMatch(
    /#103 builds on lines of #102.*#105 fails verify without #104/s,
  );
  const [{ goal }] = await it.runs();
  expect(goal.items.map(({ pullRequest }) => pullRequest?.at(-1)).join('')).toBe('122334');

  expect(pullOf(102).title).toBe('Add item-102 (#102); Add item-103 (#103)');

  model.squash(pullOf(106));
  const revert = async (item: string) => (await project.run(['task', 'revert', item])).stdout;
  await revert('item-106');
  expect(await revert('item-101')).toContain('closed pull request');
  await revert('item-105');
  const { stdout: shown } = await project.run(['runs', 'show', id]);
  expect(shown).toMatch(/\[reverted\] #101.*\[done\] #106.*revert of #106 takes effect when \S+ is merged/s);
  const [fixed, seen] = [{ outcome: 'fixed' }, { comments: 0 }];
  expect(model.pulls.map(({ body }) => findTryRecord(body).issues)).toMatchObject([
    { 101: { outcome: 'reverted', seen } },
    { 102: fixed, 103: fixed },
    { 104: fixed },
    { 106: { commits: [model.headOf(model.pulls[3])] } },
    { 106: { isRevert: true } },
  ]);
  pullOf(102).body = pullOf(102).body.replace('[ ] I have', '[x] I have');
  await followUp('item-102', 'do: touch more end');
  expect(pullOf(102).body).toContain('[x] I have read it');
  await followUp('item-107', 'Ten.');
  expect(listOpen()).toEqual([
    '#102 #103 CHANGELOG.md item-102 item-103 more rate.txt',
    '#104 CHANGELOG.md item-104',
    'CHANGELOG.md item-106',
    '#107 CHANGELOG.md item-107',
  ]);
});

test('a night whose planner only asks comments once it may, and is not taken for an answer', async () => {
  const { model, night, project } = await nights(['Ask']);
  model.issues[0].by = 'me';
  const texts = () => model.issues[0].comments?.map(([, body]) => body) ?? [];
  const heard: string[] = [];
  await using webhook = createServer(async (request, response) => {
    heard.push(await readText(request));
    response.end();
  });
  await once(webhook.listen(0, '127.0.0.1'), 'listening');
  model.jobPermissions = { contents: 'write', 'pull-requests': 'write', issues: 'read' };
  await night('--notify', `http://127.0.0.1:${webhook.address().port}`);
  expect(texts()).toEqual([]);
  expect(heard).toEqual([expect.stringMatching(/no run was started.*#101 asks: How many days\?.*\/issues\/101/)]);
  const refused = await night('--allow-empty');
  expect([refused.exitCode, refused.stderr]).toEqual([0, expect.stringMatching(/comment on #101: .*issues: write/)]);
  model.jobPermissions = undefined;
  expect((await night()).stderr).toContain('commented on #101');
  await night();
  const [question] = texts();
  expect([question, project.read('calls')]).toEqual([expect.stringContaining('> How many days?'), 'plan\n']);

  model.issues[0].comments.push(['ann', 'Good question.', '2999-01-01T00:00:00Z']);
  await night();
  expect(project.read('calls')).toBe('plan\nplan\n');
  expect(texts()).toEqual([expect.not.stringContaining(question), 'Good question.']);
});

test('--no-comment holds for a later landing and a later night, which writes only the missing comments of others', async () => {
  const { it, listOpen, model, night, project } = await nights(['', 'Ask']);
  await night('--no-comment');
  const [{ id }] = await it.runs();
  await project.run(['land', id]);
  model.issues.push({ number: 103, body: 'Ask' });
  await night('--no-comment');
  model.issues.push({ number: 104, body: 'Ask', by: 'me' });
  model.jobPermissions = { contents: 'write', 'pull-requests': 'write', issues: 'read' };
  await night();
  model.jobPermissions = undefined;
  expect((await night('--limit', '1')).stderr).toMatch(/commented on #104.*--limit is 1/s);
  expect([listOpen().length, ...model.issues.map(({ comments = [] }) => comments.length)]).toEqual([1, 0, 0, 0, 1]);
});

test('an item is proposed with what its division says it needs, without a failing trial', async () => {
  const script = 'echo x > base; echo needs base > item-101; echo needs item-101 > item-102; echo x > item-104';
  const { listOpen, night, project, pullOf } = await nights([`Together. do: ${script} end`, '', '', '']);
  const commits = [['1'], ['2', 'item-101', 1], ['3', 'item-102', 2], ['', 'item-103', 3], ['4', 'item-104']].map(
    ([lines, item, ...needs]) => ({ message: `Add ${item ?? 'a base'}`, items: item ? [item] : [], lines, needs }),
  );
  project.write('commits.json', JSON.stringify({ commits }));
  const { exitCode, stderr, stdout } = await night();
  expect(exitCode, stdout + stderr).toBe(0);
  expect(listOpen().sort()).toEqual(['#101 #102 #103 base item-101 item-102', '#104 item-104']);
  expect(pullOf(103).title).toBe('Add item-101 (#101); Add item-102 (#102); Add a base');
  expect(pullOf(103).body).toMatch(/proposed together.*needs groundwork/);
  expect(pullOf(103).body).not.toContain('fails verify');
  await project.run(['task', 'revert', 'item-102']);
  expect(listOpen().sort()).toEqual(['#101 base item-101', '#104 item-104']);
  await project.run(['task', 'revert', 'item-101']);
  expect(listOpen()).toEqual(['#104 item-104']);
});

test('an item that turns out to need two opened pull requests joins the later one, which replaces the other', async () => {
  const { it, listOpen, night } = await nights(['', '', 'do: echo needs item-101 item-102 > item-103 end']);
  const { exitCode, stdout } = await night();
  expect(exitCode, stdout).toBe(0);
  expect(listOpen()).toEqual(['#101 #102 #103 CHANGELOG.md item-101 item-102 item-103']);
  const [{ goal, pulls }] = await it.runs();
  expect([pulls.length, goal.items.map(({ pullRequest }) => pullRequest.at(-1)).join('')]).toEqual([1, '222']);
});

/**
 * A night of three issues, whose trials run `script` with `item` and the test's directory `here`.
 * The first needs no trial, because the queue has verified its files.
 */
async function tryingWith(script: string) {
  const night = await nights(['', '', '']);
  const { project } = night;
  const file = project.write(
    'verify.cjs',
    `const fs = require('fs'), here = __dirname, items = fs.readdirSync('.').filter((name) => name.startsWith('item-'));
    const until = (name) => void (fs.existsSync(here + '/' + name) || setTimeout(until, 20, name)), [item] = items;
    if (items.length === 1 && fs.readFileSync(here + '/calls', 'utf8').includes('check')) { ${script} }`,
  );
  return { ...night, flags: ['--verify', `node ${file}`, '--verify-jobs', '2'] };
}

test('trials run side by side, and a pull request opens while another item is still being verified', async () => {
  const { flags, it, listOpen, night, project } = await tryingWith(`if (item === 'item-102') until('opened');`);
  it.github.intercept = async ({ name, variables }, execute) => {
    if (name === 'createPullRequest' && variables.input.title.includes('item-103')) project.write('opened', '');
    return execute();
  };
  await night(...flags);
  expect(listOpen()).toEqual([101, 103, 102].map((number) => `#${number} CHANGELOG.md item-${number}`));
});

test('a trial that listens on a fixed port is stopped, and runs again alone', async () => {
  const { flags, listOpen, night } = await tryingWith(`
    const listen = (port) => require('net').createServer().on('error', () => listen(port + 1)).listen(port, '127.0.0.1');
    if (item === 'item-102' && !fs.existsSync(here + '/served')) fs.writeFileSync(here + '/served', ''), listen(20000);`);
  await night(...flags);
  expect(listOpen().sort()).toEqual([101, 102, 103].map((number) => `#${number} CHANGELOG.md item-${number}`));
});

test('a branch that was pushed without a pull request gets none once an item of it is reverted', async () => {
  const { it, listOpen, night, project } = await nights(['', ''], '--pr');
  const refusal = { status: 200, body: { errors: [{ type: 'UNPROCESSABLE', message: 'A rule forbids this branch' }] } };
  it.github.intercept = async ({ name }, execute) => (name === 'createPullRequest' ? refusal : execute());
  await night();
  const [{ id }] = await it.runs();
  await project.run(['task', 'revert', 'item-102']);
  it.github.intercept = async (_, execute) => execute();
  const { stderr } = await project.run(['land', id]);
  expect(listOpen(), stderr).toEqual([]);
  await project.run(/with the revert: raft-manager (.*)/.exec(stderr)[1].split(' '));
  expect(listOpen()).toEqual(['#101 CHANGELOG.md item-101']);
});

test('the next night updates those that conflict, counts the open ones, and takes only a rejected issue again', async () => {
  const { it, listOpen, model, night, project, pullOf } = await nights(['', '', 'do: echo two > rate.txt end', '', '']);
  expect((await night('--limit', '4')).exitCode).toBe(0);
  model.squash(pullOf(101));
  it.pushAsOther('main', { 'rate.txt': 'uno\n' });
  Object.assign(model.post(pullOf(104).comments, 'ann', 'Use cents.'), { createdAt: '2999-01-01T00:00:00Z' });
  model.close(pullOf(104));
  const heads = () => [102, 103].map((number) => model.headOf(pullOf(number)));
  const before = heads();
  project.write('calls', '');

  const full = await night('--limit', '2', '--allow-empty');
  expect(full.stdout, full.stderr).toContain('--limit is 2, and 2 pull requests of earlier nights are open');
  expect(project.read('calls')).toBe('repair-1\n');
  expect(heads().map((head) => model.git('rev-parse', `${head}^1`))).toEqual(before);
  expect(model.read(heads()[0], 'CHANGELOG.md')).toBe(
    '# Changes\n\n- first\n\n- item-101\n  (new)\n\n- item-102\n  (new)',
  );

  model.squash(pullOf(103));
  model.template = '## Silent';
  const { stderr } = await night('--limit', '2');
  expect(stderr).toContain('the template of the pull request is left blank');
  expect(pullOf(104).body).toMatch(/^## Silent\n\n<!--.*An earlier change for #104 was rejected in #4\./s);
  expect(stderr).toMatch(/planned again: #104.*1 issue is left for the next night.*#105/s);
  expect(listOpen()).toEqual(['#102 CHANGELOG.md item-102', '#104 CHANGELOG.md item-104']);
  expect(model.mergedTree(pullOf(102))).toBeDefined();
});

test('a follower keeps each one mergeable and answered, until all are decided', async () => {
  const { it, model, plan, project, pullOf } = await nights(['', '', '']);
  const follower = project.start(plan('--follow'));
  await it.status('following', ({ state }) => state === 'following');
  project.write('calls', '');
  model.squash(pullOf(102));
  await eventually('the updates', () => [101, 103].every((number) => model.mergedTree(pullOf(number))));
  expect(project.read('calls')).toBe('');
  await it.reply(model.post(pullOf(103).comments, 'ann', 'do: touch more end'), /addressed/);
  expect([101, 103].map((number) => model.read(pullOf(number).branch, 'more'))).toEqual([undefined, '']);
  model.close(pullOf(101));
  model.squash(pullOf(103));
  const { exitCode, stdout } = await follower.ended;
  expect(exitCode, stdout).toBe(1);
  expect(model.git('branch', '--list', '--format=%(refname:lstrip=-1)', 'raft/*')).toBe('item-101');
});

test('a run that waits proposes what is finished, and later adds to the right one', async () => {
  const { followUp, it, listOpen, model, night, project, pullOf } = await nights(['', '', 'Block']);
  await night();
  const [{ id }] = await it.runs();
  expect(listOpen()).toEqual(['#101 CHANGELOG.md item-101', '#102 CHANGELOG.md item-102']);
  model.squash(pullOf(101));
  await followUp('item-102', 'do: touch more end');
  await project.run(['task', 'answer', `${id}/do-item-103`, 'Go on.']);
  await project.run(['runs', 'watch', id]);
  expect(listOpen()).toEqual(['#102 CHANGELOG.md item-102 more', '#103 CHANGELOG.md item-103']);
});

test('after a refused push no night plans, with or without the run, until `branchPrefix` lets it through', async () => {
  const { it, listOpen, model, night, project } = await nights(['']);
  it.hook(it.bare, 'update', '[[ $1 != refs/heads/raft/* ]] || { echo "Creations are restricted."; exit 1; }');
  expect((await night()).stdout).toContain('set `branchPrefix`');
  expect(JSON.stringify(model.issues[0].comments)).toContain('its push was refused');
  model.issues.push({ number: 102, body: '' });
  project.write('calls', '');
  for (const more of [[], ['--dir', `${project.folder}/fresh`]]) {
    const { exitCode, stderr } = await night('--allow-empty', ...more);
    expect([exitCode, project.read('calls')], stderr).toEqual([1, '']);
    expect(stderr).toMatch(/Creations are restricted.*set `branchPrefix`/s);
  }

  it.repository.commit({ 'raft-manager.yaml': 'branchPrefix: feature/\n' });
  await project.run(['trust', 'raft-manager.yaml']);
  const { exitCode, stderr } = await night();
  expect(exitCode, stderr).toBe(0);
  expect(listOpen()).toEqual(['#101 CHANGELOG.md item-101', '#102 CHANGELOG.md item-102']);
  expect(project.read('calls')).not.toContain('do-item-101');
  expect(model.pulls.map(({ branch }) => branch.split('/')[0])).toEqual(['feature', 'feature']);
});

test('a workflow that the token may not push costs only its item, once', async () => {
  const script = 'do: mkdir -p .github/workflows; echo name: CI > .github/workflows/ci.yml end';
  const { it, listOpen, model, night, project } = await nights(['', script], '--pr');
  const refusal = 'refusing to allow a GitHub App to create or update workflow `.github/workflows/ci.yml`';
  it.hook(it.bare, 'update', `[ -z "$(git rev-list main..$3 -- .github)" ] || { echo '${refusal}'; exit 1; }`);
  const { stderr, stdout } = await night();
  expect(listOpen(), stdout + stderr).toEqual(['#101 CHANGELOG.md item-101']);
  expect(JSON.stringify(model.issues[1].comments)).toMatch(/did not accept the change.*workflows/);
  project.write('calls', '');
  for (const more of [[], ['--dir', `${project.folder}/fresh`]])
    expect([(await night('--allow-empty', ...more)).exitCode, project.read('calls')]).toEqual([0, '']);
});

test('for a goal without items, the flag is refused and the key gives one pull request', async () => {
  const it = await FollowedProject.open({ host: 'git.example.test', plan: { prPerItem: true } });
  const run = it.runArguments().filter((word) => word !== '--pr');
  for (const args of [run, ['plan', 'Add an export', '--run', '--yes']])
    expect((await it.project.run([...args, '--pr-per-item'])).stderr).toContain('requires a goal with items');
  expect(await it.runs()).toEqual([]);
  expect((await it.project.run(run)).exitCode).toBe(0);
  expect(it.model.pulls.map(({ branch }) => branch)).toEqual([expect.stringMatching(/result$/)]);
});
