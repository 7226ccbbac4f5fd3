/** Reads which commands the CI of a repository runs on a push or a pull request. They are compared, and never executed. */

import { tableAt } from '#base/values/table.ts';
import { isWorkflow, listWorkflowSteps } from '#work/checks/weakened/ci.ts';
import { parseSettings } from '#work/checks/weakened/documents.ts';
import type { GitTree } from './tree.ts';

const TRIGGERS = ['push', 'pull_request', 'merge_group', 'workflow_call'];

/** The files of other CI services, which are not read. */
const OTHER_CI = ['.gitlab-ci.yml', '.circleci/config.yml', '.travis.yml', 'azure-pipelines.yml', 'Jenkinsfile'];

/** Matches the name of an action that checks the code. */
const CHECKING_ACTION = /lint|ruff|black|mypy|pyright|clippy|biome|prettier|pre-commit|staticcheck/i;

/** Matches a command that prepares a machine, moves data or belongs to the syntax of the shell. */
const NO_CHECK =
  /^(?:[^a-z.]|[a-z_]+=|(?:apt(?:-get)?|brew|cat|cd|chmod|choco|codecov|conda|corepack|coveralls|cp|curl|done|echo|else|env|esac|exit|export|fi|for|gh|git|if|ls|mkdir|mv|printf|pwd|rm|rustup|set|sleep|source|sudo|tar|touch|true|wget|which)(?: |$)|yarn(?: -|$))|\b(?:install|publish|release|deploy|--version)\b|^(?:npm (?:ci|i|config)|pnpm i|uv (?:sync|venv)|go (?:mod|get|version|env)|cargo fetch|python3? -m venv|\. )/;

/** The simple commands of the workflows of GitHub, the names of their checking actions, and the files of CI that cannot be read. */
export async function listCiCommands(tree: GitTree): Promise<readonly string[]> {
  const paths = tree.below('.').filter(isWorkflow);
  await tree.load(paths);
  const commands = OTHER_CI.filter((path) => tree.has('.', path));
  for (const path of paths) {
    const text = await tree.read('.', path);
    const workflow = await parseSettings(path, text);
    const { on } = tableAt(workflow) ?? {};
    if (!/^[ \t]*[^\s#]/m.test(text) || (on !== undefined && !checksChanges(on))) continue;
    const steps = listWorkflowSteps(workflow).filter(({ script, uses }) => (script ?? uses) !== undefined);
    // It cannot be parsed, or only calls workflows of other repositories.
    if (steps.length === 0 && !/\buses"?: *['"]?\.\//.test(text)) commands.push(path);
    for (const { script = '', uses = '' } of steps) {
      if (CHECKING_ACTION.test(uses) && !/setup/.test(uses)) commands.push(uses.split('@', 1).join(''));
      const simple = script.replaceAll('\\\n', ' ').split(/\n|;|&&|\|\|/);
      commands.push(
        ...simple
          .map((one) =>
            one
              .replace(/\s+/g, ' ')
              .trim()
              .replace(/^(?:(?:then|do|[A-Z_]+=\S*) )+/, ''),
          )
          .filter((one) => one !== '' && !NO_CHECK.test(one)),
      );
    }
  }
  return [...new Set(commands)];
}

/** Whether the `on` of a workflow has an event for new commits. A push of tags alone is a release. */
function checksChanges(on: unknown): boolean {
  const push = tableAt(on, 'push');
  const isRelease = push?.tags !== undefined && push.branches === undefined;
  const events = tableAt(on) === undefined ? [on].flat() : Object.keys(tableAt(on) ?? {});
  return events.some((event) => TRIGGERS.includes(String(event)) && !(event === 'push' && isRelease));
}
