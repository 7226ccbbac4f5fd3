/** The rules for an issue's standing that `weeks.gate.test.ts` does not reach, and what the user is told. */
import { expect, test } from 'vitest';
import { listIssueTries } from '#domain/item/issue-try.ts';
import { readSelectedIssues, toGithubSource } from '#integrations/import/github.ts';
import { readRejectedIssues } from '#integrations/issues/open-proposals.ts';
import { toPointer } from '#integrations/issues/outcome-comment.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { formatIssue, introduceIssues, splitGoal } from '#prompts/issue-text.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import { listDivisions } from '#runs/planning/tickets.ts';
import { claimIssues, lockSelection, readPlannings } from '#swarm/data-dir/plannings.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';
import { ghOf } from '../../../support/forge/github-server.ts';
import { actor } from '../../../support/forge/issue-resolvers.ts';
import { ENDS, IssueNights } from '../../../support/runs/issue-nights.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { write } from '../../../support/worktree/repository.ts';

const SPENT = { budget: { ...RUN.budget, exhausted: 'the budget is used up' } };
const PULL = 'https://github.com/acme/app/pull/1';
const WAITING = { state: 'needs-review' };
const PLANNER = { ...TASK, id: 'replan', role: 'planner', result: { summary: 'No idea.' } };
const FOLLOW_UP = { settings: '{"itemsOf": "first"}' };
const reply = (id: string) => `<!-- raft-manager reply to=${id} revision=1 outcome=answered -->\nNo change.`;

test.each([
  { why: '--issue', end: ENDS.failed, request: { named: [1] }, isTaken: true },
  { why: 'an answer in the goal', end: ENDS.asked, request: { goal: 'item-1: blue' }, isTaken: true },
  { why: 'a reopening while its pull request is open', end: ENDS.fixed, meanwhile: (it) => it.reopen(1) },
  { why: 'a goal that names a fixed one', end: ENDS.fixed, request: { goal: 'Like #1' } },
  { why: 'no budget to plan a repair', end: ENDS.failed, run: SPENT, isTaken: true },
  { why: 'a budget that ended later', end: ENDS.failed, run: SPENT, meanwhile: (it) => it.runs[0].tasks.push(PLANNER) },
  {
    why: 'a dropped task',
    end: { state: 'unmet', delivery: 'skipped' },
    meanwhile: (it) => Object.assign(it.runs[0].tasks[0], { state: 'cancelled' }),
    isTaken: true,
  },
  { why: 'a coder that has left it out', end: { state: 'unmet', delivery: 'skipped', reason: 'Too hard.' } },
  { why: 'a task that waits', end: { state: 'pending' }, run: WAITING, request: { named: [1] } },
  { why: 'an answer while another task waits', run: WAITING, meanwhile: (it) => it.comment(1, 'Blue.'), isTaken: true },
  { why: 'an answer while the run works', run: { state: 'running' }, meanwhile: (it) => it.comment(1, 'Blue.') },
  { why: 'an answer on the open pull request', meanwhile: (it, pull) => it.comment(pull, '#1: blue.'), isTaken: true },
  { why: 'a push that has failed', end: ENDS.fixed, run: { result: { error: 'refused' }, proposal: { url: PULL } } },
  {
    why: 'a rejection while another task waits',
    end: ENDS.fixed,
    run: WAITING,
    meanwhile: (it, pull) => {
      it.comment(pull, 'No.');
      it.model.close(pull);
    },
    isTaken: true,
  },
  {
    why: 'a task that waits in another clone',
    end: { state: 'pending', delivery: 'skipped' },
    meanwhile: (it, pull) => {
      const [{ run, tasks }] = it.runs.splice(0);
      const parked = { ...tasks[0], state: 'parked', merged: false, code: 'QUESTION', reason: 'Which?' };
      pull.body = bodyOf({ goal: run.goal, run: { ...run, ...WAITING }, tasks: [parked], verify: [] }, 'acme/app');
    },
  },
  { why: 'praise on the open pull request', meanwhile: (it, pull) => it.comment(pull, 'Nice.') },
  {
    why: 'an answer that a follower has dealt with',
    meanwhile: (it, pull) => {
      it.comment(pull, '#1: blue.');
      it.comment(pull, reply(pull.comments[0].id), 'me');
    },
  },
  {
    why: 'only our own reply on a closed pull request',
    end: ENDS.fixed,
    meanwhile: (it, pull) => {
      it.comment(pull, reply('C_0'), 'me');
      it.model.close(pull);
    },
  },
  {
    why: 'a line comment on a closed pull request',
    end: ENDS.fixed,
    meanwhile: (it, pull) => {
      it.model.thread('ann', 'item-1:1', 'Not global.');
      it.model.close(pull);
    },
    isTaken: true,
    told: /On "item-1":\n\nNot global\..*rejected: \$ git show .*\+item-1 of night/s,
  },
  {
    why: 'a pull request that a merge queue has closed',
    end: ENDS.fixed,
    run: { follow: { state: 'merged', url: PULL } },
    meanwhile: (it, pull) => {
      it.merge(pull, 'squash');
      it.comment(pull, 'Queued.');
      it.model.close(pull);
    },
  },
  {
    why: 'the completion of an issue that its question names',
    end: { ...ENDS.asked, reason: 'It needs #2.' },
    meanwhile: (it) => it.close(2),
    isTaken: true,
  },
  {
    why: 'that issue is not planned',
    end: { ...ENDS.asked, reason: 'It needs #2.' },
    meanwhile: (it) => it.close(2, 'NOT_PLANNED'),
  },
  {
    why: 'a follow-up that only lists it, after a later night has fixed it',
    meanwhile: (it) => {
      it.run({ 1: ENDS.fixed }, 'land');
      it.comment(1, 'Thanks.');
      it.run({ 1: ENDS.asked }, 'land', FOLLOW_UP);
    },
  },
  {
    why: 'a change to a file that models may not read',
    end: ENDS.failed,
    meanwhile: (it) =>
      write(it.repository.top, { '.claude/settings.json': '{"permissions": {"deny": ["Read(item-1)"]}}' }),
    request: { named: [1] },
    isTaken: true,
    told: /git show .*Do #1\s+item-1$/s,
  },
  {
    why: "a stranger's copy of our pull request",
    end: ENDS.fixed,
    meanwhile: (it, pull) => {
      it.runs.length = 0;
      Object.assign(pull.fields, { viewerDidAuthor: false, author: { __typename: 'User', login: 'eve' } });
    },
    isTaken: true,
  },
  {
    why: "a workflow's pull request",
    end: ENDS.fixed,
    meanwhile: (it, pull) => {
      it.runs.length = 0;
      Object.assign(pull.fields, { viewerDidAuthor: false, author: { __typename: 'Bot', login: 'github-actions' } });
    },
  },
])('an issue after $why', async ({ end = ENDS.asked, isTaken = false, meanwhile, request, run, told }) => {
  const it = new IssueNights(2);
  await it.plan({ limit: 1 });
  const pull = it.run({ 1: end }, 'pr', run);
  meanwhile?.(it, pull);
  const night = await it.plan(request);
  expect(night.numbers.includes(1)).toBe(isTaken);
  expect(isTaken ? await night.told(1) : '').toMatch(told ?? '');
});

test('an issue returns once the one that it has waited for has landed, and only once', async () => {
  const it = new IssueNights(2);
  const night = async (ends) => {
    const { numbers } = await it.plan();
    it.run(ends, 'land');
    return numbers;
  };
  const waiting = { ...ENDS.asked, of: 'item-1' };
  await night({ 1: ENDS.asked, 2: waiting });
  it.comment(1, 'Blue.');
  expect([await night({ 1: ENDS.fixed }), await night({ 2: waiting }), await night({})]).toEqual([[1], [2], []]);
});

test.each([
  { why: 'its cause, whatever its reason says', end: { cause: { kind: 'needs', items: ['item-1'] } }, numbers: [2] },
  {
    why: "nothing that a tester's evidence names",
    end: { evidence: 'It needs item-1, which was taken out.' },
    numbers: [],
  },
])('an issue that was given up waits for $why', async ({ end, numbers }) => {
  const it = new IssueNights(2);
  await it.plan();
  it.run({ 1: ENDS.failed, 2: { ...ENDS.failed, ...end } }, 'land');
  it.comment(1, 'Round down.');
  await it.plan();
  it.run({ 1: ENDS.fixed }, 'land');
  expect((await it.plan()).numbers).toEqual(numbers);
});

test('closing the pull request of the rest does not reject a part that was merged before', async () => {
  const it = new IssueNights(2);
  await it.plan();
  it.merge(it.run({ 1: { ...ENDS.fixed, delivery: 'landed' } }, 'pr'), 'squash');
  const rest = it.run({ 2: ENDS.fixed }, 'pr');
  it.runs[0].run.result = it.runs[1].run.result;
  it.comment(rest, 'No.');
  it.model.close(rest);
  expect((await it.plan()).numbers).toEqual([2]);
  it.revert(1);
  expect((await it.plan()).numbers).toEqual([1, 2]);
});

test('a comment between the plan and its run is news, also if a discarded plan has read it', async () => {
  const it = new IssueNights(1);
  await it.plan();
  it.plannings[0].planId = 'first';
  it.comment(1, 'Blue.');
  await it.plan();
  it.run({ 1: ENDS.asked }, 'land', { settings: '{"planId": "first"}' });
  expect((await it.plan()).numbers).toEqual([1]);
});

test.each([
  { why: 'a budget that had ended', end: ENDS.failed, run: SPENT, isTaken: true },
  {
    why: 'a task that waits for a person',
    end: { state: 'pending', delivery: 'skipped' },
    meanwhile: (it, pull) => {
      const [{ run, tasks }] = it.runs;
      const parked = [{ ...tasks[0], state: 'parked', merged: false, code: 'QUESTION', reason: 'Which?' }];
      const tries = listIssueTries({ ...run, ...WAITING }, parked);
      pull.body = bodyOf({ goal: run.goal, run: { ...run, ...WAITING }, tasks: parked, tries, verify: [] }, 'acme/app');
    },
    line: '#1 was given up',
  },
  {
    why: 'a rejection whose record has a later format',
    meanwhile: (it, pull) => {
      pull.body = pull.body.replace(/"format":1.*/, '"format":2,"issues":{"1":"done"}} -->');
      it.model.close(pull);
    },
    line: 'needs a newer release',
  },
  {
    why: 'a rejection and a hundred later pull requests',
    meanwhile: (it, pull) => {
      it.model.close(pull);
      it.issue(1).mentionedBy = [pull];
      for (let count = 0; count < 100; count += 1) it.model.open(`raft/later-${count}/result`);
    },
    line: '#1 had its pull request closed',
  },
])('an issue in a fresh clone after $why', async ({ end = ENDS.fixed, isTaken = false, line = '', meanwhile, run }) => {
  const it = new IssueNights(1);
  await it.plan();
  const pull = it.run({ 1: end }, 'pr', run);
  meanwhile?.(it, pull);
  const { lines, numbers } = await it.plan({ isFresh: true });
  expect(numbers.includes(1)).toBe(isTaken);
  expect(lines.join('\n')).toContain(line);
});

test('each label of a list with commas is checked on the issue', async () => {
  const { model } = new IssueNights(2);
  model.issues[0].labels.bug = ['me', 1];
  const read = await readSelectedIssues(ghOf(model), { numbers: [], label: ['ready,bug'], fields: ['labels'] });
  expect(toGithubSource(read, new Map()).leftOut).toMatchObject([{ key: '2', why: 'has lost the label "bug"' }]);
});

test('a clone that has added to one issue of a pull request reads the others from its history', async () => {
  const it = new IssueNights(2);
  await it.plan();
  const pull = it.run({ 1: ENDS.fixed, 2: ENDS.asked }, 'pr');
  it.rewrite(pull, 'Sorts the invoices.');
  it.runs.length = 0;
  it.run({ 1: ENDS.fixed }, 'none', { result: { into: null, pullRequest: PULL, error: null } });
  expect((await it.plan()).numbers).toEqual([]);
  it.model.close(pull);
  await expect(readRejectedIssues(ghOf(it.model), PULL)).resolves.toEqual([1]);
});

test.each([false, true])(
  'news beside an open pull request gets one answer, and counts later (fresh: %s)',
  async (isFresh) => {
    const it = new IssueNights(3);
    const night = async () => {
      const planned = await it.plan({ isFresh });
      await it.tell(
        planned.records
          .values()
          .flatMap((record) => [toPointer(record) ?? []].flat())
          .toArray(),
      );
      return planned;
    };
    const answers = (number: number) => it.issue(number).comments.flatMap(([by, body]) => (by === 'me' ? body : []));
    await it.plan();
    const pulls = it.runPerItem({ 1: ENDS.fixed, 2: ENDS.fixed, 3: ENDS.fixed });
    it.comment(1, 'Make it blue.');
    it.comment(pulls.get(2), '#2 looks good.');
    it.merge(pulls.get(3), 'merge');
    it.issue(3).body = 'Also in red.';
    for (const _ of [1, 2]) expect((await night()).numbers).toEqual([]);
    expect([1, 2, 3].map(answers)).toEqual([
      [expect.stringContaining(`is in ${PULL}\n\nPlease request changes there`)],
      [],
      [expect.stringMatching(/was merged in .*pull\/3\n\n.*reopen/)],
    ]);
    it.model.close(pulls.get(1));
    it.reopen(3);
    const { numbers, told } = await it.plan({ isFresh });
    expect(numbers).toEqual([1, 3]);
    expect(await told(1)).toContain('Make it blue.');
    expect(await told(1)).not.toContain('the work on this issue');
  },
);

test("another app's comment counts once that app has opened a pull request of ours", async () => {
  const it = new IssueNights(2);
  await it.plan();
  it.run({ 1: ENDS.asked }, 'none');
  await it.tell();
  it.issue(1).comments[0][0] = 'nightly[bot]';
  expect((await it.plan({ isFresh: true })).numbers).toEqual([1, 2]);
  Object.assign(it.run({ 2: ENDS.fixed }, 'pr').fields, { author: actor('nightly[bot]'), viewerDidAuthor: false });
  expect((await it.plan({ isFresh: true })).numbers).toEqual([]);
});

test('a fresh clone fetches the commits of a squashed pull request, and so sees its revert', async () => {
  const it = new IssueNights(1);
  await it.plan();
  it.merge(it.run({ 1: ENDS.fixed }, 'pr'), 'squash');
  it.revert(1);
  const { folder, git, top } = it.repository;
  git('update-ref', 'refs/pull/1/head', it.runs[0].run.goal.items[0].commits[0].commit);
  git('clone', '--quiet', '--no-local', top, `${folder}/fresh`);
  const { lines } = await it.plan({ isFresh: true, top: `${folder}/fresh` });
  expect(lines).toEqual(['planned again: #1 was reverted']);
});

test('a few lines name the waiting issues, and a hundred cost no more requests than four', async () => {
  const it = new IssueNights(100);
  await it.plan({ limit: 5 });
  it.model.close(it.run({ 1: ENDS.asked, 2: ENDS.asked, 3: ENDS.needless, 4: ENDS.failed, 5: ENDS.fixed }, 'pr'));
  it.comment(3, 'It is not.');
  const requestsOf = async () => {
    const before = it.requests;
    return { ...(await it.plan()), requests: it.requests - before };
  };
  const few = await requestsOf();
  expect(few.lines).toEqual([
    'skipped: each of #1, #2 has an unanswered question',
    'skipped: #4 was given up',
    'skipped: #5 had its pull request closed without a comment',
    'to bring back an issue that waits (#1, #2, #4, #5), comment on it, edit it or set its label again, or name it with --issue',
    'planned again: #3 has a new comment',
  ]);
  it.run(Object.fromEntries(few.numbers.map((number) => [number, ENDS.asked])), 'pr');
  expect(await requestsOf()).toMatchObject({ numbers: [], requests: few.requests, lines: { length: 4 } });
});

test('a planner holds its issues until it lets go or their run starts', async () => {
  const it = new IssueNights(2);
  const { project } = new PlanningBench({ 'a.txt': '' }).context();
  const unlock = await lockSelection(project);
  await expect(lockSelection(project, AbortSignal.abort())).rejects.toThrow();
  const claim = claimIssues(project, { marks: { 'acme/app#1': { at: 0, comments: 0, text: '' } } });
  unlock();
  const plan = () => {
    it.plannings.splice(0, Infinity, ...readPlannings(project).map((one) => ({ ...one, at: 0 })));
    return it.plan({ named: [1] });
  };
  expect(await plan()).toMatchObject({
    numbers: [2],
    lines: [`skipped: #1 is being planned by process ${process.pid}`],
  });
  it.run({ 1: ENDS.asked }, 'land');
  expect((await plan()).numbers).toEqual([1, 2]);
  it.runs.length = 0;
  claim.release();
  expect((await plan()).numbers).toEqual([1, 2]);
});

test('each kind of attempt stays in the section of its issue', () => {
  const fates = ['asked', 'needless', 'given-up', 'rejected', 'reverted', 'undelivered', 'delivered', 'in-review'];
  const remarks = fates.map((fate) => ({ kind: 'attempt', fate, text: '## item-2: acme/app#2\nIt said.' }));
  const issue = { id: 'item-1', source: 'acme/app#1', needs: [], title: 'Wish', body: '', remarks };
  const { text } = formatIssue(issue);
  expect(splitGoal(text)).toEqual([expect.objectContaining({ id: 'item-1', text })]);
  expect(introduceIssues([issue])).toContain('never hand in the same change again');
  expect(introduceIssues([{ ...issue, remarks: [] }])).not.toContain('earlier attempt');
});

test.each([
  { why: 'stands for its text', goal: '', isRecorded: true },
  { why: 'stands for no part of it if the goal selects one', goal: 'Only the roses', isRecorded: false },
])('the plan of a file without items $why', async ({ goal, isRecorded }) => {
  const text = '# Shop\n\nSell roses.\n\nSell tulips.';
  const bench = new PlanningBench({ 'SPEC.md': text });
  const request = bench.request([{ tasks: [{ id: 'a', prompt: 'Do it.' }] }]);
  await draftPlan({ ...request, goal, from: 'SPEC.md', verify: 'true' }, bench.context());
  const passages = listDivisions(text).flatMap((all) => all.map(({ digest }) => digest));
  const [{ tickets }] = readPlannings(bench.context().project);
  expect(tickets.some(({ digest }) => passages.includes(digest))).toBe(isRecorded);
});
