/** Tells the user what to ignore if a formatter of the project would check the plan. */

import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { ifSwarmError, isSystemError, orElse } from '#base/errors/errors.ts';
import { isWithin, realPathOf } from '#base/shell/files.ts';
import { git } from '#base/shell/git.ts';
import { plain } from '#base/shell/plain-text.ts';
import { foldersAround, PLAN_FILE_NAME, workingTreesAround } from '#base/state/state-layout.ts';
import { readIfThere, writeNew } from '#swarm/data-dir/files.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { type Formatter, findFormatters } from '../config/detect/formatters.ts';
import type { RunContext } from '../record/context.ts';

/** An empty file in the state directory, which records that the advice was given. */
const ADVISED = 'ignore-advised';

type Context = Pick<RunContext, 'cwd' | 'project' | 'warn'>;

/** Warns about the saved plan `file`, once for each project. A file that cannot be read or written only prevents the advice. */
export function adviseIgnoring(file: string, context: Context): void {
  const marker = join(context.project.state, ADVISED);
  if (existsSync(marker)) return;
  const advise = (): void => {
    const advice = listAdvice(realPathOf(file), context.cwd);
    if (advice.length === 0) return;
    prepareStateFolder(context.project.state);
    if (writeNew(marker, '')) for (const text of advice) context.warn(plain(text));
  };
  orElse(advise, (error) => (isSystemError(error) ? undefined : ifSwarmError(error)));
}

/** One sentence for each formatter that runs in a directory around the plan or the user, and reads the plan. */
function listAdvice(plan: string, cwd: string): readonly string[] {
  const here = realPathOf(cwd);
  const top = workingTreesAround(here)[0]?.top ?? here;
  const directories = new Set([here, dirname(plan)].flatMap(foldersAround).filter((one) => isWithin(top, one)));
  return [...directories].flatMap((directory) =>
    findFormatters(readdirSync(directory), (name) => readIfThere(join(directory, name))).flatMap((formatter) => {
      const line = findMissingLine(formatter, { directory, plan });
      if (line === undefined) return [];
      const { ignoreFiles, missingSetting, name } = formatter;
      const remedy = `add the line "${line}" to ${relative(here, resolve(directory, ignoreFiles[0]))}`;
      const setting = missingSetting === undefined ? '' : `, and set ${missingSetting}`;
      return `${name} may reject the files that raft-manager writes; to ignore them, ${remedy}${setting}`;
    }),
  );
}

/** The line that the first ignore file of a formatter in `directory` lacks, if any. */
function findMissingLine(
  formatter: Formatter,
  { directory, plan }: Record<'directory' | 'plan', string>,
): string | undefined {
  const base = dirname(resolve(directory, formatter.ignoreFiles[0]));
  const isRead = isWithin(directory, plan) && isWithin(base, plan) && !isIgnored(plan, directory, formatter);
  const pattern = isRead ? findPattern(plan) : undefined;
  return pattern && escaped(join('/', relative(base, dirname(plan)), '/')) + pattern;
}

/** Whether a formatter in `directory` skips the file at `path`. Its patterns have git's syntax, but not git's sources. */
function isIgnored(path: string, directory: string, { ignoreFiles, missingSetting, readsNested }: Formatter): boolean {
  // Git takes the patterns of `--exclude-from` as relative to the top of the working tree.
  const matches = (cwd: string, source: string): boolean =>
    git(['--work-tree=.', 'ls-files', '-coi', source, '--', `:(literal)${relative(cwd, path)}`], { cwd }) !== '';
  if (missingSetting !== undefined) return false;
  if (readsNested && matches(directory, '--exclude-per-directory=.gitignore')) return true;
  return ignoreFiles
    .map((name) => resolve(directory, name))
    .filter((file) => existsSync(file) && isWithin(dirname(file), path))
    .some((file) => matches(dirname(file), `--exclude-from=${file}`));
}

/** The widest pattern for the name of a plan and those of later ones that hides no tracked file. Undefined if the plan is tracked. */
function findPattern(plan: string): string | undefined {
  const name = basename(plan);
  const wider = PLAN_FILE_NAME.test(name) ? ['plan*.yaml', ...(name === 'plan.yaml' ? [] : ['plan-[0-9]*.yaml'])] : [];
  return [...wider, escaped(name)].find(
    (one) => git(['ls-files', '--', `:(glob)${one}`], { cwd: dirname(plan) }) === '',
  );
}

/** A path as a pattern of gitignore(5). A control character cannot be printed, so it becomes a wildcard. */
function escaped(path: string): string {
  return path.replaceAll(/[*?[\]\\]| $/g, '\\$&').replaceAll(/\p{Cc}/gu, '?');
}
