/** Agents, reviewers, `setup` and `verify` mostly sleep, so that the coordination is measured. Durations are in seconds. */
import type { Project, Workload } from './project.ts';

export interface IndependentTasks {
  readonly tasks: number;
  readonly agents: number;
  /** Every nth task fails `verify` until its agent has been told. */
  readonly failEvery?: number;
  readonly work: number;
  readonly setup: number;
  readonly verify: number;
}

const COUNT_SETUP = 'echo >>"$HOME/setups"';
const COUNT_VERIFY = `git rev-parse 'HEAD^{tree}' >>"$HOME/verified"`;

/** Tasks that each write a file. The ideal is one `setup`, the work of the agents side by side, and one `verify`. */
export function independentTasks({ agents, failEvery, setup, tasks, verify, work }: IndependentTasks): Workload {
  const isWrong =
    failEvery === undefined ? 'false' : `[ ! -e "$TASK_ID.txt" ] && ((\${TASK_ID#t} % ${failEvery} == 0))`;
  return {
    tasks: Array.from({ length: tasks }, (_, at) => taskOf(at + 1)),
    agents,
    idealSeconds: setup + Math.ceil(tasks / agents) * work + verify,
    setup: `${COUNT_SETUP}; sleep ${setup}`,
    verify: `${COUNT_VERIFY}; sleep ${verify}; ! git grep wrong`,
    scripts: {
      agent: `sleep ${work}; if ${isWrong}; then echo wrong; else echo right; fi >"$HOME/$TASK_ID"; mv "$HOME/$TASK_ID" "$TASK_ID.txt"`,
    },
  };
}

/**
 * A plan as the planner writes it: three stages, `npm ci`, a reviewer, and tasks that add a test to an existing file. The ideal
 * is one `setup`, and for each stage the work, a review and one `verify`.
 */
export function typicalPlan(): Workload {
  const [setup, work, review, verify] = [15, 20, 5, 10];
  const stages = [
    [1, 2, 3, 4, 5, 6].map((number) => taskOf(number)),
    [7, 8, 9, 10].map((number) => taskOf(number, [number - 6, number - 4])),
    [11, 12].map((number) => taskOf(number, [number - 4, number - 2])),
  ];
  return {
    tasks: stages.flat(),
    agents: 6,
    idealSeconds: setup + stages.length * (work + review + verify),
    setup: 'npm ci',
    verify: `${COUNT_VERIFY}; sleep ${verify}; node --test`,
    scripts: {
      agent: `
        node -e "require('slow')" || exit 1
        sleep ${work}
        echo "module.exports = 'right';" >"$TASK_ID.js"
        echo "test('new $TASK_ID', () => assert.equal(require('../$TASK_ID.js'), 'right'));" >>"test/$TASK_ID.test.js"
        echo DONE`,
      reviewer: `sleep ${review}; echo "VERDICT $RAFT_REVIEW_ID:" '{"verdict": "approve", "summary": "Fine."}'`,
    },
    writeBase: (project) => writeNodeProject(project, setup),
  };
}

function taskOf(number: number, dependencies: readonly number[] = []): Workload['tasks'][number] {
  return { id: `t${number}`, dependsOn: dependencies.map((dependency) => `t${dependency}`) };
}

/** A test file for each task, and a dependency that takes `seconds` to install. */
function writeNodeProject(project: Project, seconds: number): void {
  const slow = { name: 'slow', version: '1.0.0', scripts: { install: `${COUNT_SETUP}; sleep ${seconds}` } };
  project.write('../package/package.json', JSON.stringify(slow));
  project.write('../package/index.js', 'module.exports = 1;\n');
  project.run('tar', ['czf', 'slow.tgz', '-C', '..', 'package']);
  const app = { name: 'app', private: true, scripts: { test: 'node --test' }, dependencies: { slow: 'file:slow.tgz' } };
  project.write('package.json', JSON.stringify(app));
  project.write('.npmrc', 'audit=false\nfund=false\nupdate-notifier=false\n');
  project.write('.gitignore', 'node_modules\n');
  project.run('npm', ['install', '--package-lock-only', '--ignore-scripts', '--offline']);
  const imports = "const { test } = require('node:test');\nconst assert = require('node:assert');\n";
  for (const { id } of project.workload.tasks) {
    project.write(`test/${id}.test.js`, `${imports}\ntest('old ${id}', () => assert.equal(require('slow'), 1));\n`);
  }
}
