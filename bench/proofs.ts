// Compares what raft-manager says of the tests of real commits with the exit codes of their runner. It takes the last
// commits up to TIP that change source and tests, and judges each as a backlog of one item, then five at a time as one
// backlog. The shell commands SETUP and VERIFY run without a sandbox, in temporary copies. Exits with 1 on a wrong answer.
//
//   npm run bench proofs -- [--commits 10] [--setup SETUP] [--cache DIRECTORY] REPOSITORY TIP VERIFY
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { execa } from 'execa';
import type { TestProof } from '#domain/item/item.ts';
import { askProduct } from './proofs/product.ts';
import { type Expected, Reference } from './proofs/reference.ts';

const BACKLOG_SIZE = 5;

const { values, positionals } = parseArgs({
  options: { cache: { type: 'string' }, commits: { type: 'string', default: '10' }, setup: { type: 'string' } },
  allowPositionals: true,
});
const [path, tip, verify, ...extra] = positionals;
if (!path || !tip || !verify || extra.length > 0 || !/^[1-9]\d*$/.test(values.commits)) {
  console.error(
    'usage: npm run bench proofs -- [--commits N] [--setup SETUP] [--cache DIRECTORY] REPOSITORY TIP VERIFY',
  );
  process.exit(2);
}

type Verdict = 'right' | 'wrong' | 'unknown' | 'no reference';

/** An exit code of 0 cannot confirm that tests are absent or did not run, so those answers are never counted as right. */
function verdictOf(outcome: TestProof['outcome'], expected: Expected | undefined): Verdict {
  if (expected === undefined) return 'no reference';
  if (outcome === expected) return 'right';
  if (outcome === 'inconclusive') return 'unknown';
  return outcome === 'fail-without' || expected === 'fail-without' ? 'wrong' : 'unknown';
}

const root = await mkdtemp(join(tmpdir(), 'proofs-'));
const repository = join(root, 'clone');
const commands = { setup: values.setup, verify };
const reference = new Reference({ ...commands, cache: resolve(values.cache ?? join(root, 'cache')), repository });

/** What the tests of each commit do on the source of its parent. */
const onParent = new Map<string, Expected | undefined>();

/**
 * The reference for an answer that contradicts the run on the parent. In a backlog, the product may have tried the tests on
 * its base, which lacks more commits, and as later commits have left them.
 */
async function expectInBacklog(commit: string, range: Record<'base' | 'head', string>): Promise<Expected | undefined> {
  if (await reference.isRewritten(commit, range)) return undefined;
  return (await reference.expect(commit, range)) ?? onParent.get(commit);
}

/** Judges `commits`, oldest first, as the items of one backlog, and prints a line for each. */
async function judge(commits: readonly string[]): Promise<readonly Verdict[]> {
  const range = { base: await reference.git('rev-parse', `${commits[0]}^`), head: commits.at(-1) ?? '' };
  const verdicts: Verdict[] = [];
  for (const { item, names, outcome } of await askProduct(commits, { ...commands, ...range, repository, root })) {
    if (commits.length === 1) onParent.set(item, await reference.expect(item, range));
    const isDisputed = commits.length > 1 && verdictOf(outcome, onParent.get(item)) === 'wrong';
    const expected = isDisputed ? await expectInBacklog(item, range) : onParent.get(item);
    const verdict = verdictOf(outcome, expected);
    const title = await reference.git('log', '--max-count=1', '--format=%h %<(50,trunc)%s', item);
    const answers = `ours ${outcome.padEnd(12)} runner ${(expected ?? '-').padEnd(12)}`;
    console.log(`${verdict.padEnd(12)} ${answers} ${title} ${names[0] ?? ''}`.trimEnd());
    verdicts.push(verdict);
  }
  return verdicts;
}

function count(verdicts: readonly Verdict[]): Record<Verdict, number> {
  const counts = { right: 0, wrong: 0, unknown: 0, 'no reference': 0 };
  for (const verdict of verdicts) counts[verdict] += 1;
  return counts;
}

try {
  const { stdout: last } = await execa('git', ['rev-parse', '--verify', `${tip}^{commit}`], { cwd: path });
  await execa('git', ['clone', '--quiet', '--shared', resolve(path), repository]);
  const commits = await reference.selectCommits(last, Number(values.commits));
  const [alone, together]: [Verdict[], Verdict[]] = [[], []];
  for (const commit of commits) alone.push(...(await judge([commit])));
  for (let at = 0; at + 1 < commits.length; at += BACKLOG_SIZE) {
    console.log('\nas one backlog:');
    together.push(...(await judge(commits.slice(at, at + BACKLOG_SIZE))));
  }
  console.log(`\n${path} at ${last.slice(0, 8)}, verify "${verify}"`);
  console.table({ alone: count(alone), together: count(together) });
  if ([...alone, ...together].includes('wrong')) process.exitCode = 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
} finally {
  await rm(root, { recursive: true, force: true });
}
