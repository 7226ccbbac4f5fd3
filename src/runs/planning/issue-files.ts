/** Gives the planner the pictures of issues, and the issues that are too long for its message, as files. */

import { join } from 'node:path';
import { mkdir, rm, writeFile } from '#base/shell/files.ts';
import { withEscapes } from '#prompts/blocks.ts';
import { goalForPlanner } from '#prompts/goal-text.ts';
import { copyPictures } from '#work/worktree/steps/output-copies.ts';

/** The folder in the planner's working directory, where every client may read. */
const FOLDER = 'raft-manager-issues';

/** Writes the files into the planner's disposable checkout, and returns the goal for its message. */
export async function writeIssueFiles(goal: string, { cwd, state }: Record<'cwd' | 'state', string>): Promise<string> {
  copyPictures(goal, { cwd, state });
  const { files, text } = goalForPlanner(goal, FOLDER);
  if (files.size === 0) return text;
  const folder = join(cwd, FOLDER);
  // The repository may have a link of that name.
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder);
  for (const [name, content] of files) await writeFile(join(folder, name), `${withEscapes(content)}\n`);
  return text;
}
