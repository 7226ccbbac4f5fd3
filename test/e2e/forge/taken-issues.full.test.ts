/** Issues that are someone else's by the time of their delivery, or that have a pull request of ours already. */
import { expect, test } from 'vitest';
import { nights } from '../../support/forge/item-nights.ts';

const REFUSAL = { status: 200, body: { errors: [{ type: 'UNPROCESSABLE', message: 'A rule forbids this branch' }] } };

/** The arguments of the command that `text` prints after `lead`. */
const remedyIn = (text: string, lead: string) => new RegExp(`${lead}: raft-manager (.*)`).exec(text)[1].split(' ');

/** Plans a night, and returns the function that runs that plan. */
async function planForLater({ plan, project }, delivery: string, ...more: readonly string[]) {
  const { exitCode, stderr } = await project.run([...plan().slice(0, plan().indexOf('--run')), ...more]);
  expect(exitCode, stderr).toBe(0);
  return (...flags: readonly string[]) => project.run(['run', 'plan.yaml', '--agents', '1', delivery, ...flags]);
}

test('an issue that is assigned overnight gets no pull request of its own until it is free again', async () => {
  const night = await nights(['', '', '']);
  const { listOpen, model, project } = night;
  const run = await planForLater(night, '--pr-per-item');
  model.issues[1].assignees = ['ann'];
  const { exitCode, stdout } = await run();
  expect(exitCode, stdout).toBe(1);
  expect(stdout).toContain('#102 is assigned to ann');
  expect(listOpen().sort()).toEqual(['#101 CHANGELOG.md item-101', '#103 CHANGELOG.md item-103']);
  model.issues[1].assignees = [];
  model.issues[0].assignees = ['ann'];
  expect((await project.run(remedyIn(stdout, 'to try again'))).exitCode).toBe(0);
  expect(listOpen().at(-1)).toBe('#102 CHANGELOG.md item-102');
});

test('it is taken out of a shared pull request, gets no comment, and comes back once it is free', async () => {
  const night = await nights(['', ''], '--pr');
  const { listOpen, model } = night;
  const run = await planForLater(night, '--pr');
  model.issues[1].assignees = ['ann'];
  const { stdout } = await run();
  expect(stdout).toContain('#102 is assigned to ann');
  expect(listOpen()).toEqual(['#101 CHANGELOG.md item-101']);
  expect(model.issues[1].comments ?? []).toEqual([]);
  model.issues[1].assignees = [];
  await night.night();
  expect(listOpen().at(-1)).toBe('#102 CHANGELOG.md item-102');
});

test.each(['--pr', '--pr-per-item'])('land does not propose what a later night has proposed: %s', async (delivery) => {
  const { it, listOpen, model, night, project } = await nights(['', ''], delivery);
  it.github.intercept = async ({ name }, execute) => (name === 'createPullRequest' ? REFUSAL : execute());
  await night();
  const [{ id }] = await it.runs();
  it.github.intercept = async (_, execute) => execute();
  // Another clone has done #102 meanwhile.
  it.pushAsOther('raft/other/item/item-102', { 'item-102': 'other' }, 'origin/main');
  model.open('raft/other/item/item-102', { body: 'Closes #102' });
  const { exitCode, stderr } = await project.run(['land', id]);
  expect(exitCode, stderr).toBe(1);
  expect(stderr).toMatch(/#102 is done in the open pull request \S+\/pull\/1/);
  if (delivery === '--pr') await project.run(remedyIn(stderr, 'to propose the rest without #102'));
  expect(listOpen(), stderr).toEqual(['#102 item-102', '#101 CHANGELOG.md item-101']);
});

test.each([
  { delivery: '--pr-per-item', isFresh: true, open: ['#101 CHANGELOG.md item-101 more', '#102 CHANGELOG.md item-102'] },
  { delivery: '--pr', isFresh: false, open: ['#101 #102 CHANGELOG.md item-101 item-102 more'] },
])('--issue adds to the open pull request: $delivery', async ({ delivery, isFresh, open }) => {
  const { listOpen, model, night, project, pullOf } = await nights(['', ''], delivery);
  await night();
  const state = isFresh ? ['--dir', `${project.folder}/fresh`] : [];
  const before = model.headOf(pullOf(101));
  Object.assign(model.issues[0], { body: 'do: touch more end', reopenedAt: '2999-01-01T00:00:00Z' });
  expect((await night(...state, '--allow-empty')).stderr).toMatch(
    /#101 is done in the open pull request.*to add to our open/s,
  );

  model.issues[0].assignees = ['ann'];
  model.issues.push({ number: 103 });
  const { exitCode, stderr, stdout } = await night(...state, '--issue', '101', '--limit', '1');
  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toContain('#103 is left for another plan');
  expect(stdout).toContain(`/pull/${pullOf(101).number}`);
  expect(listOpen().sort()).toEqual(open);
  expect(model.git('rev-parse', `${model.headOf(pullOf(101))}^`)).toBe(before);
  expect((await project.run(['task', 'revert', 'item-101', ...state])).stderr).toContain('keeps the work of earlier');
  expect(listOpen().sort()).toEqual(open.map((line) => line.replace(' more', '')));
});

test('a saved plan that mixes such an issue with another is refused before any coder is paid', async () => {
  const night = await nights([''], '--pr');
  await night.night();
  night.model.issues.push({ number: 102 });
  const run = await planForLater(night, '--pr', '--issue', '101');
  const { exitCode, stderr } = await run();
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('make one plan with only --issue 101')]);
});

test('an issue that the search index still lists is skipped once its label is gone', async () => {
  const { it, listOpen, model, night } = await nights(['', '']);
  it.github.intercept = async (_, execute) => {
    const answer = await execute();
    if (JSON.stringify(answer).includes('issueCount')) model.issues[1].labels = {};
    return answer;
  };
  expect((await night()).stderr).toContain('skipped: #102 has lost the label "ready"');
  expect(listOpen()).toEqual(['#101 CHANGELOG.md item-101']);
});

test('once it is free, the next night plans it again, and `land` then opens no second pull request', async () => {
  const night = await nights(['', '']);
  const { listOpen, model, project } = night;
  const run = await planForLater(night, '--pr-per-item');
  model.issues[1].assignees = ['ann'];
  const { stdout } = await run();
  model.issues[1].assignees = [];
  const { stderr } = await night.night();
  const open = ['#101 CHANGELOG.md item-101', '#102 CHANGELOG.md item-102'];
  expect(listOpen(), stderr).toEqual(open);
  expect((await night.night('--dir', `${project.folder}/fresh`)).stderr).toContain('2 issues skipped');
  expect((await project.run(remedyIn(stdout, 'to try again'))).stderr).toContain('#102 is done in the open pull');
  expect(listOpen()).toEqual(open);
});

test.each([false, true])('every clone waits once what --issue has added is rejected (edited: %s)', async (isEdited) => {
  const { model, night, project } = await nights(['', ''], '--pr');
  await night();
  const { pull } = model;
  const lastEditedAt = '2026-01-01T00:00:00Z';
  const fields = { lastEditedAt, userContentEdits: { nodes: [{ editedAt: lastEditedAt, diff: pull.body }] } };
  if (isEdited) Object.assign(pull, { body: 'All mine.', fields });
  model.issues[0].body = 'do: touch more end';
  await night('--issue', '101', '--limit', '1');
  model.close(pull);
  for (const state of [[], ['--dir', `${project.folder}/fresh`]])
    expect((await night(...state)).stderr).toContain(
      'each of #101, #102 had its pull request closed without a comment',
    );
});

test('an imported task gives its issue no second pull request', async () => {
  const { it, listOpen, model, project } = await nights(['', '']);
  await project.run(['task', 'import', 'github', '--label', 'ready', '--to', 'tasks.yaml']);
  it.pushAsOther('raft/other/item/item-102', { 'item-102': 'other' }, 'origin/main');
  model.open('raft/other/item/item-102', { body: 'Closes #102' });
  const executor = `exec: sh -c 'echo x > $TASK_ID; echo DONE' {promptFile}`;
  const flags = ['--agents', '1', '--executor', executor, '--verify', 'true', '--no-review', '--pr'];
  const { exitCode, stderr, stdout } = await project.run(['run', 'tasks.yaml', ...flags]);
  expect([exitCode, listOpen()], stdout + stderr).toEqual([1, ['#102 item-102']]);
  expect(stdout).toMatch(/102 is done in the open pull request \S+\/pull\/1/);
  await project.run(remedyIn(stdout, 'to propose the rest without \\S+'));
  expect(listOpen()).toEqual(['#102 item-102', expect.stringMatching(/^#101 \S+101\S*$/)]);
});

test.each([[[]], [['--detach']]])('a saved plan is refused once its earlier run is delivered: %s', async (flags) => {
  const night = await nights([''], '--pr');
  const { it, listOpen, project } = night;
  const run = await planForLater(night, '--pr');
  it.github.intercept = async ({ name }, execute) => (name === 'createPullRequest' ? REFUSAL : execute());
  await run();
  const calls = project.read('calls');
  it.github.intercept = async (_, execute) => execute();
  const { exitCode, stderr } = await run(...flags);
  expect([exitCode, stderr]).toEqual([2, expect.stringMatching(/#101 is done in the open pull request.*plan again/s)]);
  expect([listOpen().length, project.read('calls')]).toEqual([1, calls]);
});
