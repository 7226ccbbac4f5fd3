/** Keeps the pictures of planned issues in the state directory, from which agents get copies. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { mkdirSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { pictureFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { downloadPictures, listUploadIds } from '#integrations/issues/pictures.ts';
import type { IssueText } from '#prompts/issue-text.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { entriesIn } from '#work/sandbox/paths.ts';
import { pictureCopyPath, pictureName } from '#work/worktree/steps/output-copies.ts';
import type { RunContext } from '../record/context.ts';

const MAX_PICTURES_PER_ISSUE = 10;
const MAX_PICTURES = 100;
/** How long a picture is kept after its latest download. */
const KEPT_MS: Millis = 30 * 24 * 60 * 60 * 1000;

type Context = Parameters<typeof downloadPictures>[1] & Pick<RunContext, 'project' | 'warn'>;

/**
 * Saves the pictures to which the trusted text of each issue links, and warns of those that are missing. Returns the paths of
 * their copies in an agent's working directory. Both maps have the numbers of the issues as keys.
 *
 * @throws SwarmError if GitHub's API fails.
 */
export async function savePictures(
  texts: ReadonlyMap<number, Pick<IssueText, 'body' | 'remarks'>>,
  context: Context,
): Promise<ReadonlyMap<number, readonly string[]>> {
  const { project, repository, warn } = context;
  const linked = [...texts].map(([number, { body, remarks }]) =>
    listUploadIds([body, ...remarks.map(({ text }) => text)].join('\n'), repository).map((id) => {
      const { commentId } = remarks.find((one) => one.commentId !== undefined && one.text.includes(id)) ?? {};
      return { number, id, commentId };
    }),
  );
  const wanted = linked.flatMap((uploads) => uploads.slice(0, MAX_PICTURES_PER_ISSUE)).slice(0, MAX_PICTURES);
  const excess = new Set(linked.flat().flatMap((upload) => (wanted.includes(upload) ? [] : `#${upload.number}`)));
  if (excess.size > 0)
    warn(
      `pictures of ${[...excess].join(', ')} are missing, because a plan takes at most ${MAX_PICTURES}, and ${MAX_PICTURES_PER_ISSUE} of each issue`,
    );
  const folder = pictureFolder(project.state);
  removeOldPictures(folder);
  const paths = new Map<number, readonly string[]>();
  for await (const download of downloadPictures(wanted, context)) {
    const { id, number } = download;
    if (download.error !== undefined) {
      warn(`agents cannot see the picture ${id} of #${number}: ${download.error}`);
      continue;
    }
    const name = pictureName(download);
    prepareStateFolder(project.state);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, name), download.bytes, { mode: 0o600 });
    paths.set(number, [...(paths.get(number) ?? []), pictureCopyPath(name)]);
  }
  return paths;
}

function removeOldPictures(folder: string): void {
  for (const path of entriesIn(folder).map(({ name }) => join(folder, name))) {
    const savedAt = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Number.NaN;
    if (Date.now() - savedAt > KEPT_MS) rmSync(path, { force: true });
  }
}
