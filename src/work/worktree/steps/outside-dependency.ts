/** Recognizes a command that fails because it needs a path beside the user's repository, which worktrees lack. */
import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { excludingOmitted } from '../../git/omitted-paths.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { isStrict } from '../isolation/confinement.ts';
import type { Step } from './step.ts';

interface FailedStep extends Pick<Step, 'command' | 'confinement' | 'directory'> {
  readonly output: string;
}

/** Matches a path that starts with `../`, without a full stop after it. */
const UPWARD_PATH = /\.\.\/[\p{L}\p{N}_@+./-]*[\p{L}\p{N}_+]/gu;
/** Matches the start of a path that leaves its directory, up to the first name. */
const OUTSIDE_ENTRY = /^(?:\.\.\/)+(?!\.\.$)[^/]+/;

/**
 * The dependency outside the repository that a failure names, and the remedy; undefined if it names none. The text is the
 * same in all checkouts of a run, because their failures are compared.
 */
export async function explainOutsideDependency(worktree: Worktree, failed: FailedStep): Promise<string | undefined> {
  const { path: top, place } = worktree;
  const { command, confinement, directory = '' } = failed;
  const output = withoutSequences(failed.output);
  // Tools print such a path as it was written, or resolved.
  const resolved = output.replaceAll(`${dirname(top)}/`, `${relative(join(top, directory), dirname(top))}/`);
  const named = upwardPaths(`${command}\n${resolved}`, directory);
  const findMissing = (paths: readonly string[]): string | undefined =>
    paths.flatMap((path) => OUTSIDE_ENTRY.exec(path) ?? []).find((one) => isMissingEntry(worktree, one));
  const entry =
    findMissing(named.filter((path) => existsSync(resolve(place.repository, path)))) ??
    findMissing((await referencedPaths(worktree, output).catch(ifSwarmError)) ?? []);
  if (entry === undefined) return undefined;
  const cause = `${entry} is outside the repository, so worktrees lack it`;
  // A strict `setup` cannot write beside its checkout.
  if (isStrict(confinement)) return `${cause} (move it into the repository)`;
  const link = relative(join(top, directory), join(top, entry));
  // The checkouts of a run share the link. Without -f, the command also does no harm in the user's checkout.
  const script = `ln -s ${shellWord(resolve(place.repository, entry))} ${dirname(link)} || test -e ${shellWord(link)}`;
  return `${cause} (start setup with "${script}"; for a run that has started, edit its task file and resume it)`;
}

/** The paths with `../` in a text, from the top of the checkout. They are written relative to `directory`. */
function upwardPaths(text: string, directory: string): readonly string[] {
  return (text.match(UPWARD_PATH) ?? []).map((path) => join(directory, path));
}

/** Whether `entry` exists beside the repository, and not beside the worktree. A link must not lead to the user's checkout. */
function isMissingEntry({ path, place: { repository } }: Worktree, entry: string): boolean {
  const target = resolve(repository, entry);
  return existsSync(target) && !existsSync(resolve(path, entry)) && !isWithin(target, repository);
}

/**
 * The paths with `../` in tracked files whose name, or key in JSON, is a word of the output. Some tools print only the
 * name of a missing package, or a path that is relative to some file.
 */
async function referencedPaths(worktree: Worktree, output: string): Promise<readonly string[]> {
  const pathspecs = [':!*.md', ...(await excludingOmitted(worktree.place.repository))];
  const search = ['grep', '-I', '-z', '--no-color', '--no-line-number', '--no-column', '-F', '../', '--', ...pathspecs];
  const { stdout } = await gitIn(worktree, search, { exitCodes: [1] });
  const words = new Set([...output.split(/[^\w@./-]+/), ...output.split(/[^\w.-]+/)]);
  return [...stdout.matchAll(/^([^\0\n]+)\0(.*)/gm)].flatMap(([, file = '', line = '']) => {
    const key = /^\s*"([^"]+)":/.exec(line)?.[1];
    return upwardPaths(line, dirname(file)).filter((path) =>
      [key, basename(path), basename(OUTSIDE_ENTRY.exec(path)?.[0] ?? '')].some((name) => name && words.has(name)),
    );
  });
}
