import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { nights } from '../../support/forge/item-nights.ts';
import { ROOT } from '../../support/process/harness.ts';

const BOTH = ['#101 CHANGELOG.md item-101', '#102 CHANGELOG.md item-102'];

test('after a refusal by the pre-push hook no night plans, with or without the run, until one skips the hook', async () => {
  const { it, listOpen, model, night, project } = await nights([''], '--pr');
  it.hook(`${it.repository.top}/.git`, 'pre-push', 'exit 1');
  await night();
  model.issues.push({ number: 102, body: '' });
  project.write('calls', '');
  for (const more of [[], ['--dir', `${project.folder}/fresh`]]) {
    const { exitCode, stderr } = await night(...more);
    expect([exitCode, project.read('calls')], stderr).toEqual([1, '']);
    expect(stderr).toContain('--no-pre-push skips it');
  }
  const { stderr } = await night('--no-pre-push');
  expect(listOpen(), stderr).toEqual(BOTH);
});

test('a rule for messages that refuses only the trial push stops a fresh clone until there is news', async () => {
  const { it, listOpen, model, night, project } = await nights([''], '--pr');
  it.hook(it.bare, 'update', 'exit 1');
  await night();
  const rule = 'echo "Commit message must match a given regex pattern: ^Add"; exit 1';
  it.hook(it.bare, 'update', `git log -1 --format=%s $3 | grep -q ^Add || { ${rule}; }`);
  model.issues.push({ number: 102, body: '' });
  const fresh = ['--dir', `${project.folder}/fresh`];
  expect((await night(...fresh)).stderr).toContain('comment on #101');
  model.issues[0].comments.push(['ann', 'Pushes are allowed now.', '2999-01-01T00:00:00Z']);
  const { stderr } = await night(...fresh);
  expect(listOpen(), stderr).toEqual(['#101 #102 CHANGELOG.md item-101 item-102']);
});

test('a detached night first repeats a refused delivery', async () => {
  const { it, listOpen, model, night, plan, project } = await nights([''], '--pr');
  it.hook(it.bare, 'update', 'exit 1');
  await night();
  it.hook(it.bare, 'update', '');
  model.issues.push({ number: 102, body: '' });
  const planned = await project.run(plan().filter((word) => !['--run', '--agents', '1', '--pr'].includes(word)));
  expect(planned.stdout, planned.stderr).toContain('the plan is in plan.yaml');
  const started = await project.run(['run', 'plan.yaml', '--agents', '1', '--pr', '--detach']);
  const { stdout } = await project.run(['runs', 'watch']);
  expect(listOpen(), started.stderr + stdout).toEqual(BOTH);
});

test('a template is left blank if its model might not answer within the time limit', async () => {
  const { model, night, pullOf } = await nights([''], '--pr');
  model.template = '## Why';
  const { stderr, stdout } = await night('--time-limit', '4m');
  expect(stdout + stderr).toContain('left blank: the time limit is near');
  expect(pullOf(101).body).toMatch(/^## Why\n+<!--/);
});

test.each([
  { what: 'an outage of the remote', said: 'echo Internal Server Error; exit 1', more: [], pulls: 0 },
  { what: '--follow', said: '', more: ['--follow'], pulls: 1 },
])('the time limit ends $what', async ({ more, pulls, said }) => {
  const it = await FollowedProject.open();
  it.hook(it.bare, 'update', said);

  const startedAt = Date.now();
  const { stderr, stdout } = await it.project.run(it.runArguments(...more, '--time-limit', '40s'));
  expect(Date.now() - startedAt).toBeLessThan(45_000);
  const [{ result }] = await it.runs();
  expect([it.model.pulls.length, result?.refusal], stdout + stderr).toEqual([pulls, undefined]);
});

test('the time limit ends the wait for a usage limit', async () => {
  const { planFile, project } = await FollowedProject.open({ plan: { tasks: [{ id: 'a', prompt: 'Write a.txt.' }] } });
  project.write('cast.json', JSON.stringify({ isLimited: true }));
  const script = `#!/bin/sh\nexec node '${ROOT}/test/support/guides/client.mjs' claude '${project.folder}' "$@"`;
  project.env.RAFT_MANAGER_CLAUDE = project.write('claude', script);
  chmodSync(project.env.RAFT_MANAGER_CLAUDE, 0o755);
  const flags = ['--agents', '1', '--executor', 'claude-code', '--sandbox', 'off', '--time-limit', '30s'];
  const { stderr, stdout } = await project.run(['run', planFile, ...flags]);
  expect(stdout, stderr).toContain('is paused until');
  expect(stdout).toContain('is interrupted: reached the time limit of 30 s');
});

/** A hook with two of GitHub's refusals of content. It names only the first, and looks at every commit. */
const CONTENT_RULES = String.raw`for commit in $(git rev-list main..$3); do
  if git show $commit | grep -q '^+TOKEN'; then
    printf -- '- Push cannot contain secrets\n    locations:\n      - commit: %s\n        path: CHANGELOG.md:5\n' $commit; exit 1
  fi
  if git show --name-only $commit | grep -q tool.exe; then
    printf -- '- File extension is restricted\n  Found 1 violation:\n\n  bin/tool.exe\n'; exit 1
  fi
done`;

test('content that the remote refuses costs only its item, and no commit with it is pushed', async () => {
  const bodies = ['', 'do: mkdir bin; touch bin/tool.exe end', 'do: echo TOKEN >> CHANGELOG.md end'];
  const { it, listOpen, model, night, project } = await nights(bodies, '--pr');
  it.hook(it.bare, 'update', CONTENT_RULES);
  it.hook(`${it.repository.top}/.git`, 'pre-push', `echo pre-push >> ${project.folder}/calls`);
  const { stderr, stdout } = await night();
  expect(listOpen(), stdout + stderr).toEqual(['#101 CHANGELOG.md item-101']);
  expect(stdout + stderr).toContain('File extension is restricted');
  expect(project.read('calls').match(/^check|pre-push/gm)).toEqual(Array(3).fill(['check', 'pre-push']).flat());
  expect(model.issues.map(({ comments }) => JSON.stringify(comments ?? []))).toEqual([
    '[]',
    expect.stringMatching(/did not accept the change.*bin\/tool.exe/),
    expect.stringMatching(/did not accept the change.*CHANGELOG.md/),
  ]);
  project.write('calls', '');
  for (const more of [[], ['--dir', `${project.folder}/fresh`]])
    expect([(await night('--allow-empty', ...more)).exitCode, project.read('calls')]).toEqual([0, '']);
});

test('a refusal of content that names no item takes nothing out', async () => {
  const { it, listOpen, night, project } = await nights(['', ''], '--pr');
  it.hook(it.bare, 'update', 'echo "error: GH001: Large files detected in item-101 and others."; exit 1');
  expect([(await night()).exitCode, listOpen()]).toEqual([1, []]);
  it.hook(it.bare, 'update', '');
  const { stderr } = await project.run(['land']);
  expect(listOpen(), stderr).toEqual(['#101 #102 CHANGELOG.md item-101 item-102']);
});

test('a night delivers a refused run through the one that continues it, and pays no agent for a conflict', async () => {
  const { followUp, it, listOpen, model, night, project } = await nights(['', 'Ask'], '--pr');
  it.hook(it.bare, 'update', 'exit 1');
  await night();
  await followUp('item-102', 'Three days.');
  const [later] = await it.runs();
  it.hook(it.bare, 'update', '');
  it.repository.commit({ 'CHANGELOG.md': '# Changes\n\n- other\n' });
  it.repository.git('push', '--quiet', 'origin', 'main');
  project.write('calls', '');
  const { stderr, stdout } = await night('--allow-empty');
  expect(stderr.match(/(?<=the delivery of run )\S+/g), stdout + stderr).toEqual([later.id]);
  expect([listOpen(), model.pulls.length], stderr).toEqual([['#101 #102 CHANGELOG.md item-101 item-102'], 1]);
  // The conflict is left to the round of the pull request, which has tonight's budget.
  expect(project.read('calls'), stdout + stderr).toMatch(/^(repair\S*\n)*$/);
});
