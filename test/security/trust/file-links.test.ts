import { execFileSync } from 'node:child_process';
import {
  existsSync,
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
import { threadId } from 'node:worker_threads';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import * as files from '#base/shell/files.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { openWalFile } from '#consensus/storage/wal-file.ts';
import { BlobStore } from '#swarm/data-dir/blob-store.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { draftSwarm } from '#swarm/data-dir/roster.ts';
import { openLog } from '#swarm/hosting/child.ts';

let home: string;
let repository: string;

beforeEach(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'trust-links-')));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  vi.stubEnv('HOME', home);
  onTestFinished(() => void vi.unstubAllEnvs());
  repository = join(home, 'repository');
  execFileSync('git', ['init', '-q', repository]);
  mkdirSync(join(home, 'mine'));
  writeFileSync(join(home, 'mine/notes'), 'mine\n');
});

/** What a checkout does with a link that a repository holds. `target`: a path in the folder `mine` of the user. */
function checkOut(path: string, target: string): string {
  const link = join(repository, path);
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync(join(home, 'mine', target), link);
  return link;
}

function expectMineUntouched(): void {
  expect(readdirSync(join(home, 'mine'))).toEqual(['notes']);
  expect(readFileSync(join(home, 'mine/notes'), 'utf8')).toBe('mine\n');
}

const NODE = '.raft-manager/swarm/nodes/n1';

describe('a link that a repository holds is not written through', () => {
  test.each<{ why: string; path: string; target: string; write: (link: string) => unknown }>([
    {
      why: 'as the next segment of a log',
      path: `${NODE}/wal/2.wal`,
      target: 'notes',
      write: (link) => openWalFile(link),
    },
    {
      why: 'as the draft of a lock',
      path: `${NODE}/wal/lock-draft-${process.pid}-${threadId}`,
      target: 'notes',
      write: (link) => lockFolder(dirname(link)),
    },
    {
      why: 'as the log file of an instance',
      path: `${NODE}/node.log`,
      target: 'notes',
      write: (link) => openLog(link, 'a', () => undefined),
    },
    {
      why: 'as the draft of a new swarm',
      path: '.raft-manager/swarm.7.draft',
      target: '',
      write: (link) => draftSwarm(link, {} as never),
    },
    {
      why: 'as a folder of contents',
      path: `${NODE}/blobs`,
      target: '',
      write: (link) => new BlobStore(link),
    },
    {
      why: 'as a folder above a file',
      path: '.claude',
      target: '',
      write: (link) => writeWhole(join(link, 'notes'), 'ours', 0o600),
    },
    {
      why: 'as a folder above a file that is removed',
      path: 'runs',
      target: '',
      write: (link) => files.rmSync(join(link, 'notes')),
    },
    {
      why: 'as a folder above the new name of a file',
      path: 'backups',
      target: '',
      write: (link) => files.rename(join(repository, '.git/HEAD'), join(link, 'notes')),
    },
    {
      why: 'to a file that is not there',
      path: 'a',
      target: 'new',
      write: (link) => files.writeFile(link, ''),
    },
  ])('$why', async ({ path, target, write }) => {
    const link = checkOut(path, target);
    await expect((async () => write(link))()).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: expect.stringMatching(
        new RegExp(`^${link} is a symbolic link to ${join(home, 'mine', target)}.*Remove the link`),
      ),
    });
    expectMineUntouched();
  });

  test('in an archive, which has no folder of git', () => {
    rmSync(join(repository, '.git'), { recursive: true });
    const link = checkOut('.raft-manager/up.log', 'notes');
    expect(() => files.openSync(link, 'a')).toThrow(/ is a symbolic link to /);
    expectMineUntouched();
  });
});

describe('a link', () => {
  test('in the place of a file is replaced when the file is written as a whole', () => {
    const link = checkOut('.mcp.json', 'notes');
    writeWhole(link, 'ours', 0o600);
    expect(readFileSync(link, 'utf8')).toBe('ours');
    expectMineUntouched();
  });

  test('that can only be the user’s own is followed, also where the home folder is a repository', () => {
    execFileSync('git', ['init', '-q', home]);
    symlinkSync('mine', join(home, 'linked'));
    files.writeFileSync(join(home, 'linked/state'), 'ours');
    expect(existsSync(join(home, 'mine/state'))).toBe(true);
  });

  test('may be opened to read', () => {
    const link = checkOut('agent.md', 'notes');
    expect(readFileSync(files.openSync(link, 'r'), 'utf8')).toBe('mine\n');
  });
});
