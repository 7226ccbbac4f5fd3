import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { TestRepository } from './repository.ts';

/**
 * Commits the submodule `lib` and a `.gitignore` with `tmp/`. The remote of `lib` has the tag `off-branch`, which no branch
 * contains. `sh` runs a script in which `$LIB` is that remote.
 */
export function withSubmodule(repository = new TestRepository()) {
  const { folder, git, place, top } = repository;
  const library = join(folder, 'library');
  const sh = (cwd: string, script: string): string =>
    execFileSync('bash', ['-ec', script], { cwd, encoding: 'utf8', env: { ...process.env, LIB: library } }).trim();
  sh(
    top,
    `git config --global protocol.file.allow always; git config --global init.defaultBranch main
    git init -q "$LIB"; cd "$LIB"; echo old >lib.txt; echo '*.log' >.gitignore; git add .; git commit -qm old
    git tag -am tag off-branch "$(git commit-tree -p HEAD -m side 'HEAD^{tree}')"
    cd -; git submodule -q add ../library lib; echo tmp/ >.gitignore; git add .; git commit -qm submodule`,
  );
  return { git, library, place, sh, top };
}
