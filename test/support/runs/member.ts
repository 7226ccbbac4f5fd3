import { spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Invitation } from '#runs/machines/invite.ts';
import { watchProcess } from '../process/command.ts';
import { json, MAIN, ok, type Project } from '../process/harness.ts';
import type { TestRepository } from '../worktree/repository.ts';

/** Clones the remote `origin`, and adds one agent from there with `invite` and `join`, on loopback. */
export async function addMember(project: Project, repository: TestRepository, executor: string) {
  const cwd = join(project.folder, 'member');
  const identity = ['-c', 'user.name=Member', '-c', 'user.email=member@example.com'];
  repository.git('clone', '--quiet', '--branch=main', ...identity, repository.git('remote', 'get-url', 'origin'), cwd);
  const env = { ...project.env, RAFT_MANAGER_DIR: `${cwd}.state` };
  const member = {
    git: (...args: readonly string[]) => repository.in(cwd, ...args),
    run: (args: readonly string[]) =>
      watchProcess(spawn(process.execPath, [MAIN, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })).ended,
  };
  const options = ['--host', '127.0.0.1', '--port', '0', '--agents', '1', '--executor', executor];
  const { command } = await json<Invitation>(project, ['invite', ...options]);
  await ok(member, [...command.replaceAll("'", '').split(' ').slice(1), ...options]);
  return member;
}
