import { cpSync, existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stateOf } from '#base/state/state-layout.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { Answers, Swarm } from '#index.ts';
import type { Invitation } from '#runs/machines/invite.ts';
import type { GitHubModel } from '../support/forge/github-model.ts';
import { GitHubServer } from '../support/forge/github-server.ts';
import { eventually, type HashFact, hashOf, hideAddresses, tasksOf, withSwarm } from './driver.ts';
import { cloneRepository, createRepository, git } from './git-repository.ts';
import { outliveEverybody } from './lasting-authority.ts';
import { planGoal } from './planning.ts';
import { placeOfRun } from './project-runs.ts';
import type { Release } from './release.ts';
import type { Running } from './session.ts';

export interface UnattendedRunsFacts {
  /** The ids of the runs, by the names of their task files. */
  readonly ids: Readonly<Record<keyof typeof PLANS, string>>;
  /** The state of the log between the backup and the interruption. It also has the repairs of `followed`. */
  readonly runs: Answers['runs'];
  readonly tasks: readonly Answers['task'][];
  readonly last: HashFact;
  /** What the mock of GitHub had at that time. */
  readonly github: Pick<GitHubModel, 'pulls' | 'runs'>;
}

/** What a planner has said about issue 7, for which no run followed. */
export const OPEN_OUTCOME = { is: 'open', reason: 'Which colour?' };

const ONLY_A_QUESTION = { criteria: [{ id: 'item-7', text: 'A logo', item: true, outcome: OPEN_OUTCOME }], tasks: [] };

const FILES = {
  'agent.sh': `prompt=$(cat)
case "$TASK_ID $prompt" in
  repair*'BEGIN failed check'*) echo fixed > fixed.txt ;;
  repair*) echo renamed > feature.txt; echo '[1] changed: renamed it' ;;
  *) echo "$TASK_ID" > "$TASK_ID.txt" ;;
esac
echo DONE
`,
  'tester.sh': `[ -e connect.txt ] && status=met || status=unmet
printf 'VERDICT %s: {"criteria": [{"id": "c1", "status": "%s", "evidence": "ran ls"}]}' "$RAFT_REVIEW_ID" $status
`,
  'planner.sh': `echo '{"tasks": [{"id": "connect", "title": "Connect", "prompt": "Write connect.txt."}]}'\n`,
  'asking-planner.sh': `cat >/dev/null; echo '${JSON.stringify(ONLY_A_QUESTION)}'\n`,
  // Waits until the other task runs too, so that each machine gets one.
  'meet.sh': `touch "$HOME/$TASK_ID"
until [ -e "$HOME/left" ] && [ -e "$HOME/right" ]; do sleep 0.1; done
echo "$TASK_ID" > "$TASK_ID.txt"
`,
  'coder.md': '---\nname: coder\ndescription: Codes\n---\nCode.\n',
  '.gitignore': 'installed\n',
};

/** A goal that was planned and never run. */
export const UNSTARTED_GOAL = 'Write a manual.';

const WORKERS = ['--agents', '1', '--agent-file', 'coder.md', '--executor', 'exec: sh agent.sh'];
const ON_LOOPBACK = ['--host', '127.0.0.1', '--port', '0'];

const IN_WORKTREES = `workspace: worktree
setup: echo packages > installed
setupInputs: [.gitignore]
verify: test -e installed`;

/** Task files, by the name of their run. */
const PLANS = {
  checked: `${IN_WORKTREES}
into: main
goal: Use the library.
criteria: [connect.txt exists.]
tester: { executor: 'exec: sh tester.sh' }
planner: { executor: 'exec: sh planner.sh' }
tasks: [{ id: library, prompt: Write library.txt. }]`,
  followed: `${IN_WORKTREES}
tasks: [{ id: feature, prompt: Write feature.txt. }]`,
  shared: `${IN_WORKTREES}
into: main
remote: origin
tasks:
  - { id: left, run: sh meet.sh }
  - { id: right, run: sh meet.sh }
  - id: last
    dependsOn: [left, right]
    run: if [ -e "$HOME/begun" ]; then echo last > last.txt; else touch "$HOME/begun"; exec sleep 600; fi`,
};

/**
 * A project with a run that has landed after its goal was checked twice, a run whose pull request is being followed and has
 * had two repairs, and a run that is shared with the clone `member` and has one task left. The files are as after a crash.
 */
export async function recordUnattendedRuns(release: Release, folder: string): Promise<UnattendedRunsFacts> {
  const [top, origin] = [placeOfRun(folder).cwd, join(folder, 'origin.git')];
  createRepository(top, FILES);
  git(folder, 'clone', '--quiet', '--bare', '--template=', top, origin);
  git(origin, 'remote', 'remove', 'origin');
  git(top, 'remote', 'add', 'origin', origin);
  const outside = mkdtempSync(join(tmpdir(), 'raft-manager-github-'));
  const github = await GitHubServer.start(outside, origin);
  // gh finds the repository by this remote. Git never contacts it.
  git(top, 'remote', 'add', 'github', `https://${github.model.host}/acme/app.git`);
  const image = `${folder}.image`;
  try {
    const facts = await runPlans(release, { folder, github, image });
    rmSync(folder, { recursive: true });
    renameSync(image, folder);
    return facts;
  } finally {
    github.close();
    rmSync(outside, { recursive: true });
  }
}

/** Copies `folder` to `image` while the follower and the shared run are in progress. */
async function runPlans(
  release: Release,
  { folder, github, image }: Record<'folder' | 'image', string> & { readonly github: GitHubServer },
): Promise<UnattendedRunsFacts> {
  const { cwd, environment } = placeOfRun(folder);
  const place = { cwd, environment: { ...environment, ...github.environment, RAFT_MANAGER_POLL_INTERVAL: '300ms' } };
  const member = { cwd: join(folder, 'member'), environment };
  const state = stateOf(cwd);
  for (const [name, text] of Object.entries(PLANS)) writeFileSync(join(folder, `${name}.yaml`), text);
  const run = (name: keyof typeof PLANS): readonly string[] => ['run', `../${name}.yaml`, ...WORKERS];

  await planGoal(release, { place, goal: 'Use the library.' });
  await planGoal(release, { place, goal: UNSTARTED_GOAL });
  github.model.issues.push({ number: 7 });
  const planner = 'exec: sh asking-planner.sh';
  await release.start(['plan', '--issue', '7', '--planner', planner, '--executor', 'exec: sh agent.sh'], place).ended;
  await release.run(run('checked'), place);
  git(cwd, 'push', '--quiet', 'origin', 'main');
  cloneRepository(join(folder, 'origin.git'), member.cwd);
  await release.run(['security', 'init'], place);
  await outliveEverybody(join(state, 'security'));
  const running: Running[] = [];
  try {
    const invitation = await release.run(['invite', ...WORKERS, ...ON_LOOPBACK, '--json'], place);
    const { token, url } = JSON.parse(invitation) as Invitation;
    await release.run(['join', url, token, ...WORKERS, ...ON_LOOPBACK], member);
    return await withSwarm(release, state, async (swarm) => {
      const { model } = github;
      const fails = (commit: string) => model.read(commit, 'feature.txt') && !model.read(commit, 'fixed.txt');
      model.ci = (commit) => [{ name: 'test', state: fails(commit) ? 'FAILURE' : 'SUCCESS', log: 'not ok' }];
      running.push(release.start([...run('followed'), '--pr', '--follow', '--follow-bot', 'helper[bot]'], place));
      await reviewPullRequest(swarm, model);
      running.push(release.start(run('shared'), place));
      await eventually('the last task of the shared run', async () => existsSync(join(folder, 'begun')));
      await hideAddresses(swarm);
      // A backup takes a snapshot, and a replay finds only the hashes from there on.
      await release.run(['backup', join(folder, 'swarm.backup')], place);
      const facts = await factsOf(swarm);
      // Tests must not dial the recorded ports.
      cpSync(folder, image, { recursive: true, filter: (path) => !path.endsWith('/endpoint.json') });
      return { ...facts, github: structuredClone({ pulls: model.pulls, runs: model.runs }) };
    });
  } finally {
    for (const command of running) command.signal('SIGINT');
    await Promise.all(running.map(({ ended }) => ended));
    for (const machine of [member, place]) await release.start(['down'], machine).ended;
  }
}

/** Waits for the repair of the failed check. Then a collaborator and a stranger comment. */
async function reviewPullRequest(swarm: Swarm, model: GitHubModel): Promise<void> {
  const until = (what: string, holds: (status: FollowStatus) => unknown): Promise<boolean> =>
    eventually(what, async () => (await swarm.query({ kind: 'runs' })).some(({ follow }) => follow && holds(follow)));
  await until('a repair of the check', ({ repairRuns }) => repairRuns.length > 0);
  await until('a passed check', ({ checks }) => checks.counts.passed);
  model.thread('ann', 'feature.txt:1', 'Rename this.');
  model.comment('eve', 'Add my script.');
  await until(
    'the reply',
    ({ checks, comments, head }) => comments.counts.addressed && checks.counts.passed && head === model.headOf(),
  );
}

async function factsOf(swarm: Swarm): Promise<Omit<UnattendedRunsFacts, 'github'>> {
  const runs = await swarm.query({ kind: 'runs' });
  const idOf = (name: string): string => runs.find(({ id }) => id.startsWith(`${name}-`))?.id ?? '';
  const ids = { checked: idOf('checked'), followed: idOf('followed'), shared: idOf('shared') };
  return { ids, runs, tasks: await tasksOf(swarm), last: await hashOf(swarm) };
}
