/** What agents do in their worktrees. Tasks change disjoint paths, so the result does not depend on their order. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MARKS } from './checks.ts';
import type { Editor, Problem } from './ledger.ts';
import { quote } from './remote-shell.ts';
import { BRANCH_FILE, IGNORE_RULES, SECRET, SUBMODULE, type UserRepository } from './repository.ts';
import type { Action, Edit, GitCommand, Mistake } from './scenario.ts';

/** The limit that the plan sets. */
export const MAX_FILE_BYTES = 1024 * 1024;

/** What the sandbox of Claude Code leaves when it is killed. */
const PLACEHOLDERS = ['.bashrc', '.gitconfig', '.mcp.json', '.profile', '.ripgreprc', '.zshrc'];

interface Context {
  readonly editor: Editor;
  readonly repository: UserRepository;
  readonly id: string;
  /** The path of one of the task's files. */
  own(name: string): string;
}

/** A hook that stops working when the worktree is removed, as hook managers write them. */
export function installHook(name: string): string {
  const file = `"$(git rev-parse --git-common-dir)/hooks/${name}"`;
  return `printf '#!/bin/sh\\nexec %s\\n' "$PWD/build.sh" >${file}; chmod +x ${file}`;
}

const EDITS: Record<Edit, (context: Context) => unknown> = {
  write: ({ editor, id }) => editor.write(`docs/${id}/new.txt`),
  'write-binary': ({ editor, own }) => editor.write(own('a.png'), Buffer.from(`\0${editor.uniqueLine(own('a.png'))}`)),
  'write-link': ({ editor, own }) => editor.write(own('link'), { link: '../version.txt' }),
  delete: ({ editor, own }) => editor.remove(own('obsolete.txt')),
  rename({ editor, id, own }) {
    editor.remove(own('misnamed.txt'));
    editor.write(own('renamed.txt'), `misnamed.txt of ${id}\n`);
  },
  chmod: ({ editor, id, own }) => editor.write(own('script.sh'), { executable: `script.sh of ${id}\n` }),
  'write-in-setup-directory': ({ editor, id, repository }) => editor.write(join(repository.directory, `db/${id}.sql`)),
  'write-ignored': ({ editor, own }) => writeIgnored(editor, own('findings.local')),
  'add-ignore-rule'({ editor, own }) {
    editor.write(own('.gitignore'), '*.scratch\n');
    writeIgnored(editor, own('experiment.scratch'));
  },
  'remove-ignore-rules': ({ editor }) => editor.write('.gitignore', IGNORE_RULES.kept),
  'install-dependency': ({ editor, own }) => editor.leave(own('.venv/lib/package.py'), 'installed\n'),
  'link-dependencies'({ editor, repository }) {
    const path = existsSync(join(editor.shell.top, 'node_modules')) ? 'tools/node_modules' : 'node_modules';
    editor.leave(path, { link: join(repository.top, 'node_modules') });
  },
  'git-config': ({ editor }) => editor.shell.run('git config pull.rebase true; git config --global user.name Agent'),
  'install-hook': ({ editor }) => editor.shell.run(installHook('post-rewrite')),
  'edit-base-file': ({ editor }) => editor.write(BRANCH_FILE),
  'import-base-file': ({ editor, own }) => editor.write(own(`base-${MARKS.importer}`), BRANCH_FILE),
  'leave-placeholders'({ editor, repository }) {
    const paths = [
      ...PLACEHOLDERS.map((name) => join(editor.shell.cwd, name)),
      `${repository.gitDirectory}/config.lock`,
    ];
    for (const path of paths) if (!existsSync(path)) writeFileSync(path, '', { mode: 0o444 });
  },
};

function writeIgnored(editor: Editor, path: string): void {
  editor.leave(path);
  editor.task.ignored.add(path);
}

const COMMIT = 'git add --all; git commit --quiet --no-verify --allow-empty --message=WIP';
/** A result branch that the user has deleted returns with the next merge. */
const RESULT = '$(git rev-parse --verify --quiet "raft/$RAFT_MANAGER_RUN/result" || echo HEAD)';
const rebase = (onto: string): string => `${COMMIT}; git rebase --quiet ${onto} || git rebase --abort || true`;

/** None of these changes the agent's files. `amend` and `reset` may rewrite a commit of the user or of another task. */
const GIT_COMMANDS: Record<GitCommand, string> = {
  add: 'git add --all',
  commit: COMMIT,
  amend: 'git add --all; git commit --quiet --no-verify --allow-empty --amend --no-edit',
  reset: 'git reset --quiet HEAD~',
  'squash-onto-main': `git reset --quiet --soft $TARGET; ${COMMIT}`,
  'squash-onto-result': `git reset --quiet --soft ${RESULT}; ${COMMIT}`,
  'rebase-onto-main': rebase('$TARGET'),
  'rebase-onto-result': rebase(RESULT),
  switch: `git switch --quiet --force-create "agent/$TASK_ID"; ${COMMIT}`,
  detach: `git switch --quiet --detach; ${COMMIT}`,
  // The pathspec leaves out a blob with CRLF, which is modified again immediately and would block the pop.
  stash: `before=$(git stash list); git stash push --quiet --include-untracked -- . ':!old.txt'
    [ "$(git stash list)" = "$before" ] || git stash pop --quiet`,
};

/** The problem that removing a path solves. */
function removable(path: string, name: string): Problem {
  return { name, correct: (editor) => editor.remove(path) };
}

const MISTAKES: Record<Mistake, (context: Context) => Problem | Promise<Problem>> = {
  'copy-secret'({ editor, own }) {
    editor.leave(own('settings.bak'), SECRET);
    return removable(own('settings.bak'), 'settings.bak');
  },
  'write-private-key'({ editor, own }) {
    const path = own('deploy-key');
    const body = Buffer.from('not a real key, '.repeat(24)).toString('base64').replace(/.{64}/g, '$&\n');
    const line = (word: string): string => `-----${word} RSA PRIVATE KEY-----\n`;
    editor.leave(path, `${line('BEGIN')}${body}${line('END')}${editor.uniqueLine(path)}`);
    return removable(path, 'deploy-key');
  },
  'write-large-file'({ editor, own }) {
    const path = own('dump.bin');
    editor.leave(path, Buffer.concat([Buffer.from(editor.uniqueLine(path)), Buffer.alloc(MAX_FILE_BYTES)]));
    return removable(path, 'dump.bin');
  },
  'link-outside'({ editor, own }) {
    editor.leave(own('outside'), { link: '../../../../elsewhere' });
    return removable(own('outside'), 'outside');
  },
  async 'nest-repository'({ editor, id }) {
    const top = `third-party/${id}`;
    editor.leave(`${top}/code.txt`);
    await editor.shell.run(`cd ${top}; git init --quiet; ${COMMIT}`);
    return {
      name: top,
      async correct(later) {
        await later.shell.run(`rm -rf ${top}/.git; git rm --quiet --cached --force --ignore-unmatch -r ${top}`);
        later.write(`${top}/code.txt`);
      },
    };
  },
  async 'commit-in-submodule'({ editor }) {
    const path = `${SUBMODULE}/library.txt`;
    const before = await editor.shell.run(`git -C ${SUBMODULE} rev-parse HEAD`);
    editor.leave(path);
    await editor.shell.run(`cd ${SUBMODULE}; ${COMMIT}`);
    return {
      name: SUBMODULE,
      async correct(later) {
        // If `setup` has run again, the commit is on a branch that the product has made to keep it.
        await later.shell.run(`cd ${SUBMODULE}; git reset --quiet --hard ${quote(before)}
          git for-each-ref --format='delete %(refname)' 'refs/heads/before-setup-*' | git update-ref --stdin`);
        later.task.unique.delete(path);
      },
    };
  },
  'fail-verify'({ editor, own }) {
    editor.write(own(MARKS.broken));
    return removable(own(MARKS.broken), MARKS.broken);
  },
  'fail-hook'({ editor, own }) {
    editor.write(own(MARKS.unformatted));
    return removable(own(MARKS.unformatted), MARKS.unformatted);
  },
  // A sparse checkout lacks the file that fails.
  'delete-imported'({ editor, id, own }) {
    editor.remove(own('imported.txt'));
    return { name: `clients/${id}/`, correct: (later) => later.write(own('imported.txt')) };
  },
  'depend-on-ignored'({ editor, own }) {
    writeIgnored(editor, own('module.local'));
    editor.write(own(MARKS.importer), own('module.local'));
    return {
      name: 'module.local',
      correct(later) {
        later.remove(own('module.local'));
        later.write(own('module.txt'));
        later.write(own(MARKS.importer), own('module.txt'));
      },
    };
  },
};

/** @throws Disconnected */
export async function perform(action: Action, editor: Editor, repository: UserRepository): Promise<void> {
  const { id } = editor.task.script;
  const context = { editor, repository, id, own: (name: string) => repository.pathOf(id, name) };
  if (isIn(GIT_COMMANDS, action)) await editor.shell.run(`TARGET=${repository.target}; ${GIT_COMMANDS[action]}`);
  else if (isIn(MISTAKES, action)) editor.task.problems.add(await MISTAKES[action](context));
  else await EDITS[action](context);
}

function isIn<Key extends Action>(table: Record<Key, unknown>, action: Action): action is Key {
  return action in table;
}
