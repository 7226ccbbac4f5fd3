import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse, stringify } from 'smol-toml';

/** Contents by relative path: text, or keys to add to a TOML or JSON file. */
export type Files = Readonly<Record<string, object | string>>;

export function writeFiles(folder: string, files: Files): void {
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    const format = name.endsWith('.toml') ? { parse, stringify } : JSON;
    const before = existsSync(path) ? format.parse(readFileSync(path, 'utf8')) : {};
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === 'string' ? content : format.stringify({ ...before, ...content }));
  }
}

/** Makes `checkout` a repository that tracks the files in it, with the linked worktree `tree`. */
export function addWorktree({ checkout, tree }: { readonly checkout: string; readonly tree: string }): void {
  mkdirSync(checkout, { recursive: true });
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...args], { cwd: checkout });
  git('init', '--quiet');
  git('add', '.');
  git('commit', '--quiet', '--allow-empty', '--no-gpg-sign', '--message=base');
  git('worktree', 'add', '--quiet', '-b', 'tree', tree);
}

/** The `Execution.checkout` for the linked worktree `path` of `repository`, whose HEAD is the run's base. */
export function runCheckout({ path, repository }: Record<'path' | 'repository', string>) {
  const base = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: repository, encoding: 'utf8' }).trim();
  const place = { repository, root: dirname(path), run: 'r1' };
  return { base, worktree: { path, place, record: join(repository, '.git/raft-manager/worktrees/r1/a') } };
}
