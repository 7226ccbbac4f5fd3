import { describe, test } from 'vitest';
import { expectRefused, ONE_TASK } from '../../../support/cli/refusal.ts';
import { openProject } from '../../../support/process/harness.ts';

describe('a task file that cannot be worked through', () => {
  test.each([
    { why: 'missing', file: undefined, told: /tasks\.yaml: no such file; specify the path/ },
    { why: 'empty', file: '', told: /tasks\.yaml:1:1: the file is empty; start with `tasks:`/ },
    {
      why: 'wrong YAML',
      file: 'tasks:\n  - id: a\n    run: "echo\n  - b: [\n',
      told: /tasks\.yaml:3:10: unclosed quote/,
    },
    {
      why: 'unknown key',
      file: 'tasks:\n  - { id: a, run: "echo", rnu: x }\n',
      told: /tasks\.yaml:2:27: unknown key `rnu` in a task; did you mean `run`\?/,
    },
    {
      why: 'cycle',
      file: 'tasks:\n  - { id: a, run: x, dependsOn: [c] }\n  - { id: b, run: x, dependsOn: [a] }\n  - { id: c, run: x, dependsOn: [b] }\n',
      told: /tasks\.yaml:2:11: .*: a → c → b → a; remove one/,
    },
    {
      why: 'unknown capability',
      file: 'tasks:\n  - { id: a, run: x, requires: [flying] }\n',
      told: /tasks\.yaml:2:33: task `a` requires `flying`, which no agent .*; valid choices: `leader_election`/,
    },
    {
      why: 'no run: for the executor command',
      file: 'tasks:\n  - { id: a, prompt: Think }\n',
      told: /tasks\.yaml:2:11: task `a` has no `run`, which the command executor requires/,
    },
  ])('$why', async ({ file, told }) => {
    const project = openProject();
    if (file !== undefined) project.write('tasks.yaml', file);
    expectRefused(project, await project.call(['run', 'tasks.yaml']), told);
  });
});

describe('options that cannot be met', () => {
  test.each([
    {
      why: 'no instances',
      args: ['--agents', '0'],
      told: /'--agents <n>' argument '0' is invalid\. expected an integer from 1 to/,
    },
    {
      why: 'too many',
      args: ['--agents', '2000'],
      told: /argument '2000' is invalid\. expected an integer from 1 to 64/,
    },
    {
      why: 'a proof for tasks that have no branches',
      args: ['--verify', 'npm test'],
      told: /--verify requires tasks that run in worktrees; add --workspace worktree/,
    },
    {
      why: 'an executor of another version',
      args: ['--executor', 'abacus'],
      told: /'abacus' is invalid\. expected command, claude, claude-code, codex/,
    },
    {
      why: 'a budget of nothing',
      args: ['--budget-usd', '0'],
      told: /'--budget-usd <amount>' argument '0' is invalid\. expected an amount in US dollars/,
    },
    {
      why: 'a model that is an option',
      args: ['--model', '--help-me'],
      told: /'--model <model>' argument '--help-me' is invalid/,
    },
    {
      why: 'an executor without its key',
      args: ['--executor', 'claude'],
      told: /set ANTHROPIC_API_KEY/,
    },
    {
      why: 'an agent file without name',
      args: ['--agent-file', 'nameless.md'],
      told: /nameless\.md:2:1: the required key `name` is missing; add `name: …`/,
    },
    {
      why: 'a file that is no agent',
      args: ['--agent-file', 'tasks.yaml'],
      told: /tasks\.yaml:1:1: not an agent/,
    },
    {
      why: 'a missing agent file',
      args: ['--agent-file', 'absent.md'],
      told: /cannot read the agent file .*absent\.md/,
    },
    {
      why: 'a state folder that cannot be made',
      args: ['--dir', 'tasks.yaml/state'],
      told: /cannot write to the state directory .*Specify another with --dir/,
    },
    { why: 'no time', args: ['--lease', '0'], told: /'--lease <time>' argument '0' is invalid/ },
    {
      why: 'no time for a renewal',
      args: ['--lease', '10ms'],
      told: /--lease must be a duration from 100 ms to 168 h/,
    },
    {
      why: 'ports beyond the last',
      args: ['--port', '65535'],
      told: /--port 65535 is too high for 3 consecutive ports/,
    },
    {
      why: 'an address that others reach, without TLS',
      args: ['--host', '0.0.0.0'],
      told: /refusing to listen on 0\.0\.0\.0 without TLS.*"raft-manager security init"/,
    },
    {
      why: 'what is no address of this machine, either',
      args: ['--host', 'two words'],
      told: /refusing to listen on two words without TLS/,
    },
    {
      why: 'an option that is none',
      args: ['--agnets', '3'],
      told: /unknown option '--agnets'.*Did you mean --agents/s,
    },
  ])('$why', async ({ args, told }) => {
    const project = openProject();
    project.write('tasks.yaml', ONE_TASK);
    project.write('nameless.md', '---\ndescription: has no name\n---\nBody\n');
    expectRefused(project, await project.call(['run', 'tasks.yaml', ...args]), told);
  });
});

test.each([
  { args: ['restore', 'nowhere'], told: /cannot read the backup .*nowhere: .*no such file.*\[BAD_INPUT\]/ },
  {
    args: ['quorum', 'apply', 'nowhere'],
    told: /cannot read the plan nowhere: .*no such file.*\[BAD_INPUT\]/,
  },
])('a file that is not there: $args', async ({ args, told }) => {
  const project = openProject();
  expectRefused(project, await project.call(args), told);
});
