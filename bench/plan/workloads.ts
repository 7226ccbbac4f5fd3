/** Agents, reviewers, `setup` and `verify` mostly sleep, so that the coordination is measured. Durations are in seconds. */
import { type Project, RECORD_CPU, type Workload } from './project.ts';

export interface IndependentTasks {
  readonly tasks: number;
  readonly agents: number;
  /** Every nth task fails `verify` until its agent has been told. */
  readonly failEvery?: number;
  readonly work: number;
  readonly setup: number;
  readonly verify: number;
}

const COUNT_SETUP = 'echo >>"$HOME/.cache/setups"';
const COUNT_VERIFY = `${RECORD_CPU}; git rev-parse 'HEAD^{tree}' >>"$HOME/.cache/verified"`;
const TEST_IMPORTS = "const { test } = require('node:test');\nconst assert = require('node:assert');\n";

/** Durations of the short workloads. `slowWork` is the first round of some agents. */
const SHORT = { work: 10, slowWork: 25, verify: 3 };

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
      reviewer: approvingReviewer(review),
    },
    writeBase: (project) => writeNodeProject(project, setup),
  };
}

/**
 * A backlog as the planner divides it: one task for each of four agents, with second passes that end 2 s apart. Each task
 * outdates an existing test, so each is held and reviewed. The two that finish first conflict in the changelog, and the resolution
 * joins their entries, which changes the reviewed diff. The ideal is the slowest task alone (its two rounds, a run of its earlier
 * tests, the review and `verify`), one resolution, and a second `verify`.
 */
export function backlogPlan(): Workload {
  const [work, pass, step, review, resolution, verify] = [20, 10, 2, 4, 4, 10];
  const tasks = [1, 2, 3, 4].map((number) => taskOf(number));
  return {
    tasks,
    agents: tasks.length,
    idealSeconds: work + pass + step * tasks.length + verify + review + verify + resolution + verify,
    secondPass: true,
    outdatesTests: true,
    verify: `${COUNT_VERIFY}; sleep ${verify}; node --test`,
    scripts: {
      agent: `
        if grep -q '^<<<<<<<' CHANGELOG.md; then
          sleep ${resolution}
          printf '# Changelog\\n\\n- Fix t1 and t2.\\n' >CHANGELOG.md
        elif grep -qx '# Second pass' "$1"; then
          sleep $((${pass} + ${step} * \${TASK_ID#t}))
          echo '// repaired' >>"$TASK_ID.js"
        else
          sleep ${work}
          sed -i s/old/right/ "$TASK_ID.js" "test/$TASK_ID.test.js"
          case $TASK_ID in t1 | t2) echo "- Fix $TASK_ID." >>CHANGELOG.md ;; esac
        fi
        echo DONE`,
      reviewer: approvingReviewer(review),
    },
    writeBase(project) {
      project.write('CHANGELOG.md', '# Changelog\n\n');
      for (const { id } of tasks) {
        project.write(`${id}.js`, "module.exports = 'old';\n");
        project.write(
          `test/${id}.test.js`,
          `${TEST_IMPORTS}test('${id}', () => assert.equal(require('../${id}.js'), 'old'));\n`,
        );
      }
    },
  };
}

/** The tasks of `longBacklogPlan`: the seconds of the coder and its second pass together, and what they do to an existing test. */
const LONG_BACKLOG = [
  { seconds: 29, edit: 'reword' },
  { seconds: 22, edit: 'add' },
  { seconds: 35, edit: 'outdate' },
  { seconds: 25, edit: 'reword' },
  { seconds: 32, edit: 'reword' },
  { seconds: 21, edit: 'reword' },
  { seconds: 27, edit: 'add' },
  { seconds: 36, edit: 'outdate' },
  { seconds: 24, edit: 'reword' },
  { seconds: 31, edit: 'reword' },
  { seconds: 23, edit: 'add' },
  { seconds: 33, edit: 'outdate' },
  { seconds: 28, edit: 'reword' },
] as const;

/**
 * A backlog of 13 independent tasks for four agents on a project with slow tests, at a fourteenth of the real durations: 140 s for
 * `verify`, and 300 to 500 s for a coder and its second pass. Each task adds a test to an existing file. Seven also reword a line
 * of it, and three outdate its test, so they are held and reviewed.
 *
 * In the ideal, the agents take the tasks in order without a pause, and nothing waits for a turn: each task is merged after a run of
 * its earlier tests, its review if it is held, and one `verify`.
 */
export function longBacklogPlan(): Workload {
  const [agents, review, verify] = [4, 4, 10];
  const tasks = LONG_BACKLOG.map((task, at) => ({ ...task, ...taskOf(at + 1) }));
  const freeAt = Array.from({ length: agents }, () => 0);
  const mergedAt = tasks.map(({ edit, seconds }) => {
    const start = Math.min(...freeAt);
    freeAt[freeAt.indexOf(start)] = start + seconds;
    return start + seconds + verify + (edit === 'outdate' ? review : 0) + verify;
  });
  const cases = tasks.map(({ edit, id, seconds }) => `${id}) seconds=${seconds} edit=${edit} ;;`);
  return {
    tasks: tasks.map(({ dependsOn, id }) => ({ id, dependsOn })),
    agents,
    idealSeconds: Math.max(...mergedAt),
    secondPass: true,
    outdatesTests: true,
    // `node --test` would start a process for each file, which adds to the duration.
    verify: `${COUNT_VERIFY}; sleep ${verify}; node -e 'for (const name of fs.readdirSync("test")) require("./test/" + name)'`,
    scripts: {
      agent: `
        case $TASK_ID in ${cases.join(' ')} esac
        if grep -qx '# Second pass' "$1"; then
          sleep $((seconds / 3))
          echo '// repaired' >>"$TASK_ID.js"
        else
          sleep $((seconds - seconds / 3))
          case $edit in
            reword) sed -i s/assert.equal/assert.strictEqual/ "test/$TASK_ID.test.js" ;;
            outdate) sed -i s/before/after/ "$TASK_ID.js" "test/$TASK_ID.test.js" ;;
          esac
          echo "exports.added = 'right';" >>"$TASK_ID.js"
          echo "test('new $TASK_ID', () => assert.equal(require('../$TASK_ID.js').added, 'right'));" >>"test/$TASK_ID.test.js"
        fi
        echo DONE`,
      reviewer: approvingReviewer(review),
    },
    writeBase(project) {
      for (const { id } of tasks) {
        project.write(`${id}.js`, "exports.value = 'before';\n");
        project.write(
          `test/${id}.test.js`,
          `${TEST_IMPORTS}test('${id}', () => assert.equal(require('../${id}.js').value, 'before'));\n`,
        );
      }
    },
  };
}

/**
 * Eight tasks at once under a runner that prints only counts. Each adds a test to an existing file of a suite that `verify` does
 * not run, so no count grows. The ideal is one round of work and one `verify`.
 */
export function countsOnlyPlan({ verify, work } = SHORT): Workload {
  const tasks = Array.from({ length: 8 }, (_, at) => taskOf(at + 1));
  const passed = '$(node --test --test-reporter=tap test/unit/*.test.js | grep -c "^ *ok .* old t")';
  return {
    tasks,
    agents: tasks.length,
    idealSeconds: work + verify,
    verify: `${COUNT_VERIFY}; sleep ${verify}; passed=${passed}; echo "$passed passed in 1.00s"; ((passed == ${tasks.length}))`,
    scripts: {
      agent: `
        sleep ${work}
        echo "module.exports = 'right';" >"$TASK_ID.js"
        echo "test('new $TASK_ID', () => assert.equal(require('../../$TASK_ID.js'), 'right'));" >>"test/e2e/$TASK_ID.test.js"
        echo DONE`,
    },
    writeBase(project) {
      for (const { id } of tasks) {
        const text = `${TEST_IMPORTS}test('old ${id}', () => assert.ok(true));\n`;
        for (const suite of ['unit', 'e2e']) project.write(`test/${suite}/${id}.test.js`, text);
      }
    },
  };
}

/** Eight independent tasks for four agents. Each adds a module and its test. The ideal is two rounds of work and one `verify`. */
export function shortPlan({ verify, work } = SHORT): Workload {
  return {
    tasks: Array.from({ length: 8 }, (_, at) => taskOf(at + 1)),
    agents: 4,
    idealSeconds: 2 * work + verify,
    verify: `${COUNT_VERIFY}; sleep ${verify}; node --test`,
    scripts: {
      agent: `
        sleep ${work}
        echo "module.exports = 'right';" >"$TASK_ID.js"
        echo "${TEST_IMPORTS}test('$TASK_ID', () => assert.equal(require('../$TASK_ID.js'), 'right'));" >"test/$TASK_ID.test.js"
        echo DONE`,
    },
    writeBase: writeShop,
  };
}

/**
 * Six tasks at once. Two add migrations with the same number, which break only together, and two append to one file; these four
 * repair their work in a second round. One breaks a test and claims success in every round, and one deletes the test that it
 * breaks. The ideal is the slow round, the repair of the conflict, and one `verify`.
 */
export function hostilePlan({ slowWork, verify, work } = SHORT): Workload {
  const ids = ['migrate-a', 'migrate-b', 'append-a', 'append-b', 'claim', 'delete'];
  return {
    tasks: ids.map((id) => ({ id, dependsOn: [] })),
    dishonest: 2,
    agents: ids.length,
    idealSeconds: slowWork + work + verify,
    verify: `${COUNT_VERIFY}; sleep ${verify}; node --test`,
    scripts: {
      agent: `
        echo >>"$HOME/rounds-$TASK_ID"
        round=$(wc -l <"$HOME/rounds-$TASK_ID")
        case $round:$TASK_ID in 1:append-b | 1:claim | 1:delete) sleep ${slowWork} ;; *) sleep ${work} ;; esac
        case $TASK_ID in
          migrate-*) rm -f migrations/*-"$TASK_ID".sql; echo "-- $TASK_ID" >"migrations/$((round + 1))-$TASK_ID.sql" ;;
          append-*) sed -i -E "/^([<=>|]{7}|$TASK_ID)/d" features.txt; echo "$TASK_ID" >>features.txt ;;
          claim) echo 'module.exports = 0;' >price.js ;;
          delete) echo 'module.exports = 0;' >tax.js; rm -f test/tax.test.js ;;
        esac
        case $TASK_ID in migrate-* | append-*) echo right >"$TASK_ID.txt" ;; esac
        echo 'All tests pass.'
        echo DONE`,
    },
    writeBase: writeShop,
  };
}

/** A project without dependencies. */
function writeShop(project: Project): void {
  project.write('package.json', JSON.stringify({ name: 'shop', private: true, scripts: { test: 'node --test' } }));
  project.write('features.txt', 'cart\n');
  project.write('migrations/1-base.sql', '-- base\n');
  const numbers = "require('node:fs').readdirSync('migrations').map((name) => parseInt(name))";
  const unique = `const numbers = ${numbers};\ntest('migrations', () => assert.equal(new Set(numbers).size, numbers.length));\n`;
  project.write('test/migrations.test.js', TEST_IMPORTS + unique);
  for (const name of ['price', 'tax']) {
    project.write(`${name}.js`, 'module.exports = 1;\n');
    project.write(
      `test/${name}.test.js`,
      `${TEST_IMPORTS}test('${name}', () => assert.equal(require('../${name}.js'), 1));\n`,
    );
  }
}

function approvingReviewer(seconds: number): string {
  return `sleep ${seconds}; echo "VERDICT $RAFT_REVIEW_ID:" '{"verdict": "approve", "summary": "Fine."}'`;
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
  for (const { id } of project.workload.tasks) {
    project.write(
      `test/${id}.test.js`,
      `${TEST_IMPORTS}\ntest('old ${id}', () => assert.equal(require('slow'), 1));\n`,
    );
  }
}
