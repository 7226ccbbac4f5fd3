import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stateOf } from '#base/state/state-layout.ts';
import { EtcdMembers } from '../support/etcd/cluster.ts';
import { eventually, hideAddresses, withSwarm } from './driver.ts';
import { readKeys } from './etcd-prefix.ts';
import { createRepository } from './git-repository.ts';
import { placeOfRun } from './project-runs.ts';
import type { Release } from './release.ts';

export interface KilledRunFacts {
  /** The fence of the claim on `held`. */
  readonly fence: number;
  /** The update of the result branch that the release was about to make, as the arguments of `git update-ref`. */
  readonly update: readonly [ref: string, to: string, from: string];
}

const FILES = {
  'coder.md': '---\nname: coder\ndescription: Codes\n---\nCode.\n',
  // Writes the tree of each checkout that has passed.
  'verify.sh': `git rev-parse 'HEAD^{tree}' >> "$HOME/verified"\n`,
};

const untilFile = (name: string): string => `until [ -e "$HOME/${name}" ]; do sleep 0.1; done`;

/**
 * Both workers are busy until the file `finish` exists, so `held` is left to a claimant. A task that starts from the
 * beginning, or runs twice, leaves other lines in its file.
 */
const PLAN = `workspace: worktree
verify: sh verify.sh
into: main
tasks:
  - id: merging
    priority: high
    run: ${untilFile('claimed')}; echo once | tee -a "$HOME/calls" >> merging.txt
  - id: long
    priority: high
    run: echo started >> long.txt; touch "$HOME/begun"; ${untilFile('finish')}
  - id: later
    run: ${untilFile('finish')}; echo later > later.txt
  - { id: held, priority: low, prompt: Write held.txt. }`;

/** A `git` that stops before it moves the result branch to a commit with `merging.txt`, and writes that update to a file. */
const GIT = `#!/bin/sh
PATH=\${PATH#*:}
case " $* " in
  *' update-ref '*'--stdin '*) input=$(cat) ;;
  *' update-ref '*) ;;
  *) exec git "$@" ;;
esac
update=$(echo "$* $input" | grep -Eo 'refs/heads/raft/[^ ]+/result [0-9a-f]{40} [0-9a-f]{40}')
if [ -n "$update" ] && git cat-file -e "$(echo "$update" | cut -d' ' -f2):merging.txt" 2>/dev/null; then
  echo "$update" > "$HOME/update"
  ${untilFile('finish')}
fi
echo "$input" | git "$@"
`;

/**
 * A run as after a crash, with three leases: a worker has an uncommitted file in the worktree of `long`, a claimant has
 * one in that of `held`, and the work of `merging` is verified, but not yet on the result branch. From log level 6 on,
 * the log has the decision to merge it. The leases are so long that a test cannot wait for them.
 */
export async function recordKilledRun(release: Release, folder: string, engine?: EtcdMembers): Promise<KilledRunFacts> {
  const { cwd, environment } = placeOfRun(folder);
  const [image, bin] = [`${folder}.image`, `${folder}.bin`];
  const place = { cwd, environment: { ...environment, PATH: `${bin}:${process.env.PATH}` } };
  createRepository(cwd, FILES);
  mkdirSync(bin);
  writeFileSync(join(bin, 'git'), GIT, { mode: 0o755 });
  writeFileSync(join(folder, 'plan.yaml'), PLAN);
  const options = ['--agents', '2', '--agent-file', 'coder.md', '--executor', 'exec: false', '--lease', '1h'];
  const running = release.start(
    ['run', '../plan.yaml', ...options, ...(engine ? ['--engine', engine.engine] : [])],
    place,
  );
  const written = (name: string) => eventually(`the file ${name}`, async () => existsSync(join(folder, name)));
  try {
    await written('begun');
    const claim = JSON.parse(await release.run(['task', 'claim', 'held', '--as', 'ann', '--json'], place));
    // Before log level 6 a claimant got no worktree.
    if (claim.worktree.path !== undefined) writeFileSync(join(claim.worktree.path, 'held.txt'), 'claimed\n');
    writeFileSync(join(folder, 'claimed'), '');
    await written('update');
    await withSwarm(release, swarmIn(cwd), hideAddresses);
    // Tests must not dial the recorded ports.
    cpSync(folder, image, { recursive: true, filter: (path) => !path.endsWith('/endpoint.json') });
    if (engine) writeFileSync(join(image, 'keys.json'), JSON.stringify(await readKeys(engine.members[0]?.url ?? '')));
    const [ref = '', to = '', from = ''] = readFileSync(join(folder, 'update'), 'utf8').trim().split(' ');
    return { fence: claim.fence, update: [ref, to, from] };
  } finally {
    running.signal('SIGINT');
    writeFileSync(join(folder, 'finish'), '');
    await running.ended;
    for (const path of [folder, bin]) rmSync(path, { recursive: true });
    if (existsSync(image)) renameSync(image, folder);
  }
}

export async function recordKilledEtcdRun(release: Release, folder: string): Promise<KilledRunFacts> {
  const etcd = await EtcdMembers.start({ size: 1 });
  return recordKilledRun(release, folder, etcd).finally(() => etcd.stop());
}

/** The directory of the swarm of the only run. A run has a swarm of its own with etcd, and before log level 6. */
export function swarmIn(repository: string): string {
  const state = stateOf(repository);
  const runs = readdirSync(join(state, 'runs')).map((key) => join(state, 'runs', key));
  return runs.find((run) => existsSync(join(run, 'swarm.json'))) ?? join(state, 'swarm');
}
