/** Reads which commands the CI of a repository runs on a push or a pull request. They are compared, and never executed. */

import { posix } from 'node:path';
import { nodesOf, wordsOf } from '#base/shell/script-syntax.ts';
import { tableAt } from '#base/values/table.ts';
import { isWorkflow, listWorkflowSteps } from '#work/checks/weakened/ci.ts';
import { parseSettings } from '#work/checks/weakened/documents.ts';
import type { GitTree } from './tree.ts';

const TRIGGERS = ['push', 'pull_request', 'merge_group', 'workflow_call'];

/** The files of other CI services, which are not read. */
const OTHER_CI = ['.gitlab-ci.yml', '.circleci/config.yml', '.travis.yml', 'azure-pipelines.yml', 'Jenkinsfile'];

/** Matches a name that says that it checks the code, such as `test:e2e`, `check.sh`, `govulncheck` or `clippy`. */
const CHECK_NAME =
  /(?:(?<!la)test|check|lint|fmt)(?:s|er)?(?![a-z])|(?<![a-z])(?:audit|biome|black|build|clippy|e2e|flake8|format|jest|mocha|mypy|nox|pre-commit|prettier|pyright|ruff|spec|tox|tsc|types|validate|verify|vet)(?![a-z])/;

/** Matches a program that runs the tool, script or target that its arguments name. */
const LAUNCHER =
  /^(?:bash|bunx?|bundle|cargo|composer|deno|dotnet|go|gradlew?|hatch|just|make|mvnw?|node|np[mx]|pdm|pipenv|pnpm|poetry|python[\d.]*|rake|sh|task|uvx?|xargs|xvfb-run|yarn)$/;

/** Matches the words of a command that fetches, sets up or describes a tool, and does not run it. */
const PREPARATION = /install|setup|^(?:add|clean|get|--help|--version)$/;

/** A simple command of a workflow, the name of an action, or a file of CI that cannot be read. */
export interface CiStep {
  readonly text: string;
  /** Whether it is known to check the code. Most lines of a workflow prepare the machine or move files. */
  readonly isCheck: boolean;
}

/** What the CI of a repository runs for new commits, each once. */
export async function listCiSteps(tree: GitTree): Promise<readonly CiStep[]> {
  const paths = tree.below('.').filter(isWorkflow);
  await tree.load(paths);
  const found: CiStep[] = OTHER_CI.filter((path) => tree.has('.', path)).map((text) => ({ text, isCheck: true }));
  for (const path of paths) {
    const text = await tree.read('.', path);
    const workflow = await parseSettings(path, text);
    const { on } = tableAt(workflow) ?? {};
    if (!/^[ \t]*[^\s#]/m.test(text) || (on !== undefined && !checksChanges(on))) continue;
    const steps = listWorkflowSteps(workflow).filter(({ script, uses }) => (script ?? uses) !== undefined);
    // It cannot be parsed, or only calls workflows of other repositories.
    if (steps.length === 0 && !/\buses"?: *['"]?\.\//.test(text)) found.push({ text: path, isCheck: true });
    found.push(
      ...steps.flatMap(({ script, uses = '' }) => (script === undefined ? readAction(uses) : readScript(script))),
    );
  }
  return [...new Map(found.map((step) => [step.text, step])).values()];
}

function readAction(uses: string): CiStep {
  const [text = ''] = uses.split('@', 1);
  // Actions that build an image or report on tests have such names too.
  return { text, isCheck: CHECK_NAME.test(text.replace(/build|test/g, '')) && !PREPARATION.test(text) };
}

/** The simple commands of a script, also those in loops and substitutions. None if it is not written for bash. */
function readScript(script: string): readonly CiStep[] {
  return (nodesOf(script) ?? []).flatMap((node) => {
    const words = node.type === 'Command' ? wordsOf(node).map(({ text }) => text) : [];
    return words.length === 0 ? [] : { text: words.join(' '), isCheck: isCheck(words) };
  });
}

/** Judges a command by the name of its program or, for a launcher, of what that runs. Other arguments say nothing. */
function isCheck(words: readonly string[]): boolean {
  const [program = '', ...rest] = words.map((word) => posix.basename(word));
  // `test` is the shell's comparison.
  if (words[0] === 'test' || [program, ...rest].some((word) => PREPARATION.test(word))) return false;
  const names = LAUNCHER.test(program) ? rest.filter((word) => !word.startsWith('-')) : [program];
  return names.some((name) => CHECK_NAME.test(name));
}

/** Whether the `on` of a workflow has an event for new commits. A push of tags alone is a release. */
function checksChanges(on: unknown): boolean {
  const push = tableAt(on, 'push');
  const isRelease = push?.tags !== undefined && push.branches === undefined;
  const events = tableAt(on) === undefined ? [on].flat() : Object.keys(tableAt(on) ?? {});
  return events.some((event) => TRIGGERS.includes(String(event)) && !(event === 'push' && isRelease));
}
