// Counts how well the commits of a result stand apart. Each is reverted on TIP, and applied alone to BASE. The shell
// command VERIFY then runs in a copy of those files, without a `.git`.
//
//   npm run bench commits -- REPOSITORY BASE TIP VERIFY
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import type { Commit } from '#work/git/commits.ts';
import { type Tip, TreeMerger } from '#work/git/tree-merger.ts';
import { joinNeighbours } from '#work/worktree/conflicts/neighbours.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { withDisposablePlace } from '#work/worktree/planning-checkout.ts';

const [path, base, tip, verify] = process.argv.slice(2);
if (path === undefined || base === undefined || tip === undefined || verify === undefined) {
  console.error('usage: npm run bench commits -- REPOSITORY BASE TIP VERIFY');
  process.exit(2);
}
const repository = resolve(path);

/** `merge`: git by itself, the merge of neighbouring lines that `task revert` adds, or neither. */
interface Outcome {
  readonly merge: 'conflict' | 'git' | 'neighbours';
  readonly passes?: boolean;
}

async function passes(tree: string): Promise<boolean> {
  const cwd = await mkdtemp(join(tmpdir(), 'commits-'));
  try {
    await execa('git', ['archive', tree], { cwd: repository, buffer: false }).pipe('tar', ['-x'], { cwd });
    return !(await execa('bash', ['-c', verify ?? ''], { cwd, reject: false, stdio: 'ignore' })).failed;
  } finally {
    await rm(cwd, { recursive: true });
  }
}

async function tryChange(merger: TreeMerger, onto: Tip, [from, to]: readonly [Commit, Commit]): Promise<Outcome> {
  const merged = await merger.apply(onto, from.id, to);
  const joined = await joinNeighbours(merger, merged);
  if ('conflicts' in joined) return { merge: 'conflict' };
  return { merge: 'tree' in merged ? 'git' : 'neighbours', passes: await passes(joined.tree) };
}

const root = await mkdtemp(join(tmpdir(), 'commits-'));
const { stdout: start } = await execa('git', ['rev-parse', `${base}^{commit}`], { cwd: repository });
const request = { commit: start, repository, root, signal: new AbortController().signal, warn: console.error };
const rows = await withDisposablePlace(request, async (place) => {
  const checkout = await openCheckout(place);
  const merger = new TreeMerger(checkout, undefined);
  const read = async (name: string): Promise<Commit> => (await merger.list('--max-count=1', name))[0] as Commit;
  const found: Record<'alone' | 'reverted', Outcome>[] = [];
  for (const commit of await merger.list('--reverse', '--no-merges', `${base}..${tip}`)) {
    const parent = await read(`${commit.id}^`);
    const reverted = await tryChange(merger, await read(tip), [commit, parent]);
    const alone = await tryChange(merger, await read(base), [parent, commit]);
    console.log(commit.id.slice(0, 8), JSON.stringify({ reverted, alone }), commit.message.split('\n', 1)[0]);
    found.push({ alone, reverted });
  }
  await merger.close().finally(() => checkout.release());
  return found;
});
await rm(root, { recursive: true, force: true });

console.table({
  commits: rows.length,
  'git reverts it without a conflict': rows.filter(({ reverted }) => reverted.merge === 'git').length,
  '`task revert` does': rows.filter(({ reverted }) => reverted.merge !== 'conflict').length,
  'of those, the revert fails the tests': rows.filter(({ reverted }) => reverted.passes === false).length,
  'passes the tests alone on the base': rows.filter(({ alone }) => alone.passes).length,
});
