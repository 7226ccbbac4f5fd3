import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GoalProject } from './goal.ts';
import { installGh } from './install-gh.ts';

/** The program that stands in for `gh`. */
export const TRACKER = readFileSync(new URL('issue-tracker.mjs', import.meta.url), 'utf8');

/** A project whose repository has a remote, and these issues on GitHub. */
export class BacklogProject extends GoalProject {
  readonly bare = join(this.repository.folder, 'origin.git');

  constructor(issues: readonly object[]) {
    super();
    const { project, repository } = this;
    repository.git('clone', '--quiet', '--bare', '.', this.bare);
    repository.git('remote', 'add', 'origin', this.bare);
    project.write('github.json', JSON.stringify({ issues }));
    installGh(project, `#!/bin/sh\nexec node '${project.write('gh.mjs', TRACKER)}' "$@"`);
  }

  get github() {
    return JSON.parse(this.project.read('github.json'));
  }

  changeGithub(change: (state) => void): void {
    const { github } = this;
    change(github);
    this.project.write('github.json', JSON.stringify(github));
  }

  /** An executor that runs `script` with the file of its prompt as `$1`, and the project's directory as `$here`. */
  agent(script: string): string {
    return `exec: bash ${this.project.write('agent.sh', `here='${this.project.folder}'\n${script}`)} {promptFile}`;
  }
}
