import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

// Repositories without the templates and settings of this machine.

export function git(cwd: string, ...args: readonly string[]): string {
  return execFileSync('git', args, {
    cwd,
    encoding: 'utf8',
    env: { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' },
  });
}

export function createRepository(top: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(top, name)), { recursive: true });
    writeFileSync(join(top, name), text);
  }
  git(top, 'init', '--quiet', '--template=', '--initial-branch=main');
  setAuthor(top);
  git(top, 'add', '--all');
  git(top, 'commit', '--quiet', '--message', 'Add the agent');
}

export function cloneRepository(origin: string, top: string): void {
  git(dirname(top), 'clone', '--quiet', '--template=', origin, top);
  setAuthor(top);
}

function setAuthor(top: string): void {
  git(top, 'config', 'user.name', 'Ann');
  git(top, 'config', 'user.email', 'ann@example.com');
}
