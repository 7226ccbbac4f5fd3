import { chmodSync } from 'node:fs';
import { GH_SCRIPT } from '../github.ts';
import type { Project } from '../process/harness.ts';

/** Makes `script` the `gh` of the project's commands. With the default, `project.read('pull-request')` has its last request. */
export function installGh(project: Pick<Project, 'env' | 'folder' | 'write'>, script = GH_SCRIPT): void {
  chmodSync(project.write('gh', script), 0o755);
  project.env.PATH = `${project.folder}:${project.env.PATH}`;
}
