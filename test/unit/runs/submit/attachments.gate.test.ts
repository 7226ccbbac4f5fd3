import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { attachToTasks, readAttachments } from '#runs/submit/attachments.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

function projectWith(files: Record<string, string>) {
  const { folder, top } = new TestRepository();
  write(top, files);
  return { cwd: top, environment: { HOME: folder }, project: { state: join(top, 'state') }, agentFiles: [] };
}

test('untracked files follow the prompt, once each, in any Unicode encoding', async () => {
  const long = 'A requirement.\n'.repeat(3_000);
  const context = projectWith({ 'notes/spec.md': long });
  writeFileSync(join(context.cwd, 'windows.txt'), '\uFEFFgrößer\r\nkleiner\r\n', 'utf16le');
  const attachments = ['notes/spec.md', join(context.cwd, 'windows.txt'), 'notes/spec.md'];
  const [task, other] = await attachToTasks([{ prompt: 'Do it.', attachments }, { run: 'true' }], context);
  expect(task?.prompt?.split(long)).toEqual([
    expect.stringMatching(/^Do it\.\n.*BEGIN attachment "notes\/spec.md"/s),
    expect.stringMatching(/BEGIN attachment "windows.txt".*\ngrößer\nkleiner\n=+ END/),
  ]);
  expect(other).toEqual({ run: 'true' });
  await expect(attachToTasks([{ run: 'true', attachments }], context)).rejects.toThrow('tasks[0] has no prompt');
});

test('a file that cannot or must not be attached is refused with the cause', async () => {
  const password = 'k8Jq2mZx7Lp4Vw9R';
  const context = projectWith({
    '../outside.md': 'text',
    'state/log': 'text',
    '.env': `DB_PASSWORD=${password}\n`,
    'leak.md': `Log in with ${password}.`,
    'empty.md': '',
    'image.png': 'PNG\0',
    'large.md': 'x'.repeat(200_000),
    'first.md': 'x'.repeat(60_000),
    'second.md': 'x'.repeat(60_000),
    'private/a.md': 'text',
    '.claude/settings.json': JSON.stringify({
      permissions: { deny: ['Read(./private/**)', 'Edit(first.md)'], ask: ['Read(*.csv)'] },
      sandbox: { filesystem: { denyRead: ['./hidden'] } },
    }),
    '../.claude/settings.json': JSON.stringify({ permissions: { deny: ['Read(~/project/diary.md)'] } }),
    '.geminiignore': '# first.md\r\ndrafts/\r\n',
    'agent.md': '---\nname: coder\ndescription: Codes.\ndisallowedTools: Read(answers/**)\n---\nCode.\n',
  });
  symlinkSync('..', join(context.cwd, 'up'));
  symlinkSync('private/a.md', join(context.cwd, 'alias.md'));
  execFileSync('mkfifo', [join(context.cwd, 'pipe')]);
  const causes = {
    'missing.md': 'does not exist',
    '.claude': 'is a directory',
    pipe: 'not a regular file',
    'empty.md': 'is empty',
    'image.png': 'binary',
    'large.md': 'exceeds the limit',
    'second.md': 'second.md exceeds the limit',
    '../outside.md': 'is outside',
    'up/outside.md': 'is outside',
    '.git/config': "git's internal state",
    'state/log': "swarm's internal state",
    '.env': 'name of a secret file',
    'leak.md': '.env',
    'alias.md': 'settings.json',
    'data/people.csv': 'settings.json',
    'hidden/a.md': 'settings.json',
    'diary.md': 'settings.json',
    'drafts/a.md': '.geminiignore',
    'answers/a.md': 'agent.md',
  };
  const agentFiles = [join(context.cwd, 'agent.md')];
  for (const [path, cause] of Object.entries(causes)) {
    const error = await readAttachments(['first.md', path], { ...context, agentFiles }).catch((thrown) => thrown);
    expect(error, path).toMatchObject({ code: 'BAD_INPUT', message: expect.stringContaining(cause) });
    expect(error.message).toContain(path);
    expect(error.message).not.toContain(password);
  }
});
