import { expect, test } from 'vitest';
import { edit, execute, scriptedAgent } from '../../support/executors/acp.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository } from '../../support/worktree/repository.ts';

const PLAN = {
  title: 'Greeting',
  criteria: [{ id: 'greets', text: '"sh cli.sh" prints "hello".' }],
  tasks: [{ id: 'cli', title: 'Add a command', prompt: 'Write cli.sh.' }],
};

const verdict = (fields: object) => ({ say: `VERDICT {id}: ${JSON.stringify(fields)}` });
const MET = verdict({ criteria: [{ id: 'greets', status: 'met', evidence: 'it printed hello' }] });

test('an `acp:` agent plans, codes, reviews and checks a goal', async () => {
  const { git, top } = TestRepository.withFiles({
    'raft-manager.yaml': 'tester: {agent: prober}\n',
    '.claude/agents/prober.md': '---\nname: prober\ndescription: tests\ntools: Read, Bash(sh cli.sh)\n---\nTest.\n',
  });
  const project = openProject();
  const agent = scriptedAgent(project.folder, {
    roles: {
      'You are the planner': [edit('planned'), { say: JSON.stringify(PLAN) }],
      'You are the reviewer': [edit('reviewed'), verdict({ verdict: 'approve', summary: 'Fine.', comments: [] })],
      // The first verdict has no evidence, because its command is denied.
      'no command was executed': [execute('sh cli.sh'), MET],
      'You check whether': [execute('bash cli.sh'), MET],
    },
    turns: [
      [edit('cli.sh', '# TODO\n'), { say: 'I have started.' }],
      [{ say: 'DONE' }],
      [edit('cli.sh', 'echo hello\n'), { say: 'Fixed.\n\nDONE' }],
    ],
  });
  const options = ['--executor', agent.executor, '--agents', '1', '--verify', '! grep -qs TODO cli.sh', '--review'];

  await project.start(['trust', 'raft-manager.yaml'], { cwd: top }).ended;
  const planning = project.start(['plan', 'Greet the user', ...options, '--run', '--yes', '--json'], { cwd: top });
  const { exitCode, stderr, stdout } = await planning.ended;

  expect(exitCode, stdout + stderr).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({
    goal: { status: 'met' },
    tasks: [{ id: 'cli', attempts: 1, merged: true }, { id: 'check' }],
  });
  const outcomes = agent.received().flatMap(({ result }) => result?.outcome.optionId ?? []);
  expect(outcomes.join(' ').replaceAll('_once', '')).toBe('reject allow reject allow reject reject allow');
  expect(git('show', 'main:cli.sh')).toBe('echo hello');
  expect(project.processes()).toEqual([]);
});
