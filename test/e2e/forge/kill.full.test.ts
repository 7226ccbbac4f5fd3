import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { type Ended, eventually, killAll } from '../../support/process/harness.ts';

test('after a kill at every step, each job is rerun once, each repair is pushed once, and each comment has one reply', async () => {
  const it = await FollowedProject.open({ plan: { tasks: [{ id: 'a', prompt: 'Write a' }] } });
  const { github, model, project } = it;
  await it.deliver();
  model.ci = (commit) => [
    it.job('test', Boolean(model.read(commit, 'a.txt')) && !model.read(commit, 'fix.txt'), 'do: echo fixed > fix.txt'),
  ];
  const comments = [
    ...model.thread('ann', 'a.txt:1', 'do: echo changed > a.txt').comments,
    model.comment('ann', 'say: answered: Yes.'),
  ];

  const steps: string[] = [];
  let killing: Promise<void> | undefined;
  const killAt = async (step: string): Promise<boolean> => {
    if (steps.includes(step)) return false;
    steps.push(step);
    killing = killAll(project.folder);
    await killing;
    return true;
  };
  // A reading changes nothing, so it counts once for each state of the pull request. A write is also killed after its effect.
  github.intercept = async ({ name }, execute) => {
    const isWrite = /^(?:add|POST)/.test(name);
    const step =
      name === 'Detail' ? `${name} of ${model.headOf().slice(0, 8)} ${model.pull.state}` : name.replace(/\d+/, 'N');
    if (await killAt(step)) return undefined;
    const response = await execute();
    return isWrite && (await killAt(`after ${step}`)) ? undefined : response;
  };
  const pause = (step: string): string =>
    `[ -e "$here/killed-${step}" ] || { touch "$here/killed-${step}" "$here/at-${step}"; while :; do sleep 1; done; }`;
  const local = ['agent', 'verify', 'pre-push', 'push', 'deletion'];
  project.write('during-repair', pause('agent'));
  project.write('during-verify', `[ ! -e fix.txt ] || ${pause('verify')}`);
  it.hook(join(it.repository.top, '.git'), 'pre-push', pause('pre-push'));
  it.hook(
    it.bare,
    'post-receive',
    `read -r _ new _; case $new in 0000000*) ${pause('deletion')} ;; *) ${pause('push')} ;; esac`,
  );

  const isAnswered = async () => (await it.runs()).some(({ follow }) => follow?.comments.counts.answered);
  let ended: Ended | undefined;
  for (let kills = -1; kills < steps.length;) {
    [kills, ended] = [steps.length, undefined];
    void it.follow().ended.then((result) => {
      ended = result;
    });
    await eventually(`the next step after ${steps.at(-1)}`, async () => {
      for (const step of local.filter((one) => it.exists(`at-${one}`))) await killAt(step);
      if (model.pull.state === 'OPEN' && steps.includes('after addComment') && (await isAnswered())) model.squash();
      return ended !== undefined;
    });
    await killing;
    expect((await it.runs()).map(({ follow }) => follow?.state)).not.toContain('following');
  }

  expect(ended).toMatchObject({ exitCode: 0 });
  expect(steps).toEqual(
    expect.arrayContaining([
      ...local,
      'Find',
      'Poll',
      'Report',
      'after POST /actions/runs/N/rerun-failed-jobs',
      'after addPullRequestReviewThreadReply',
      'after addComment',
    ]),
  );
  expect(model.runs.map(({ attempt }) => attempt).filter((attempt) => attempt > 1)).toEqual([2]);
  expect(
    comments.map((one) =>
      model
        .repliesTo(one)
        .join()
        .match(/outcome=\w+/g),
    ),
  ).toEqual([['outcome=addressed'], ['outcome=answered']]);
  expect(model.git('log', '--format=%s', model.headOf())?.split('\n')).toEqual([
    'Address 1 CI failure, address 2 comments',
    'Write a',
    'work',
  ]);
  // The call that was killed, and one that has finished.
  expect(it.prompts).toHaveLength(2);
  expect(it.refs).toEqual([]);
});
