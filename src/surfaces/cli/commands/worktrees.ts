import type { Command } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import { megabytes } from '#base/values/text.ts';
import { type CleanedRuns, cleanRuns } from '#runs/act/clean-branches.ts';
import {
  archivesText,
  discardLines,
  freeArchivesLine,
  type KeptArchives,
  keptArchives,
  keptRunLine,
} from '#runs/result/remains.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { archiveText } from '#views/archived-files.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import { listWorktrees, sizesOf, type WorktreeEntry } from '#work/worktree/cleanup/inventory.ts';
import { jsonOption, type PlaceOptions, withExamples } from '../options.ts';
import { printResult, tableLines } from '../reach.ts';
import { contextOf } from '../run-context.ts';

/** The worktrees and branches that runs with `workspace: worktree` leave. */
export function defineWorktrees(worktrees: Command): void {
  worktrees
    .command('list')
    .description('list the worktrees, branches and archives of each run')
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager worktrees list')
    .action(list);
  worktrees
    .command('clean')
    .description('remove merged worktrees, and the branches of runs that have landed')
    .option('--run <run>', 'clean only this run')
    .option('--force', 'with --run, also remove unmerged work and archives')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
A run has landed when another branch has its changes, also by squash or rebase.
Worktrees in use and the branches of unfinished runs are never removed.
Ignored files that an agent wrote are archived first.

Examples:
  raft-manager worktrees clean
  raft-manager worktrees clean --run r1 --force     remove the whole run, including its result and archives`,
    )
    .action(clean);
  withExamples(worktrees, 'raft-manager worktrees list');
}

async function list(options: PlaceOptions): Promise<void> {
  const repository = await findRepository(process.cwd());
  const entries = await listWorktrees(repository);
  const archives = options.json ? [] : await keptArchives(repository);
  const sizes = await sizesOf(entries.flatMap(({ path }) => path ?? []));
  const rows = entries.map((entry) => ({ ...entry, bytes: entry.path === null ? 0 : (sizes.get(entry.path) ?? null) }));
  printResult(options, rows, () => {
    const below = archives.flatMap((one) => ['', ...archivesLines(one)]);
    if (rows.length === 0) return ['no worktrees', ...below];
    const table = tableLines(rows, [
      { title: 'RUN', value: ({ run }) => run },
      { title: 'TASK', value: ({ task }) => task ?? '(result)' },
      {
        title: 'WORK',
        value: wordFor,
        style: (row) => (row.landed || row.state === 'unchanged' ? undefined : 'yellow'),
      },
      { title: 'SIZE', value: ({ bytes }) => sizeText(bytes), align: 'right' },
      { title: 'USED', value: ({ usedAt }) => (usedAt === null ? '' : new Date(usedAt).toISOString().slice(0, 16)) },
      { title: 'PATH', value: ({ path }) => path ?? '(branch only)', least: 20 },
    ]);
    return [...table, ...below];
  });
}

function sizeText(bytes: number | null): string {
  if (bytes === null) return '?';
  return bytes === 0 ? '' : megabytes(bytes);
}

function archivesLines(archives: KeptArchives): readonly string[] {
  return [`kept ${archivesText(archives)}`, `  ${freeArchivesLine(archives)}`];
}

function wordFor({ landed, state, task, usedBy }: WorktreeEntry): string {
  if (usedBy !== null) return 'in use';
  if (state === 'unchanged') return 'no changes';
  return !landed && (task === null || state === 'merged') ? 'not landed' : state;
}

interface CleanOptions extends PlaceOptions {
  readonly run?: string;
  readonly force?: true;
}

async function clean({ force, run, ...options }: CleanOptions): Promise<void> {
  const repository = await findRepository(process.cwd());
  const cleaned = await cleanRuns(contextOf(openProject(), options), repository, { run, force: force === true });
  printResult(options, cleaned, () => cleanupLines(cleaned));
}

function cleanupLines(cleaned: CleanedRuns): readonly string[] {
  const { archived, branches, foreignBranches, kept, keptRuns, removed, removedArchives } = cleaned;
  const nameOf = ({ branch, path }: WorktreeEntry): string => plain(path ?? `branch ${branch}`);
  const lines = [
    ...archived.map((archive) => `archived ${archiveText(archive)}`),
    ...removed.map((entry) => `removed ${nameOf(entry)}`),
    ...branches.map((branch) => `deleted branch ${plain(branch)}`),
    ...removedArchives.map((archives) => `removed ${archivesText(archives)}`),
    ...kept.map((entry) => `kept ${nameOf(entry)}: ${plain(entry.reason)}`),
    ...keptRuns.map(keptRunLine),
    ...discardLines(cleaned),
    ...cleaned.keptArchives.flatMap(archivesLines),
    ...foreignBranches.map((branch) => `kept branch ${plain(branch)}: it has commits that were not made by the run`),
  ];
  return lines.length === 0 ? ['nothing to remove'] : lines;
}
