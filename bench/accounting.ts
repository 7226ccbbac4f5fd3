/**
 * `npm run bench accounting [-- FILES...]`: what it costs one task to record who wrote each path. Of the files, 40 % are
 * tracked, and `setup` creates the rest: 50 % in `node_modules` and 10 % as ignored build output.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gitIn } from '#work/git/place.ts';
import { stageWork } from '#work/worktree/commit/stage.ts';
import { asSetup, provenanceFile, startProvenance, uncommittedWork } from '#work/worktree/files/provenance.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';

const SIZES = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [5_000, 50_000];
const ROUNDS = 3;
const TEXT = 'line of text\n'.repeat(150);

type Row = Readonly<Record<string, number>>;

async function time(work: () => unknown): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

function writeFiles(folder: string, count: number): void {
  for (let at = 0; at < count; at += 1) {
    const file = join(folder, String(Math.floor(at / 20)), `${at}.js`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${at}\n${TEXT}`);
  }
}

function createRepository(repository: string, files: number): string {
  writeFiles(join(repository, 'src'), files * 0.4);
  writeFileSync(join(repository, '.gitignore'), 'node_modules/\ndist/\n');
  const git = (...args: readonly string[]): string => execFileSync('git', args, { cwd: repository, encoding: 'utf8' });
  git('init', '--quiet');
  git('add', '--all');
  git(
    '-c',
    'user.name=bench',
    '-c',
    'user.email=bench@localhost',
    '-c',
    'gc.auto=0',
    'commit',
    '--quiet',
    '-m',
    'files',
  );
  return git('rev-parse', 'HEAD').trim();
}

async function measureTask(place: Parameters<typeof openWorktree>[0], id: string, files: number): Promise<Row> {
  const start = performance.now();
  const worktree = await openWorktree(place, id);
  const opening = performance.now() - start;
  const recording = await time(() => startProvenance(worktree));
  let setup = 0;
  const install = (): void => {
    writeFiles(join(worktree.path, 'node_modules'), files * 0.5);
    writeFiles(join(worktree.path, 'dist'), files * 0.1);
  };
  const aroundSetup = await time(() => asSetup(worktree, async () => (setup = await time(install))));
  // An agent takes longer than the second in which git distrusts file times.
  await sleep(1000);
  writeFileSync(join(worktree.path, 'new.js'), TEXT);
  const staging = await time(() => stageWork(worktree, undefined));
  const listing = await time(() => uncommittedWork(worktree));
  const plain = await time(() => gitIn(worktree, ['add', '--all']));
  worktree.release();
  const total = recording + aroundSetup - setup + staging + listing;
  return {
    'after the checkout, ms': recording,
    'around setup, ms': aroundSetup - setup,
    'staging, ms': staging,
    'before removal, ms': listing,
    'total, ms': total,
    'checkout and setup, ms': opening - recording + setup,
    'git add --all, ms': plain,
    'record, KiB': statSync(provenanceFile(worktree.record)).size / 1024,
  };
}

const top = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
process.env.RAFT_MANAGER_TRUST_DIR = join(top, 'state');
try {
  const table: Record<string, Record<string, number>> = {};
  for (const files of SIZES) {
    const repository = join(top, String(files));
    const place = {
      repository,
      root: `${repository}.worktrees`,
      run: 'bench',
      head: createRepository(repository, files),
    };
    const rows: Row[] = [];
    for (let round = 0; round < ROUNDS; round += 1) rows.push(await measureTask(place, `t${round}`, files));
    for (const name of Object.keys(rows[0] ?? {})) {
      const median = rows.map((row) => row[name] ?? 0).sort((a, b) => a - b)[Math.floor(ROUNDS / 2)] ?? 0;
      table[name] = { ...table[name], [`${files} files`]: Math.round(median) };
    }
  }
  console.table(table);
} finally {
  rmSync(top, { recursive: true });
}
