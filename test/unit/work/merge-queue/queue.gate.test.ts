import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { toJson } from '#domain/task/task-json.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { finish, read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../attempt/worktree-swarm.ts';

/** The nth call of the agent writes the nth files; later calls write nothing. */
const writes =
  (...rounds: readonly Readonly<Record<string, string>>[]): Script =>
  ({ cwd }, round) => {
    write(cwd, rounds[round - 1] ?? {});
    return 'done';
  };

const ownFiles = (...ids: readonly string[]) => Object.fromEntries(ids.map((id) => [id, writes({ [id]: id })]));

/** Logs each batch. With tasks in it, it then waits for the file `go`. */
const GATED = 'echo "$TASK_IDS" >> ~/batches; until [ -z "$TASK_IDS" ] || [ -e ~/go ]; do sleep 0.02; done';

const open = ({ repository }: WorktreeSwarm): void => write(repository.folder, { go: '' });
const batchesOf = ({ repository }: WorktreeSwarm): string[] =>
  existsSync(join(repository.folder, 'batches')) ? read(repository.folder, 'batches').split('\n').filter(Boolean) : [];
const phasesOf = ({ log }: WorktreeSwarm) => [...log.machine.tasks.values()].map((task) => toJson(task).phase);
const subjectsOf = ({ repository }: WorktreeSwarm): string[] =>
  repository.git('log', '--reverse', '--first-parent', '--format=%s', 'main..raft/r1/result').split('\n');

/** Lets one agent submit all tasks while the first is being verified. */
async function queueUp(swarm: WorktreeSwarm, scripts: Readonly<Record<string, Script>>) {
  const work = swarm.work(scripts);
  const isQueued = (phase: unknown): boolean => phase === 'queued-for-merge' || phase === 'verifying';
  await expect.poll(() => phasesOf(swarm).filter(isQueued).length).toBe(Object.keys(scripts).length);
  open(swarm);
  return work;
}

test('one agent continues with further tasks, and their work is verified together and merged linearly', async () => {
  const swarm = new WorktreeSwarm({ verify: GATED });
  const tasks = await queueUp(swarm, ownFiles('a', 'b', 'c'));
  expect(batchesOf(swarm).join(' ')).toBe('a b c');
  expect(batchesOf(swarm).length).toBeLessThan(3);
  expect(subjectsOf(swarm)).toEqual(['do a', 'do b', 'do c']);
  const { git } = swarm.repository;
  for (const { branch, commit, id } of Object.values(tasks)) {
    expect(git('rev-parse', branch ?? '')).toBe(commit);
    expect(git('log', '-1', '--format=%(trailers)', commit ?? '')).toBe(`Raft-Task: r1/${id}`);
  }
  expect(git('rev-parse', 'raft/r1/result')).toBe(tasks.c?.commit);
});

test('batch: 1 verifies each commit, and verifyJobs verifies the next on top of it meanwhile', async () => {
  const verify = `ls | xargs >> ~/seen; ${GATED}`;
  const swarm = new WorktreeSwarm({ verify, batch: 1, verifyJobs: 3, history: 'merge' });
  const work = swarm.work(ownFiles('x', 'y'));
  await expect.poll(() => batchesOf(swarm).sort()).toEqual(['x', 'y']);
  open(swarm);
  await work;
  expect(read(swarm.repository.folder, 'seen')).toContain('a.txt x y\n');
  expect(batchesOf(swarm)).toHaveLength(2);
  expect(subjectsOf(swarm)).toEqual(['x', 'y'].map((id) => `Merge task ${id}: "do ${id}" into the result`));
});

test('of two changes that fail only together, the later returns to its agent with the earlier one', async () => {
  const swarm = new WorktreeSwarm({ verify: `${GATED}; ! { test -s x && test -s y; }` });
  let found = '';
  const y: Script = ({ cwd }, round) => {
    if (round === 2) found = read(cwd, 'x');
    write(cwd, { y: round === 1 ? 'y' : '' });
    return 'done';
  };
  const tasks = await queueUp(swarm, { ...ownFiles('w', 'x'), y, ...ownFiles('z') });
  expect(swarm.calls).toEqual(['w', 'x', 'y', 'z', 'y']);
  expect([found, tasks.y?.attempts]).toEqual(['x', 1]);
  expect(subjectsOf(swarm)).toEqual(['do w', 'do x', 'do z', 'do y']);
});

test('a batch does not wait for a task in its review once work conflicts with the batch or the head', async () => {
  const swarm = new WorktreeSwarm({ verify: 'echo "$TASK_IDS" >> ~/batches', agents: 4, review: {} });
  swarm.beforeCommand = (command) => {
    if (command.verifyTime) command.verifyTime.durationMs = 3_600_000;
  };
  const until = (isSo: () => unknown) => expect.poll(isSo).toBeTruthy();
  const isMerged = (id: string) => swarm.log.task(id).phase.state === 'completed';
  const approvedWhen =
    (isDue: () => unknown, file: string, text: string): Script =>
    async ({ consultation, cwd }, round) => {
      if (!consultation) return writes({ [file]: `${text} ${round}` })({ cwd }, 1);
      await until(isDue);
      return { structured: { verdict: 'approve', summary: 'seen', comments: [] } };
    };
  const view = () => swarm.log.machine.viewOfQueue('r1');
  await swarm.work({
    a: approvedWhen(() => view()?.verifyTime && view().checking.length === 4, 'a.txt', 'first'),
    b: approvedWhen(() => swarm.log.task('a').merge ?? isMerged('a'), 'a.txt', 'second'),
    c: approvedWhen(() => isMerged('b'), 'a.txt', 'third'),
    slow: approvedWhen(() => isMerged('c'), 'own', ''),
  });
  expect(batchesOf(swarm)).toEqual(['a', 'b', 'c', 'slow']);
});

test('work that fails once and then passes is merged, and reported as flaky', async () => {
  const swarm = new WorktreeSwarm({ verify: 'test ! -e a || test -e ~/failed || { touch ~/failed; exit 3; }' });
  const { a } = await swarm.work(ownFiles('a'));
  expect(a).toMatchObject({ state: 'completed', notes: [{ text: expect.stringMatching(/^flaky: .*exit code 3/) }] });
  expect(swarm.calls).toEqual(['a']);
});

test('a tracked file that verify changes is named once', async () => {
  const swarm = new WorktreeSwarm({ files: { lock: '' }, verify: 'echo new >lock' });
  // A parked task keeps the queue.
  await swarm.work({ ...ownFiles('a'), asks: () => 'QUESTION: Which?' });
  await swarm.work(ownFiles('b'));
  expect(swarm.log.machine.queues.get('r1')?.notices).toEqual([expect.stringContaining('tracked files: lock.')]);
});

test('a base that fails once is not called failing', async () => {
  const swarm = new WorktreeSwarm({ verify: 'test -e ~/failed || { touch ~/failed; exit 3; }' });
  let notices: readonly string[] | undefined;
  const a: Script = async (execution) => {
    await expect.poll(() => swarm.log.machine.queues.get('r1')?.verified).toBe(true);
    notices = swarm.log.machine.queues.get('r1')?.notices;
    return writes({ a: '' })(execution, 1);
  };
  expect((await swarm.work({ a })).a).toMatchObject({ state: 'completed' });
  expect(notices).toEqual([]);
});

describe('on a base that fails', () => {
  const verify = 's=0; for t in 1 2; do test -e fix$t || { echo "FAIL: test$t"; s=1; }; done; exit $s';

  test('unrelated work parks at once, and is merged without its agent after a fix', async () => {
    const swarm = new WorktreeSwarm({ verify });
    const { other } = await swarm.work(ownFiles('other'));
    expect(other).toMatchObject({ state: 'parked', code: 'BASE_FAILING' });
    expect(swarm.log.machine.queues.get('r1')?.notices).toEqual([expect.stringContaining('the base fails')]);
    const tasks = await swarm.work({ fix: writes({ fix1: '', fix2: '' }) });
    expect(tasks.other).toMatchObject({ state: 'completed', merged: true, code: null, attempts: 1 });
    expect(swarm.calls).toEqual(['other', 'fix']);
  });

  test('a fix that is split over two tasks is merged together', async () => {
    const swarm = new WorktreeSwarm({ verify });
    const tasks = await swarm.work(ownFiles('fix1', 'fix2'));
    expect(Object.values(tasks)).toMatchObject([{ merged: true }, { merged: true }]);
  });

  test('an agent that fixes one failure after the other may continue', async () => {
    const swarm = new WorktreeSwarm({ verify });
    const { fix } = await swarm.work({ fix: writes({ fix1: '' }, { fix2: '' }) });
    expect(fix).toMatchObject({ state: 'completed', attempts: 1 });
    expect(swarm.told.get('fix')).toEqual([undefined, expect.stringContaining('same way without your changes')]);
  });
});

test('a task that is cancelled while it is verified is left out, and the others are merged', async () => {
  const swarm = new WorktreeSwarm({ verify: GATED });
  const work = swarm.work(ownFiles('a', 'b'));
  await expect.poll(() => batchesOf(swarm).join(' ')).toContain('a');
  await swarm.execute({ kind: 'cancel', taskId: 'a', reason: '' });
  open(swarm);
  expect(await work).toMatchObject({ a: { state: 'cancelled', merged: false }, b: { merged: true } });
  expect(subjectsOf(swarm)).toEqual(['do b']);
});

test('submitted work is merged by another worker when its own has stopped', async () => {
  const swarm = new WorktreeSwarm({ verify: GATED, agents: 2 });
  const work = swarm.work({ a: (execution) => `${writes({ a: '' })(execution, 1)} by ${execution.instanceId}` });
  await expect.poll(() => batchesOf(swarm)).toEqual(['a']);
  await swarm.stop('agent-1');
  open(swarm);
  expect((await work).a).toMatchObject({ state: 'completed', attempts: 1, losses: 0, output: 'done by agent-1' });
  expect(swarm.calls).toEqual(['a']);
});

/** Logs the files of each run. */
const LISTING = 'ls | xargs >> ~/batches';

test('a new holder does not verify the files that have passed under the last one', async () => {
  const swarm = new WorktreeSwarm({ verify: LISTING });
  const fences = new Set<number>();
  swarm.beforeCommand = (command) => {
    if (command.kind !== 'decide-merge' || fences.add(command.fence).size > 1) return;
    swarm.log.ok({ kind: 'release-queue', queue: 'r1', fence: command.fence });
  };
  expect((await swarm.work(ownFiles('a'))).a).toMatchObject({ state: 'completed', verified: true });
  expect(fences.size).toBe(2);
  expect(batchesOf(swarm).filter((files) => files === 'a a.txt')).toHaveLength(1);
});

test('a holder whose clone lacks the commits leaves the queue to another, and blames no work', async () => {
  const swarm = new WorktreeSwarm({ verify: GATED, agents: 2, machines: 'several' });
  const worktree = { run: 'r1', base: swarm.repository.git('rev-parse', 'main'), verify: GATED };
  const work = swarm.work(ownFiles('a'), { a: { worktree } });
  await expect.poll(() => batchesOf(swarm)).toEqual(['a']);
  const holders: string[] = [];
  swarm.beforeCommand = (command) => {
    if (command.kind !== 'take-queue') return;
    if (command.holder === 'agent-1' && holders.length === 0) throw new SwarmError('RESERVED', 'the other was first');
    holders.push(command.holder);
  };
  const { fence = 0 } = swarm.log.machine.queues.get('r1')?.lease ?? {};
  await swarm.execute({ kind: 'release-queue', queue: 'r1', fence });
  open(swarm);
  expect((await work).a).toMatchObject({ state: 'completed', attempts: 1 });
  expect([holders[0], holders.at(-1), swarm.calls]).toEqual(['agent-2', 'agent-1', ['a']]);
});

test('an unreachable remote delays a merge with a visible reason, and verify does not run again', async () => {
  const swarm = new WorktreeSwarm({ verify: GATED, machines: 'several' });
  const [remote, away] = [join(swarm.repository.folder, 'origin.git'), join(swarm.repository.folder, 'away')];
  const work = swarm.work(ownFiles('a'));
  await expect.poll(() => batchesOf(swarm)).toEqual(['a']);
  renameSync(remote, away);
  open(swarm);
  await expect.poll(() => swarm.log.task('a').reason).toMatch(/^waiting out an outage .*origin/);
  renameSync(away, remote);
  expect((await work).a).toMatchObject({ state: 'completed', attempts: 1, failures: 0, reason: '' });
  expect(batchesOf(swarm)).toEqual(['a']);
});

test('setup runs again before an agent revises work on changed dependency files', async () => {
  const files = { '.gitignore': 'installed\n', 'requirements.txt': 'one\n' };
  const swarm = new WorktreeSwarm({ files, setup: 'cp requirements.txt installed', verify: `${GATED}; test ! -s bad` });
  let installed = '';
  const late: Script = ({ cwd }, round) => {
    installed = read(cwd, 'installed');
    write(cwd, { bad: round === 1 ? 'bad' : '' });
    return 'done';
  };
  await queueUp(swarm, { add: writes({ 'requirements.txt': 'one\ntwo\n' }), late });
  expect([swarm.calls, installed]).toEqual([['add', 'late', 'late'], 'one\ntwo\n']);
});

test('a conflict in a lock file is resolved by npm, without the agent', async () => {
  const manifest = (name: string): string => JSON.stringify({ name, version: '1.0.0' });
  const root = { name: 'app', workspaces: ['packages/*'] };
  const lockWith = (...names: readonly string[]): string => {
    const entries = names.flatMap((name) => [
      [`node_modules/${name}`, { resolved: `packages/${name}`, link: true }],
      [`packages/${name}`, { version: '1.0.0' }],
    ]);
    const packages = { '': root, ...Object.fromEntries(entries) };
    return `${JSON.stringify({ name: 'app', lockfileVersion: 3, requires: true, packages }, null, 2)}\n`;
  };
  const files = { 'package.json': JSON.stringify(root), 'package-lock.json': lockWith() };
  const swarm = new WorktreeSwarm({ files, verify: GATED });
  const adds = (name: string): Script =>
    writes({ [`packages/${name}/package.json`]: manifest(name), 'package-lock.json': lockWith(name) });
  await queueUp(swarm, { left: adds('left'), right: adds('right') });
  const { packages } = JSON.parse(swarm.repository.git('show', 'raft/r1/result:package-lock.json'));
  expect(Object.keys(packages)).toEqual(expect.arrayContaining(['node_modules/left', 'node_modules/right']));
  expect(swarm.calls).toEqual(['left', 'right']);
  expect(subjectsOf(swarm)).toEqual(['do left', 'do right']);
});

// Below log level 6 there was no queue: an attempt moved the result branch to a merge commit, and then told the log.
test.each([
  { why: 'before the branch moved', machines: 'one', moved: 'nowhere', calls: ['a', 'b'] },
  { why: 'after the branch moved', machines: 'one', moved: 'here', calls: ['b'] },
  { why: 'after its push', machines: 'several', moved: 'remote', calls: ['b'] },
] as const)('a merge without a queue that was interrupted $why lands once', async ({ calls, machines, moved }) => {
  const swarm = new WorktreeSwarm({ machines, verify: 'ls a >> ~/verified' });
  const { folder, git, place } = swarm.repository;
  await readResultTip(place, { base: git('rev-parse', 'main') });
  (await finish(place, 'a', { a: 'before the crash' })).release();
  if (moved === 'remote') git('push', '--quiet', 'origin', 'raft/r1/result', 'raft/r1/task/a');
  if (moved !== 'here') git('update-ref', 'refs/heads/raft/r1/result', 'main');

  const { a } = await swarm.work({ a: writes() });
  expect([a?.merged, a?.verified, read(folder, 'verified')]).toEqual([true, true, expect.stringContaining('a')]);
  const { b } = await swarm.work(ownFiles('b'));
  expect(swarm.calls).toEqual(calls);
  expect(git('rev-parse', 'raft/r1/result')).toBe(b?.commit);
  expect(git('log', '--format=%H', 'raft/r1/result', '--', 'a')).toBe(a?.commit);
  expect(git('show', 'raft/r1/result:a')).toBe('before the crash');
});
