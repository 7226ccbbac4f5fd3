import { chmodSync } from 'node:fs';
import { GH_SCRIPT } from '../github.ts';
import type { Project } from '../process/harness.ts';

/** Makes `GH_SCRIPT` the `gh` of the project's commands. `project.read('pull-request')` then has its last request. */
export function installGh(project: Pick<Project, 'env' | 'folder' | 'write'>): void {
  chmodSync(project.write('gh', GH_SCRIPT), 0o755);
  project.env.PATH = `${project.folder}:${project.env.PATH}`;
}
