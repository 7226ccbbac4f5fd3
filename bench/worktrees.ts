import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { watchCheckout } from '#work/git/changes.ts';
import type { RunPlace } from '#work/git/place.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { sizesOf } from '#work/worktree/cleanup/inventory.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { followHead, followTasks, readResultTip } from '#work/worktree/result/result-branch.ts';
import { stackWork, type Work } from '#work/worktree/result/stack.ts';
import { cpuMs } from './cpu-time.ts';

/**
 * Times of each step of a task in a worktree, in a repository of 20,000 files of 2 KB. `npm run bench worktrees -- 1000`
 * takes another number of files.
 */
const FILES = Number(process.argv[2] ?? 20_000);
const BATCHES = [1, 1, 1, 20];

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
process.env.RAFT_MANAGER_TRUST_DIR = join(folder, 'state');
const repository = join(folder, 'project');
const times = new Map<string, { readonly wall: number; readonly processor: number }[]>();

async function timed<T>(what: string, work: () => Promise<T>): Promise<T> {
  const [begun, used] = [performance.now(), cpuMs()];
  const result = await work();
  const time = { wall: performance.now() - begun, processor: cpuMs() - used };
  times.set(what, [...(times.get(what) ?? []), time]);
  return result;
}

function median(values: readonly number[]): string {
  const middle = [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
  return Math.round(middle).toString().padStart(7);
}

/** Takes `count` tasks through one batch. Returns the new head. */
async function mergeBatch(place: RunPlace & { readonly head: string }, count: number): Promise<string> {
  const { head: parent } = place;
  const worktrees: TaskWorktree[] = [];
  const work: Work[] = [];
  for (let at = 0; at < count; at += 1) {
    const id = `${parent.slice(0, 8)}-${at}`;
    const differences = await timed('watch the checkout', () => watchCheckout(repository));
    const worktree = await timed('open a worktree', () => openWorktree(place, id));
    writeFileSync(join(worktree.path, `${id}.txt`), 'new\n');
    const done = await timed('commit', () => commitTask(worktree, { task: { id, title: id }, output: '' }));
    if ('refused' in done || done.commit === undefined) throw new Error('no commit');
    await differences();
    worktrees.push(worktree);
    work.push({ taskId: id, commit: done.commit, start: parent });
  }
  const checkout = await openCheckout(place);
  const { commit: head, stacked } = await timed(`stack ${count}`, () => stackWork(checkout, work, { parent }));
  await timed('clean checkout', () => makeClean(checkout, head));
  checkout.release();
  const moves = work.map(({ commit, taskId }, at) => ({ taskId, from: commit, to: stacked[at]?.commit ?? commit }));
  await timed(`move branches of ${count}`, async () => {
    await followHead(place, { head, confirm: async () => undefined });
    await followTasks(place, moves);
  });
  const bytes = [...(await sizesOf(worktrees.map(({ path }) => path))).values()].reduce((sum, size) => sum + size, 0);
  if (count > 1) process.stdout.write(`${count} worktrees take ${Math.round(bytes / 2 ** 20)} MiB\n`);
  for (const worktree of worktrees) {
    await timed('close the worktree', () => closeWorktree({ ...worktree, place: { ...place, head } }));
  }
  return head;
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
  let head = await readResultTip(place, { base });
  for (const count of BATCHES) head = await mergeBatch({ ...place, head }, count);
  process.stdout.write(`${FILES} files, median in ms    time        CPU\n`);
  for (const [what, all] of times) {
    const [wall, processor] = [all.map((one) => one.wall), all.map((one) => one.processor)];
    process.stdout.write(`${what.padEnd(24)}${median(wall)}    ${median(processor)}\n`);
  }
} finally {
  rmSync(folder, { recursive: true });
}
