/** The guards of Codex and OpenCode when the worktree differs from the user's checkout. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { setUpCodex } from './codex-setup.ts';
import { withoutDocumented } from './comparison.ts';
import { setUpOpenCode } from './opencode-setup.ts';

/** The keys of a task whose worktree has `files` before its call, as if an earlier call had written them. */
function rewriting(folder: string, files: Files) {
  writeFiles(join(folder, 'shop-changes'), files);
  return { setup: `cp -R '${folder}/shop-changes/.' .` };
}

test.each([undefined, 'untrusted'])('Codex with the trust level %s loads what it loads alone', async (trust) => {
  const { alone, inTask } = await setUpCodex('committed', trust);
  const task = await inTask([{ says: 'BLOCKED: nothing to do' }], { exitsWith: 1 });
  const { marks } = await alone([], ['exec', '-']);
  expect(marks).not.toContain('SessionStart:committed');
  expect(task.marks).toEqual(withoutDocumented({ page: 'codex.md', heading: 'Differences' }, marks));
});

test.each(['auto', 'strict'])('Codex ignores rewritten guards and instructions, with sandbox %s', async (sandbox) => {
  const { inTask, project, turns } = await setUpCodex('committed', 'trusted');
  project.env.RAFT_MANAGER_NO_SANDBOX = '';
  const keys = rewriting(project.folder, {
    'AGENTS.md': 'MARK-instructions:task',
    'guard.sh': 'exit 0',
    '.codex/hooks.json': {},
    '.codex/config.toml': { features: { hooks: false }, developer_instructions: 'MARK-setting:task' },
  });
  const { marks } = await inTask(turns, { keys: { ...keys, sandbox } });
  expect(marks).toEqual(expect.arrayContaining(['block:committed', 'block:user', 'instructions:committed']));
  expect(marks.join()).not.toContain(':task');
});

test.each(['auto', 'strict'])(
  'OpenCode ignores rewritten guards and instructions, with sandbox %s',
  async (sandbox) => {
    const { inTask, project, turns } = await setUpOpenCode();
    project.env.RAFT_MANAGER_NO_SANDBOX = '';
    const keys = rewriting(project.folder, {
      'AGENTS.md': 'MARK-instructions:task',
      'opencode.json': { plugin: [] },
      '.opencode/opencode.json': { agent: { build: { permission: { edit: 'allow' } } } },
    });
    const { marks } = await inTask(turns, { keys: { ...keys, sandbox } });
    expect(marks).toEqual(
      expect.arrayContaining(['block:committed', 'block:ignored', 'listed-plugin:committed', 'deny:committed']),
    );
    expect(marks.join()).not.toContain(':task');
  },
);

test.each(['project', 'global'])('a %s plugin that OpenCode cannot import parks the task', async (source) => {
  const { home, inTask, project, repository, turns } = await setUpOpenCode();
  const directory = source === 'global' ? join(home, '.config/opencode') : join(repository.top, '.opencode');
  writeFiles(directory, { 'plugins/ignored-too.js': "import './missing.js';" });
  const { requests } = await inTask(turns, { exitsWith: 1 });
  expect(requests).toEqual([]);
  const { stdout } = await project.run(['task', 'show', 'a', '--json'], { cwd: repository.top });
  expect(stdout).toMatch(/cannot load a plugin.*ignored-too\.js/s);
});
