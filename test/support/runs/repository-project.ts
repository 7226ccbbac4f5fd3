import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TaskDetail } from '#domain/task/task.ts';
import { json, openProject, type Project } from '../process/harness.ts';
import { read, TestRepository } from '../worktree/repository.ts';

export interface RepositoryProject extends Project {
  readonly repository: TestRepository;
  /** Writes a task file whose tasks work in worktrees, and returns its path. */
  plan(content: object): string;
  /** A shell command that waits until `write(name, '')` is called. */
  until(name: string): string;
  /** The paths in a commit. */
  files(commit: string): readonly string[];
  /** Adds a command task in a worktree. */
  add(id: string, run: string, ...flags: readonly string[]): Promise<TaskDetail>;
}

/** A project whose commands run in a repository that has `base.txt` on `main`. */
export function openRepositoryProject(environment: NodeJS.ProcessEnv = {}): RepositoryProject {
  const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  const opened = openProject(environment);
  // The commands have another home directory.
  appendFileSync(join(repository.top, '.git/config'), read(repository.folder, '.gitconfig'));
  const project: Project = { ...opened, run: (args, place = { cwd: repository.top }) => opened.run(args, place) };
  return {
    ...project,
    repository,
    plan: (content) => project.write('plan.json', JSON.stringify({ workspace: 'worktree', ...content })),
    until: (name) => `until [ -e ${project.folder}/${name} ]; do sleep 0.05; done`,
    files: (commit) => repository.git('ls-tree', '-r', '--name-only', commit).split('\n'),
    add: (id, run, ...flags) =>
      json(project, ['task', 'add', id, '--run', run, '--workspace', 'worktree', '--retries', '0', ...flags]),
  };
}
