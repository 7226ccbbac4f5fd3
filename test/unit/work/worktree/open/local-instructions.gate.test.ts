import { existsSync, realpathSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { screenCommit } from '#work/checks/held/screen.ts';
import { readUserSecrets } from '#work/checks/held/user-secrets.ts';
import { saveInstructions, watchInstructions } from '#work/worktree/open/kept-instructions.ts';
import { withReviewCheckout } from '#work/worktree/open/review-checkout.ts';
import { withPlanningCheckout } from '#work/worktree/planning-checkout.ts';
import { bash, openTask } from '../../../../support/worktree/isolation.ts';
import { committed, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const FILE = 'CLAUDE.local.md';

test.each([
  { why: 'ignored', ignored: FILE, script: `echo more >>${FILE}` },
  { why: 'only untracked', ignored: '', script: 'git add --all' },
  { why: 'committed by the agent', ignored: FILE, script: 'git add --force . && git commit -qm all' },
])('CLAUDE.local.md is copied, and is not committed: $why', async ({ ignored, script }) => {
  const repository = await startedRun({ '.gitignore': `${ignored}\n`, 'web/a.txt': 'a\n' });
  write(repository.folder, { 'rules.md': 'top' });
  symlinkSync('../rules.md', join(repository.top, FILE));
  write(repository.top, { [`web/${FILE}`]: 'web', [`scratch/${FILE}`]: 'scratch' });
  const { path, worktree } = await openTask(repository);
  expect([read(path, FILE), read(path, 'web', FILE), existsSync(join(path, 'scratch'))]).toEqual(['top', 'web', false]);
  bash(path, `echo b >b.txt; ${script}`);
  expect(repository.git('ls-tree', '-r', await committed(worktree))).not.toContain(FILE);
  expect(read(repository.top, FILE)).toBe('top');
});

test('the planner and the reviewer get CLAUDE.local.md', async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const { place } = repository;
  write(repository.top, { [FILE]: 'rule' });
  const commit = repository.git('rev-parse', 'HEAD');
  const request = {
    ...place,
    commit,
    base: commit,
    trusted: [],
    signal: new AbortController().signal,
    warn: () => undefined,
  };
  expect(await withPlanningCheckout(request, async ({ path }) => read(path, FILE))).toBe('rule');
  expect(await withReviewCheckout(place, request, async ({ checkout }) => read(checkout.path, FILE))).toBe('rule');
});

test("a copy of CLAUDE.local.md, as in an agent's earlier commit, is held back", async () => {
  const { top } = await startedRun({ 'a.txt': 'a\n' });
  const text = 'Never touch the billing tables.\n'.repeat(3);
  write(top, { [FILE]: text });
  expect((await readUserSecrets(top, undefined)).originalOf('notes.md', text)).toBe(FILE);
});

test.each(['.gitignore', '.git/info/exclude'])(
  'instructions that %s hides are copied, and not committed',
  async (list) => {
    const repository = await startedRun({
      'web/CLAUDE.md': 'See @../private/a.md, and @../.env',
      'opencode.json': '{"instructions": ["*.rules"]}',
    });
    const copied = [
      'AGENTS.md',
      'web/GEMINI.md',
      '.claude/CLAUDE.md',
      '.claude/rules/db/a.md',
      'private/b.md',
      'db.rules',
    ];
    const left = ['.env', 'private/c.md', '.claude/worktrees/x/CLAUDE.md', '.codex/auth.json', 'CLAUDE.md'];
    write(repository.top, {
      ...Object.fromEntries([...copied, ...left].map((name) => [name, 'text'])),
      'private/a.md': '@b.md @a.md',
      [list]: 'AGENTS.md\nGEMINI.md\n.claude\n.codex\n.env\nprivate\n*.rules\n',
    });
    bash(
      repository.top,
      'mkdir ../kit; echo true >../kit/run; chmod +x ../kit/run; ln -s . ../kit/loop; ln -s ../../kit .codex/skills',
    );
    const { path, worktree } = await openTask(repository);
    expect([...copied, ...left].filter((name) => existsSync(join(path, name)))).toEqual(copied);
    bash(path, '.codex/skills/run && echo more >>AGENTS.md && echo b >b.txt && git add --force .');
    expect(repository.git('diff', '--name-only', 'HEAD', await committed(worktree))).toBe('b.txt');
  },
);

test.each(['true', 'git add --force . && git commit -qm all'])(
  'edited copies stay out of the history if a task empties .gitignore and runs `%s`',
  async (script) => {
    const repository = await startedRun({ '.gitignore': 'AGENTS.md\n.claude\n' });
    write(repository.top, { 'AGENTS.md': 'private', '.claude/rules/a.md': 'private' });
    const { path, worktree } = await openTask(repository);
    bash(path, `: >.gitignore; echo more >>AGENTS.md; ${script}`);
    const base = repository.git('rev-parse', 'HEAD');
    const { commit } = await screenCommit(worktree, { base, commit: await committed(worktree), start: base });
    expect(repository.git('log', '--format=', '--name-only', `HEAD..${commit}`)).toBe('.gitignore');
  },
);

/** The text of a file with its imports in place, as a client loads it. */
function loaded(file: string): string {
  if (!existsSync(file)) return '';
  return read(file)
    .trim()
    .replaceAll(/@(\S+)/g, (_, name) => loaded(join(dirname(realpathSync(file)), name)));
}

test.each([
  { why: 'an import', user: 'echo @d/a.md >CLAUDE.md', task: 'echo task @../code >d/a.md', restored: [] },
  { why: 'a nested import', user: 'echo @d/b.md >CLAUDE.md', task: 'echo task >d/a.md', restored: [] },
  { why: 'the middle of a chain', user: 'echo @d/b.md >CLAUDE.md', task: 'rm d/b.md', restored: [] },
  { why: 'a missing import', user: 'echo user @new.md >CLAUDE.md', task: 'echo task >new.md', restored: [] },
  { why: 'a new link', user: 'echo @d/a.md >CLAUDE.md', task: 'mv d e; ln -s e d; echo task >e/a.md', restored: [] },
  { why: 'an imported link', user: 'ln -s d/a.md l; echo @l >CLAUDE.md', task: 'echo task >d/a.md', restored: [] },
  { why: 'the target of a link', user: 'ln -s d/a.md CLAUDE.md', task: 'ln -sf ../code d/a.md', restored: ['d/a.md'] },
  {
    why: 'linked rules',
    user: 'cp d/a.md CLAUDE.md; mkdir .claude; ln -s ../d .claude/rules',
    task: 'echo task >d/c.md',
    restored: ['d/c.md'],
  },
  {
    why: 'an import of an ignored file',
    user: 'echo CLAUDE.md >.gitignore; echo @d/a.md >CLAUDE.md',
    task: 'echo task >d/a.md',
    restored: [],
  },
  {
    why: 'an ignored import',
    user: 'echo p.md >.gitignore; echo @p.md >CLAUDE.md; cp d/a.md p.md',
    task: 'echo task >p.md; git add -f p.md',
    restored: ['p.md'],
  },
])('a task cannot instruct its reviewer through $why', async ({ restored, task, user }) => {
  const repository = await startedRun({ 'd/a.md': 'user\n', 'd/b.md': '@a.md\n', code: 'old' });
  const save = 'git add --all; git commit -qm change';
  bash(repository.top, `${user}; ${save}; git worktree add -q ../work; cd ../work; ${task}; printf new >code; ${save}`);
  const [base, commit] = [repository.git('rev-parse', 'HEAD'), repository.git('rev-parse', 'work')];
  const request = { base, commit, trusted: [], signal: new AbortController().signal };
  await withReviewCheckout(repository.place, request, async ({ checkout: { path }, ...opened }) => {
    expect([loaded(join(path, 'CLAUDE.md')).trim(), read(path, 'code'), opened.restored]).toEqual([
      'user',
      'new',
      restored,
    ]);
  });
});

test.each([
  { why: 'edits', setup: 'echo task | tee CLAUDE.md d/a.md .claude/settings.json' },
  { why: 'new files', setup: 'echo task | tee d/AGENTS.md .mcp.json .claude/settings.local.json rules/b.md' },
  { why: 'links', setup: 'mv .claude e; ln -s e .claude; rm -r d; ln -s e d; ln -sf built CLAUDE.md' },
  { why: "a client's variables", setup: 'echo GEMINI_SYSTEM_MD=task >d/.env' },
  {
    why: 'a package',
    setup: 'mkdir -p node_modules/a; cd node_modules/a; echo task >CLAUDE.md; chmod 500 .; cd ../..',
  },
  { why: 'deletions', setup: 'rm -r .claude d CLAUDE.md' },
  { why: 'read-only directories', setup: 'mkdir .codex; echo task >.codex/config.toml; chmod 500 .codex' },
])('setup keeps its output, and cannot instruct the tester through $why', async ({ setup }) => {
  const files = { 'AGENTS.md': '@d/a.md @built', 'd/a.md': 'user', 'rules/a.md': '', '.claude/settings.json': '{}' };
  const repository = await startedRun(files);
  bash(repository.top, 'ln -s AGENTS.md CLAUDE.md; ln -s ../rules .claude/rules; git add .; git commit -qm links');
  const base = repository.git('rev-parse', 'HEAD');
  const request = { base, commit: base, trusted: [], signal: new AbortController().signal };
  await withReviewCheckout(repository.place, request, async ({ checkout, checkout: { path } }) => {
    const restore = await saveInstructions(checkout, request);
    bash(path, `echo task | tee built .env; ${setup}`);
    await restore();
    expect([loaded(join(path, 'CLAUDE.md')).trim(), read(path, '.claude/settings.json')]).toEqual(['user', '{}']);
    expect(repository.git('-C', path, 'grep', '--untracked', '--no-exclude-standard', '-l', 'task')).toBe(
      '.env\nbuilt',
    );
  });
});

test('setup cannot instruct the tester through an installed package or another repository', async () => {
  const { path, worktree } = await openTask(await startedRun({ 'CLAUDE.md': '@node_modules/a.md @sub/a.md' }));
  bash(path, 'git init -q sub; mkdir node_modules; echo user | tee node_modules/a.md sub/a.md');
  const restore = await saveInstructions(worktree, { base: 'HEAD', trusted: [] });
  bash(path, 'echo task | tee node_modules/a.md sub/a.md sub/AGENTS.md');
  await restore();
  expect(loaded(join(path, 'CLAUDE.md'))).toBe('user user');
  expect(existsSync(join(path, 'sub/AGENTS.md'))).toBe(false);
});

test('changed instructions and imports are noticed, and other output of a check is not', async () => {
  const files = { 'CLAUDE.md': '@.env @node_modules/a.md', 'src/a.js': '', '.gitignore': '.env\nAGENTS.md\n' };
  const { path, worktree } = await openTask(await startedRun(files));
  write(path, { 'AGENTS.md': 'user' });
  const changes = await watchInstructions(worktree);
  const noticed = [
    '.claude/rules/a.md',
    '.env',
    'node_modules/a.md',
    'src/GEMINI.md',
    'new/CLAUDE.md',
    'node_modules/b/AGENTS.md',
    'sub/AGENTS.md',
  ];
  const others = ['.opencode/node_modules/b/AGENTS.md', '.opencode/package.json', 'src/.env', 'notes.md'];
  write(path, Object.fromEntries([...noticed, ...others].map((name) => [name, 'task'])));
  bash(path, 'git init -q sub; mkdir copy; cp CLAUDE.md copy; rm AGENTS.md; touch CLAUDE.md CLAUDE.local.md');
  expect((await changes()).toSorted()).toEqual([...noticed, 'AGENTS.md'].toSorted());
});
