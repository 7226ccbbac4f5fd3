/** The diffs and files that a reviewer gets. */

import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import { stateAround } from '#base/state/user-folder.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { goalForTask } from '#prompts/goal-text.ts';
import { isFurtherReview, type ReviewBrief } from '#prompts/reviewer.ts';
import type { RunPlace } from '../../git/place.ts';
import { type PartLine, readPartLines } from '../../worktree/diff/diff-parts.ts';
import { readDiff, readRevision } from '../../worktree/diff/review-diff.ts';
import { copyPictures } from '../../worktree/steps/output-copies.ts';
import { findFilesForHolds, findGeneratedFiles } from './changed-files.ts';
import type { ConsultedAgent } from './consultation.ts';
import { copyEarlierFiles } from './earlier-files.ts';
import type { ReviewOrder } from './port.ts';

/** The longest diff in a reviewer's message: about 25,000 tokens. */
const MAX_DIFF_CHARS = 96 * 1024;
const MAX_REVISION_CHARS = 32 * 1024;

/** Where the work of a task is reviewed. */
export interface ReviewPlace {
  readonly place: RunPlace;
  readonly spec: WorktreeSpec;
  /** The user's environment, which locates their client settings, and the directory of the swarm. */
  readonly host: { readonly environment: Environment; readonly swarmRoot: string };
}

/** Who reviews which change. */
export interface ReviewSubject {
  /** Identifies the call in its verdict marker and the names of its files. */
  readonly id: string;
  readonly agent: ConsultedAgent;
  readonly order: ReviewOrder;
  readonly task: TaskDetail;
}

/** Reads the diffs for the message, and writes what it lacks below `cwd`, where every client may read. */
export async function writeMaterial(
  { host: { environment, swarmRoot }, place, spec }: ReviewPlace,
  { agent, id, order, task }: ReviewSubject,
  cwd: string,
): Promise<Pick<ReviewBrief, 'baseCopies' | 'copies' | 'diff' | 'isProgram' | 'revision' | 'whole'>> {
  copyPictures(goalForTask(task) ?? '', { cwd, state: stateAround(swarmRoot) });
  const name = join(cwd, `review-${id}`);
  const file = `${name}-diff.txt`;
  const isProgram = isPlainProgram(agent.executor.name);
  const paths = order.scope && (await findFilesForHolds(place, order));
  const whole = paths && (await readDiff(place, order, { file, maxChars: 0, prefix: `${name}-all` })).parts;
  const diff = await readDiff(place, order, { file, maxChars: MAX_DIFF_CHARS, paths, prefix: `${name}-diff` });
  // A model that finds the whole diff reads it a second time.
  if (!isProgram || diff.parts.count === 0) await rm(file, { force: true });
  const earlier = task.evidence?.reviews.at(-1);
  const excerpt = { maxChars: MAX_REVISION_CHARS, prefix: `${name}-revision` };
  const revision = earlier && (await readRevision(place, { earlier, later: order, ...excerpt }));
  const rules = { agentFiles: [agent.definition.source.path], cwd: join(place.repository, spec.directory ?? '') };
  const reader = { ...rules, environment, executor: agent.executor.name };
  // A program can run git, and one that searches the checkout would take the copies for the task's work.
  if (isProgram) return { diff, isProgram, revision, whole };
  const copy = async ({ folder, start }: Record<'folder' | 'start', string>): Promise<string | undefined> =>
    (await copyEarlierFiles(place, { ...order, start }, { ...reader, folder })) > 0 ? folder : undefined;
  const copies = await copy({ folder: `${name}-before`, start: order.start });
  // A repair may remove tests that the run has added, and only the base tells those from the user's.
  const baseCopies = task.repair && (await copy({ folder: `${name}-base`, start: task.repair.base }));
  return { baseCopies, copies, diff, isProgram, revision, whole };
}

/** The lines that the reviewer must read besides its message. */
export async function requiredLines(place: RunPlace, brief: ReviewBrief & ReviewSubject): Promise<readonly PartLine[]> {
  const { diff, order, revision = diff } = brief;
  if (diff.parts.count === 0) return [];
  const generated = await findGeneratedFiles(place, order);
  const lines = await readPartLines((isFurtherReview(brief) ? revision : diff).parts);
  return lines.filter(({ file }) => !generated.has(file));
}
