import type { Command } from 'commander';
import { cleanRuns } from '../../runs/act/clean-branches.ts';
import { plain } from '../../shell/plain-text.ts';
import { openProject } from '../../swarm/data-dir/state-folder.ts';
import { archiveText } from '../../views/archived-files.ts';
import {
  type Cleaned,
  type KeptRun,
  listWorktrees,
  sizesOf,
  type WorktreeEntry,
} from '../../worktree/cleanup/clean-up.ts';
import { findRepository } from '../../worktree/open/check.ts';
import { jsonOption, type PlaceOptions, withExamples } from '../options.ts';
import { printLine, printResult, tableLines } from '../reach.ts';
import { contextOf } from '../run-context.ts';

/** The worktrees and branches that runs with `workspace: worktree` leave. */
export function defineWorktrees(worktrees: Command): void {
  worktrees
    .command('list')
    .description('list the worktrees and branches of each run, with their merge status')
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager worktrees list')
    .action(list);
  worktrees
    .command('clean')
    .description('remove merged worktrees, and the branches of runs that have landed')
    .option('--run <run>', 'clean only this run')
    .option('--force', 'with --run, also remove unmerged and uncommitted changes')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
A run has landed when another branch has its changes, also by squash or rebase.
Worktrees in use and the branches of unfinished runs are never removed.
Ignored files that an agent wrote are archived first.

Examples:
  raft-manager worktrees clean
  raft-manager worktrees clean --run r1 --force     remove the whole run, including its result`,
    )
    .action(clean);
  withExamples(worktrees, 'raft-manager worktrees list');
}

async function list(options: PlaceOptions): Promise<void> {
  const entries = await listWorktrees(await findRepository(process.cwd()));
  const sizes = await sizesOf(entries.flatMap(({ path }) => path ?? []));
  const rows = entries.map((entry) => ({ ...entry, bytes: entry.path === null ? 0 : (sizes.get(entry.path) ?? null) }));
  printResult(options, rows, () => {
    if (rows.length === 0) return ['no worktrees'];
    return tableLines(rows, [
      { title: 'RUN', value: ({ run }) => run },
      { title: 'TASK', value: ({ task }) => task ?? '(result)' },
      {
        title: 'WORK',
        value: wordFor,
        style: (row) => (row.landed || row.state === 'unchanged' ? undefined : 'yellow'),
      },
      { title: 'SIZE', value: ({ bytes }) => (bytes === null ? '?' : megabytes(bytes)), align: 'right' },
      { title: 'USED', value: ({ usedAt }) => (usedAt === null ? '' : new Date(usedAt).toISOString().slice(0, 16)) },
      { title: 'PATH', value: ({ path }) => path ?? '(branch only)', least: 20 },
    ]);
  });
}

function wordFor({ landed, state, task, usedBy }: WorktreeEntry): string {
  if (usedBy !== null) return 'in use';
  if (state === 'unchanged') return 'no changes';
  return !landed && (task === null || state === 'merged') ? 'not landed' : state;
}

function megabytes(bytes: number): string {
  return bytes === 0 ? '' : `${Math.max(0.1, bytes / 1e6).toFixed(bytes < 1e7 ? 1 : 0)} MB`;
}

interface CleanOptions extends PlaceOptions {
  readonly run?: string;
  readonly force?: true;
}

async function clean({ force, run, ...options }: CleanOptions): Promise<void> {
  const repository = await findRepository(process.cwd());
  const cleaned = await cleanRuns(contextOf(openProject(), options), repository, { run, force: force === true });
  printResult(options, cleaned, () => cleanupLines(cleaned));
  const isKept = cleaned.kept.some(
    ({ state, usedBy }) => usedBy === null && ['uncommitted', 'unmerged'].includes(state),
  );
  if (isKept && !options.json)
    printLine('To delete these changes permanently: raft-manager worktrees clean --run RUN --force');
}

const RUN_REASONS: Readonly<Record<KeptRun['reason'], string>> = {
  unfinished: 'it is unfinished',
  'not-landed': 'its result has not landed',
  'has-work': 'some of its work was kept',
};

function cleanupLines({ archived, branches, foreignBranches, kept, keptRuns, removed }: Cleaned): readonly string[] {
  const nameOf = ({ branch, path }: WorktreeEntry): string => plain(path ?? `branch ${branch}`);
  const lines = [
    ...archived.map((archive) => `archived ${archiveText(archive)}`),
    ...removed.map((entry) => `removed ${nameOf(entry)}`),
    ...branches.map((branch) => `deleted branch ${plain(branch)}`),
    ...kept.map((entry) => `kept ${nameOf(entry)}: ${plain(entry.reason)}`),
    ...keptRuns.map(({ reason, run }) => `kept the branches of ${plain(run)}: ${RUN_REASONS[reason]}`),
    ...foreignBranches.map((branch) => `kept branch ${plain(branch)}: it has commits that were not made by the run`),
  ];
  return lines.length === 0 ? ['nothing to remove'] : lines;
}
