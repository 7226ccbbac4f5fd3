/**
 * A stand-in for GitLab: a bare repository whose hook behaves as `PostReceiveService`, `PushOptionsHandlerService` and
 * `GetUrlsService` do. Options update an open request, a failure only warns, and every push prints a link.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '#base/values/shell-word.ts';
import type { TestRepository } from './worktree/repository.ts';

export const PROJECT_PAGE = 'https://git.example.test/acme/tools/app';

interface MergeRequest {
  branch: string;
  isOpen: boolean;
  target: string;
  title: string;
  description: string;
}

interface GitLabState {
  page: string;
  requests: MergeRequest[];
  /** The options of the latest push. */
  lastOptions?: string[];
  /** The error with which options are refused. */
  refusal?: string | undefined;
  /** The project prints no link after a push. */
  hidesLinks?: boolean;
  /** `refs/merge-requests/` is not visible, as in a fork. */
  hidesRefs?: boolean;
}

export class GitLab {
  readonly path: string;

  /** Becomes `origin` of the repository, under an SSH address that `insteadOf` leads to the disk, and gets its `main`. */
  constructor({ folder, git }: TestRepository) {
    this.path = join(folder, 'acme/tools/app.git');
    git('init', '--quiet', '--bare', '--initial-branch=main', this.path);
    git('-C', this.path, 'config', 'receive.advertisePushOptions', 'true');
    git('config', `url.${folder}/.insteadOf`, 'git@git.example.test:');
    git('remote', 'add', 'origin', 'git@git.example.test:acme/tools/app.git');
    git('push', '--quiet', 'origin', 'main');
    const hook = [process.execPath, fileURLToPath(new URL('gitlab-hook.js', import.meta.url))].map(shellWord).join(' ');
    writeFileSync(join(this.path, 'hooks/post-receive'), `#!/bin/sh\nexec ${hook}\n`, { mode: 0o755 });
    this.#write({ page: PROJECT_PAGE, requests: [] });
  }

  get state(): GitLabState {
    return JSON.parse(readFileSync(join(this.path, 'gitlab.json'), 'utf8'));
  }

  set(settings: Partial<GitLabState>): void {
    this.#write({ ...this.state, ...settings });
  }

  /** Changes all requests, as a user would in the browser. */
  edit(fields: Partial<MergeRequest>): void {
    this.set({ requests: this.state.requests.map((request) => ({ ...request, ...fields })) });
  }

  #write(state: GitLabState): void {
    writeFileSync(join(this.path, 'gitlab.json'), JSON.stringify(state));
  }
}
