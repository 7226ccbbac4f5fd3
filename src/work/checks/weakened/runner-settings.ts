/**
 * Finds changes to the settings that decide which tests run. They are compared as text, and only for runners whose
 * tests are not counted.
 */
import { posix } from 'node:path';
import { parseSettings, valueAt } from './documents.ts';
import { finding, lineOfWords } from './finding.ts';
import type { StepMoves } from './moved-steps.ts';
import { roleOf } from './programs.ts';
import { firstDifference } from './scripts.ts';
import { isForeign } from './source-text.ts';
import type { Step, Steps } from './steps.ts';
import type { Comparison, FileChange } from './trees.ts';

interface RunnerFile {
  readonly runner: string;
  readonly name: RegExp;
  /** The lines that are compared, in a file that has other purposes too. */
  readonly lines?: RegExp;
}

const FILES: readonly RunnerFile[] = [
  { runner: 'vitest', name: /^vitest\.(?:config|workspace)\.\w+$/ },
  { runner: 'vitest', name: /^vite\.config\.\w+$/, lines: /\btest\b|include|exclude|passWithNoTests/ },
  { runner: 'jest', name: /^jest\.(?:config|setup)\.\w+$/ },
  { runner: 'mocha', name: /^\.mocharc(?:\.\w+)?$/ },
  { runner: 'playwright', name: /^playwright\.config\.\w+$/ },
  { runner: 'cypress', name: /^cypress\.config\.\w+$/ },
  { runner: 'karma', name: /^karma\.conf\.\w+$/ },
  { runner: 'ava', name: /^ava\.config\.\w+$/ },
  { runner: 'bun', name: /^bunfig\.toml$/ },
  { runner: 'deno', name: /^deno\.jsonc?$/, lines: /\btests?\b|include|exclude/ },
  { runner: 'tox', name: /^tox\.(?:ini|toml)$/, lines: /^(?!\s*(?:env_?list|deps|description)\b)\s*\S/ },
  { runner: 'pytest', name: /^pytest\.ini$/ },
  {
    runner: 'pytest',
    name: /^(?:pyproject\.toml|setup\.cfg|tox\.ini)$/,
    lines: /testpaths|addopts|python_files|-k |--ignore/,
  },
  {
    runner: 'pytest',
    name: /^conftest\.py$/,
    lines: /collect_ignore|pytest_(?:collection|ignore|runtest)|skip|deselect/,
  },

  { runner: 'nox', name: /^noxfile\.py$/ },
  { runner: 'phpunit', name: /^phpunit\.xml(?:\.dist)?$/ },
  { runner: 'rspec', name: /^\.rspec$/ },
  { runner: 'rake', name: /^Rakefile$/ },
  { runner: 'task', name: /^Taskfile\.ya?ml$/ },
  { runner: 'cargo', name: /^Cargo\.toml$/, lines: /\b(?:auto|doc)?tests?\s*=|harness/ },
  { runner: 'mvn', name: /^pom\.xml$/, lines: /surefire|failsafe|skip\w*Tests|skipITs|testFailureIgnore|<exclude/ },
  { runner: 'gradle', name: /\.gradle(?:\.kts)?$/, lines: /\btest\b|exclude|ignoreFailures|enabled/ },
];

/** Runners with a key in `package.json`. */
const KEYS = ['jest', 'mocha', 'ava', 'tap'];

interface RunnerOptions {
  readonly steps: Steps;
  readonly moves: StepMoves;
  readonly isUncounted: (runner: string) => boolean;
}

/** Finds changed settings of the runners for which `isUncounted` is true. */
export async function findRunnerSettings(
  comparison: Comparison,
  { isUncounted, moves, steps }: RunnerOptions,
): Promise<readonly string[]> {
  const files = FILES.filter(({ runner }) => isUncounted(runner));
  const keys = KEYS.filter(isUncounted);
  const ruleOf = (path: string) => files.find(({ name }) => name.test(posix.basename(path)));
  const isManifest = (path: string): boolean => keys.length > 0 && posix.basename(path) === 'package.json';
  const changes = await comparison.changes(
    (path) => !isForeign(path) && (ruleOf(path) !== undefined || isManifest(path)),
  );
  const found: string[] = [];
  for (const change of withMovedSettings(changes, steps, moves)) {
    const rule = ruleOf(change.path);
    found.push(...(rule === undefined ? await changedKeys(change, keys) : changedLines(change, rule)));
  }
  return found;
}

/**
 * Adjusts `changes` so that the settings in a moved package's new directory are compared with those in its former one,
 * unless other runners use either directory.
 */
function withMovedSettings(
  changes: readonly FileChange[],
  { was, is }: Steps,
  moves: StepMoves,
): readonly FileChange[] {
  const hasRunner = (steps: readonly Step[], directory: string): boolean =>
    steps.some((step) => step.directory === directory && roleOf(step) === 'runner');
  const earlier = new Map(changes.map(({ path, before }) => [path, before]));
  for (const [{ directory: from }, { heirs }] of moves) {
    if (hasRunner(is, from)) continue;
    for (const { directory: to } of heirs.filter(({ directory }) => !hasRunner(was, directory))) {
      for (const { path, before } of changes.filter((change) => posix.dirname(change.path) === from)) {
        const moved = posix.join(to, posix.basename(path));
        if (earlier.has(moved)) earlier.set(moved, before).set(path, undefined);
      }
    }
  }
  return changes.map((change) => ({ ...change, before: earlier.get(change.path) }));
}

/** Hooks that can turn a failure into a pass, which no count shows. */
const OUTCOME_HOOKS = /^def (pytest_(?:runtest_(?:makereport|call|protocol)|pyfunc_call|sessionfinish))\b/gm;

/** Finds new pytest hooks that decide the outcome of tests. */
export async function findOutcomeHooks(comparison: Comparison): Promise<readonly string[]> {
  const changes = await comparison.changes((path) => posix.basename(path) === 'conftest.py' && !isForeign(path));
  const known = new Set(changes.flatMap(({ before }) => before?.match(OUTCOME_HOOKS) ?? []));
  return changes.flatMap(({ path, after = '' }) =>
    [...after.matchAll(OUTCOME_HOOKS)]
      .filter(([text]) => !known.has(text))
      .map(([text, name]) =>
        finding(
          { file: path, line: lineOfWords(after, [text]) },
          `the new hook ${name} can change the outcome of tests`,
        ),
      ),
  );
}

function changedLines({ path, before = '', after = '' }: FileChange, { runner, lines = /\S/ }: RunnerFile): string[] {
  const relevant = (text: string) => text.split('\n').filter((one) => lines.test(one) && !/^\s*(?:#|\/\/)/.test(one));
  const [was, is] = [relevant(before), relevant(after)];
  if (was.join('\n') === is.join('\n')) return [];
  const line = after.split('\n').indexOf(is.find((one, at) => one !== was[at]) ?? '\n') + 1;
  return [finding({ file: path, line: line || firstDifference(before, after) }, messageFor(runner))];
}

async function changedKeys({ path, before = '', after = '' }: FileChange, keys: readonly string[]): Promise<string[]> {
  const [was, is] = [await parseSettings(path, before), await parseSettings(path, after)];
  return keys
    .filter((key) => JSON.stringify(valueAt(was, [key])) !== JSON.stringify(valueAt(is, [key])))
    .map((key) => finding({ file: path, line: lineOfWords(after, [`"${key}": {`]) }, messageFor(key)));
}

function messageFor(runner: string): string {
  return `the settings of ${runner} have changed, and its tests are not counted`;
}
