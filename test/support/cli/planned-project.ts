import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { openProject } from '../process/harness.ts';
import { read, TestRepository } from '../worktree/repository.ts';

const task = (id: string, more: object = {}): object => ({
  id,
  title: `Write ${id}`,
  prompt: `create:${id}.txt`,
  acceptance: ['The file exists.'],
  ...more,
});

const TASKS = [task('first', { title: 'Write \u001B[2Jfirst' }), task('second', { dependsOn: ['first'] })];

/** Adds a third task when the message asks for it. */
const PLANNER = `echo called >> "$(dirname "$0")/calls"
if grep -q 'add a third'; then cat "$(dirname "$0")/revised.json"; else cat "$(dirname "$0")/plan.json"; fi
`;

/** Creates the file that is named after its task, and approves everything as a reviewer. */
const AGENT = `if [ -n "$RAFT_REVIEW_ID" ]; then
  echo "VERDICT $RAFT_REVIEW_ID:" '{"verdict": "approve", "summary": "Fine.", "comments": []}'
else
  echo done > "$TASK_ID.txt"
fi
`;

/** A repository whose tests detection finds, and the flags for a scripted planner and scripted agents. */
export function plannedProject(environment: NodeJS.ProcessEnv = {}) {
  const repository = TestRepository.withFiles({
    'package.json': JSON.stringify({ scripts: { test: 'test -f first.txt' } }),
  });
  const project = openProject(environment);
  project.write('plan.json', JSON.stringify({ tasks: TASKS }));
  project.write('revised.json', JSON.stringify({ tasks: [...TASKS, task('third', { dependsOn: ['first'] })] }));
  const planner = `exec: sh ${project.write('planner.sh', PLANNER)}`;
  const executor = `exec: sh ${project.write('agent.sh', AGENT)}`;
  const file = join(repository.top, 'plan.yaml');
  return {
    project,
    repository,
    planner,
    executor,
    plan: (...args: readonly string[]) =>
      project.run(['plan', '--planner', planner, '--executor', executor, ...args], { cwd: repository.top }),
    planText: (): string | undefined => (existsSync(file) ? read(file) : undefined),
    plannerCalls: (): number => project.read('calls').split('\n').length - 1,
  };
}
