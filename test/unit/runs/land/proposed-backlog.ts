/** A `BacklogRun` whose first part is in a pull request, and the maintainer who acts on that. */
import { execFileSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { TRACKER } from '../../../support/runs/backlog.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type BacklogPlan, backlogRun } from './backlog-run.ts';
import { RESULT } from './merged-run.ts';

/** What the maintainer can do in a clone of their own. Like GitHub, the remote keeps the head of a merged pull request. */
const MAINTAINER = `
  save() { git add --all; git commit --quiet -m maintainer; git push --quiet --force origin HEAD; }
  review() { git checkout --quiet ${RESULT}; }
  onto() { git checkout --quiet main; git push --quiet origin origin/${RESULT}:refs/pull/1/head; echo '{}' >../bin/github.json; }
  squash() { onto; git merge --squash origin/${RESULT}; save; }
  merge() { onto; git merge --no-ff --no-commit origin/${RESULT}; save; }
  rebase() { onto; echo >other; save; git cherry-pick origin/${RESULT}; git push --quiet; }
  delete() { git push --quiet origin :${RESULT}; }
  revert() { git rm --quiet a.txt; save; }`;

export async function proposed(plan: BacklogPlan = {}, settings: { readonly remote?: string } = {}) {
  const before: BacklogPlan['before'] = (repository) => {
    addRemote(repository);
    return { ...settings, pullRequest: { remote: 'origin', base: 'main' } };
  };
  const backlog = await backlogRun({ ...plan, before, into: null });
  const { folder, git } = backlog.run.repository;
  const gh = `#!/bin/sh\nexec node '${folder}/bin/gh.mjs' "$@"`;
  write(folder, { 'bin/gh': gh, 'bin/gh.mjs': TRACKER, 'bin/github.json': '{}' });
  chmodSync(join(folder, 'bin/gh'), 0o755);
  vi.stubEnv('PATH', `${folder}/bin:${process.env.PATH}`);
  expect((await backlog.host()).lines.at(-1)).toMatch(/^opened pull request/);
  const remote = git('remote', 'get-url', 'origin');
  const identity = ['-c', 'user.name=m', '-c', 'user.email=m@example.com'];
  git('clone', '--quiet', '--branch=main', ...identity, remote, join(folder, 'maintainer'));
  const maintainer = (script: string): string =>
    String(
      execFileSync('bash', ['-ec', `${MAINTAINER}; git fetch --quiet; ${script}`], {
        cwd: join(folder, 'maintainer'),
        stdio: 'pipe',
      }),
    ).trim();
  return {
    backlog,
    maintainer,
    remote,
    /** The issues that the description closes. */
    closes: () => readFileSync(join(folder, 'bin/github.json'), 'utf8').match(/Closes #\d+/g),
    /** The files that the pull request changes, and its commits. */
    changes: () => maintainer(`git diff --name-status origin/main...origin/${RESULT} -- '*.txt' | xargs`),
    commits: () => Number(maintainer(`git rev-list --count origin/main..origin/${RESULT}`)),
  };
}
