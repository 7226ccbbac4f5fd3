import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WorktreeAttempt } from '../src/swarm/worker/worktree-attempt.ts';
import { watchCheckout } from '../src/workspace/changes.ts';
import { checkRepository, ensureResult } from '../src/workspace/check.ts';
import { closeWorktree, sizesOf } from '../src/workspace/clean-up.ts';
import { commitAll } from '../src/workspace/commit.ts';
import { mergeTask, publishMerge } from '../src/workspace/merge.ts';
import type { RunPlace } from '../src/workspace/place.ts';
import { openWorktree, type TaskWorktree } from '../src/workspace/worktree.ts';

/**
 * Times of each step of a task in a worktree, in a repository of 20,000 files of 2 KB. `npm run bench:worktrees -- 1000`
 * takes another number of files. Then 1 and 20 agents end at the same moment, without `setup` and `verify`.
 */
const FILES = Number(process.argv[2] ?? 20_000);
const TASKS = 3;

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
process.env.RAFT_MANAGER_TRUST_DIR = join(folder, 'state');
const repository = join(folder, 'project');
const times = new Map<string, { readonly wall: number; readonly processor: number }[]>();

async function timed<T>(what: string, work: () => Promise<T>): Promise<T> {
  const [begun, used] = [performance.now(), processorMs()];
  const result = await work();
  const time = { wall: performance.now() - begun, processor: processorMs() - used };
  times.set(what, [...(times.get(what) ?? []), time]);
  return result;
}

/** Of this process and all that have ended below it: cutime and cstime of proc_pid_stat(5), in hundredths of a second. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  const [childUser, childSystem] = readFileSync('/proc/self/stat', 'latin1').split(') ')[1]?.split(' ').slice(13) ?? [];
  return (user + system) / 1000 + (Number(childUser) + Number(childSystem)) * 10;
}

function median(values: readonly number[]): string {
  const middle = [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
  return Math.round(middle).toString().padStart(7);
}

/** Lets `count` agents end at the same moment, and tells when the first and the last are merged. */
async function mergeAtOnce(place: RunPlace, base: string, count: number): Promise<string> {
  let last = Promise.resolve();
  const take = async () => {
    const before = last;
    let release = (): void => undefined;
    last = new Promise((resolve) => {
      release = resolve;
    });
    await before;
    return { release: async () => release() };
  };
  const worktrees: TaskWorktree[] = [];
  for (let at = 0; at < count; at += 1) worktrees.push(await openWorktree(place, `of-${count}-${at}`));
  const sizes = await sizesOf(worktrees.map(({ path }) => path));
  const begun = processorMs();
  const merged = await Promise.all(worktrees.map((worktree) => finish(worktree, { base, take })));
  const processor = Math.round((processorMs() - begun) / count);
  for (const worktree of worktrees) await closeWorktree(worktree);
  const mebibytes = Math.round([...sizes.values()].reduce((sum, size) => sum + size, 0) / 2 ** 20);
  const [first, latest] = [Math.min(...merged), Math.max(...merged)].map(Math.round);
  return `merged after ${first} to ${latest} ms, ${processor} ms of CPU time each; ${mebibytes} MiB of worktrees`;
}

/** Time in ms from the end of the agent to the end of the merge. */
async function finish(
  worktree: TaskWorktree,
  { base, take }: { readonly base: string; readonly take: () => Promise<{ release(): Promise<void> }> },
): Promise<number> {
  const id = worktree.branch.replaceAll('/', '-');
  let ended = 0;
  const run = async () => {
    writeFileSync(join(worktree.path, `${id}.txt`), 'new\n');
    ended = performance.now();
    return { outcome: 'completed', exitCode: 0, reason: undefined, output: '', durationMs: 0 } as const;
  };
  const { work } = await new WorktreeAttempt({
    worktree,
    spec: { run: worktree.place.run, base },
    task: { id, title: id, isPrompt: true, approvedCommit: undefined },
    lastOutput: '',
    runAgent: run,
    takeComments: async () => undefined,
    mergeLock: { take, waitForFiles: async () => undefined },
    environment: {},
    measure: (_part, merge) => merge(),
    verifyJobs: undefined,
    signal: new AbortController().signal,
    report: () => undefined,
    note: async () => undefined,
  }).run();
  if (work?.merged !== true) throw new Error(`${id} is not merged`);
  return performance.now() - ended;
}

try {
  execFileSync('git', ['init', '--quiet', repository]);
  const files = Array.from({ length: FILES }, (_, at) => {
    const text = `${at}\n`.padEnd(2_000, 'line of text\n');
    return `M 644 inline src/${at % 200}/${at}.txt\ndata ${text.length}\n${text}\n`;
  });
  const commit = 'commit refs/heads/main\ncommitter bench <bench@localhost> 0 +0000\ndata 5\nfiles\n';
  // One pack, as a clone has.
  execFileSync('git', ['fast-import', '--quiet'], { cwd: repository, input: commit + files.join('') });
  execFileSync('git', ['checkout', '--quiet', '-B', 'main', 'main'], { cwd: repository });
  const { base, root } = await timed('check the repository', () => checkRepository(repository));
  const place = { repository, root, run: 'bench' };
  await ensureResult(place, base);
  for (let task = 0; task < TASKS; task += 1) {
    const taskId = `task-${task}`;
    const differences = await timed('watch the checkout', () => watchCheckout(repository));
    const worktree = await timed('open a worktree', () => openWorktree(place, taskId));
    writeFileSync(join(worktree.path, `src/${task}/new.txt`), 'new\n');
    const done = await timed('commit', () => commitAll(worktree, { message: taskId }));
    if ('refused' in done || done.commit === undefined) throw new Error('no commit');
    // The first one makes the worktree for merges.
    const what = task === 0 ? 'first merge' : 'merge';
    const merge = await timed(what, () => mergeTask(place, { taskId, title: taskId, commit: done.commit as string }));
    if (merge.kind !== 'merged') throw new Error(merge.kind);
    merge.worktree.release();
    await timed('publish', () => publishMerge(place, merge));
    await timed('close the worktree', () => closeWorktree(worktree));
    await differences();
  }
  process.stdout.write(`${FILES} files, median in ms    time  processor\n`);
  for (const [what, all] of times) {
    const [wall, processor] = [all.map((one) => one.wall), all.map((one) => one.processor)];
    process.stdout.write(`${what.padEnd(24)}${median(wall)}    ${median(processor)}\n`);
  }
  for (const count of [1, 20]) process.stdout.write(`${count} at once: ${await mergeAtOnce(place, base, count)}\n`);
} finally {
  rmSync(folder, { recursive: true });
}
