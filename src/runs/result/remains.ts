/** Describes what a run leaves in a repository after a clean-up, and the commands that remove it. */

import { plain } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { asPath, counted, megabytes } from '#base/values/text.ts';
import type { Cleaned, KeptRun } from '#work/worktree/cleanup/clean-up.ts';
import { isAtRisk, runsWithLeftovers } from '#work/worktree/cleanup/inventory.ts';
import { type RunArchives, totalArchives } from '#work/worktree/files/archive.ts';

export interface KeptArchives extends RunArchives {
  /** The run still has branches or worktrees, which `clean --force` discards together with its archives. */
  readonly hasBranches: boolean;
}

/** The archives on this machine, of one run or of all, sorted by run. */
export async function keptArchives(repository: string, run?: string): Promise<readonly KeptArchives[]> {
  const totals = await totalArchives(repository, run);
  const withBranches = totals.length === 0 ? [] : await runsWithLeftovers(repository);
  return totals.map((total) => ({ ...total, hasBranches: withBranches.includes(total.run) }));
}

/** Describes the archives of a run: `the archives of r1: 4 files, 77 MB in LOCATION`. */
export function archivesText({ bytes, files, location, run }: RunArchives): string {
  return `the archives of ${plain(run)}: ${counted(files, 'file')}, ${megabytes(bytes)} in ${asPath(location)}`;
}

/** The advice that frees the archives before they expire. It names what else the command discards. */
export function freeArchivesLine({ bytes, hasBranches, run }: KeptArchives): string {
  const archives = `the archives (${megabytes(bytes)})`;
  return discardLine(run, hasBranches ? `${archives} and all unmerged work, once the run has ended` : archives);
}

const REASONS: Readonly<Record<KeptRun['reason'], string>> = {
  unfinished: 'it is unfinished',
  'not-landed': 'its result has not landed',
  'has-work': 'some of its work was kept',
};

export function keptRunLine({ reason, run }: KeptRun): string {
  return `kept the branches of ${plain(run)}: ${REASONS[reason]}`;
}

/** The advice that discards the work which a clean-up has kept. An unfinished run still needs it, and gets none. */
export function discardLines({ kept, keptRuns }: Cleaned): string[] {
  const ended = keptRuns.flatMap(({ reason, run }) => (reason === 'unfinished' ? [] : run));
  const hasWork = (run: string) =>
    kept.some((entry) => entry.run === run && entry.usedBy === null && isAtRisk(entry.state));
  return ended.filter(hasWork).map((run) => discardLine(run, 'all unmerged work of the run'));
}

/** What remains of a run that has ended and needs no branch any more, and how to remove it. Empty if nothing does. */
export async function remainsLines(repository: string, run: string, { kept, keptRuns }: Cleaned): Promise<string[]> {
  const [archives] = await keptArchives(repository, run);
  const free = archives === undefined ? [] : [freeArchivesLine(archives)];
  if (keptRuns.length === 0) return free;
  const unmerged = kept.flatMap(({ state, task }) => (task !== null && isAtRisk(state) ? plain(task) : []));
  if (unmerged.length === 0 && !keptRuns.some(({ reason }) => reason === 'not-landed')) {
    const retry = `to try again: raft-manager worktrees clean --run ${shellWord(run)}`;
    return [...keptRuns.map(keptRunLine), retry, ...free];
  }
  const tasks = unmerged.length === 0 ? '' : `: ${unmerged.join(', ')}`;
  return [
    `run ${plain(run)} keeps its branches, because it has work that was not merged${tasks}`,
    ...(free.length > 0 ? free : [discardLine(run, 'all unmerged work of the run')]),
  ];
}

function discardLine(run: string, what: string): string {
  return plain(`to delete ${what}: raft-manager worktrees clean --run ${shellWord(run)} --force`);
}
