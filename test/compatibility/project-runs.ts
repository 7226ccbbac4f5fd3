import { cpSync, existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stateOf } from '#base/state/state-layout.ts';
import type { Answers, Swarm } from '#index.ts';
import { eventually, type HashFact, hashOf, hideAddresses, leaseOn, placeIn, USAGE, withSwarm } from './driver.ts';
import { createRepository } from './git-repository.ts';
import type { Place, Release } from './release.ts';

export interface ProjectRunsFacts {
  /** The ids of the runs in the project's log, by the names of their task files. */
  readonly ids: Readonly<Record<Exclude<keyof typeof PLANS, 'separate'>, string>>;
  /** Those runs and the hash of the log, just before the backup and the interruption. */
  readonly runs: Answers['runs'];
  readonly last: HashFact;
}

/** The trusted file of the repository that takes the role of the packaged coder. */
export const CODER_FILE = '.claude/agents/coder.md';
const CODER = '---\nname: coder\ndescription: Codes\n---\nCode.\n';

const FILES = {
  // Waits for `red` to be merged, and then leaves the conflict with it open until a person has answered.
  'agent.sh': `if grep -q Purple; then echo purple > colour.txt; echo resolved; exit; fi
if [ -e colour.txt ]; then echo "QUESTION: Red or blue?"; exit; fi
touch "$HOME/choosing"
until git log --branches='raft/*/result' --format=%h -- colour.txt | grep -q .; do sleep 0.1; done
echo blue > colour.txt
echo "wrote colour.txt"
`,
  'verify.sh': `if [ -e queued.txt ] && [ ! -e "$HOME/verifying" ]; then touch "$HOME/verifying"; exec sleep 600; fi
printf 'TAP version 13\\nok 1 - works\\n1..1\\n' > report.tap
`,
  [CODER_FILE]: CODER,
  'coder.md': CODER,
  '.gitignore': 'report.tap\n',
};

const WORKERS = ['--agents', '2', '--executor', 'exec: sh agent.sh'];
const IN_WORKTREES = 'workspace: worktree\nsetup: touch installed\nverify: sh verify.sh\ntestReport: report.tap';

/** Task files, by the name of their run. */
const PLANS = {
  finished: `${IN_WORKTREES}
into: main
tasks: [{ id: kept, run: echo kept > kept.txt }, { id: regretted, run: echo regretted > regretted.txt }]`,
  unlanded: `${IN_WORKTREES}
tasks: [{ id: extra, run: echo extra > extra.txt }]`,
  parked: `${IN_WORKTREES}
into: main
tasks:
  - { id: red, run: 'until [ -e "$HOME/choosing" ]; do sleep 0.1; done; echo red > colour.txt' }
  - { id: colour, prompt: Choose a colour. }`,
  interrupted: `${IN_WORKTREES}
into: main
tasks:
  - { id: early, run: echo early > early.txt }
  - { id: queued, run: echo once >> queued.txt, dependsOn: [early] }
  - id: long
    run: if [ -e long.txt ]; then echo resumed >> long.txt; else echo begun > long.txt; touch "$HOME/begun"; exec sleep 600; fi`,
  separate: 'tasks: [{ id: alone, run: echo alone }]',
};

/** For commands in the repository of the run, with the default state folder. */
export function placeOfRun(folder: string): Required<Place> {
  return { ...placeIn(folder, { RAFT_MANAGER_DIR: undefined }), cwd: join(folder, 'repository') };
}

/**
 * A project with several runs in its log: one that has landed, one whose result is on its branch, one that is parked with an
 * open conflict, and one that was interrupted while one task was being verified and another had an uncommitted file. A
 * fifth had a separate swarm. The files are as after a crash, because Ctrl-C removes the checkout of the merge queue.
 */
export async function recordProjectRuns(release: Release, folder: string): Promise<ProjectRunsFacts> {
  const image = `${folder}.image`;
  const facts = await runPlans(release, { folder, image });
  // Written when a run stops.
  const costsIn = (top: string): string => join(stateOf(join(top, 'repository')), 'costs');
  cpSync(costsIn(folder), costsIn(image), { recursive: true });
  rmSync(folder, { recursive: true });
  renameSync(image, folder);
  return facts;
}

/** Copies `folder` to `image` while the last run is in progress. */
async function runPlans(
  release: Release,
  { folder, image }: Record<'folder' | 'image', string>,
): Promise<ProjectRunsFacts> {
  const place = placeOfRun(folder);
  createRepository(place.cwd, FILES);
  await release.run(['trust', CODER_FILE], place);
  const start = (name: keyof typeof PLANS, ...options: readonly string[]) => {
    writeFileSync(join(folder, `${name}.yaml`), PLANS[name]);
    return release.start(['run', `../${name}.yaml`, ...WORKERS, ...options], place);
  };
  for (const name of ['finished', 'unlanded', 'parked'] as const) await start(name).ended;
  // With the packaged coder, `assignment.json` would have the path of the release on this machine.
  const running = start('interrupted', '--agent-file', 'coder.md');
  try {
    for (const name of ['begun', 'verifying'])
      await eventually(`the file ${name}`, async () => existsSync(join(folder, name)));
    await start('separate', '--verify-every', '1h', '--agent-file', 'coder.md').ended;
    const facts = await withSwarm(release, stateOf(place.cwd), factsOf);
    await release.run(['backup', join(folder, 'swarm.backup')], place);
    // Tests must not dial the recorded ports.
    cpSync(folder, image, { recursive: true, filter: (path) => !path.endsWith('/endpoint.json') });
    return facts;
  } finally {
    running.signal('SIGINT');
    await running.ended;
  }
}

async function factsOf(swarm: Swarm): Promise<ProjectRunsFacts> {
  const runs = await swarm.query({ kind: 'runs' });
  const ids = Object.fromEntries(runs.map(({ id }) => [id.split('-')[0], id]));
  // A run stores its costs only if a task has any.
  await swarm.execute({
    kind: 'save-turn',
    ...(await leaseOn(swarm, `${ids.interrupted}/long`)),
    turn: 1,
    usage: USAGE,
  });
  await hideAddresses(swarm);
  return { ids, runs, last: await hashOf(swarm) };
}
