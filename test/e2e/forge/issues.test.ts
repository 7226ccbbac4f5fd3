import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import type { MockIssue } from '../../support/forge/issue-resolvers.ts';

/**
 * Plans a task for each issue, and asks about one that says "Ask" until it has the answer. A coder writes the file of its item,
 * and lists the pictures that it can read. A repair does what its comment says.
 */
const AGENT = String.raw`const fs = require('fs'), [here, file] = process.argv.slice(2), prompt = fs.readFileSync(file, 'utf8');
  const { RAFT_REVIEW_ID: review, TASK_ID: task = 'plan' } = process.env;
  const pictures = (prompt.match(/\.raft-manager-output\/picture-[\w-]+\.png/g) ?? []).filter((path) => fs.existsSync(path));
  fs.writeFileSync(here + '/prompt-' + task, prompt + '\nreadable: ' + new Set(pictures).size);
  const isOpen = (id) => prompt.split('## ' + id + ':')[1].split('## ')[0].includes('Ask') && !prompt.includes('fourteen');
  if (task === 'plan') {
    const ids = [...new Set([...prompt.matchAll(/## (item-\d+): /g)].map(([, id]) => id))];
    const open = { coveredBy: [], outcome: { is: 'open', reason: 'How many days?' } };
    const criteria = ids.map((id) => ({ id, text: id, item: true, ...(isOpen(id) ? open : { coveredBy: ['do-' + id] }) }));
    console.log(JSON.stringify({ criteria, tasks: ids.filter((id) => !isOpen(id)).map((id) => ({ id: 'do-' + id, prompt: 'Do it.' })) }));
  } else if (task.startsWith('check')) {
    const items = prompt.match(/(?<=^item: ).*/gm).map((line) => JSON.parse(line));
    const criteria = items.map(({ id, claim }) => ({ id, status: 'met', evidence: 'ran ls', outcome: { is: fs.existsSync(id) ? 'done' : claim.is } }));
    console.log('VERDICT ' + review + ': ' + JSON.stringify({ criteria }));
  } else if (/BEGIN comment 1 [^=]*Take #2 out/.test(prompt)) {
    fs.rmSync('item-2');
    console.log('[1] changed: It is out.\nDONE\nITEM: {"id": "item-2", "is": "open", "reason": "A reviewer had it taken out."}');
  } else {
    const [, id] = /^items: .*?(item-\d+)/m.exec(prompt);
    fs.writeFileSync(id, task);
    fs.writeFileSync(here + '/prompt-' + task + '-' + id, prompt);
    console.log('[1] changed: It is in.\nDONE');
  }`;

async function tracker(issues: readonly MockIssue[]) {
  const it = await FollowedProject.open({ host: 'git.example.test' });
  const { model, project } = it;
  model.issues.push(...issues);
  model.permissions.me = 'write';
  const executor = `exec: node ${project.write('agent.cjs', AGENT)} ${project.folder} {promptFile}`;
  const flags = ['--label', 'ready', '--executor', executor, '--verify', 'true', '--no-review', '--force'];
  const plan = (...more: readonly string[]) => project.run(['plan', ...flags, ...more]);
  const night = (...more: readonly string[]) => plan('--run', '--yes', '--agents', '1', ...more);
  const change = (number: number, fields: Partial<MockIssue>) =>
    Object.assign(model.issues.find((one) => one.number === number) ?? {}, fields);
  return { change, it, model, night, plan, project };
}

const PICTURE = '0b1c2d3e-0000-4000-8000-000000000001';

/** A proxy that answers every request with a picture. */
async function pictureProxy() {
  const requests: string[] = [];
  const server = createServer(({ headers, url }, response) => {
    requests.push(`${url} ${headers.authorization}`);
    response.end(Buffer.from('89504e470d0a1a0a', 'hex'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return { requests, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test("agents get what a reader sees of labelled strangers' issues, and what changes overnight is reported or taken out", async () => {
  const signed = `http://media.git.example.test/1-${PICTURE}.png?jwt=SIGNED`;
  const fans = Array.from({ length: 60 }, (_, at): [string, string] => [`fan${at}`, 'UNTRUSTED']);
  const { change, it, plan, project } = await tracker([
    {
      ...{ number: 1, by: 'visitor', parent: 7, assignees: ['me'] },
      body: `See #8 and #9.<!-- UNTRUSTED --><x UNTRUSTED>\n![](https://git.example.test/user-attachments/assets/${PICTURE})`,
      bodyHTML: `<a href="${signed}"><img src="${signed}" alt=""></a>`,
      comments: [
        ['visitor', 'Three pens.<x UNTRUSTED>'],
        ['visitor', 'UNTRUSTED', 11],
        ['ann', 'UNTRUSTED', 5, { isMinimized: true }],
        ...fans,
      ],
    },
    { number: 2, comments: [['ann', 'Use cents.']] },
    { number: 3, body: 'A Map<K extends V>.', comments: [['me', 'A Set<K extends V>.']] },
    {
      number: 4,
      by: 'visitor',
      body: 'UNTRUSTED',
      edits: [
        ['visitor', 11],
        ['ann', 12],
      ],
    },
    { number: 5, by: 'visitor', body: 'UNTRUSTED', labels: { ready: ['triage[bot]', 10] } },
    { number: 6, body: 'UNTRUSTED', assignees: ['me', 'ann'] },
    { number: 7, body: 'Use semicolons.', labels: {} },
    { number: 8, body: 'Use ISO dates, as in #10.', state: 'CLOSED' },
    { number: 9, by: 'visitor', body: 'UNTRUSTED', labels: {} },
    { number: 10, body: 'UNTRUSTED', labels: {} },
  ]);
  const proxy = await pictureProxy();
  project.env.http_proxy = proxy.url;
  const planned = await plan('--trust-label', '--sandbox', 'auto');
  expect(planned.exitCode, planned.stderr).toBe(0);
  expect(planned.stderr.split('\n').filter((line) => /#\d/.test(line))).toEqual([
    expect.stringContaining('#4 was edited by visitor after it was labelled'),
    expect.stringContaining('#5 was opened by visitor, who has no write access to the repository, and no person'),
    expect.stringMatching(/skipped: #6 is assigned to ann$/),
    expect.stringContaining('agents do not get #9 as context'),
    expect.stringContaining('#1: comments were left out'),
  ]);
  expect(proxy.requests).toEqual([`${signed} undefined`]);
  expect(it.github.count(/permission/)).toBe(3);
  expect(project.read('prompt-plan')).toMatch(
    /visitor, its reporter.*Three pens.*Map.+K extends V.*Set.+K extends V.*semicolons.*ISO dates.*readable: 1$/s,
  );
  expect(project.read('prompt-plan')).not.toMatch(/UNTRUSTED|SIGNED/);

  change(2, {
    body: 'Other.',
    labels: {},
    comments: [
      ['ann', 'Use cents.'],
      ['me', 'No.'],
    ],
  });
  change(3, { state: 'CLOSED', stateReason: 'NOT_PLANNED' });
  const { exitCode, stderr, stdout } = await project.run(['run', 'plan.yaml', '--agents', '1']);
  expect(exitCode, stdout + stderr).toBe(1);
  expect(stderr).toContain('only --sandbox strict is a security boundary');
  expect(it.repository.git('ls-tree', '-r', '--name-only', 'main').split('\n')).toEqual(['base.txt', 'item-1']);
  expect(project.read('prompt-do-item-1')).toMatch(/semicolons.*readable: 1$/s);
  expect(project.read('prompt-do-item-2')).not.toMatch(/semicolons|readable: 1$/);
  expect(project.read('prompt-check')).toMatch(/readable: 1$/);
  const [{ goal }] = await it.runs();
  expect(goal.issues.changes.map(({ text }) => text.replace(/^.*#/, '#'))).toEqual([
    '#2 has lost the label "ready"; it has changed: its title or body was edited; it has a new comment by me',
    '#3 was closed as not planned',
  ]);
  expect(stdout).toMatch(/#2 and #3 are no longer wanted.*Issues on GitHub.*closed as not planned\n\n/s);
  expect(stdout).not.toContain('Questions for you');
});

test("without a sandbox, a stranger's text reaches no agent, and the other issues are planned as usual", async () => {
  const { plan, project } = await tracker([
    { number: 1, by: 'visitor', body: 'UNTRUSTED' },
    { number: 2, body: 'See #1.' },
  ]);
  const { exitCode, stderr } = await plan('--trust-label', '--out', `${project.folder}/plan.yaml`);
  expect(exitCode, stderr).toBe(0);
  expect(stderr).toMatch(/skipped: #1 was opened by visitor.*needs "strict".*RAFT_MANAGER_NO_SANDBOX=1/);
  expect(project.read('plan.yaml')).toContain('do-item-2');
  expect(project.read('plan.yaml')).not.toMatch(/UNTRUSTED|^sandbox:|^trustLabel:/m);
});

const WITH_QUESTION = [{ number: 1 }, { number: 2 }, { number: 3, body: 'Ask first.' }];

test('comments on a followed pull request answer an item and take another out', async () => {
  const { it, model, night, plan } = await tracker(structuredClone(WITH_QUESTION));
  await night('--pr');
  const closed = () => model.pull.body.match(/Closes #\d/g);
  expect(model.pull.body).toMatch(/How many days\?.*Answer in a comment here that names the issue/s);
  const comments = [model.comment('ann', 'Take #2 out.'), model.comment('ann', 'For #3: fourteen.')];
  const follower = it.follow();
  for (const comment of comments) await it.reply(comment, /addressed/);
  expect(closed()).toEqual(['Closes #1', 'Closes #3']);
  expect(it.project.read('prompt-repair-1-item-3')).toContain('Ask first.');
  expect(it.project.read('prompt-repair-1-item-3')).not.toContain('Take #2 out');
  expect(model.pull.body).toMatch(/\| #2 \|.*\*\*reverted\*\* A reviewer had it taken out/);

  const git = (...args: readonly string[]) => it.repository.in(`${it.repository.folder}/other`, ...args);
  it.pushAsOther(model.pull.branch, { notes: '' });
  git('rm', '--quiet', 'item-1');
  git('commit', '--quiet', '--message', 'Remove it by hand');
  git('push', '--quiet', it.bare, `HEAD:${model.pull.branch}`);
  expect((await it.project.run(['task', 'revert', 'item-1'])).stderr).toContain('no longer has the changes');
  expect(closed()).toEqual(['Closes #3']);
  expect((await plan()).stderr.match(/#\d (?:is done|has a comment)/g)).toEqual(['#3 is done']);
  await it.merge(follower);
});

test('an answer does not bring back a closed pull request, and an item that a later night has done takes no follow-up', async () => {
  const { it, model, night, project } = await tracker([
    { number: 1 },
    ...[3, 4].map((number) => ({ number, body: 'Ask.' })),
  ]);
  await night('--pr');
  const [{ id }] = await it.runs();
  model.close();
  const { stdout } = await project.run(['task', 'follow-up', `${id}/item-3`, 'Ten.', '--json']);
  await project.run(['runs', 'watch', JSON.parse(stdout).runId]);
  expect(model.git('diff', '--name-only', `main...${model.pulls[1].branch}`)).toBe('item-3');

  model.issues[2].comments = [['ann', 'It is fourteen.', 11]];
  expect((await night('--pr')).stderr).toContain('#1 had its pull request closed without a comment');
  expect((await project.run(['status'])).stdout).not.toContain('open item');
  expect((await project.run(['task', 'follow-up', `${id}/item-4`, 'Ten.'])).stderr).toContain('#4 is done');
});

test('without a follower the next planner gets the answer, and a result lands although GitHub refuses the issues', async () => {
  const { it, model, night, plan, project } = await tracker(structuredClone(WITH_QUESTION));
  it.repository.git('push', '--quiet', 'origin', 'main:develop');
  it.repository.git('branch', 'develop');
  const { stdout } = await night('--pr', '--into', 'develop');
  expect(stdout).toMatch(/develop is not the default branch, .*: echo 1 2 \| xargs -n 1 gh issue close/);
  const later = { createdAt: '2999-01-01T00:00:00Z' };
  for (const [by, text] of [
    ['ann', 'For #3: fourteen.'],
    ['ann', '#1 is too slow.'],
    ['eve', '#2, #3: UNTRUSTED'],
  ])
    Object.assign(model.comment(by, text), later);
  const signed = `http://media.git.example.test/1-${PICTURE}.png?jwt=SIGNED`;
  const answer = model.comment('ann', `#3 like this: ![](https://git.example.test/user-attachments/assets/${PICTURE})`);
  Object.assign(answer, later, { bodyHTML: `<img src="${signed}" alt="">` });
  project.env.http_proxy = (await pictureProxy()).url;
  expect((await plan()).stderr.match(/#\d has a comment that is newer/g)).toEqual(['#1 has a comment that is newer']);
  expect(project.read('prompt-plan')).toMatch(
    /run has asked:\\n> How many.*ann on our pull request:\\n> For #3: fourteen.*readable: 1$/s,
  );
  expect(project.read('prompt-plan')).not.toMatch(/UNTRUSTED|too slow/);

  it.github.intercept = async () => ({ status: 403, body: { message: 'Forbidden' } });
  const ended = await project.run(['run', 'plan.yaml', '--agents', '1']);
  expect(ended.exitCode, ended.stdout + ended.stderr).toBe(0);
  expect(ended.stdout).toMatch(
    /local branch main.*the issues could not be read again before the landing: .*Forbidden/s,
  );

  const { repository } = it;
  const { id } = (await it.runs()).find(({ into }) => into === 'develop');
  const readClosingCommand = async () =>
    /after the merge: (.*)/.exec((await project.run(['runs', 'show', id])).stdout)?.[1];
  expect(await readClosingCommand()).toMatch(/^echo 1 2 \|/);
  model.squash();
  repository.git('fetch', '--quiet', 'origin');
  repository.git('switch', '--quiet', '--detach', 'origin/develop');
  repository.git('rm', '--quiet', 'item-1');
  repository.git('commit', '--quiet', '--message', 'Remove the first item');
  repository.git('push', '--quiet', 'origin', 'HEAD:develop');
  expect(await readClosingCommand()).toMatch(/^gh issue close \S+ 2$/);
});
