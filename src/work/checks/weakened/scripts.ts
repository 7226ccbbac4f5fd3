/** Compares what `verify` runs before and after the work on a task. */
import { posix } from 'node:path';
import { Pauses } from '../../git/changes.ts';
import { isTestFile } from '../../worktree/files/test-files.ts';
import { loosenedArguments } from './arguments.ts';
import { finding, type Location, quoted } from './finding.ts';
import type { StepMove, StepMoves } from './moved-steps.ts';
import { globMatcher } from './patterns.ts';
import { countedFiles, roleOf } from './programs.ts';
import { keyOf, type Step, type Steps } from './steps.ts';
import type { Comparison } from './trees.ts';

/** Finds checks that were dropped, loosened or made unable to fail. Added and moved checks are not findings. */
export async function findWeakenedSteps(
  comparison: Comparison,
  steps: Steps,
  moves: StepMoves,
): Promise<readonly string[]> {
  const pauses = new Pauses();
  const [was, is] = [new Set(steps.was.map(keyOf)), new Set(steps.is.map(keyOf))];
  const added = steps.is.filter((step) => !was.has(keyOf(step)));
  const found = await changedPrograms(comparison, steps, moves);
  for (const old of steps.was) {
    if (!old.isEnforced || roleOf(old) === 'chore' || isBuild(old) || is.has(keyOf(old))) continue;
    const loss = await lossOf(old, { added, all: steps.is, move: moves.get(old) }, comparison);
    if (loss !== undefined) found.push(loss);
    await pauses.take();
  }
  for (const step of added) {
    const path = await editedBy(step, comparison);
    if (path !== undefined)
      found.push(finding(locate(step, comparison), `verify now changes ${path} with ${shown(step)}`));
  }
  return found;
}

function shown({ program, args }: Step): string {
  return quoted([program, ...args.filter((one) => !(program === 'node --test' && one === '--test'))].join(' '));
}

/** The location of a finding about a step: in the innermost changed file that leads to the step, if there is one. */
function locate({ callers, script }: Step, { changed }: Comparison): Location {
  return callers.findLast(({ file }) => changed.has(file)) ?? callers.at(-1) ?? { file: script ?? 'verify', line: 1 };
}

/** The steps that may have replaced an earlier one. */
interface Replacements {
  readonly added: readonly Step[];
  readonly all: readonly Step[];
  readonly move: StepMove | undefined;
}

async function lossOf(
  old: Step,
  { added, all, move }: Replacements,
  comparison: Comparison,
): Promise<string | undefined> {
  const files = await comparison.after.paths();
  const lossInMove = move && lossInMoveOf(old, move, comparison);
  if (move === undefined ? !hasFiles(files, old.directory) : lossInMove === undefined) return undefined;
  const isSame = (step: Step): boolean =>
    step.program === old.program && step.directory === old.directory && step.script === old.script;
  // A step may run further up instead, and one counted runner may replace another.
  const isSuccessor = (step: Step): boolean =>
    step.directory === old.directory
      ? countedFiles(old) !== undefined && countedFiles(step) === countedFiles(old)
      : step.program === old.program && (old.directory.startsWith(`${step.directory}/`) || step.directory === '.');
  const candidates = [...added.filter(isSame), ...added.filter(isSuccessor)].filter((step) => roleOf(step) !== 'chore');
  const problems = candidates.map((step) => problemOf(old, step, files));
  if (problems.includes(undefined)) return undefined;
  // The same check may have run twice.
  if (all.some((step) => isSame(step) && step.args.join() === old.args.join() && !problemOf(old, step, files)))
    return undefined;
  if (lossInMove !== undefined) return lossInMove;
  const [first] = candidates;
  return describeLoss(old, { at: first, problem: problems[0] }, comparison);
}

/** The finding for the first file of a moved step that no step checks as strictly as before. */
function lossInMoveOf(old: Step, { files }: StepMove, comparison: Comparison): string | undefined {
  // `findStepMoves` has already compared the operands of these steps, so no files are passed.
  const problems = new Map(
    [...new Set([...files.values()].flat())].map((step) => [step, problemOf(old, step, new Set())]),
  );
  const [path, steps = []] = [...files].find(([, all]) => all.every((step) => problems.get(step) !== undefined)) ?? [];
  if (path === undefined) return undefined;
  const [weaker] = steps;
  if (weaker !== undefined) return describeLoss(old, { at: weaker, problem: problems.get(weaker) }, comparison);
  return describeLoss(old, { at: [...problems.keys()][0], problem: `no longer checks ${path}` }, comparison);
}

/** The finding for a step that was dropped or weakened. `at` is the step that has replaced `old`, if there is one. */
function describeLoss(
  old: Step,
  { at, problem }: { readonly at: Step | undefined; readonly problem: string | undefined },
  comparison: Comparison,
): string {
  const message =
    at === undefined ? `verify no longer runs ${shown(old)}` : `${shown(old)}, which verify runs, ${problem}`;
  return finding(locate(at ?? old, comparison), message);
}

function hasFiles(files: ReadonlySet<string>, directory: string): boolean {
  return directory === '.' || [...files].some((path) => path.startsWith(`${directory}/`));
}

function problemOf(old: Step, now: Step, files: ReadonlySet<string>): string | undefined {
  if (!now.isEnforced) return 'can now fail without failing verify';
  const condition = now.conditions.find((one) => !old.conditions.includes(one));
  if (condition !== undefined) return `now depends on the condition ${quoted(condition)}`;
  if (countedFiles(old) !== undefined && now.isRedirected && !old.isRedirected) return 'no longer reports its tests';
  return loosenedArguments(old, now, files);
}

/** Whether the step runs a script that builds the product, or is part of it. Tasks are expected to change such scripts. */
function isBuild({ script }: Step): boolean {
  if (script === undefined || /test|check|verif|lint|valid/i.test(script)) return false;
  return (
    /^(?:build|bundle|compile|gen|copy|clean|write|prepare|postbuild)/i.test(posix.basename(script)) ||
    /(?:^|\/)(?:src|lib)\//.test(script)
  );
}

/**
 * Finds changes to the scripts that `verify` runs, other than shell scripts. Any change is a finding, because its
 * effect is unknown.
 */
async function changedPrograms(comparison: Comparison, { was, is }: Steps, moves: StepMoves): Promise<string[]> {
  // The earlier path says what a script is, so that no move turns a check into a build or a test.
  const checks = was.flatMap((step) => (isBuild(step) ? [] : (step.script ?? []))).filter((path) => !isTestFile(path));
  const [old, now] = [new Set(checks), new Set(is.map(({ script }) => script))];
  const renames = moves.size === 0 ? undefined : await comparison.renames();
  const origins = new Map([...old].map((path) => [renames?.get(path) ?? path, path]));
  const changes = await comparison.changes((path) => origins.has(path) && now.has(path));
  const found: string[] = [];
  for (const { path, after } of changes) {
    const before = await comparison.before.read(origins.get(path) ?? path);
    if (before === after && !old.has(path)) continue;
    found.push(
      finding({ file: path, line: firstDifference(before, after) }, 'this script, which verify runs, has changed'),
    );
  }
  return found;
}

/** The first line in which two texts differ. */
export function firstDifference(before = '', after = ''): number {
  const [old, now] = [before.split('\n'), after.split('\n')];
  return now.findIndex((line, at) => line !== old[at]) + 1 || now.length;
}

/** A tracked file that the step deletes or overwrites, so that other files are checked than those that are merged. */
async function editedBy({ program, args, directory }: Step, { after }: Comparison): Promise<string | undefined> {
  const operands = args.filter((one) => !one.startsWith('-') && !one.includes('$'));
  const isEditor =
    /^(?:rm|rimraf|mv|git (?:checkout|restore|rm))$/.test(program) ||
    (program === 'sed' && args.some((one) => one.startsWith('-i')));
  const targets = isEditor
    ? operands
    : operands.slice(-1).filter((one) => program === 'cp' && posix.extname(one) !== '');
  if (targets.length === 0) return undefined;
  const matchers = targets.map((one) => globMatcher(posix.join(directory, one), 'top'));
  return [...(await after.paths())].find((path) => matchers.some((matches) => matches(path)));
}
