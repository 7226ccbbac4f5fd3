import { posix } from 'node:path';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { isOmitted, type OmittedPaths } from '../../git/omitted-paths.ts';
import { finding, lineOfWords } from './finding.ts';
import { findWeakenedTestMains } from './go-main.ts';
import { findExcludedGoTests } from './go-tests.ts';
import { findStepMoves } from './moved-steps.ts';
import { findOutputHiding } from './output-settings.ts';
import { countedFiles, invocationOf, roleOf } from './programs.ts';
import { findOutcomeHooks, findRunnerSettings } from './runner-settings.ts';
import { findWeakenedSteps } from './scripts.ts';
import { findLoosenedSettings } from './settings.ts';
import { type Step, type Steps, stepsOf } from './steps.ts';
import { findSuppressions, maySuppress } from './suppressions.ts';
import { mayHaveTests } from './test-cases.ts';
import { findWeakenedTests } from './tests.ts';
import type { Comparison, Tree } from './trees.ts';

export interface Weakening {
  /** What was weakened. `testChanges: allow` waives findings about tests, and `checkChanges: allow` the others. */
  readonly about: 'tests' | 'checks' | 'guards';
  /** One line: `FILE:LINE: MESSAGE.` */
  readonly text: string;
}

export type Verification = Pick<WorktreeSpec, 'verify' | 'directory' | 'testReport'>;

/** The most findings that are listed about one subject. The rest are counted. */
const MAX_FINDINGS = 20;

/**
 * Finds the differences between two trees that weaken how the second tree is verified. A change in `omitted` paths
 * makes further tests run on the second tree, so test counts then cannot show a loss.
 */
export async function compareChecks(
  comparison: Comparison,
  verification: Verification,
  omitted: OmittedPaths = new Set(),
): Promise<readonly Weakening[]> {
  if (comparison.changed.size === 0) return [];
  const { verify = '', directory = '.', testReport } = verification;
  const [was, is] = [
    await stepsOf(comparison.before, verify, directory),
    await stepsOf(comparison.after, verify, directory),
  ];
  const reporting = was.filter(reportsTests);
  const hasReport = verify !== '' && testReport !== undefined;
  const hidingIn = async (tree: Tree, reached: readonly Step[]) =>
    hasReport || reporting.length === 0 ? undefined : findOutputHiding(tree, { directory, steps: reached, verify });
  const wasHidden = (await hidingIn(comparison.before, was)) !== undefined;
  const newHiding = wasHidden ? undefined : await hidingIn(comparison.after, is);
  const counted = wasHidden || newHiding !== undefined ? [] : reporting;
  const isWidened = [...comparison.changed.keys()].some((path) => isOmitted(omitted, path));
  const isCounted = (path: string): boolean =>
    !isWidened && (hasReport || counted.some((step) => countedFiles(step)?.test(path)));
  const steps: Steps = {
    was: await withMentioned(comparison.before, was),
    is: await withMentioned(comparison.after, is),
  };
  const moves = await findStepMoves(comparison, steps);
  const sources = await comparison.changes((path) => mayHaveTests(path) || maySuppress(path));
  const checks = [
    ...(newHiding === undefined
      ? []
      : [finding(newHiding, 'the output of tests can now be hidden, so they are not counted')]),
    ...(await findWeakenedSteps(comparison, steps, moves)),
    ...(await findLoosenedSettings(comparison, steps, moves)),
    ...(await findRunnerSettings(comparison, {
      steps,
      moves,
      isUncounted: (runner) => !hasReport && !counted.some(runs(runner)) && mayRun(steps.was, runner),
    })),
    ...(mayRun(steps.was, 'pytest') ? await findOutcomeHooks(comparison) : []),
    ...(await findSuppressions(sources)),
    ...(await findProjectFileChange(comparison)),
  ];
  const tests = [
    ...(await findWeakenedTests(sources, isCounted)),
    ...(await findExcludedGoTests(sources, isCounted)),
    ...(await findWeakenedTestMains(comparison, isCounted)),
  ];
  return [...limitFindings('tests', tests), ...limitFindings('checks', checks)];
}

/**
 * Finds a change to the project file. The user must allow an edited file again, but would not notice one that is
 * deleted or has become a task file.
 */
async function findProjectFileChange({ before, changed }: Comparison): Promise<readonly string[]> {
  const text = changed.has(PROJECT_FILE_NAME) ? await before.read(PROJECT_FILE_NAME) : undefined;
  if (text === undefined || /^tasks:/m.test(text)) return [];
  return [finding({ file: PROJECT_FILE_NAME, line: 1 }, 'the settings of later runs are changed or removed')];
}

/**
 * Whether the files of `tree` give a reason for hidden test output. Only in that case does `compareChecks` check every
 * test by its source, without relying on test counts.
 */
export async function expectsHiddenOutput(
  tree: Tree,
  { directory = '.', verify = '' }: Verification,
): Promise<boolean> {
  const steps = await stepsOf(tree, verify, directory);
  if (steps.some(reportsTests)) return (await findOutputHiding(tree, { directory, steps, verify })) !== undefined;
  return [...(await tree.paths())].some((path) => /(?:^|\/)(?:turbo|nx)\.jsonc?$/.test(path));
}

function reportsTests(step: Step): boolean {
  return countedFiles(step) !== undefined && !step.isRedirected;
}

function runs(runner: string): (step: Step) => boolean {
  return ({ program }) => program.replace(/ .*|(?<=mvn|gradle)w$/, '') === runner;
}

/** Whether `steps` may start `runner`. If no step is a known test runner, an unknown program may start any runner. */
function mayRun(steps: readonly Step[], runner: string): boolean {
  const roles = new Set(steps.map(roleOf));
  return steps.some(runs(runner)) || (roles.has('unknown') && !roles.has('runner'));
}

/** Task runners that are not followed, and the files that have their commands. */
const TASK_FILES: ReadonlyMap<string, readonly string[]> = new Map([
  ['tox', ['tox.ini', 'tox.toml']],
  ['nox', ['noxfile.py']],
  ['pre-commit', ['.pre-commit-config.yaml']],
  ['task', ['Taskfile.yml', 'Taskfile.yaml']],
]);

const MENTIONS =
  /\b(?:tsc|eslint|biome|ruff|flake8|pylint|mypy|pyright|golangci-lint|pytest|jest|vitest|mocha|cargo \w+)\b/g;

/** Adds a step for each tool that is named in a script that cannot be followed. */
async function withMentioned(tree: Tree, steps: readonly Step[]): Promise<readonly Step[]> {
  const all = [...steps];
  for (const step of steps) {
    const files = TASK_FILES.get(step.program)?.map((name) => posix.join(step.directory, name)) ?? [];
    for (const file of step.script === undefined ? files : [step.script]) {
      const text = (await tree.read(file)) ?? '';
      for (const name of new Set(text.match(MENTIONS))) {
        const callers = [...step.callers, { file, line: lineOfWords(text, [name]) }];
        // Any change of a script is a finding already.
        const isEnforced = step.isEnforced && step.script === undefined;
        all.push({ ...step, ...invocationOf(name.split(' ')), callers, isEnforced });
      }
    }
  }
  return all;
}

/** The first `MAX_FINDINGS` distinct findings. The last one counts the rest. */
export function limitFindings(about: Weakening['about'], texts: readonly string[]): readonly Weakening[] {
  const distinct = [...new Set(texts)];
  const rest = distinct.length - MAX_FINDINGS;
  const last = (text: string, at: number) =>
    rest > 0 && at === MAX_FINDINGS - 1 ? `${text} (${rest} more not shown)` : text;
  return distinct.slice(0, MAX_FINDINGS).map((text, at) => ({ about, text: last(text, at) }));
}
