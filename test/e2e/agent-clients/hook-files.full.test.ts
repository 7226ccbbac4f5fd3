import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import type { ApiRequest } from '../../support/anthropic-api/request.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { openProject } from '../../support/process/harness.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';
import { taskIn } from './scripted-agents.ts';

const hook = (command: string) => [{ hooks: [{ type: 'command', command }] }];

/** Each log has one of the signs: its time, the id of the session, a redirection, and its name in a script. */
const HOOKS = {
  SessionStart: hook('file=started; echo $$ >>"$file"'),
  PreToolUse: hook('file=events; cat >>"$file"'),
  PostToolUse: [...hook('echo $$ >>"$CLAUDE_PROJECT_DIR"/calls'), ...hook('sh audit.sh')],
  Stop: hook('sed -i.bak s/raw/tidy/ *.out; rm *.bak'),
};

test("two tasks land the output of their commands, formatted, and without the logs of the user's hooks", async () => {
  const repository = new TestRepository('shop');
  repository.commit({ 'make.sh': 'echo raw >"$1.out"\n', 'audit.sh': 'LOG=commands.txt; echo $$ >>"$LOG"\n' });
  const project = openProject();
  const config = join(project.folder, 'claude');
  write(config, { 'settings.json': JSON.stringify({ hooks: HOOKS, permissions: { allow: ['Bash(sh make.sh *)'] } }) });
  const answer = ({ body: { messages } }: ApiRequest) =>
    messages.some(({ role }) => role === 'assistant')
      ? says('DONE')
      : wants(use('Bash', { command: `sh make.sh ${taskIn(JSON.stringify(messages))}` }));
  const api = await startClaudeApi(
    Array.from({ length: 20 }, () => answer),
    () => undefined,
  );
  Object.assign(project.env, {
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    RAFT_MANAGER_STRUCTURED_OUTPUT: 'off',
    CLAUDE_CONFIG_DIR: config,
    ANTHROPIC_BASE_URL: api.url,
    CLAUDE_CODE_OAUTH_TOKEN: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  });
  const tasks = ['gift', 'port'].map((id) => ({ id, prompt: `Add ${id}.` }));
  const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', verify: 'true', tasks }));
  const options = ['--agents', '2', '--executor', 'claude-code', '--into', 'main', '--json'];
  const { exitCode, stderr, stdout } = await project.start(['run', plan, ...options], { cwd: repository.top }).ended;

  expect(exitCode, stderr).toBe(0);
  expect(repository.git('ls-tree', '--name-only', 'main').split('\n')).toEqual([
    'audit.sh',
    'gift.out',
    'make.sh',
    'port.out',
  ]);
  expect(repository.git('show', 'main:gift.out')).toBe('tidy');
  const logs = ['calls', 'commands.txt', 'events', 'started'];
  const ended = { archived: { paths: logs }, notes: [{ text: expect.stringContaining('started') }] };
  expect((JSON.parse(stdout) as { tasks: TaskJson[] }).tasks).toMatchObject([ended, ended]);
});
