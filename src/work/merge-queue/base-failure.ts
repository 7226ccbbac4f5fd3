/** Explains to the user why `setup` or `verify` fails on a commit without any new work. */

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ifSwarmError } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { gitFolderOf, runGit } from '#base/shell/git.ts';
import { plain } from '#base/shell/plain-text.ts';
import { listText, shortened } from '#base/values/text.ts';
import type { Failure, FailureSignature } from '#domain/queue/merge-policy.ts';
import { withPositions } from '../checks/failure-signature.ts';
import { shapeOf } from '../checks/test-names.ts';
import { clientFiles } from '../clients/catalog.ts';
import type { Worktree } from '../git/place.ts';
import { isDependencyPath, MARKERS } from '../worktree/files/dependency-folders.ts';
import { isSecretPath } from '../worktree/files/secret-files.ts';
import type { CheckOutcome } from './port.ts';
import { type Environments, withVariableAdvice } from './withheld-variables.ts';

/** The most tests, lines or files of one list, and the length of one name in it. */
const MAX_LISTED = 3;
const MAX_NAME_CHARS = 60;
/** The least room in which the start of the failures still says something. */
const MIN_FAILURES_CHARS = 30;

/** Our own files, and those of editors, hooks, caches and test runs. No check needs them. */
const IRRELEVANT =
  /(?:^|\/)(?:\.(?:raft-manager|worktreeinclude|idea|vscode|vs|husky|direnv|cache|nyc_output|coverage)|coverage|htmlcov|logs?|te?mp|Thumbs\.db)(?:\/|$)|(?:\.(?:log|sw[op]|bak|orig|iml|tsbuildinfo|egg-info\/)|~)$/;

/**
 * The failure of a base, with a `reason` that is one printable line of the log, and that every surface can show as it is:
 *
 *     "npm test" failed: exit code 1; failing tests: store; a clean checkout lacks your ignored .env: if needed, list it in
 *     .worktreeinclude or create it in setup
 *
 * Without names of tests it has `output: LINE | LINE`, and it may end with the advice of `withVariableAdvice`. It is the same
 * whenever the base fails in the same way, so the user is told once. `.worktreeinclude` need not be committed. `output` is
 * unchanged, and `whole.reason` keeps the bare reason for comparisons.
 */
export async function explainBaseFailure(
  clean: Worktree,
  { failure, tests }: { readonly failure: Failure } & Pick<CheckOutcome, 'tests'>,
  environments: Environments,
): Promise<Failure> {
  const { reason, whole } = failure;
  // These reasons name the cause already.
  if (whole === undefined || failure.hasHeldPort) return failure;
  // The list is only a hint, so a checkout that cannot be read must not replace the verdict.
  const files = filesClause((await findLackingFiles(clean, failure.output).catch(ifSwarmError)) ?? []);
  const room = MAX_LINE_CHARS - withVariableAdvice(failure, environments).reason.length;
  const remedy = files.length <= room ? files : '';
  const failures = failuresClause(tests?.names?.failed ?? [], whole.signature, failure.output);
  const shown = room - remedy.length < MIN_FAILURES_CHARS ? '' : shortened(failures, room - remedy.length);
  return withVariableAdvice({ ...failure, reason: reason + shown + remedy, whole: { ...whole, reason } }, environments);
}

function failuresClause(failed: readonly string[], { kind, lines }: FailureSignature, output: string): string {
  if (failed.length > 0) return `; failing tests: ${namesText([...new Set(failed.map(shapeOf))].sort())}`;
  const all = withPositions(lines.keys(), output)
    .map(plain)
    .filter((line) => /\p{L}/u.test(line));
  const own = all.filter((line) => !/^(?:npm|make\S*:) /.test(line));
  // If only npm has spoken, it has failed itself, and has begun with the cause.
  const last = own.length > 0 ? own.slice(-MAX_LISTED) : all.filter((line) => !/^npm (?:warn|notice)/i.test(line));
  const shown = (kind === 'failure' ? all : last).slice(0, MAX_LISTED);
  return shown.length === 0 ? '' : `; output: ${shown.join(' | ')}`;
}

function filesClause(paths: readonly string[]): string {
  if (paths.length === 0) return '';
  const them = paths.length === 1 ? 'it' : 'them';
  return `; a clean checkout lacks your ignored ${namesText(paths)}: if needed, list ${them} in .worktreeinclude or create ${them} in setup`;
}

function namesText(names: readonly string[]): string {
  const printable = names.map((name) => shortened(plain(name), MAX_NAME_CHARS));
  return listText(printable, MAX_LISTED);
}

/**
 * The ignored paths of the user's checkout that `clean` lacks after its commands have run. A directory ends with `/`. Those
 * that `output` mentions and files such as `.env` come first, and directories last.
 */
async function findLackingFiles({ path: clean, place }: Worktree, output: string): Promise<readonly string[]> {
  const cwd = place.repository;
  if (gitFolderOf(cwd) === undefined) return [];
  const { stdout } = await runGit(['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'], {
    cwd,
  });
  const ofClients = new Set([...clientFiles('directory'), ...clientFiles('localInstructions')]);
  const isRelevant = (path: string): boolean =>
    !IRRELEVANT.test(path) &&
    !isDependencyPath(path) &&
    !path.split('/').some((name) => ofClients.has(name)) &&
    !(path.endsWith('/') && MARKERS.some((marker) => existsSync(join(cwd, path, marker))));
  // A directory that is not ignored itself is listed before its content, if all of that is ignored.
  const paths = stdout
    .split('\0')
    .filter((path, at, all) => path !== '' && !(path.endsWith('/') && all[at + 1]?.startsWith(path)))
    .filter((path) => isRelevant(path) && !existsSync(join(clean, path)));
  const rank = (path: string): number =>
    (output.includes(basename(path)) ? 0 : 2) + (isSecretPath(path) ? 0 : 2) + (path.endsWith('/') ? 1 : 0);
  return paths
    .map((path) => ({ path, rank: rank(path) }))
    .sort((left, right) => left.rank - right.rank)
    .map(({ path }) => path);
}
