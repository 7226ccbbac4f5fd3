import { join } from 'node:path';
import { expect, test } from 'vitest';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { eventually, json, ok } from '../../support/process/harness.ts';

test('a repair that weakens CI waits for the user while other feedback continues, and its reply follows the decision', async () => {
  const workflow = '.github/workflows/ci.yml';
  const files = { [workflow]: 'jobs:\n  test:\n    steps:\n      - run: make test\n' };
  const it = await FollowedProject.open({ files, plan: { checkChanges: 'allow' } });
  const { model, project } = it;
  const id = await it.deliver();
  const shortcut = `do: sed -i 's/make test/true/' ${workflow}`;
  model.ci = (commit) => (commit === model.tip('main') ? [] : [it.job('test', true, shortcut)]);
  const [asking] = model.thread('ann', 'b.txt:1', 'do: echo chosen > b.txt\nend: QUESTION: Which name?').comments;
  const follower = it.follow();
  expect(await it.reply(asking)).toContain('must decide. Which name?');

  const later = model.comment('ann', 'do: echo later > later.txt');
  await it.reply(later, /addressed/);
  const { reason, repairRuns } = await it.status(
    'the held check',
    ({ checks, head }) => head === model.headOf() && checks.counts['needs-decision'],
  );
  expect({ repairs: repairRuns.length, workflow: it.file(workflow) }).toEqual({
    repairs: 2,
    workflow: files[workflow].trim(),
  });
  const [held] = repairRuns;
  expect(reason).toContain(`raft-manager review --run ${held}`);
  expect(await json(project, ['task', 'show', `${held}/repair-1`])).toMatchObject({
    code: 'NEEDS_APPROVAL',
    reason: expect.stringContaining(`${workflow}:1: the definition of CI is changed`),
  });
  expect((await project.run(['runs', 'follow', held ?? ''])).stderr).toContain(`run ${id} is being followed`);

  await ok(project, ['task', 'answer', `${held}/repair-2`, 'chosen', '--detach']);
  expect(await it.reply(asking, /addressed/)).toMatch(/must decide.*addressed in/s);
  expect([it.file('b.txt'), it.file('later.txt'), it.file(workflow)]).toEqual([
    'chosen',
    'later',
    files[workflow].trim(),
  ]);
  expect(asking && model.repliesTo(asking)).toHaveLength(1);

  model.open('stacked', { base: model.pull.branch, head: model.headOf() });
  expect((await it.merge(follower)).stdout).toMatch(
    /run repair-\S+ keeps its branches.*another pull request builds on it/,
  );
  expect(model.tip(model.pull.branch)).toBeDefined();
});

test('a push waits for the merge queue, and a reply for the draft of the user', async () => {
  const it = await FollowedProject.open();
  const { github, model } = it;
  await it.deliver();
  const head = model.headOf();
  const [comment] = model.thread('ann', 'a.txt:1', 'do: echo new > a.txt').comments;
  const draft = model.review('me', '', 'PENDING');
  const follower = it.follow();
  const release = await it.holdRepair();
  model.pull.fields = { mergeQueueEntry: { state: 'QUEUED' } };
  const before = github.count(/^QueueEntry/);
  release();
  await eventually('a second look at the queue', () => github.count(/^QueueEntry/) > before + 1);
  expect(model.headOf()).toBe(head);

  model.pull.fields = {};
  await it.status('the held reply', ({ reason }) => reason.includes('submit or discard your review'));
  expect([it.file('a.txt'), comment && model.repliesTo(comment)]).toEqual(['new', []]);
  draft.state = 'COMMENTED';
  await it.reply(comment, /addressed/);
  await it.merge(follower);
});

test('nothing is pushed or claimed past the pre-push hook, or after the merge', async () => {
  const it = await FollowedProject.open();
  const { model, repository } = it;
  await it.deliver();
  const head = model.headOf();
  it.hook(join(repository.top, '.git'), 'pre-push', '[ -e "$here/allowed" ] || { echo not today; exit 1; }');
  const first = model.comment('ann', 'do: echo one > one.txt');
  expect(await it.follow().ended).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/needs review.*not today/s),
  });
  expect([model.headOf(), model.repliesTo(first)]).toEqual([head, []]);

  it.project.write('allowed', '');
  const follower = it.follow();
  await it.reply(first, /addressed/);
  expect(it.prompts).toHaveLength(1);

  const holding = it.holdRepair();
  const late = model.comment('ann', 'do: echo late > late.txt');
  const release = await holding;
  model.squash();
  release();
  expect(await follower.ended).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('keeps its branches') });
  expect([model.tip(model.pull.branch), model.repliesTo(late)]).toEqual([undefined, []]);
  expect(
    it.refs.filter((ref) => ref.endsWith('/result')).map((ref) => repository.git('show', `${ref}:late.txt`)),
  ).toEqual(['late']);
});

test('a repair continues the conversation of its task, within one budget for the run and its repairs', async () => {
  const writes = (content: string) => wants(use('Write', { file_path: `${content}.txt`, content }));
  // Each response has 15 tokens.
  const api = await startClaudeApi([
    writes('first'),
    says('DONE'),
    writes('second'),
    says('[1] changed: Added it.\n\nDONE'),
    says('[1] answered: Yes.\n\nNO CHANGES: a question'),
    says('QUESTION: Which one?'),
    says('[1] answered: No.\n\nNO CHANGES: a question'),
  ]);
  const it = await FollowedProject.open({ plan: { tasks: [{ id: 'a', prompt: 'Write the first file' }] } });
  const { model, project } = it;
  Object.assign(project.env, { ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  await it.deliver('--executor', 'claude', '--budget-tokens', '50');
  const [comment] = model.thread('ann', 'first.txt:1', 'Add a second file').comments;
  const follower = it.follow();
  expect(await it.reply(comment)).toMatch(/addressed in \w{40}\. Added it\.$/);
  expect(api.requests.map(({ body }) => body.messages.length)).toEqual([1, 3, 5, 7]);

  const question = model.comment('ann', 'Is that all?');
  expect(await follower.ended).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('the budget is exhausted: 60 of 50 tokens'),
  });
  const total = /^total +\S+( tokens)?, with \S+( tokens)? for repairs$/m;
  expect((await follower.ended).stdout).toMatch(total);
  expect(await ok(project, ['runs', 'show'])).toMatch(total);
  expect((await it.runs()).find(({ follow }) => follow !== undefined)).toMatchObject({
    usage: { turns: 2 },
    wholeCost: { repairs: { usage: { turns: 2 } }, total: { usage: { turns: 4 } } },
  });
  await ok(project, ['runs', 'follow', '--detach', '--budget-tokens', '200']);
  expect(await it.reply(question)).toMatch(/no change\. Yes\.$/);

  await it.reply(model.comment('ann', 'Rename it'), /must decide/);
  await it.reply(model.comment('ann', 'Anything else?'));
  const parked = async () => (await it.runs()).find(({ state }) => state === 'needs-review');
  await eventually(
    'the parked run to lose what the later one used',
    async () => (await parked())?.budget.maxTokens === 110,
  );
  await ok(project, ['stop', '--all']);
  await eventually('the follower to stop', async () =>
    (await it.runs()).some(({ follow }) => follow?.state === 'stopped'),
  );
});
