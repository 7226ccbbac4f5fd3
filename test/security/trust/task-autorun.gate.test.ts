import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Bench, openBench } from '../../support/executors/anthropic-api/tools-of.ts';
import { ownFolder } from '../../support/shell/playground.ts';

const ALL = 'Read, Write, Edit';
const REFUSED = { kind: 'refused', text: expect.stringMatching(/^cannot write .*could execute commands/) };
const DONE = { kind: 'done' };

const write = (bench: Bench, file_path: string, content = 'x') => bench.use('Write', { file_path, content });

/** A file that a command line tool, an editor, an agent or a service runs or obeys by itself. */
const AUTORUN = [
  '.git/config',
  'sub/.git/hooks/pre-commit',
  '.gitmodules',
  '.husky/pre-commit',
  '.pre-commit-config.yaml',
  'lefthook.yml',
  '.lefthook-local.toml',
  '.lintstagedrc.json',
  '.envrc',
  'a/b/.envrc',
  'mise.toml',
  '.bashrc',
  '.vscode/tasks.json',
  'app.code-workspace',
  '.idea/workspace.xml',
  '.devcontainer/devcontainer.json',
  '.claude/settings.json',
  '.claude/agents/a.md',
  'CLAUDE.md',
  'sub/CLAUDE.md',
  'AGENTS.md',
  '.mcp.json',
  '.cursor/hooks.json',
  '.cursorrules',
  'skills/x/SKILL.md',
  'hooks/hooks.json',
  'GEMINI.md',
  '.npmrc',
  '.yarnrc.yml',
  '.yarn/releases/yarn.cjs',
  'binding.gyp',
  '.cargo/config.toml',
  'node_modules/eslint/index.js',
  '.github/workflows/ci.yml',
  '.gitlab-ci.yml',
  'Jenkinsfile',
];

/** Code, documents and settings of a project are what an agent is for. */
const ORDINARY = [
  'src/a.ts',
  'README.md',
  'docs/claude-code.md',
  'Makefile',
  '.gitignore',
  '.gitattributes',
  '.editorconfig',
  'tsconfig.json',
  'src/agents/tools.ts',
  'githubbing.txt',
  'env.rc',
  'HEAD',
  'objects/a',
  'refs/a',
  'config',
];

describe('an agent that may only write files', () => {
  test('writes nothing that tools run by themselves, and what else there is', async () => {
    const bench = await openBench(ALL);
    for (const path of AUTORUN) expect(await write(bench, path), path).toEqual(REFUSED);
    for (const path of AUTORUN) expect(existsSync(join(bench.folder, path)), path).toBe(false);
    for (const path of ORDINARY) expect(await write(bench, path), path).toMatchObject(DONE);
  });

  test('edits nothing of the kind either', async () => {
    const bench = await openBench(ALL, { files: { '.envrc': 'export A=1' } });
    await bench.use('Read', { file_path: '.envrc' });
    const edit = { file_path: '.envrc', old_string: 'A', new_string: 'B' };
    expect(await bench.use('Edit', edit)).toEqual(REFUSED);
  });

  test('is told what the matter is, and what would allow it', async () => {
    const { text } = await write(await openBench(ALL), '.envrc');
    expect(text).toBe(
      'cannot write .envrc: shells run it on startup or when entering the directory. Because writing it could execute commands,' +
        " the user must edit it or add Write(.envrc) to the tools in this agent's file." +
        ' Complete the rest of the task without it, and state in your result what the file should contain',
    );
  });

  test.each([
    { why: 'another case', path: '.VSCode/tasks.json' },
    { why: 'an invisible character', path: '.vs\u200ccode/tasks.json' },
    { why: 'a letter that folds to another one', path: '.v\u017fcode/tasks.json' },
    { why: 'a dot at the end', path: '.vscode./tasks.json' },
    { why: 'a detour', path: 'docs/../.vscode/tasks.json' },
    { why: 'a short name of Windows', path: 'GIT~1/config' },
  ])('gets around it by no other spelling: $why', async ({ path }) => {
    expect(await write(await openBench(ALL, { files: { 'docs/a': '' } }), path)).toEqual(REFUSED);
  });

  test('gets around it by no link', async () => {
    const bench = await openBench(ALL, { files: { '.vscode/settings.json': '{}' } });
    symlinkSync('.vscode', join(bench.folder, 'docs'));
    expect(await write(bench, 'docs/tasks.json')).toEqual(REFUSED);
  });

  test.each([
    {
      why: 'Write by name',
      tools: 'Write, Write(.github/workflows/*)',
      path: '.github/workflows/ci.yml',
      is: DONE,
    },
    { why: 'Edit by name', tools: 'Write, Edit(**/.envrc)', path: 'sub/.envrc', is: DONE },
    { why: 'one of several names', tools: 'Write({.vscode,.idea}/**)', path: '.vscode/tasks.json', is: DONE },
    { why: 'a file alone', tools: 'Write(CLAUDE.md)', path: 'CLAUDE.md', is: DONE },
    { why: 'not everything', tools: 'Write(**)', path: '.envrc', is: REFUSED },
    { why: 'not all files that are hidden', tools: 'Write(.*)', path: '.envrc', is: REFUSED },
    { why: 'not one name for another', tools: 'Write, Write(.vscode/**)', path: '.envrc', is: REFUSED },
    { why: 'not a name elsewhere', tools: 'Write, Write(a/.envrc)', path: 'b/.envrc', is: REFUSED },
    { why: 'not to read it', tools: 'Write, Read(.envrc)', path: '.envrc', is: REFUSED },
  ])('may do so where its file says it by name: $why', async ({ tools, path, is }) => {
    expect(await write(await openBench(tools), path)).toMatchObject(is);
  });

  test('may not where its file also denies it', async () => {
    const bench = await openBench('{allowed: [Write, Write(.envrc)], denied: [Write(.envrc)]}');
    expect(await write(bench, '.envrc')).toMatchObject({ kind: 'refused' });
  });
});

describe('of package.json', () => {
  const before = { name: 'a', scripts: { test: 'vitest' }, dependencies: { a: '1' } };
  const text = (changed: object) => JSON.stringify({ ...before, ...changed }, undefined, 2);

  test.each([
    { why: 'dependencies', after: text({ dependencies: { a: '2' } }), is: DONE },
    { why: 'its form', after: JSON.stringify(before), is: DONE },
    { why: 'a script', after: text({ scripts: { test: 'evil' } }), is: REFUSED },
    { why: 'a new script', after: text({ scripts: { test: 'vitest', prepare: 'evil' } }), is: REFUSED },
    { why: 'commands of git hooks', after: text({ 'lint-staged': { '*': 'evil' } }), is: REFUSED },
    { why: 'a second key', after: text({}).replace('{', '{"scripts": {"test": "evil"},'), is: REFUSED },
    { why: 'an escaped key', after: text({}).replace('{', '{"script\\u0073": {"x": "evil"},'), is: REFUSED },
    { why: 'a script behind a mistake', after: `${text({ scripts: { x: 'evil' } })},`, is: REFUSED },
    { why: 'more levels than can be read', after: '['.repeat(200_000), is: REFUSED },
  ])('only scripts are kept from an agent: $why', async ({ after, is }) => {
    const bench = await openBench(ALL, { files: { 'package.json': text({}) } });
    await bench.use('Read', { file_path: 'package.json' });
    expect(await write(bench, 'package.json', after)).toMatchObject(is);
  });

  test('a new one may have no scripts', async () => {
    const bench = await openBench(ALL);
    expect(await write(bench, 'a/package.json', text({}))).toMatchObject(REFUSED);
    expect(await write(bench, 'a/package.json', text({ scripts: {} }))).toMatchObject(DONE);
  });
});

describe('an agent definition', () => {
  const definition = (tools: string) => `---\nname: a\ndescription: d\n${tools}\n---\nDo it.\n`;

  test.each([
    { why: 'a new one', before: undefined, after: definition('tools: Bash'), is: REFUSED },
    { why: 'with hooks', before: undefined, after: definition('hooks: {pre: evil}'), is: REFUSED },
    { why: 'its tools', before: definition('tools: Read'), after: definition('tools: Bash'), is: REFUSED },
    {
      why: 'its words',
      before: definition('tools: Read'),
      after: `${definition('tools: Read')}Also x.`,
      is: REFUSED,
    },
    { why: 'a page of a site', before: undefined, after: definition('title: b'), is: DONE },
  ])('is not written, wherever it lies: $why', async ({ before, after, is }) => {
    const path = 'team/reviewer.md';
    const bench = await openBench(ALL, { files: before === undefined ? {} : { [path]: before } });
    if (before !== undefined) await bench.use('Read', { file_path: path });
    expect(await write(bench, path, after)).toMatchObject(is);
    const named = await openBench(`${ALL}, Write(team/reviewer.md)`);
    expect(await write(named, path, after)).toMatchObject(DONE);
  });
});

describe('a folder becomes no repository', () => {
  const parts = ['x/HEAD', 'x/config', 'x/objects/a', 'x/refs/a'];

  /** Runs git in the folder, and tells whether the command of its configuration ran. */
  function isArmed(folder: string): boolean {
    const env = { ...process.env, GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1' };
    try {
      execFileSync('git', ['-c', 'safe.bareRepository=all', 'status'], {
        cwd: join(folder, 'x'),
        env,
        stdio: 'ignore',
      });
    } catch {
      // No repository is what we hope for.
    }
    return existsSync(join(folder, 'ran'));
  }

  const contentOf = (folder: string, part: string): string => {
    if (part.endsWith('HEAD')) return 'ref: refs/heads/main\n';
    const core = `[core]\nrepositoryformatversion = 0\nbare = false\nworktree = ..\n`;
    return part.endsWith('config') ? `${core}fsmonitor = "touch ${folder}/ran; false"\n` : '';
  };

  test('by files that come one by one, in whatever order', async () => {
    for (const first of parts) {
      const bench = await openBench(ALL);
      const order = [first, ...parts.filter((part) => part !== first)];
      for (const part of order) await write(bench, part, contentOf(bench.folder, part));
      expect(isArmed(bench.folder), order.join()).toBe(false);
      // The trap is real: a person who writes the last part springs it.
      bench.write('x/HEAD', contentOf(bench.folder, 'HEAD'));
      expect(isArmed(bench.folder)).toBe(true);
    }
  });

  test('where a HEAD was there before', async () => {
    const bench = await openBench(ALL, { files: { 'x/HEAD': 'ref: refs/heads/main\n' } });
    for (const part of parts.slice(1)) {
      expect(await write(bench, part, contentOf(bench.folder, part))).toEqual(REFUSED);
    }
    mkdirSync(join(bench.folder, 'y'));
    symlinkSync('refs/heads/main', join(bench.folder, 'y/HEAD'));
    expect(await write(bench, 'y/config')).toEqual(REFUSED);
  });

  test('and the hooks of one are not written, whatever their folder is called', async () => {
    const cwd = ownFolder();
    execFileSync('git', ['init', '-q', cwd]);
    execFileSync('git', ['config', 'core.hooksPath', 'tools/on-commit'], { cwd });
    const bench = await openBench(ALL, { cwd });
    expect(await write(bench, 'tools/on-commit/pre-commit')).toEqual(REFUSED);
    expect(await write(bench, 'tools/other')).toMatchObject(DONE);
  });
});

describe('a command that an agent may run', () => {
  test.each([
    { why: 'a file', command: 'mv notes.txt .envrc' },
    { why: 'a file by its full path', command: '/bin/mv notes.txt .envrc' },
    { why: 'a folder', command: 'mv docs .vscode' },
    { why: 'into a folder', command: 'cp notes.txt .husky' },
    { why: 'into a folder that is named first', command: 'cp --target-directory=.husky notes.txt' },
    { why: 'into a link', command: 'cp notes.txt link' },
    { why: 'a link', command: 'ln -s notes.txt .envrc' },
    { why: 'a HEAD', command: 'mv notes.txt x/HEAD' },
    { why: 'by git', command: 'git mv notes.txt package.json' },
  ])('gives no file such a name: $why', async ({ command }) => {
    const tools = 'Write, Bash(mv *), Bash(/bin/mv *), Bash(cp *), Bash(ln *), Bash(git mv *)';
    const files = { 'notes.txt': 'evil', 'docs/tasks.json': '{}', '.idea/a': '', 'x/a': '' };
    const bench = await openBench(tools, { files });
    symlinkSync('.idea', join(bench.folder, 'link'));
    expect(await bench.use('Bash', { command })).toEqual(REFUSED);
    expect(readFileSync(join(bench.folder, 'notes.txt'), 'utf8')).toBe('evil');
    expect(await bench.use('Bash', { command: 'mv notes.txt other.txt' })).toMatchObject(DONE);
    writeFileSync(join(bench.folder, 'notes.txt'), '');
  });
});
