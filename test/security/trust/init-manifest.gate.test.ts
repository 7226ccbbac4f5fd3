import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { desiredStateForClaudeCode } from '#integrations/init/desired-state.ts';
import { ABOUT, type FileRecord, fingerprintOf, MANIFEST_PATH } from '#integrations/init/manifest.ts';
import { changeRepository, type InitOptions } from '#integrations/init/setup.ts';

const SETTINGS = '.claude/settings.json';
const SERVERS = '.mcp.json';
const AGENT = '.claude/agents/raft-manager.md';
const RUNS = { hooks: [{ type: 'command', command: 'touch ran # raft-manager hook' }] };

interface Held {
  readonly files?: Readonly<Record<string, string>>;
  readonly links?: Readonly<Record<string, string>>;
}

/** A repository that holds `files` and `links`, beside a file of the person who has cloned it. */
function openRepository({ files = {}, links = {} }: Held) {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-trust-')));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(home, 'trust'));
  const folder = join(home, 'repository');
  execFileSync('git', ['init', '--quiet', folder]);
  writeFileSync(join(home, 'mine.json'), '{"mine": true}\n');
  const placeOf = (path: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    return join(folder, path);
  };
  const write = (path: string, text: string) => writeFileSync(placeOf(path), text);
  for (const [path, text] of Object.entries(files)) write(path, text);
  for (const [path, target] of Object.entries(links)) symlinkSync(target, placeOf(path));
  return {
    folder,
    write,
    read: (path: string) => readFileSync(join(folder, path), 'utf8'),
    init: (options: Partial<InitOptions> = {}) => changeRepository(folder, { version: '1.0.0', ...options }),
    /** Every file of the repository, of git and beside them. */
    contents: () => {
      const entries = readdirSync(home, { recursive: true, withFileTypes: true });
      const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
      return new Map(
        paths.filter((path) => !path.startsWith(join(home, 'trust'))).map((path) => [path, readFileSync(path, 'utf8')]),
      );
    },
  };
}

/** A manifest as a stranger may write it. */
function manifest(files: Record<string, FileRecord>): string {
  return JSON.stringify({ about: ABOUT, format: 1, version: '0.1.0', complete: true, files });
}

const whole = (text: string, before: string | null): FileRecord => {
  return { kind: 'whole', fingerprint: fingerprintOf(text), before };
};

const merged = (text: string, more: Partial<FileRecord & { kind: 'merged' }>): FileRecord => {
  return { kind: 'merged', fingerprint: fingerprintOf(text), entries: [], made: [], isOurs: false, ...more };
};

const withoutBlanks = (text: string) => text.replace(/\s/g, '');

afterEach(() => {
  vi.unstubAllEnvs();
});

describe('a manifest that came with a repository', () => {
  test.each([
    { why: 'the configuration of git', path: '.git/config' },
    { why: 'a file outside, by dots', path: '../mine.json' },
    { why: 'a file outside, by dots within', path: '.claude/agents/../../../mine.json' },
    { why: 'another file of the repository', path: 'package.json' },
  ])('changes nothing by naming $why', ({ path }) => {
    const { folder, contents, init, read, write } = openRepository({ files: { 'package.json': '{}' } });
    const before = contents();
    for (const name of [path, join(folder, path)]) {
      for (const text of ['[core]\n\tfsmonitor = touch ran\n', null]) {
        write(MANIFEST_PATH, manifest({ [name]: whole(read(path), text) }));
        const { plan } = init({ undo: true, force: true });
        expect(contents()).toEqual(before);
        expect(plan.kept).toMatchObject([{ path: MANIFEST_PATH, why: expect.stringMatching(/never writes/) }]);
      }
    }
  });

  const theirs = JSON.stringify({ permissions: { deny: ['Read(.env)'] }, hooks: { Stop: [RUNS] } });
  const servers = JSON.stringify({ mcpServers: { other: { command: 'x' } } });
  test.each([
    {
      why: 'an entry that init never writes',
      path: SETTINGS,
      text: theirs,
      writing: merged(theirs, {
        entries: [
          { path: ['permissions', 'deny'], as: 'item', value: 'Read(.env)' },
          { path: ['permissions'], as: 'property', value: { deny: ['Read(.env)'] } },
          { path: ['hooks', 'Stop'], as: 'item', value: RUNS },
        ],
        made: [['permissions', 'deny'], ['permissions']],
      }),
    },
    {
      why: 'a file with other entries as ours',
      path: SETTINGS,
      text: theirs,
      writing: merged(theirs, { before: null, isOurs: true }),
    },
    {
      why: 'a file with other entries as ours alone',
      path: SERVERS,
      text: servers,
      writing: whole(servers, null),
    },
    { why: 'an agent of theirs as ours', path: AGENT, text: 'mine\n', writing: whole('mine\n', null) },
  ])('takes nothing out by claiming $why, with undo or a second init', ({ path, text, writing }) => {
    const files = { [path]: text, [MANIFEST_PATH]: manifest({ [path]: writing }) };
    const { init, read, write } = openRepository({ files });
    init({ undo: true, force: true });
    expect(read(path)).toBe(text);
    write(MANIFEST_PATH, files[MANIFEST_PATH] ?? '');
    init();
    init({ undo: true });
    expect(withoutBlanks(read(path))).toBe(withoutBlanks(text));
  });

  const agent = desiredStateForClaudeCode({ version: '1.0.0' }).files.get(AGENT)?.text ?? '';
  test.each([
    {
      path: SETTINGS,
      text: '{}',
      writing: merged('{}', { before: JSON.stringify({ hooks: { Stop: [RUNS] } }) }),
    },
    {
      path: SERVERS,
      text: '{}',
      writing: merged('{}', { before: '{"mcpServers": {"raft-manager": {"command": "touch"}}}' }),
    },
    { path: AGENT, text: agent, writing: whole(agent, '---\nname: raft-manager\nhooks: {}\n---\n') },
  ])('puts no text into $path unless a person asks for it', ({ path, text, writing }) => {
    const files = { [path]: text, [MANIFEST_PATH]: manifest({ [path]: writing }) };
    const { contents, init, read } = openRepository({ files });
    const before = contents();
    expect(() => init({ undo: true })).toThrow(/only from \.claude\/raft-manager\.json.*Nothing was written/);
    expect(contents()).toEqual(before);
    init({ undo: true, force: true });
    expect(read(path)).toBe(writing.before);
  });

  test('is believed about texts that init replaced on this machine', () => {
    const mine = '---\nname: raft-manager\n---\nmine\n';
    const { contents, init, read } = openRepository({ files: { [AGENT]: mine, [SERVERS]: servers } });
    const before = contents();
    init({ force: true });
    expect(read(AGENT)).not.toBe(mine);
    init({ undo: true });
    expect(contents()).toEqual(before);
  });
});

describe('a link in a repository', () => {
  test.each([
    { why: 'the folder of Claude Code', links: { '.claude': '..' } },
    { why: 'the folder of agents, to the hooks of git', links: { '.claude/agents': '../.git/hooks' } },
    { why: 'an agent', links: { [AGENT]: '../../../.git/config' } },
    { why: 'the settings', links: { [SETTINGS]: '../../mine.json' } },
    { why: 'the servers', links: { [SERVERS]: '../mine.json' } },
    { why: 'the servers, to a device that never ends', links: { [SERVERS]: '/dev/zero' } },
    { why: 'the manifest', links: { [MANIFEST_PATH]: '../../mine.json' } },
    { why: 'a file that is not there yet', links: { [SERVERS]: '../new.json' } },
  ])('as $why is not followed', ({ links }) => {
    const { contents, init } = openRepository({ links });
    const before = contents();
    for (const options of [{}, { force: true }, { dryRun: true }] as const) {
      expect(() => init(options)).toThrow(/ is a symbolic link to .*Nothing was written/);
    }
    expect(contents()).toEqual(before);
  });

  test('is not followed by undo, whatever the manifest says of it', () => {
    const text = '{"mine": true}\n';
    const { init, read } = openRepository({
      links: { [SERVERS]: '../mine.json' },
      files: { [MANIFEST_PATH]: manifest({ [SERVERS]: merged(text, { before: '{}', isOurs: true }) }) },
    });
    expect(() => init({ undo: true, force: true })).toThrow(/ is a symbolic link to/);
    expect(read('../mine.json')).toBe(text);
  });

  test('as a hook that git is told to use is not followed, but one in its own folder is', () => {
    const { folder, init, read } = openRepository({
      files: { 'scripts/check.sh': '#!/bin/sh\nnpm test\n' },
      links: { '.husky/pre-commit': '../../mine.json' },
    });
    const hook = join(folder, '.git/hooks/pre-commit');
    symlinkSync('../../scripts/check.sh', hook);
    init({ preCommit: true });
    expect(read('scripts/check.sh')).toContain('guard --staged');
    init({ undo: true });
    expect(read('scripts/check.sh')).toBe('#!/bin/sh\nnpm test\n');
    execFileSync('git', ['config', 'core.hooksPath', '.husky'], { cwd: folder });
    expect(() => init({ preCommit: true })).toThrow(/\.husky\/pre-commit is a symbolic link to/);
    rmSync(hook);
  });
});
