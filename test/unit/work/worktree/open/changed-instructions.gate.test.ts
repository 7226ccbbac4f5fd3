import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { captureFiles } from '#work/attempt/snapshot/capture.ts';
import { inspectFolder } from '#work/worktree/cleanup/task-state.ts';
import { readPatch } from '#work/worktree/diff/task-work.ts';
import { archiveWork } from '#work/worktree/files/archive.ts';
import { restoreOwnFiles } from '#work/worktree/files/substitutes.ts';
import { listChangedInstructions, substituteInstructions } from '#work/worktree/open/changed-instructions.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

const FILES = {
  '.gitignore': 'private.md\n*.local.md\n',
  'CLAUDE.md': 'user\n@package.json\n@style.md\n\n\nlast\n',
  'package.json': 'user\n',
  'style.md': 'user\n',
  'lib/AGENTS.md': 'user\n',
  'shared/rules.txt': 'user\n',
  'shared/skills/a/SKILL.md': 'user\n',
  'shared/skills/a/run.sh': 'user\n',
};

/** A worktree whose base has links to instructions, and in which the author has run `script` and committed. */
async function afterAuthor(script: string) {
  const repository = await startedRun(FILES);
  write(repository.top, { '.claude/rules/private.md': 'user\n' });
  const worktree = await openWorktree(repository.place, 't');
  const sh = (text: string) => execFileSync('bash', ['-ec', text], { cwd: worktree.path, stdio: 'pipe' }).toString();
  const commit = (text: string) => sh(`${text}; git add -A; git commit -qm x --allow-empty; git rev-parse HEAD`).trim();
  const base = commit('ln -s shared/rules.txt GEMINI.md; ln -s ../shared/skills .claude/skills');
  const range = { start: base, commit: commit(script) };
  const substitute = () => substituteInstructions(worktree, { base, isExempt: () => false });
  return { base, range, repository, sh, substitute, worktree };
}

const READ = 'cat CLAUDE.md lib/*.md GEMINI.md .claude/rules/* .claude/skills/*/SKILL.md';
const IMPORTS = "$(sed -n 's/^@//p' CLAUDE.md)";

test.each([
  { why: 'an edit', script: 'echo author >>CLAUDE.md', named: 'CLAUDE.md' },
  {
    why: 'a new file for a deleted one',
    script: 'rm lib/*; echo author >lib/GEMINI.md',
    named: 'lib/AGENTS.md lib/GEMINI.md',
  },
  { why: 'a new rule', script: 'echo author >.claude/rules/new.md', named: '.claude/rules/new.md' },
  { why: 'ignored files', script: 'echo author | tee .claude/rules/private.md lib/CLAUDE.local.md', named: '' },
  { why: 'imports', script: 'echo author | tee style.md package.json', named: 'style.md', kept: 'package.json' },
  { why: 'the target of a link', script: 'echo author >shared/rules.txt', named: 'shared/rules.txt' },
  {
    why: 'a link',
    script: 'echo author >new.txt; ln -sf new.txt GEMINI.md',
    named: 'GEMINI.md new.txt',
    kept: 'new.txt',
  },
  {
    why: 'a skill beyond a link',
    script: 'echo author | tee shared/skills/a/{SKILL.md,run.sh}',
    named: 'shared/skills/a/SKILL.md',
    kept: 'shared/skills/a/run.sh',
  },
  {
    why: 'a directory for a link',
    script: 'rm .claude/skills; mkdir -p .claude/skills/a; echo author >.claude/skills/a/SKILL.md',
    named: '.claude/skills .claude/skills/a/SKILL.md',
  },
])("substitutes hide $why, and never count as the task's work", async ({ kept, named, script }) => {
  const { base, range, repository, sh, substitute, worktree } = await afterAuthor(`{ ${script}; } >/dev/null`);
  const state = () => sh('git status --short; grep -R . . --exclude=.git | sort; find . -type l');
  const before = state();
  expect((await listChangedInstructions(worktree, range)).join(' ')).toBe(named);

  await substitute();

  expect(sh(`${READ} ${IMPORTS} | grep -x 'user\\|author' | xargs`)).toBe('user user user user user user user\n');
  expect(kept && read(join(worktree.path, kept))).toBe(kept && 'author\n');
  const snapshot = await captureFiles(worktree, { base, listHookFiles: async () => [] });
  expect(snapshot?.tree).toBe(sh('git rev-parse HEAD^{tree}').trim());
  // The worker has died, and the user lists the worktrees.
  worktree.release();
  expect(await inspectFolder(repository.top, worktree)).not.toHaveProperty('risk');
  expect(state()).toBe(before);
});

test('a snapshot and a patch have the uncommitted version of a substituted file, unless git ignores it', async () => {
  const { base, range, repository, sh, substitute, worktree } = await afterAuthor('true');
  sh('echo 1 | tee CLAUDE.md lib/GEMINI.md CLAUDE.local.md; rm lib/AGENTS.md');
  const patch = () => readPatch({ id: 't', commit: null, worktree: repository.place }, repository.top);
  const before = await patch();
  await substitute();
  expect(await patch()).toEqual(before);
  sh('git add -A -- lib CLAUDE.md');
  const snapshot = await captureFiles(worktree, { base, listHookFiles: async () => [] });
  expect(repository.git('diff', '--name-status', '--no-renames', range.commit, `${snapshot?.tree}`)).toBe(
    'M\tCLAUDE.md\nD\tlib/AGENTS.md\nA\tlib/GEMINI.md',
  );
});

test.each([
  { why: 'elsewhere is merged', edit: 'sed -i.b 1s/user/pass/ CLAUDE.md', words: 'pass last one two three' },
  {
    why: "of the task's version stays",
    edit: 'git checkout CLAUDE.md; sed -i.b s/two/pass/ CLAUDE.md',
    words: 'user last one pass three',
  },
  {
    why: 'that conflicts is archived',
    edit: 'echo pass >>CLAUDE.md',
    unmerged: ['CLAUDE.md'],
    archived: ['CLAUDE.md.edited'],
  },
  { why: 'that deletes it is named', edit: 'rm CLAUDE.md', unmerged: ['CLAUDE.md'] },
])('an edit of a substitute $why', async ({ archived, edit, unmerged = [], words = 'user last one two three' }) => {
  const { sh, substitute, worktree } = await afterAuthor("printf 'one\\ntwo\\nthree\\n' >>CLAUDE.md");
  await substitute();
  sh(edit);
  rmSync(join(worktree.path, 'CLAUDE.md.b'), { force: true });
  expect(await restoreOwnFiles(worktree)).toEqual(unmerged);
  expect(sh('grep -v @ CLAUDE.md | xargs').trim()).toBe(words);
  expect((await archiveWork(worktree))?.paths).toEqual(archived);
});
