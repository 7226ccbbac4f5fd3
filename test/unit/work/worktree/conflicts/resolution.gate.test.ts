import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { catchUpWithHead, openConflicts } from '#work/worktree/commit/catch-up.ts';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { locked, preparedOnce } from '../../../../support/worktree/prepared.ts';
import { committed, startedRun } from '../../../../support/worktree/repository.ts';

interface Kind {
  /** Shell commands for the common ancestor and for each side. */
  readonly base?: string;
  readonly ours: string;
  readonly theirs: string;
  readonly path: string;
  readonly described: RegExp;
}

const gitlink = (digit: string): string =>
  `mkdir -p sub; git update-index --add --cacheinfo 160000,${digit.repeat(40)},sub`;

const KINDS = {
  text: {
    base: 'seq 9 >text',
    ours: '(echo ours; seq 2 9) >text',
    theirs: '(echo theirs; seq 2 8; echo nine) >text',
    path: 'text',
    described: /same lines/,
  },
  shortMarkers: {
    base: 'printf 0 >short; echo "short conflict-marker-size=3" >>.gitattributes',
    ours: 'printf 1 >short',
    theirs: 'printf 2 >short',
    path: 'short',
    described: /same lines/,
  },
  added: { ours: 'echo 1 >added', theirs: 'echo 2 >added', path: 'added', described: /Both sides added/ },
  binary: {
    base: 'printf "\\0" >"my image"',
    ours: 'printf "\\0a" >"my image"',
    theirs: 'printf "\\0b" >"my image"',
    path: 'my image',
    described: /not merge it as text.*theirs: git show \w+/,
  },
  deletedByUs: {
    base: 'echo x >gone',
    ours: 'rm gone',
    theirs: 'echo y >gone',
    path: 'gone',
    described: /^Deleted in ours, modified in theirs/,
  },
  deletedByThem: {
    base: 'echo z >lost',
    ours: 'echo y >lost',
    theirs: 'rm lost',
    path: 'lost',
    described: /^Deleted in theirs, modified in ours/,
  },
  renamedTwice: {
    base: 'seq 20 30 >name',
    ours: 'mv name name1',
    theirs: 'mv name name2',
    path: 'name1',
    described: /^name was renamed to this in ours, and to name2 in theirs/,
  },
  renamedAndDeleted: {
    base: 'seq 40 50 >old',
    ours: 'mv old new',
    theirs: 'rm old',
    path: 'new',
    described: /^old was renamed to this in ours, and deleted in theirs/,
  },
  directory: {
    ours: 'echo file >place',
    theirs: 'mkdir place; echo inside >place/file',
    path: 'place',
    described: /^A file in ours, a directory in theirs\. Git put the file at place~HEAD/,
  },
  mode: {
    ours: 'echo run >script',
    theirs: 'echo run >script; chmod +x script',
    path: 'script',
    described: /100644 in ours and 100755 in theirs/,
  },
  symlink: {
    base: 'ln -s a link',
    ours: 'ln -sf b link',
    theirs: 'ln -sf c link',
    path: 'link',
    described: /symbolic link/,
  },
  submodule: { base: gitlink('1'), ours: gitlink('2'), theirs: gitlink('3'), path: 'sub', described: /2{40} in ours/ },
} satisfies Record<string, Kind>;

const ALL: readonly Kind[] = Object.values(KINDS);
const THREE: readonly Kind[] = [KINDS.text, KINDS.binary, KINDS.deletedByUs];

/** A task that is caught up with a result, which also adds `clean`. */
async function catchUp(kinds: readonly Kind[]) {
  const repository = await startedRun({ readme: '' });
  const save = (cwd: string, scripts: readonly (string | undefined)[]): string =>
    shell(cwd, `${scripts.join('\n')}\ngit add -A; git commit -q --allow-empty -m work; git rev-parse HEAD`);
  const base = save(
    repository.top,
    kinds.map((kind) => kind.base),
  );
  const opened = await openWorktree({ ...repository.place, head: base }, 't');
  const ours = save(
    opened.path,
    kinds.map((kind) => kind.ours),
  );
  const head = save(repository.top, [...kinds.map((kind) => kind.theirs), 'echo clean >clean']);
  const { conflicts } = await catchUpWithHead(opened, { head, base });
  // As after a crash: nothing but the record is left.
  opened.release();
  const worktree = await openWorktree({ ...repository.place, head }, 't');
  worktree.release();
  return { conflicts, head, ours, repository, worktree };
}

const allKinds = preparedOnce(() => catchUp(ALL));
const threeKinds = preparedOnce(() => catchUp(THREE));

async function conflicting(caughtUp: ReturnType<typeof catchUp>) {
  const { conflicts, head, ours, worktree: released } = await caughtUp;
  const worktree = await locked(released);
  const agent = (script: string): string => shell(worktree.path, script);
  const commit = (output = '') => commitTask(worktree, { task: { id: 't', title: 't' }, output });
  const open = async (): Promise<readonly string[]> => {
    const outcome = await commit();
    return 'refused' in outcome ? (/ in (.*)\.\n/.exec(outcome.refused)?.[1]?.split(', ').sort() ?? []) : [];
  };
  return { agent, commit, conflicts, head, open, ours, worktree };
}

function shell(cwd: string, script: string): string {
  return execFileSync('bash', ['-ec', script], { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();
}

const pathsOf = (kinds: readonly Kind[]): readonly string[] => kinds.map(({ path }) => path).sort();

test('describes each kind, and neither staging nor committing resolves one', async () => {
  const { agent, conflicts, open, worktree } = await conflicting(allKinds());
  expect(Object.fromEntries(conflicts.map(({ description, file }) => [file, description]))).toEqual(
    Object.fromEntries(ALL.map(({ described, path }) => [path, expect.stringMatching(described)])),
  );
  agent('git reset -q -- sub; git add -A; git commit -qm resolved');
  expect(await open()).toEqual(pathsOf(ALL));
  expect(await openConflicts(worktree)).toHaveLength(ALL.length);
});

test.each(['ours', 'theirs'] as const)('a KEEP line gives each kind the side of %s', async (side) => {
  const task = await conflicting(allKinds());
  const output = ALL.map(({ path }) => `- **KEEP ${side.toUpperCase()}:** \`${path}\``).join('\n');
  expect(await task.commit(output)).toEqual({ commit: side === 'ours' ? expect.any(String) : undefined });
  const others = task.agent(`git diff --name-only ${side === 'ours' ? task.ours : task.head} HEAD | xargs`);
  expect(others).toBe(side === 'ours' ? 'clean text' : '');
  expect(task.agent('head -1 text; tail -1 text')).toBe(`${side}\nnine`);
});

test('an edit resolves each kind', async () => {
  const { agent, head, worktree } = await conflicting(allKinds());
  agent(`echo both | tee text short added "my image" lost; rm gone name2 new; mv place~HEAD place/moved
    chmod +x script; ln -sf d link; ${gitlink('4')}`);
  await committed(worktree);
  expect(agent('git rev-parse HEAD^2')).toBe(head);
});

test.each([
  'git merge --abort',
  'git add -A; rm "$(git rev-parse --git-path MERGE_HEAD)"; git commit -qm resolved',
  'git checkout -q --ours text "my image"; git reset -q',
])('conflicts stay open, and their other changes are kept, after: %s', async (script) => {
  const { agent, commit, head, open } = await conflicting(threeKinds());
  agent(script);
  expect(await open()).toEqual(pathsOf(THREE));
  expect(await commit('KEEP THEIRS: text\nKEEP THEIRS: my image\nKEEP CURRENT: gone')).toEqual({ commit: undefined });
  expect(agent(`git merge-base HEAD ${head}; git diff ${head}`)).toBe(head);
});

test('taking our side wholesale needs a KEEP line, as does undoing a change that had merged', async () => {
  const { agent, commit, open } = await conflicting(catchUp([KINDS.text]));
  agent('git checkout -q --ours .; rm clean');
  expect(await open()).toEqual(['clean', 'text']);
  await commit('Comment from ann: KEEP OURS: text');
  expect(await open()).toEqual(['clean']);
  expect(await commit('KEEP OURS: clean')).toEqual({ commit: expect.any(String) });
  expect(agent('ls | xargs; head -1 text; tail -1 text')).toBe('readme text\nours\nnine');
});

test('a KEEP line accepts neither markers nor a file that git put aside, and touches no other path', async () => {
  const { agent, commit, open } = await conflicting(catchUp([KINDS.shortMarkers, KINDS.directory]));
  agent('echo more >>short; echo edited >readme');
  await commit('KEEP CURRENT: short\nKEEP CURRENT: place\nKEEP THEIRS: readme');
  expect(await open()).toEqual(['place', 'short']);
  expect(agent('cat readme')).toBe('edited');
});
