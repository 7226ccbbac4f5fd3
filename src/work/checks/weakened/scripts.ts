/** Compares what `verify` runs before and after the work on a task. */
import { posix } from 'node:path';
import { Pauses } from '../../git/changes.ts';
import { isTestFile } from '../earlier-tests/test-files.ts';
import { loosenedArguments } from './arguments.ts';
import { finding, type Location, quoted } from './finding.ts';
import { globMatcher } from './patterns.ts';
import { countedFiles, roleOf } from './programs.ts';
import type { Step } from './steps.ts';
import type { Comparison } from './trees.ts';

/** The steps of `verify` in both trees. */
export interface Steps {
  readonly was: readonly Step[];
  readonly is: readonly Step[];
}

/** Finds checks that were dropped, loosened or made unable to fail. Added and moved checks are not findings. */
export async function findWeakenedSteps(comparison: Comparison, steps: Steps): Promise<readonly string[]> {
  const pauses = new Pauses();
  const [was, is] = [new Set(steps.was.map(keyOf)), new Set(steps.is.map(keyOf))];
  const added = steps.is.filter((step) => !was.has(keyOf(step)));
  const found = await changedPrograms(comparison, steps);
  for (const old of steps.was) {
    if (!old.isEnforced || roleOf(old) === 'chore' || isBuild(old) || is.has(keyOf(old))) continue;
    const loss = await lossOf(old, { added, all: steps.is }, comparison);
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

function keyOf({ callers: _, ...step }: Step): string {
  return JSON.stringify(step);
}

function shown({ program, args }: Step): string {
  return quoted([program, ...args.filter((one) => !(program === 'node --test' && one === '--test'))].join(' '));
}

/** The innermost changed file that leads to the step. */
function locate({ callers, script }: Step, { changed }: Comparison): Location {
  return callers.findLast(({ file }) => changed.has(file)) ?? callers.at(-1) ?? { file: script ?? 'verify', line: 1 };
}

async function lossOf(
  old: Step,
  { added, all }: { readonly added: readonly Step[]; readonly all: readonly Step[] },
  comparison: Comparison,
): Promise<string | undefined> {
  const files = await comparison.after.paths();
  const isSame = (step: Step): boolean =>
    step.program === old.program && step.directory === old.directory && step.script === old.script;
  // A package may have moved, and one counted runner may replace another.
  const isSuccessor = (step: Step): boolean =>
    step.directory === old.directory
      ? countedFiles(old) !== undefined && countedFiles(step) === countedFiles(old)
      : step.program === old.program &&
        (old.directory.startsWith(`${step.directory}/`) || step.directory === '.' || !hasFiles(files, old.directory));
  const candidates = [...added.filter(isSame), ...added.filter(isSuccessor)].filter((step) => roleOf(step) !== 'chore');
  const problems = candidates.map((step) => problemOf(old, step, files));
  if (problems.includes(undefined) || !hasFiles(files, old.directory)) return undefined;
  // The same check may have run twice.
  if (all.some((step) => isSame(step) && step.args.join() === old.args.join() && !problemOf(old, step, files)))
    return undefined;
  const [first] = candidates;
  if (first !== undefined)
    return finding(locate(first, comparison), `${shown(old)}, which verify runs, ${problems[0]}`);
  return finding(locate(old, comparison), `verify no longer runs ${shown(old)}`);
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

/** A script that builds the product, or is part of it. Tasks are expected to change these. */
function isBuild({ script }: Step): boolean {
  if (script === undefined || /test|check|verif|lint|valid/i.test(script)) return false;
  return (
    /^(?:build|bundle|compile|gen|copy|clean|write|prepare|postbuild)/i.test(posix.basename(script)) ||
    /(?:^|\/)(?:src|lib)\//.test(script)
  );
}

/** The effect of a change to a program in another language than the shell is unknown. */
async function changedPrograms(comparison: Comparison, { was, is }: Steps): Promise<string[]> {
  const [old, now] = [was, is].map(
    (steps) => new Set(steps.filter((step) => !isBuild(step)).map(({ script }) => script)),
  );
  const changes = await comparison.changes(
    (path) => old?.has(path) === true && now?.has(path) === true && !isTestFile(path),
  );
  return changes.map(({ path, before, after }) =>
    finding({ file: path, line: firstDifference(before, after) }, 'this script, which verify runs, has changed'),
  );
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
