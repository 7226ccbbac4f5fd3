import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { findGoneWork } from '#work/worktree/result/gone-work.ts';
import { preparedOnce } from '../../../../support/worktree/prepared.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

/** The commits of each item, by their tags. */
const ITEMS = { file: ['file'], first: ['first', 'again'], second: ['second'], edit: ['edit'], drop: ['drop'] };
const ALL = Object.keys(ITEMS);

const setUp = preparedOnce(async () => {
  const repository = await startedRun({ list: 'zero\n', code: 'one\nx = a + b\ntwo\nthree\nfour\n', old: 'unused\n' });
  const save = 'save() { git add --all; git commit --quiet -m "$1"; git tag "$1"; }';
  const shell = (script: string) => execFileSync('bash', ['-ec', `${save}; ${script}`], { cwd: repository.top });
  shell(`git tag base
    printf 'say("hello")\\nsay("world")\\n' >new; save file
    echo first >>list; save first
    echo second >>list; save second
    sed 's/a + b/a - b/' code >next; mv next code; save edit
    echo more >extra; save again
    git rm --quiet old; save drop`);
  return { repository, shell };
});

test.each([
  { why: 'nothing has happened', script: ':', gone: [] },
  { why: 'a squash', script: 'git reset --soft base', gone: [] },
  { why: 'a revert of a new file', script: 'git revert -n file', gone: ['file'] },
  { why: 'a revert of a deletion', script: 'git revert -n drop', gone: ['drop'] },
  { why: 'a revert, and an edit elsewhere', script: 'git revert -n edit; echo five >>code', gone: ['edit'] },
  { why: 'a revert of a revert', script: 'git revert --no-edit file; git revert -n HEAD', gone: [] },
  { why: 'a reset', script: 'git reset --hard base', gone: ALL },
  { why: 'a reset, and other work', script: 'git reset --hard base; echo other >other', gone: ALL },
  { why: 'a deletion after a squash', script: 'git reset --soft base; rm new', gone: ['file'] },
  { why: 'a deletion next to another item', script: 'printf "zero\\nsecond\\n" >list; rm extra', gone: ['first'] },
  { why: 'a deletion of the edited file', script: 'rm code', gone: ['edit'] },
  { why: 'a revert of one of two commits', script: 'git revert -n again', gone: [] },
  { why: 'an edit of an added line', script: 'printf "zero\\nfirst\\n2nd\\n" >list', gone: [] },
  { why: 'an edit of a changed line', script: 'sed "s/a - b/b - a/" code >next; mv next code', gone: [] },
  { why: 'a rewrite of a new file', script: 'echo other >new', gone: [] },
  { why: 'renames', script: 'mkdir lib; git mv new code list extra lib', gone: [] },
  { why: 'a reformatting', script: 'sed "s/^/  /; s/$/;/" code >next; mv next code', gone: [] },
  { why: 'a move with a reformatting', script: `tr '"' "'" <new >>code; rm new`, gone: [] },
])('after $why, gone: $gone', async ({ gone, script }) => {
  const { repository, shell } = await setUp();
  const { git, place } = repository;
  shell(`${script}; git add --all; git commit --quiet --allow-empty -m later`);
  const work = Object.entries(ITEMS).map(([item, tags]) => [item, git('rev-parse', ...tags).split('\n')] as const);
  expect([...(await findGoneWork(place, new Map(work), git('rev-parse', 'HEAD')))]).toEqual(gone);
});

test('work is not gone if it has no commits, or if git lacks one of them or the tip', async () => {
  const { git, place } = (await setUp()).repository;
  const [file, missing] = [git('rev-parse', 'file'), '1'.repeat(40)];
  const work = new Map(Object.entries({ none: [], lost: [file, missing], file: [file] }));
  expect([...(await findGoneWork(place, work, git('rev-parse', 'base')))]).toEqual(['file']);
  expect([...(await findGoneWork(place, work, missing))]).toEqual([]);
});

test('a merge commit stands for what it adds to its first parent', async () => {
  const { repository, shell } = await setUp();
  const { git, place } = repository;
  shell('git reset --hard base; git merge --no-ff -m merge second; git revert --no-edit -m 1 HEAD');
  const work = new Map([['merged', [git('rev-parse', 'HEAD~')]]]);
  expect([...(await findGoneWork(place, work, git('rev-parse', 'HEAD~')))]).toEqual([]);
  expect([...(await findGoneWork(place, work, git('rev-parse', 'HEAD')))]).toEqual(['merged']);
});
