/** Reads the commands that a stopped run has printed, and chooses one as its user would. */

export interface Wish {
  /** The branch on which the work is to land. */
  readonly target: string;
  /** What to do about a task that has failed or is parked. */
  readonly decision: 'retry' | 'drop';
}

/** Prints further commands, and changes nothing. */
export const LISTING = 'raft-manager review';

/** A command ends with its line, or with the quotes around it. */
const COMMAND = /(?<![\w./-])raft-manager [^"\n;]*/g;

/**
 * The commands in `output` that lead to the wish, the most specific kind first. It leaves out those that give up: landing
 * on another branch, landing a part, and merging without `verify`.
 */
export function remediesIn(output: string, { decision, target }: Wish): readonly string[] {
  const lines = output.split('\n').filter((line) => !/runs cancel|git merge|git cherry-pick/.test(line));
  const printed = lines.flatMap((line) => line.match(COMMAND) ?? []).map((command) => command.trim());
  // The product cannot know the new name of a target that was renamed.
  const commands = [...new Set(printed.map((command) => command.replace('--into main', `--into ${target}`)))];
  const kinds = [
    new RegExp(`^raft-manager (review|task) ${decision} (\\S+/)?t\\d$`),
    new RegExp(`^${LISTING}$`),
    /^raft-manager (run --resume|runs resume \S+)$/,
    new RegExp(`^raft-manager land \\S+( --into ${target})?( --(no-)?with-base)?$`),
  ];
  return kinds.flatMap((kind) => commands.filter((command) => kind.test(command)));
}
