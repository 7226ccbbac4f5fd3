/** Compares a detected `verify` with the project's CI. The commands that it can gain come only from the table here. */

import { asData, listText, shortened } from '#base/values/text.ts';
import type { CiChecks } from './choice.ts';
import type { Language } from './coverage.ts';
import type { DetectedStep } from './ecosystem.ts';
import { CHECK_SCRIPTS, commandsOf, scriptsCalledBy } from './node-scripts.ts';
import { readPackage } from './node-workspace.ts';
import type { GitTree } from './tree.ts';
import { listCiSteps } from './workflows.ts';

/** The usual checks of each language: what a command of CI has, and ours. `PYTHON` is the interpreter of the tests. */
const TOOLS: Partial<Record<Language, readonly (readonly [RegExp, string])[]>> = {
  JavaScript: [
    [/^(?:npx|pnpm(?: exec)?|yarn) eslint \.(?: |$)/, 'node_modules/.bin/eslint .'],
    [/^(?:npx|pnpm(?: exec)?|yarn) prettier (?=.*(?:--check|-c)\b)/, 'node_modules/.bin/prettier --check .'],
    [/^(?:npx|pnpm(?: exec)?|yarn) (?:@biomejs\/)?biome (?:ci|check)\b/, 'node_modules/.bin/biome ci .'],
    [/^(?:npx|pnpm(?: exec)?|yarn) tsc\b/, 'node_modules/.bin/tsc --noEmit'],
  ],
  Python: [
    [/\bruff(?: check\b|-action$)/, 'PYTHON -m ruff check --no-fix .'],
    [/\bruff format\b/, 'PYTHON -m ruff format --check .'],
    [/\bblack(?: |$)/, 'PYTHON -m black --check .'],
    [/\bflake8\b/, 'PYTHON -m flake8 --extend-exclude .venv'],
    [/\bmypy$/, 'PYTHON -m mypy'],
    [/\bmypy .*\bsrc\/?$/, 'PYTHON -m mypy src'],
    [/\bmypy (?:.* )?\.$/, 'PYTHON -m mypy .'],
  ],
  Go: [
    [/\bgo vet\b/, 'go vet ./...'],
    [/\bgofmt\b/, '! gofmt -d . | grep .'],
    [/\bgolangci-lint\b/, 'golangci-lint run'],
  ],
  Rust: [
    [/\bcargo (?:\+\S+ )?fmt\b/, 'cargo fmt --all --check'],
    [/\bcargo (?:\+\S+ )?clippy\b.*(?:-D ?|--deny[ =])warnings/, 'cargo clippy --all-targets -- -D warnings'],
    [/\bcargo (?:\+\S+ )?clippy\b(?!.*warnings)/, 'cargo clippy'],
  ],
};

/** Matches the usual commands for what a detected `verify` does: to build and to test. */
const TESTS =
  /\b(?:pytest|unittest|manage\.py test|go (?:test|build)|cargo (?:\+\S+ )?(?:test|nextest|build|check)|mvnw?|gradlew? (?:\S+ )*test|bun test|deno (?:task )?test(?!:))\b|^make(?: (?:test|check))?$/;

/** The most commands that the line on CI names. */
const MAX_NAMED = 3;
const MAX_COMMAND_CHARS = 60;

/** A project with the first of its test commands. */
interface Project {
  readonly language: Language | undefined;
  readonly test: DetectedStep;
}

/** A check for `verify`, and the commands of CI that it replaces. It has no `step` if the tests include it. */
interface Match {
  readonly step?: DetectedStep;
  readonly covered: readonly string[];
}

/** What CI runs besides the tests of `projects`; undefined if nothing. `format` writes a step as a part of `verify`. */
export async function compareWithCi(
  tree: GitTree,
  { format, projects }: { format(step: DetectedStep): string; readonly projects: readonly Project[] },
): Promise<CiChecks | undefined> {
  const steps = await listCiSteps(tree);
  const commands = steps.flatMap(({ isCheck, text }) => (isCheck ? text : []));
  // A script of a package may call a linter whatever its own name is.
  const scripts = steps.flatMap(({ text }) => (/^(?:npm|pnpm|yarn|bun) /.test(text) ? text : []));
  const matches: Match[] = [];
  for (const project of steps.length === 0 ? [] : projects) {
    const { directory, command: tests } = project.test;
    const python = /^.*?python\S*/.exec(tests)?.[0] ?? 'python';
    for (const [pattern, command] of (project.language && TOOLS[project.language]) || []) {
      const covered = commands.filter((one) => pattern.test(one));
      if (covered.length > 0)
        matches.push({ covered, step: { directory, command: command.replace('PYTHON', () => python) } });
    }
    if (project.language === 'JavaScript') matches.push(...(await matchScripts(tree, project.test, scripts)));
  }
  const covered = new Set(matches.flatMap((match) => match.covered));
  const checks = [...new Set(matches.flatMap(({ step }) => (step === undefined ? [] : format(step))))];
  const others = commands.filter((one) => !covered.has(one) && !TESTS.test(one));
  return checks.length + others.length === 0 ? undefined : { checks, others };
}

/** The scripts of a package that CI calls, directly or through others, and that its tests do not. */
async function matchScripts(tree: GitTree, test: DetectedStep, commands: readonly string[]): Promise<readonly Match[]> {
  const manifest = (await readPackage(tree, test.directory)) ?? {};
  const program = /\b(?:npm|pnpm|yarn|bun)\b/.exec(test.command)?.[0] ?? 'npm';
  const tested = scriptsCalledBy(manifest, test.command);
  return commands.flatMap((command): readonly Match[] => {
    const called = scriptsCalledBy(manifest, command).filter((name) => !tested.includes(name));
    const usual = called.filter((name) => CHECK_SCRIPTS.test(name) && commandsOf(manifest, name).every(isOnlyCheck));
    const reached = new Set(usual.flatMap((name) => scriptsCalledBy(manifest, `npm run ${name}`)));
    // A script that does more than call those still leaves something out.
    const isCaller = (name: string): boolean =>
      commandsOf(manifest, name, 'own').every((one) => scriptsCalledBy(manifest, one).length > 0);
    const isCovered =
      scriptsCalledBy(manifest, command).length > 0 && called.every((name) => reached.has(name) || isCaller(name));
    const steps = usual.map((name) => ({ directory: test.directory, command: `${program} run ${name}` }));
    return [{ covered: isCovered ? [command] : [] }, ...steps.map((step) => ({ step, covered: [] }))];
  });
}

/** Whether a command neither watches files nor repairs them. A repair would hide the fault that it is to find. */
function isOnlyCheck(command: string): boolean {
  return !/\s(?:--(?:fix|write|apply|watch)|-w)\b/.test(command);
}

/** Names what CI runs and `verify` does not, as in `"npm run lint", which CI runs`. Undefined if that is nothing. */
export function describeUncheckedCi(ci: CiChecks | undefined): string | undefined {
  const commands = [...(ci?.checks ?? []), ...(ci?.others ?? [])];
  return commands.length === 0 ? undefined : `${nameCiCommands(commands)}, which CI runs`;
}

/** The first of these commands of CI, in quotes. */
export function nameCiCommands(commands: readonly string[]): string {
  const quoted = commands.map((one) => asData(shortened(one, MAX_COMMAND_CHARS)));
  return listText(quoted, MAX_NAMED);
}
