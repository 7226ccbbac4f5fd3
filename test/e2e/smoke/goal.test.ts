import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

const PLAN = {
  title: 'Greeting',
  criteria: [{ id: 'greets', text: '"sh cli.sh" prints "hello".' }],
  tasks: [
    { id: 'library', title: 'Add \u001B[2Jgreet()', prompt: 'Write library.sh.' },
    { id: 'cli', title: 'Add a command', prompt: 'Write cli.sh.', dependsOn: ['library'] },
  ],
};

/** Its first version of the library fails `verify`. */
const CODER = `case $TASK_ID in
library) if [ -e library.sh ]; then echo 'greet() { echo hello; }'; else echo '# TODO'; fi > next; mv next library.sh ;;
cli) echo '. ./library.sh; greet' > cli.sh ;;
esac
echo DONE`;

const TESTER = `printed=$(sh cli.sh)
[ "$printed" = hello ] && status=met || status=unmet
printf 'VERDICT %s: {"criteria": [{"id": "greets", "status": "%s", "evidence": "it printed %s"}]}' "$RAFT_REVIEW_ID" $status "$printed"`;

test('a goal is planned, done in worktrees, verified, checked and landed', async () => {
  const repository = TestRepository.withFiles({ 'README.md': 'Greeter\n' });
  const { git, top } = repository;
  const project = openProject();
  // Each call records its task, whether it is in the user's checkout, and the number of commits on main.
  const agent = project.write(
    'agent.sh',
    `[ "$(pwd -P)" = '${top}' ] && place=checkout || place=worktree
    echo "$TASK_ID $place $(git rev-list --count main)" >> '${project.folder}/calls'
    if [ $TASK_ID = check ]; then ${TESTER}; else ${CODER}; fi`,
  );
  const planner = `exec: cat ${project.write('plan.json', JSON.stringify(PLAN))}`;
  const agents = ['--planner', planner, '--executor', `exec: bash ${agent}`, '--agents', '1'];
  const checks = ['--verify', 'test ! -e library.sh || grep -q greet library.sh', '--no-review'];

  const planning = project.start(['plan', 'Greet the user', ...agents, ...checks, '--run', '--yes', '--json'], {
    cwd: top,
  });
  const { exitCode, stderr, stdout } = await planning.ended;

  expect(exitCode, stdout + stderr).toBe(0);
  expect(stderr).toMatch(/2 +cli +library +Add a command\n.*verify +test .*into +main\n/s);
  expect(stderr).not.toMatch(/uncommitted|warning/);
  expect(stderr).not.toContain('\u001B');
  const merged = { state: 'completed', attempts: 1, merged: true, verified: true };
  expect(JSON.parse(stdout)).toMatchObject({
    into: 'main',
    goal: { status: 'met', criteria: [{ id: 'greets', evidence: 'it printed hello' }] },
    tasks: [merged, merged, { id: 'check', state: 'completed' }],
  });
  expect(stdout).not.toContain('plannedGoal');
  const calls = ['library', 'library', 'cli', 'check'].map((id) => `${id} worktree 1`);
  expect(project.read('calls').trim().split('\n')).toEqual(calls);

  expect(git('log', '--reverse', '--format=%B', 'main').match(/(?<=^Raft-Task: .+\/).+/gm)).toEqual(['library', 'cli']);
  expect(git('ls-files').split('\n')).toEqual(['README.md', 'cli.sh', 'library.sh']);
  expect(git('status', '--porcelain')).toBe('?? plan.yaml');
  expect(git('branch', '--format=%(refname:short)')).toBe('main');
  expect(project.processes()).toEqual([]);
});
