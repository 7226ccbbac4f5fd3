/** What a resumed run takes from its task file and from new options, and what it keeps. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sha256Of } from '#base/shell/digest.ts';
import { withPlanId } from '#definitions/task-file/plan-id.ts';
import { planResume, type ResumeOptions } from '#runs/prepare/resume.ts';
import { outageLimitOf } from '#runs/record/settings.ts';
import { FAILS, HostedProject, statesOf, task } from '../../../support/runs/hosted-project.ts';

test('an edit applies to unfinished tasks, and the user is told which edits do not apply', async () => {
  const project = await HostedProject.open();
  project.work.set('deploy', FAILS);
  await project.run(project.writePlan({ tasks: [task('build'), task('deploy', 'build'), task('removed', 'deploy')] }));

  project.work.clear();
  const edited = [task('build'), task('deploy', 'build')].map((one) => ({ ...one, prompt: 'Edited.' }));
  project.writePlan({ tasks: [...edited, task('added')] });
  const { tasks } = await project.resume();
  expect(tasks.map(({ output }) => output)).toEqual(['Do build.', 'Edited.', 'Do removed.']);
  expect(project.warnings).toEqual([
    'ignoring tasks that were added after the run started: added',
    'build changed in the task file but is already completed',
    'deploy was updated from the task file',
  ]);
});

test('an invalid task file changes nothing, and without the file the run continues with its last edits', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  const file = project.writePlan({ tasks: [task('a')] });
  const { run } = await project.run(file);

  project.writePlan({ tasks: [task('a', 'missing')] });
  await expect(project.resume()).rejects.toMatchObject({ code: 'BAD_INPUT' });
  expect(statesOf(await (await project.services.run(run.id)).read())).toEqual({ run: 'needs-review', a: 'failed' });

  project.writePlan({ tasks: [{ id: 'a', prompt: 'Edited.' }] });
  await project.resume();
  rmSync(file);
  project.work.clear();
  expect((await planResume({}, {}, project.context)).tasks).toMatchObject([{ prompt: 'Edited.' }]);
  expect((await project.resume()).tasks).toMatchObject([{ state: 'completed', output: 'Edited.' }]);
  expect(project.warnings).toContain(`${file} no longer exists; resuming with the saved tasks`);
});

const STARTED = 'criteria: [It works]\ntester: false\nretries: 0\ntasks:\n- id: a\n  prompt: Fix issue\n';
const CUT = STARTED.replace('issue', 'issue #12');

/** A stopped run of `STARTED`, as if a release with laxer checks had started it from `text`. */
async function storedRun(text: string, stores: 'hash' | 'no hash'): Promise<HostedProject> {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  const planned = await project.plan(project.write('plan.yaml', STARTED));
  const { fileSha256, ...settings } = planned.settings;
  expect(fileSha256).toBe(sha256Of(STARTED));
  const stored = stores === 'hash' ? { ...settings, fileSha256: sha256Of(text) } : settings;
  await (await project.host({ ...planned, settings: stored })).report;
  project.write('plan.yaml', text);
  return project;
}

test.each([
  { why: 'text cut at "#"', stores: 'no hash', text: CUT },
  { why: 'a dropped "!"', stores: 'no hash', text: STARTED.replace('Fix', '! Fix') },
  { why: 'a dropped anchor', stores: 'no hash', text: STARTED.replace('Fix', '&now Fix') },
  { why: 'any problem', stores: 'hash', text: `${STARTED}  removedKey: 1\n` },
] as const)('a run with $stores continues although its unchanged file has $why', async ({ stores, text }) => {
  const project = await storedRun(text, stores);
  await project.resume();
  project.work.clear();
  expect((await project.resume()).tasks).toMatchObject([{ state: 'completed', output: 'Fix issue' }]);
  expect(project.warnings).toEqual(Array(2).fill(expect.stringMatching(/^resuming with the saved.*\n.*plan.yaml:\d/)));
});

test.each([
  { why: 'another prompt', stores: 'no hash', edited: CUT.replace('Fix', 'Close') },
  { why: 'another criterion', stores: 'no hash', edited: CUT.replace('works', 'runs') },
  { why: 'a further task', stores: 'no hash', edited: `${CUT}- {id: b, prompt: More}\n` },
  { why: 'a key that no release knows', stores: 'no hash', edited: `${CUT}  sandbx: strict\n` },
  { why: 'any edit', stores: 'hash', edited: CUT.replace('#12', '#13') },
] as const)('a run with $stores rejects an invalid file with $why', async ({ edited, stores }) => {
  const project = await storedRun(CUT, stores);
  project.write('plan.yaml', edited);
  await expect(planResume({}, {}, project.context)).rejects.toThrow('`#` starts a YAML comment');
});

test('an unchanged file cannot widen the sandbox', async () => {
  const project = await storedRun(`${CUT}notify: https://example.com/hook\n`, 'hash');
  await expect(planResume({}, { sandbox: 'strict' }, project.context)).rejects.toThrow('cannot add a webhook');
});

test('a run warns about text that is cut at "#", and again when it is resumed', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  await project.run(project.write('plan.yaml', 'tasks:\n- id: a\n  title: Fix #12\n  prompt: Fix.\n  retries: 0\n'));
  await planResume({}, {}, project.context);
  expect(project.warnings).toEqual(Array(2).fill(expect.stringContaining('plan.yaml:3:14: `#` starts a YAML comment')));
});

test('options of a resumption outlast it, and take precedence over the task file', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  const { run } = await project.run(project.writePlan({ outageLimit: '1m', sandbox: 'auto', tasks: [task('a')] }));
  await project.resume({ keep: true, outageLimitMs: 5_000, sandbox: 'off', sandboxHosts: ['a.example'] });

  const planned = await planResume({}, {}, project.context);
  expect(outageLimitOf(planned.settings)).toBe(5_000);
  expect(planned).toMatchObject({ changed: [], tasks: [{ sandbox: 'off', sandboxHosts: ['a.example'] }] });
  project.work.clear();
  expect((await project.resume()).run.state).toBe('finished');
  expect(existsSync(join(project.context.project.runs, run.key))).toBe(true);
});

test('options that need worktrees are refused for a run without them', async () => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  await project.run(project.writePlan({ criteria: ['It works.'], tasks: [task('a')] }), { tester: false });
  const rows: readonly { why: string; options: ResumeOptions; error: RegExp }[] = [
    { why: 'a pull request needs a branch', options: { pr: true }, error: /--pr requires .* worktrees/ },
    { why: 'a reviewer needs a commit', options: { review: true }, error: /review.*worktree/ },
    { why: 'a tester needs a result', options: { tester: true }, error: /started without worktrees/ },
  ];
  for (const { error, options, why } of rows) {
    await expect(planResume({}, options, project.context), why).rejects.toThrow(error);
  }
});

test('a higher top-level timeout is no edit of the completed tasks', async () => {
  const project = await HostedProject.open();
  const tasks = [task('build'), task('deploy', 'build')];
  project.work.set('deploy', FAILS);
  await project.run(project.writePlan({ tasks }));

  project.work.clear();
  project.writePlan({ tasks, timeout: '2h' });
  await project.resume();
  expect(project.warnings).toEqual(['deploy was updated from the task file']);
});

const planOf = (goal: string, { id = 'a', issue = 1 } = {}): string =>
  `goal: ${goal}\ncriteria: [{id: i, text: ${goal}, item: {source: acme/app#${issue}}}]\ntester: false\nretries: 0\ntasks: [{id: ${id}, prompt: ${goal}}]\n`;
const [MONDAY, TUESDAY] = [withPlanId(planOf('Monday')), withPlanId(planOf('Tuesday'))];

test.each([
  { why: 'another plan', text: TUESDAY },
  { why: 'another plan, edited', text: TUESDAY.replace('prompt: Tuesday', 'prompt: Edited') },
  { why: 'another plan, edited until it is invalid', text: `${TUESDAY}unknown: 1\n` },
  { why: 'a plan in place of a file without an id', started: planOf('Monday'), text: TUESDAY },
  { why: 'a file without an id, with other tasks', text: planOf('Tuesday', { id: 'b' }) },
  { why: 'a file without an id, with other issues', text: planOf('Tuesday', { issue: 2 }) },
  { why: 'an edit', text: MONDAY.replaceAll('Monday', 'Edited'), goal: 'Edited' },
  { why: 'an edit that drops the comments', text: planOf('Edited'), goal: 'Edited' },
])('a run takes its goal only from its own plan: $why', async ({ goal = 'Monday', started = MONDAY, text }) => {
  const project = await HostedProject.open();
  project.work.set('a', FAILS);
  await project.run(project.write('plan.yaml', started));
  project.write('plan.yaml', text);
  const resumed = await planResume({}, {}, project.context);
  expect(resumed).toMatchObject({ goal: { text: goal }, tasks: [{ id: 'a', prompt: goal }] });
  expect(project.warnings.some((warning) => warning.includes('now has another plan'))).toBe(goal === 'Monday');
});
