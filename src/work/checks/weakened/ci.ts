/** Finds what a task that must make CI pass has weakened besides its own `verify`. */
import { isObject } from '#domain/commands/shape.ts';
import { compareChecks, type Weakening } from './compare.ts';
import { parseSettings, stringsOf, valueAt } from './documents.ts';
import { finding } from './finding.ts';
import type { Comparison, Tree } from './trees.ts';

const WORKFLOW = /^\.github\/workflows\/[^/]+\.ya?ml$/;
const CI_FILE =
  /^\.(?:github\/(?:workflows|actions)|circleci|buildkite)\/|^(?:\.github\/)?(?:Jenkinsfile|\.?(?:travis|appveyor|azure-pipelines|cirrus|codecov|drone)\.ya?ml)$/;

/** Finds any change to the definition of CI, and checks the commands of its GitHub workflows as if they were a `verify`. */
export async function findWeakenedCi(comparison: Comparison): Promise<readonly Weakening[]> {
  const findings: Weakening[] = [...comparison.changed]
    .filter((file) => CI_FILE.test(file))
    .map((file) => ({ about: 'checks', text: finding({ file, line: 1 }, 'the definition of CI is changed') }));
  for (const [directory, scripts] of await scriptsByDirectory(comparison.before)) {
    // Each script gets a subshell, because a step of a workflow starts in its own shell.
    const verify = [...scripts].map((script) => `(\n${script}\n)`).join('\n');
    const found = await compareChecks(comparison, { directory, verify });
    findings.push(...found.filter(({ about }) => about === 'checks'));
  }
  return findings;
}

async function scriptsByDirectory(tree: Tree): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const scripts = new Map<string, Set<string>>();
  for (const path of [...(await tree.paths())].filter(isWorkflow)) {
    for (const { directory, script } of listWorkflowSteps(await parseSettings(path, (await tree.read(path)) ?? '')))
      if (script !== undefined) scripts.getOrInsert(directory, new Set()).add(script);
  }
  return scripts;
}

export function isWorkflow(path: string): boolean {
  return WORKFLOW.test(path);
}

/** A step of a workflow, which runs a `script` or `uses` an action. Expressions in the script read `VALUE`. */
interface WorkflowStep {
  readonly directory: string;
  readonly script: string | undefined;
  readonly uses: string | undefined;
}

/** The steps of all jobs of a parsed workflow. */
export function listWorkflowSteps(workflow: unknown): readonly WorkflowStep[] {
  const jobs = valueAt(workflow, ['jobs']);
  return (isObject(jobs) ? Object.values(jobs) : []).flatMap((job) => {
    const defaults = [job, workflow].map((level) => valueAt(level, ['defaults', 'run']));
    return [valueAt(job, ['steps'])].flat().map((step) => {
      const [[script], [uses]] = [stringsOf(valueAt(step, ['run'])), stringsOf(valueAt(step, ['uses']))];
      const [directory = '.'] = [step, ...defaults].flatMap((one) => stringsOf(valueAt(one, ['working-directory'])));
      return { directory, script: script?.replace(/\$\{\{[^}]*\}\}/g, 'VALUE'), uses };
    });
  });
}
