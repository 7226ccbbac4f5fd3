import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { edit, execute, scriptedAgent } from '../../support/executors/acp.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

const PLAN = {
  title: 'Greeting',
  criteria: [{ id: 'greets', text: '"sh cli.sh" prints "hello".' }],
  tasks: [{ id: 'cli', title: 'Add a command', prompt: 'Write cli.sh.' }],
};
const MET = { criteria: [{ id: 'greets', status: 'met', evidence: 'it printed hello' }] };

test('under auto the packaged tester of an `acp:` agent runs any command in the sandbox', async () => {
  const { top } = TestRepository.withFiles({ 'README.md': 'hello\n' });
  const project = openProject();
  const outside = join(top, 'outside');
  const verify = `touch ${outside} 2>/dev/null || true`;
  const agent = scriptedAgent(project.folder, {
    roles: {
      'You are the planner': [{ say: JSON.stringify(PLAN) }],
      'You check whether': [
        { confined: `touch ${outside}; sh cli.sh | tr a-z A-Z` },
        { confined: verify },
        execute(verify),
        { say: `VERDICT {id}: ${JSON.stringify(MET)}` },
      ],
    },
    turns: [[edit('cli.sh', 'echo hello\n'), { say: 'DONE' }]],
  });
  const options = ['--executor', agent.executor, '--agents', '1', '--verify', verify, '--no-review'];

  const planning = project.start(['plan', 'Greet the user', ...options, '--run', '--yes', '--json'], { cwd: top });
  const { exitCode, stderr, stdout } = await planning.ended;

  expect(exitCode, stdout + stderr).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ goal: { status: 'met' } });
  // The coder has no such sandbox.
  expect(stdout).not.toContain('secondPass');
  expect(agent.printed()).toBe('HELLO\n');
  expect(existsSync(outside)).toBe(false);
  // The agent would start its last command without the sandbox.
  expect(agent.received().findLast(({ result }) => result?.outcome)?.result?.outcome.optionId).toBe('reject_once');
});
