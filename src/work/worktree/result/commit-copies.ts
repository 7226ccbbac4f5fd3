/** Copies some commits of a result onto another commit, without the others. Only creates objects. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Rewrite } from '#domain/commands/queue-command.ts';
import { Pauses } from '../../git/changes.ts';
import type { Commit } from '../../git/commits.ts';
import type { RunPlace } from '../../git/place.ts';
import type { Tip, TreeMerger } from '../../git/tree-merger.ts';
import { joinNeighbours } from '../conflicts/neighbours.ts';
import { isTaskMerge, type LogEntry, withRewrittenIds } from '../record/task-commits.ts';
import { applyStep, readSteps, withMerger } from './commit-steps.ts';
import { type Step, sink } from './fold-steps.ts';

/** A linear history, oldest first, with the changes of its commits. */
export interface ReadChain {
  readonly chain: readonly LogEntry[];
  readonly steps: readonly Step[];
}

/** Reads the changes of `chain`. @throws SwarmError BAD_INPUT if copies would lose their signatures; the errors of `runGit`. */
export function readChain(place: RunPlace, chain: readonly LogEntry[]): Promise<ReadChain> {
  return withMerger(place, async (tools) => {
    if (await tools.merger.losesSignature(chain.at(-1)?.id ?? 'HEAD'))
      throw new SwarmError('BAD_INPUT', 'the commits are signed, and the key cannot sign now');
    return { chain, steps: await readSteps(tools, chain) };
  });
}

/** The steps of `commits`, and of those whose lines they build on, as they would be without all others. Oldest first. */
export async function isolateSteps(steps: readonly Step[], commits: ReadonlySet<string>): Promise<readonly Step[]> {
  const isKept = (step: Step): boolean => commits.has(step.commits[0] ?? '');
  const [kept, pauses] = [steps.filter(isKept), new Pauses()];
  let history = steps;
  for (const step of kept) {
    const { at, moved } = sink(history, history.indexOf(step), isKept);
    const lower = moved[at - 1];
    if (lower !== undefined && !isKept(lower)) return isolateSteps(steps, new Set([...commits, ...lower.commits]));
    history = moved;
    await pauses.take();
  }
  return history.slice(0, kept.length);
}

interface CopyOrder {
  readonly commits: ReadonlySet<string>;
  /** The commit that gets the copies. It must have the work of the other commits whose lines they build on. */
  readonly onto: string;
  /** Earlier copies, which the message of a revert is to name. */
  readonly copied: readonly Rewrite[];
}

/** The copies, oldest first, or the files in which one still conflicts after `joinNeighbours`. */
export async function copyCommits(
  place: RunPlace,
  { chain, steps }: ReadChain,
  { commits, copied, onto }: CopyOrder,
): Promise<{ readonly copies: readonly Rewrite[] } | { readonly conflicts: readonly string[] }> {
  const isolated = await isolateSteps(steps, commits);
  return withMerger(place, async (tools) => {
    const { merger } = tools;
    const base = chain[0]?.parents[0] ?? onto;
    // With `history: merge`, the message and the author of a task are in its own commit.
    const authors = new Map(chain.map((entry) => [entry.id, (isTaskMerge(entry) && entry.parents[1]) || entry.id]));
    const commitOf = await merger.read([base, onto, ...authors.values()]);
    let [alone, tip]: [Tip, Tip] = [commitOf(base), commitOf(onto)];
    const copies: Rewrite[] = [];
    for (const step of isolated) {
      const [from = ''] = step.commits;
      const { author, message, trailers } = commitOf(authors.get(from) ?? from);
      const text = { author, message: withRewrittenIds(message, [...copied, ...copies]) };
      const draft = { ...text, tree: await applyStep(tools, alone.tree, step), parents: [alone.id] };
      alone = await merger.write(draft);
      if (!commits.has(from)) continue;
      const picked = await pick(merger, { ...draft, ...alone, trailers }, tip);
      if ('conflicts' in picked) return picked;
      tip = picked;
      copies.push({ from, to: tip.id });
    }
    return { copies };
  });
}

/** Copies `commit` onto `tip`. Returns `tip` if that has its changes already. */
async function pick(
  merger: TreeMerger,
  commit: Commit,
  tip: Tip,
): Promise<Tip | { readonly conflicts: readonly string[] }> {
  const [parent = ''] = commit.parents;
  if (parent === tip.id) return commit;
  const merged = await joinNeighbours(merger, await merger.apply(tip, parent, commit));
  if ('conflicts' in merged) return merged;
  const { tree } = merged;
  return tree === tip.tree ? tip : merger.write({ ...commit, tree, parents: [tip.id] });
}

/**
 * Merges `base` into `head`, with the lines of `base` first where both have added some. The result has no `commit` if a
 * conflict remains after `joinNeighbours`. `isConflict`: git could not have merged them. Undefined if one contains the other.
 */
export function mergeNeighbours(
  place: RunPlace,
  { base, head, message }: Readonly<Record<'base' | 'head' | 'message', string>>,
): Promise<{ readonly commit: string | undefined; readonly isConflict: boolean } | undefined> {
  return withMerger(place, async ({ merger }) => {
    const commitOf = await merger.read([base, head]);
    const merged = await merger.merge(commitOf(base), commitOf(head));
    if (merged === undefined || ('tree' in merged && merged.tree === commitOf(head).tree)) return undefined;
    const joined = await joinNeighbours(merger, merged);
    const written = 'tree' in joined ? await merger.write({ ...joined, parents: [head, base], message }) : undefined;
    return { commit: written?.id, isConflict: 'conflicts' in merged };
  });
}
