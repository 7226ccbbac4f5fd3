import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { excludeFile } from '#work/git/place.ts';
import { catchUpWithHead } from '#work/worktree/commit/catch-up.ts';
import { readPatch } from '#work/worktree/diff/task-work.ts';
import { markGenerated, provenanceFile, uncommittedWork, writtenBy } from '#work/worktree/files/provenance.ts';
import { openWorktree, type TaskWorktree } from '#work/worktree/open/worktree.ts';
import { changeRecord } from '#work/worktree/record/record.ts';
import { runSetup } from '#work/worktree/steps/step.ts';
import { preparedTask } from '../../../../support/worktree/prepared.ts';
import {
  committed,
  commitWork,
  read,
  startedRun,
  TestRepository,
  write,
} from '../../../../support/worktree/repository.ts';

const plainTask = preparedTask({ 'a.txt': '1' });
const taskWithIncludedFile = preparedTask(
  { '.gitignore': 'dist/\n.env\n', '.worktreeinclude': '.env', 'a.txt': '1', 'b.txt': '1', 'lib/old.py': '' },
  { '.env': 'A=1\n' },
);

async function opened(repository: TestRepository) {
  const worktree = await openWorktree(repository.place, 't');
  onTestFinished(() => worktree.release());
  return actorsOf({ repository, worktree });
}

function actorsOf({ repository, worktree }: { readonly repository: TestRepository; readonly worktree: TaskWorktree }) {
  const environment = { PATH: process.env.PATH ?? '' };
  return {
    repository,
    worktree,
    setup: async (command: string) => {
      const step = {
        command,
        environment,
        confinement: undefined,
        timeoutMs: 60_000,
        signal: new AbortController().signal,
      };
      expect(await runSetup(worktree, step)).toMatchObject({ kind: 'passed' });
    },
    agent: (script: string) => execFileSync('bash', ['-ec', script], { cwd: worktree.path, stdio: 'pipe' }),
    /** Commits, and returns what differs from `main`. */
    changes: async () => {
      const diff = ['diff', '--name-status', '--no-renames', 'main', await committed(worktree)];
      return repository
        .git(...diff)
        .replaceAll('\t', ' ')
        .split('\n');
    },
  };
}

test.each([
  {
    why: "a file in a directory of setup is the agent's",
    setup: 'mkdir "db [1]"; echo x >"db [1]/test.db"',
    agent: 'echo t >"db [1]/schema.sql"',
    changes: ['A db [1]/schema.sql'],
  },
  {
    why: 'the changes of setup to tracked files are undone, even if it stages them',
    setup: 'echo 2 >a.txt; rm b.txt; echo 1 >made; git add -A',
    agent: 'echo 1 >new',
    changes: ['A new'],
  },
  {
    why: 'the agent commits everything without .gitignore',
    setup: 'mkdir dist node_modules; echo 1 >dist/a.js; echo 1 >node_modules/a.js; echo 1 >local.cfg',
    agent: 'rm .gitignore; echo 1 >new; git add -A; git commit -qm all',
    changes: ['D .gitignore', 'A new'],
  },
  {
    why: 'a file of .worktreeinclude is never committed',
    agent: 'echo B=2 >>.env; echo "!.env" >>.gitignore; git add -f .env',
    changes: ['M .gitignore'],
    left: ['.env'],
  },
  {
    why: 'of the files of setup, only text that the agent has changed is its work',
    setup: 'echo 1 >edited; echo 1 >rewritten; printf "\\0" >test.db',
    agent: 'echo 2 >edited; echo 1 >rewritten; echo row >>test.db',
    changes: ['A edited'],
    left: ['test.db'],
  },
  {
    why: 'packages and caches are neither committed nor left over',
    agent: `ln -s /nowhere node_modules; mkdir -p env/lib target/debug src/__pycache__ web/node_modules
      touch env/pyvenv.cfg env/lib/a.py target/CACHEDIR.TAG target/debug/a src/__pycache__/a.pyc web/node_modules/a src/a.py
      git add env node_modules web`,
    changes: ['A src/a.py'],
  },
  {
    why: 'test data and source directories may look like packages',
    agent: 'mkdir -p fixtures/node_modules; touch fixtures/node_modules/a.js lib/pyvenv.cfg lib/new.py',
    changes: ['A fixtures/node_modules/a.js', 'A lib/new.py', 'A lib/pyvenv.cfg'],
  },
  {
    why: 'ignored files are left over',
    setup: 'mkdir dist; echo 1 >dist/built.js',
    agent: 'echo 1 >dist/own.js; echo 1 >new',
    changes: ['A new'],
    left: ['dist/own.js'],
  },
  {
    why: "a sandbox's placeholders are not the agent's empty files",
    agent: 'mkdir .claude; touch .bashrc .claude/agents empty; chmod 444 .bashrc .claude/agents; git add .bashrc',
    changes: ['A empty'],
  },
  {
    why: 'an empty file that the agent made read-only is not the placeholder for a path in a rule',
    agent: 'touch -t 202001010000 fixture; chmod 444 fixture; (umask 222; : >protected)',
    changes: ['A fixture'],
  },
  {
    why: 'a file becomes a directory and a directory a file',
    agent: 'rm a.txt; mkdir a.txt; touch a.txt/x; rm -r lib; touch lib',
    changes: ['D a.txt', 'A a.txt/x', 'A lib', 'D lib/old.py'],
  },
  {
    why: 'unusual names',
    setup: `touch $'s\\n"\\\\é' ./-s`,
    agent: `touch $'a\\n"\\\\é' ./-a ':(top)*'`,
    changes: ['A -a', 'A :(top)*', 'A "a\\n\\"\\\\\\303\\251"'],
  },
  {
    why: 'an untouched clone and an empty repository are left out',
    agent: 'git clone -q . copy; git add copy; git init -q empty; touch new',
    changes: ['A new'],
  },
  {
    why: 'assume-unchanged hides no work',
    agent: 'git update-index --assume-unchanged a.txt; echo changed >a.txt',
    changes: ['M a.txt'],
  },
  {
    why: 'an edit under skip-worktree is work, but is not committed',
    agent: 'git update-index --skip-worktree a.txt; echo changed >a.txt; touch new',
    changes: ['A new'],
    left: ['a.txt'],
  },
  {
    why: 'a missing file under skip-worktree is not work',
    agent: 'git update-index --skip-worktree a.txt; rm a.txt; touch new',
    changes: ['A new'],
  },
])('$why', async ({ agent, changes, left = [], setup = 'true' }) => {
  const task = actorsOf(await taskWithIncludedFile());
  await task.setup(setup);
  task.agent(agent);
  expect(await task.changes()).toEqual(changes);
  expect(await uncommittedWork(task.worktree)).toEqual(left);
  expect(await writtenBy(task.worktree, 'include')).toEqual(['.env']);
});

test('a commit in a submodule that the agent has staged and then discarded is not committed', async () => {
  const repository = TestRepository.withFiles({ 'a.txt': '1' });
  repository.git('-c', 'protocol.file.allow=always', 'submodule', 'add', repository.top, 'library');
  repository.git('branch', 'raft/r1/result', repository.commit({}));
  const task = await opened(repository);
  await task.setup('git -c protocol.file.allow=always submodule update --init');
  task.agent('git -C library commit --allow-empty -m own; touch new; git add -A; git -C library reset --hard HEAD~');
  expect(await task.changes()).toEqual(['A new']);
});

test.each(['node_modules', 'web/node_modules', 'new/.venv'])(
  'setup does not install through a link at %s',
  async (path) => {
    const repository = await startedRun({ 'web/a.txt': '1' });
    write(repository.top, { [`${path}/dep.js`]: 'mine' });
    const task = await opened(repository);
    task.agent(`mkdir -p new; ln -s ${repository.top}/${path} ${path}`);
    await task.setup(`rm -rf ${path}/*`);
    expect(read(repository.top, path, 'dep.js')).toBe('mine');
  },
);

test('a first setup that was killed while it cloned a submodule can be repeated', async () => {
  const repository = TestRepository.withFiles({ 'a.txt': '1' });
  repository.git('-c', 'protocol.file.allow=always', 'submodule', 'add', repository.top, 'library');
  repository.git('branch', 'raft/r1/result', repository.commit({}));
  const task = await opened(repository);
  const update = 'git -c protocol.file.allow=always submodule update --init';
  task.agent(`${update}; rm library/a.txt; rm -r "$(git rev-parse --git-dir)/modules/library/objects"`);
  await changeRecord(task.worktree.record, { repositories: { firstSetup: 'running' } });
  await task.setup(update);
  expect(read(task.worktree.path, 'library/a.txt')).toBe('1');
});

test("a second setup takes none of the agent's files", async () => {
  const task = actorsOf(await plainTask());
  await task.setup('echo 1 >made; echo 1 >edited');
  task.agent('echo 2 >edited; echo 1 >own; echo 2 >a.txt');
  await task.setup('echo 2 | tee -a made own later a.txt');
  expect(await task.changes()).toEqual(['M a.txt', 'A edited', 'A own']);
  expect(await writtenBy(task.worktree, 'setup')).toEqual(['later', 'made']);
});

test('what setup wrote before its process was killed is still its own', async () => {
  const repository = await startedRun({ 'a.txt': '1' });
  const source = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);
  const program = `
    import { writeFileSync } from 'node:fs';
    import { asSetup } from ${source('../../../../../src/work/worktree/files/provenance.ts')};
    import { openWorktree } from ${source('../../../../../src/work/worktree/open/worktree.ts')};
    const worktree = await openWorktree(${JSON.stringify(repository.place)}, 't');
    writeFileSync(worktree.path + '/own', '1');
    await asSetup(worktree, async () => {
      for (const name of ['a.txt', 'local.cfg']) writeFileSync(worktree.path + '/' + name, 'setup');
      process.kill(process.pid, 'SIGKILL');
    });`;
  const { signal, stderr } = spawnSync(process.execPath, ['--import=tsx', '--input-type=module', '--eval', program]);
  expect(signal, String(stderr)).toBe('SIGKILL');
  const task = await opened(repository);
  task.agent('echo 1 >later');
  expect(await task.changes()).toEqual(['A later', 'A own']);
});

test('the next attempt starts without the placeholders of a killed sandbox', async () => {
  const first = actorsOf(await plainTask());
  const { repository } = first;
  first.agent('touch .mcp.json; chmod 444 .mcp.json');
  first.worktree.release();
  expect(existsSync(join((await opened(repository)).worktree.path, '.mcp.json'))).toBe(false);
});

test("generated files are the agent's again once it changes them", async () => {
  const task = await opened(await startedRun({ '.gitignore': 'out*' }));
  task.agent('echo 1 | tee out1 out2');
  await markGenerated(task.worktree, ['out1', 'out2']);
  task.agent('echo 2 >out2');
  expect(await uncommittedWork(task.worktree)).toEqual(['out2']);
});

test('a file of setup that others have committed since stays committed', async () => {
  const task = actorsOf(await plainTask());
  const { repository } = task;
  await task.setup('echo 1 >lock');
  task.agent('echo 1 >own');
  await task.changes();
  const head = repository.commit({ lock: '1\n' });
  await catchUpWithHead(task.worktree, { head, base: head });
  expect(await task.changes()).toEqual(['A own']);
});

test("the live diff shows the agent's files in a directory of setup", async () => {
  const task = actorsOf(await plainTask());
  const { repository } = task;
  await task.setup('mkdir db; echo 1 >db/test');
  task.agent('echo 1 >db/schema');
  const patch = await readPatch({ id: 't', commit: null, worktree: { run: 'r1' } }, repository.top);
  expect(patch?.text.match(/^\+\+\+ .*/gm)).toEqual(['+++ b/db/schema']);
});

test('in a worktree of an earlier release, excluded files are not committed and not lost', async () => {
  const { repository, worktree } = await plainTask();
  rmSync(provenanceFile(worktree.record));
  appendFileSync(excludeFile(worktree.record), '/db/\n');
  write(worktree.path, { 'db/unknown': '1', own: '1' });
  worktree.release();
  const task = await opened(repository);
  await task.setup('true');
  expect(await task.changes()).toEqual(['A own']);
  expect(await uncommittedWork(task.worktree)).toEqual(['db/unknown']);
});

test.each([
  ['{"files": [["a"', 'DATA_DAMAGED'],
  ['{"format": 2}', 'DATA_FOREIGN'],
])('nothing is committed with the record %s', async (text, code) => {
  const { worktree } = await plainTask();
  writeFileSync(provenanceFile(worktree.record), text);
  await expect(commitWork(worktree)).rejects.toMatchObject({ code, message: expect.stringContaining('paths.json') });
});

test('a CRLF blob under eol=lf is committed only if the agent edits it, and does not block a merge', async () => {
  const repository = TestRepository.withFiles({ 'old.txt': 'a\r\n', 'touched.txt': 'b\r\n', 'edited.txt': 'c\r\n' });
  const commitOnly = (files: Record<string, string>) => {
    write(repository.top, files);
    repository.git('add', ...Object.keys(files));
    repository.git('commit', '--quiet', '--message', 'work');
    return repository.git('rev-parse', 'HEAD');
  };
  repository.git('branch', 'raft/r1/result', commitOnly({ '.gitattributes': '* text eol=lf' }));
  const task = await opened(repository);
  task.agent('echo d >>edited.txt; git add -A; touch touched.txt');
  expect(await task.changes()).toEqual(['M edited.txt']);
  const head = commitOnly({ 'touched.txt': 'theirs\n' });
  expect(await catchUpWithHead(task.worktree, { head, base: head })).toEqual({ conflicts: [] });
  expect(read(task.worktree.path, 'touched.txt')).toBe('theirs\n');
});
