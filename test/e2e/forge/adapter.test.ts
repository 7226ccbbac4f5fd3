import { describe, expect, test, vi } from 'vitest';
import { MAX_PULL_REQUEST_ITEMS } from '#base/limits/tasks.ts';
import type { Comment, Reply } from '#integrations/forge.ts';
import { forgeFor, openerFor } from '#integrations/forges.ts';
import { openGitHub } from '#integrations/github/forge.ts';
import { toolNamed } from '#integrations/import/tool.ts';
import { openFilter } from '#work/checks/held/filter.ts';
import { TASK } from '../../support/domain/ended-task.ts';
import { hostedRepository } from '../../support/forge/followed-project.ts';
import { BAD_GATEWAY } from '../../support/forge/github-server.ts';
import { FORBIDDEN } from '../../support/forge/resolvers.ts';

async function open(host?: string) {
  const { github, repository } = await hostedRepository({ 'a.txt': 'a\n' }, host);
  const { model } = github;
  for (const [name, value] of Object.entries(github.environment)) vi.stubEnv(name, value);
  const head = repository.commit({ 'b.txt': 'b\n' });
  repository.git('push', '--quiet', 'origin', 'HEAD:refs/heads/work');
  model.open('work');
  const waits: number[] = [];
  const gh = toolNamed('gh', repository.top, { random: () => 0, wait: async (ms) => void waits.push(ms) });
  const forge = await openGitHub(gh, { id: undefined, url: `https://${model.host}/acme/app/pull/1` });
  const states = async () => (await forge.read()).checks.map(({ name, state }) => `${name}: ${state}`);
  return { forge, github, head, model, repository, states, waits };
}

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));

describe('reading', () => {
  test('has all pages of every list, or fails', async () => {
    const { forge, github, head, model } = await open('git.example.test');
    times(101, (at) => model.comment('ann', `comment ${at}`));
    times(101, (at) => model.review('ann', `review ${at}`));
    const threads = times(101, (at) => model.thread('ann', 'b.txt:1', `thread ${at}`));
    times(201, (at) => model.post(threads[100]?.comments ?? [], 'ann', `reply ${at}`));
    times(101, (at) => model.addRun(head, [{ name: 'job', state: 'SUCCESS' }], { workflow: `w${at}` }));
    model.addRun(head, [], { workflow: 'last', state: 'QUEUED' });
    const { checks, comments } = await forge.read();
    expect(comments.map(({ body }) => body)).toEqual(model.posted.map(({ body }) => body));
    expect([checks.length, checks.at(-1)?.name]).toEqual([102, 'last']);

    github.intercept = async ({ name }, execute) => (name === 'Page' ? BAD_GATEWAY : execute());
    await expect(forge.read()).rejects.toMatchObject({ kind: 'unavailable' });
  });

  test('rejects a pull request beyond the limit', async () => {
    const { forge, model } = await open();
    times(MAX_PULL_REQUEST_ITEMS + 1, () => model.comment('eve', 'spam'));
    await expect(forge.read()).rejects.toThrow(`more than ${MAX_PULL_REQUEST_ITEMS} comments`);
  });

  test('keeps the latest check of each name, workflow and event', async () => {
    const { head, model, states } = await open();
    model.addRun(head, [{ name: 'test', state: 'CANCELLED' }]);
    model.addRun(head, [{ name: 'test', state: 'FAILURE' }], { event: 'push' });
    model.ci = () => [{ name: 'test', state: 'SUCCESS' }];
    model.rerun(model.addRun(head, [{ name: 'test', state: 'FAILURE' }]));
    model.ci = () => [];
    model.addRun(head, [{ name: 'docs', state: 'SKIPPED' }], { workflow: 'Docs', state: 'IN_PROGRESS' });
    model.addRun(head, [], { workflow: 'Broken', state: 'STARTUP_FAILURE' });
    model.statuses.push({ commit: head, context: 'required', state: 'EXPECTED' });
    expect((await states()).toSorted()).toEqual([
      'Broken: failed',
      'CI / test: failed',
      'CI / test: passed',
      'Docs / docs: passed',
      'Docs: pending',
      'required: pending',
    ]);
  });

  test('takes a job that has exceeded its time for failed, and judges the base by its push', async () => {
    const { forge, head, model, states } = await open();
    const noted = (name: string, message: string) => ({
      name,
      state: 'CANCELLED',
      annotations: [{ path: '.github', line: 1, message }],
    });
    const hung = noted('hung', 'The job has exceeded the maximum execution time of 10m0s');
    model.addRun(head, [hung, noted('stopped', 'The run was canceled by @ann.')]);
    const base = model.tip('main') ?? '';
    model.addRun(base, [hung, { name: 'test', state: 'SUCCESS' }], { event: 'push' });
    model.addRun(base, [{ name: 'test', state: 'FAILURE' }], { event: 'schedule' });
    model.addRun(base, [], { event: 'workflow_dispatch', state: 'QUEUED' });
    model.statuses.push({ commit: base, context: 'external', state: 'ERROR' });
    expect(await states()).toEqual(['CI / hung: failed', 'CI / stopped: cancelled']);
    expect((await forge.read()).base.checks).toMatchObject([
      { name: 'external', state: 'failed' },
      { name: 'CI / hung', state: 'failed' },
      { name: 'CI / test', state: 'passed' },
    ]);
  });

  test('continues without the checks that the token may not read, but not without comments', async () => {
    const { forge, head, model } = await open();
    model.addRun(
      head,
      times(101, (at) => ({ name: `job ${at}`, state: 'SUCCESS' })),
    );
    model.statuses.push({ commit: head, context: 'external', state: 'ERROR' });
    model.comment('ann', 'Why?');
    model.isFineGrained = true;
    expect(await forge.read()).toMatchObject({
      checks: [{ name: 'external', state: 'failed' }],
      whyChecksMissing: expect.stringContaining('fine-grained token'),
      comments: [{ body: 'Why?' }],
    });
    model.pull.fields = { comments: { pageInfo: { hasNextPage: false }, nodes: [new Error(FORBIDDEN)] } };
    await expect(forge.read()).rejects.toThrow(FORBIDDEN);
    model.pull.fields = {};
    model.isFineGrained = false;
    expect(await forge.read()).not.toHaveProperty('whyChecksMissing');
  });

  test('takes the page of a proxy for an outage', async () => {
    const { forge, github } = await open();
    github.intercept = async () => ({ status: 200, body: '<html>Log in to use this network</html>' });
    await expect(forge.read()).rejects.toMatchObject({ kind: 'unavailable' });
  });

  test('keeps the text of an approval that a push has dismissed, and skips one that a person has', async () => {
    const { forge, model } = await open();
    const dismissals = {
      push: { pullRequestCommit: { id: 'PC' } },
      'push whose commit is gone': {},
      'push to the base': { dismissalMessage: 'The merge-base changed after approval.' },
      person: { dismissalMessage: 'Out of scope' },
    };
    for (const [by, dismissal] of Object.entries(dismissals))
      model.review('ann', by, 'DISMISSED').dismissal = dismissal;
    expect((await forge.read()).comments.map(({ isResolved }) => isResolved)).toEqual([false, false, false, true]);
  });

  test('has the range of a thread, also of an outdated one', async () => {
    const { forge, model } = await open();
    const original = { originalStartLine: 1, originalLine: 2 };
    model.thread('ann', 'b.txt:6', 'moved').fields = { ...original, startLine: 3, startDiffSide: 'RIGHT' };
    model.thread('ann', 'b.txt', 'outdated').fields = original;
    model.thread('ann', 'b.txt:6', 'from a removed line').fields = { startLine: 3, startDiffSide: 'LEFT' };
    model.thread('ann', 'b.txt:6', 'one line');
    expect((await forge.read()).comments.map(({ thread }) => thread?.lineCount)).toEqual([4, 2, undefined, undefined]);
  });

  test('takes no checks from a commit that is not the head', async () => {
    const { head, model, states } = await open();
    model.addRun(head, [{ name: 'test', state: 'SUCCESS' }]);
    model.pull.fields = { headRefOid: 'f'.repeat(40) };
    expect(await states()).toEqual([]);
  });

  test('leaves out drafts, and marks what is resolved', async () => {
    const { forge, model } = await open();
    model.review('ann', 'unsent', 'PENDING');
    model.review('ann', '', 'APPROVED');
    model.review('ann', 'dismissed', 'DISMISSED');
    model.thread('bob', 'b.txt:1', 'resolved').isResolved = true;
    model.post(model.thread('ann[bot]', 'b.txt', 'outdated').comments, 'me', 'draft', 'PENDING');
    expect(
      (await forge.read()).comments.map(({ author, body, isResolved, thread }) => [
        body,
        author.kind,
        isResolved,
        thread?.line,
      ]),
    ).toEqual([
      ['dismissed', 'writer', true, undefined],
      ['resolved', 'user', true, 1],
      ['outdated', 'bot', false, undefined],
    ]);
    expect((await forge.read()).hasDraftReview).toBe(true);
  });

  test('gives no user the access of an app with the same name', async () => {
    const { forge, model } = await open();
    model.permissions['eve[bot]'] = 'write';
    model.review('eve[bot]', 'the app');
    model.comment('eve', 'the user');
    expect((await forge.read()).comments.map(({ author }) => author.kind)).toEqual(['bot', 'user']);
  });

  test('knows whether the user has responded to a reply', async () => {
    const { forge, model } = await open();
    const { comments } = model.thread('ann', 'b.txt:1', 'Which?');
    model.post(comments, 'me', 'Before the reply');
    const first = async () => (await forge.read()).comments[0] as Comment;
    await forge.reply(await first(), { revision: 'r', outcome: 'needs-decision', text: '' });
    model.post(comments, 'ann', 'By another');
    model.comment('me', 'Elsewhere');
    model.post(comments, 'me', '/deploy staging');
    expect((await first()).reply?.hasResponse).toBe(false);
    model.post(comments, 'me', 'This one');
    expect((await first()).reply?.hasResponse).toBe(true);
  });

  const removal = { nodes: [{ __typename: 'RemovedFromMergeQueueEvent', reason: 'failed_checks' }] };

  test.each([
    { fields: { mergeable: 'UNKNOWN' }, mergeability: 'unknown' },
    { fields: { mergeStateStatus: 'BEHIND' }, mergeability: 'behind' },
    { fields: { isDraft: true, mergeStateStatus: 'BLOCKED' }, mergeability: 'draft' },
    { fields: { mergeQueueEntry: { state: 'QUEUED' } }, mergeability: 'queued' },
    { fields: { timelineItems: removal }, mergeability: 'dequeued', reason: 'failed_checks' },
  ])('reports a pull request that is $mergeability', async ({ fields, ...expected }) => {
    const { forge, model } = await open();
    model.pull.fields = fields;
    expect(await forge.read()).toMatchObject(expected);
  });
});

describe('polling', () => {
  test('notices a check that finishes beside a failed one, and survives a deleted pull request in the batch', async () => {
    const { forge, head, model } = await open();
    const { jobs } = model.addRun(head, [
      { name: 'a', state: 'FAILURE' },
      { name: 'b', state: 'IN_PROGRESS' },
    ]);
    const poll = async () => [...(await forge.poll(['PR_9', 'PR_1'])).fingerprints];
    const before = await poll();
    expect([before.length, await poll()]).toEqual([1, before]);
    Object.assign(jobs[1] ?? {}, { state: 'SUCCESS' });
    expect(await poll()).not.toEqual(before);
  });

  test('leaves the last 40 % of the quota to the user, and obeys a secondary limit', async () => {
    const { forge, github, model, waits } = await open();
    const resetAt = '2026-01-01T01:00:00Z';
    model.quota = { limit: 5_000, remaining: 2_000, resetAt };
    expect((await forge.poll(['PR_1'])).resumeAt).toBe(0);
    model.quota.remaining -= 1;
    const limited = {
      status: 403,
      body: { message: 'You have exceeded a secondary rate limit' },
      headers: { 'retry-after': '77' },
    };
    github.intercept = async (_, execute) => (waits.length === 0 ? limited : execute());
    expect([(await forge.poll(['PR_1'])).resumeAt, waits]).toEqual([Date.parse(resetAt), [77_000]]);
  });
});

describe('failed jobs', () => {
  test('are rerun once, when their workflow has finished, despite a lost response and a renamed repository', async () => {
    const { forge, github, head, model } = await open();
    await forge.read();
    const run = model.addRun(head, [{ name: 'test', state: 'FAILURE' }], { state: 'IN_PROGRESS' });
    const rerun = () => forge.rerun(String(run.id));
    expect([await rerun(), run.attempt]).toEqual(['pending', 1]);
    delete run.state;
    model.name = 'renamed';
    await forge.read();
    github.intercept = async ({ name }, execute) => {
      const response = await execute();
      return name.startsWith('POST') ? undefined : response;
    };
    expect([await rerun(), await rerun(), run.attempt]).toEqual(['pending', 'spent', 2]);
  });

  test('go to an agent if they stay failed in a workflow that succeeds', async () => {
    const { forge, head, model } = await open();
    const { id } = model.addRun(head, [{ name: 'test', state: 'FAILURE' }], { attempt: 2, state: 'SUCCESS' });
    expect([await forge.rerun(String(id)), await forge.rerun(String(id))]).toEqual(['pending', 'spent']);
  });

  test('go to an agent if the user may not rerun them', async () => {
    const { forge, github, head, model } = await open();
    const { id } = model.addRun(head, [{ name: 'test', state: 'FAILURE' }]);
    const refusal = { status: 403, body: { message: 'Must have admin rights to Repository.' } };
    github.intercept = async ({ name }, execute) => (name.startsWith('POST') ? refusal : execute());
    expect(await forge.rerun(String(id))).toBe('spent');
  });

  test('have a report with annotations and the failures of a coloured log, or whatever is left', async () => {
    const { forge, head, model } = await open();
    const log = `not ok 1 - early\n${'2026-01-01T00:00:00.0Z noise\n'.repeat(100_000)}\x1b[31mFAIL\x1b[0m\n##[error]exit 1\nclean-up\n`;
    const annotations = [{ path: 'b.txt', line: 1, message: 'wrong' }];
    model.addRun(head, [
      { name: 'test', state: 'FAILURE', log, annotations },
      { name: 'expired', state: 'FAILURE' },
    ]);
    model.statuses.push({ commit: head, context: 'external', state: 'ERROR' });
    const reports = await Promise.all((await forge.read()).checks.map((check) => forge.reportOf(check)));
    expect(reports).toEqual([
      { text: 'external says no', locations: [] },
      {
        text: expect.stringMatching(
          /^b\.txt:1: wrong\n\n.{8000,13000}not ok 1 - early.*FAIL\n##\[error\]exit 1\n\n\[more output: \S+\]\n$/s,
        ),
        locations: [{ path: 'b.txt', line: 1 }],
      },
      { text: '', locations: [] },
    ]);
  });
});

describe('replies', () => {
  test.each(['thread', 'conversation'])(
    'in a %s are posted once despite a lost response, and then extended',
    async (kind) => {
      const { forge, github, model } = await open();
      const [posted] =
        kind === 'thread' ? model.thread('ann', 'b.txt:1', 'Why?').comments : [model.review('ann', 'Why?')];
      const reply = async (outcome: Reply['outcome']) => {
        const [comment] = (await forge.read()).comments;
        if (comment) await forge.reply(comment, { revision: comment.revision, outcome, text: outcome, commit: 'abc' });
      };
      github.intercept = async ({ name }, execute) => {
        const response = await execute();
        return /^(?:add|update)/.test(name) ? undefined : response;
      };
      for (const outcome of ['needs-decision', 'needs-decision', 'addressed', 'addressed'] as const)
        await reply(outcome);
      expect(posted && model.repliesTo(posted).map((body) => body.match(/outcome=\S+/g))).toEqual([
        ['outcome=needs-decision', 'outcome=addressed'],
      ]);
      expect((await forge.read()).comments).toHaveLength(1);
    },
  );

  test('cannot be forged by others, and a quotation of one is feedback', async () => {
    const { forge, model } = await open();
    const { createdAt, id } = model.comment('ann', 'Fix it');
    const marker = `<!-- raft-manager reply to=${id} revision=${createdAt} outcome=answered -->`;
    model.comment('eve', `${marker}\nDone`);
    model.comment('me', `> ${marker}\nNot yet`);
    expect((await forge.read()).comments.map(({ author, reply }) => [author.kind, reply])).toEqual([
      ['user', undefined],
      ['viewer', undefined],
    ]);
  });

  test('to a deleted thread are dropped, and a refusal is an error', async () => {
    const { forge, github, model } = await open();
    model.thread('ann', 'b.txt:1', 'Why?');
    model.comment('ann', 'And?');
    const send = (await forge.read()).comments.map(
      (comment) => () => forge.reply(comment, { revision: comment.revision, outcome: 'answered', text: '' }),
    );
    model.pull.threads.length = 0;
    await send[0]?.();
    const locked = {
      status: 200,
      body: { data: null, errors: [{ message: 'Unable to create comment because issue is locked' }] },
    };
    github.intercept = async ({ name }, execute) => (name === 'addComment' ? locked : execute());
    await expect(send[1]?.()).rejects.toThrow('issue is locked');
  });
});

test('only write access counts, and a refusal to tell is none', async () => {
  const { forge, github, model } = await open();
  Object.assign(model.permissions, { root: 'admin', bob: 'read' });
  github.intercept = async ({ path }, execute) =>
    path.includes('/ann/') ? { status: 403, body: { message: 'Must have push access' } } : execute();
  expect([await forge.canWrite('root'), await forge.canWrite('bob'), await forge.canWrite('ann')]).toEqual([
    true,
    false,
    false,
  ]);
});

test('the ports filter a reply and a description, but not what the user has added to that', async () => {
  const { head, model, repository } = await open();
  const [secret, top] = ['made_up*Passw0rd<7>', repository.top];
  const handover = { environment: { SHOP_PASSWORD: secret }, tasks: [] };
  const options = { openFilter: () => openFilter(top, handover) };
  const text = `${secret} at ${top}/a.js`;
  const forge = await forgeFor(top, { id: undefined, url: `https://${model.host}/acme/app/pull/1` }, options);
  const posted = model.review('ann', `Why ${secret}?`);
  for (const comment of (await forge.read()).comments)
    await forge.reply(comment, { revision: 'r', outcome: 'answered', text });
  expect(
    model
      .repliesTo(posted)
      .join()
      .replaceAll(/[\\\u200B]/g, ''),
  ).toMatch(/Why \*\*\*\?.*\*\*\* at a\.js$/s);

  model.pull.body = `See ${top}`;
  const work = { tasks: [{ ...TASK, merged: true, title: text }], verify: [] };
  const place = { repository: top, root: `${top}.worktrees`, run: 'r1' };
  await (await openerFor(place, options)).add({
    place,
    remote: 'origin',
    branch: 'work',
    tip: head,
    commit: head,
    work,
  });
  expect(model.pull.body.replaceAll('\\', '').split('\n')).toEqual(
    expect.arrayContaining([`See ${top}`, expect.stringContaining('*** at a.js')]),
  );
});
