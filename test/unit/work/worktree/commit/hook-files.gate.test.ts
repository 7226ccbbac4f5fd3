import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HookWatch, type WritingCall } from '#work/worktree/commit/hook-files.ts';
import { missingFrom } from '#work/worktree/commit/ignored-files.ts';
import { newFiles } from '#work/worktree/commit/stage.ts';
import { archiveWork } from '#work/worktree/files/archive.ts';
import { ownFolder } from '../../../../support/shell/playground.ts';
import { preparedTask } from '../../../../support/worktree/prepared.ts';
import { committed, read } from '../../../../support/worktree/repository.ts';

const plainTask = preparedTask({ 'a.txt': '1\n' });
const SESSION = '0b5c1c1e-7f0a-4c57-9f1d-2f6f4d1f9a11';

/** One call of a client in the worktree at `path`. */
interface Session {
  hook(script: string): void;
  write(file: string): void;
  /** Runs `script` as a call whose input is `text`. */
  run(script: string, call?: Partial<Exclude<WritingCall, { kind: 'edit' }>>): void;
  /** Resolves when the files have been listed, and the clock has left the margin of every command. */
  think(): Promise<void>;
}

type Turn = (session: Session) => unknown;

async function play(turns: readonly Turn[]) {
  const { repository, worktree } = await plainTask();
  const hook = (script: string): void => void execFileSync('bash', ['-ec', script], { cwd: worktree.path });
  const named: string[] = [];
  for (const turn of turns) {
    const watch = new HookWatch(worktree);
    const signs = { sessionId: SESSION, isOutput: (path: string) => path === join(worktree.path, 'redirected.log') };
    await watch.begin(signs);
    await turn({
      hook,
      write(file) {
        watch.onCall({ kind: 'edit', path: join(worktree.path, file) });
        hook(`mkdir -p "$(dirname ${file})"; echo text >${file}`);
      },
      run(script, call) {
        watch.onCall({ kind: 'command', id: script, text: 'make', at: Date.now(), ...call });
        hook(script);
        watch.onProgress([script]);
      },
      async think() {
        await watch.begin(signs);
        const listedAt = Date.now();
        await expect.poll(() => Date.now() - listedAt, { interval: 10 }).toBeGreaterThan(30);
      },
    });
    const soFar = await watch.listHookFiles();
    const added = await watch.end();
    expect(soFar).toEqual(expect.arrayContaining([...added]));
    named.push(...added);
  }
  const commit = await committed(worktree);
  const files = repository.git('diff', '--name-only', 'main', commit).split('\n');
  return { worktree, files, named, archived: (await archiveWork(worktree))?.paths ?? [] };
}

const logAtStart: Turn = async ({ hook, think, write }) => {
  hook('echo start >log');
  await think();
  write('b');
};

test.each<{ why: string; turns: readonly Turn[]; files: readonly string[]; archived?: readonly string[] }>([
  { why: "a file from before the first command is a hook's", turns: [logAtStart], files: ['b'], archived: ['log'] },
  {
    why: 'also if it grows during commands and in later turns, and the agent commits everything',
    turns: [logAtStart, ({ run }) => run('echo more >>log; git add --all; git commit -qm all')],
    files: ['b'],
    archived: ['log'],
  },
  {
    why: "a command's file stays the agent's when a hook replaces it, and the hook's own file does not",
    turns: [
      async ({ hook, run, think }) => {
        run('echo code >made');
        await think();
        hook('echo formatted >draft; mv draft made; echo stop >log');
      },
    ],
    files: ['made'],
    archived: ['log'],
  },
  {
    why: 'during a command, the id of the session or a redirection identifies a log',
    turns: [
      ({ run }) => run(`echo code >made; echo ${SESSION} >events; echo x >${SESSION}.json; echo x >redirected.log`),
    ],
    files: ['made'],
    archived: [`${SESSION}.json`, 'events', 'redirected.log'],
  },
  {
    why: "after a command that may leave a process, files are the agent's",
    turns: [
      async ({ hook, run, think }) => {
        run('true', { kind: 'process' });
        await think();
        hook('echo code >late');
      },
    ],
    files: ['late'],
  },
  {
    why: 'so are those before a command whose time is unknown',
    turns: [(session) => Promise.resolve(logAtStart(session)).then(() => session.run('true', { at: undefined }))],
    files: ['b', 'log'],
  },
  {
    why: 'a file that a command renames is its work',
    turns: [({ run, write }) => [write('src/old'), write('one'), run('mv one two; mv src lib')]],
    files: ['lib/old', 'two'],
  },
  {
    why: "the agent takes a hook's file by writing it",
    turns: [logAtStart, ({ write }) => write('log')],
    files: ['b', 'log'],
  },
  {
    why: 'or by generating it again, even if a hook does so afterwards',
    turns: [
      logAtStart,
      async ({ hook, run, think }) => {
        run('echo start >log; git add --all');
        await think();
        hook('echo start >log');
      },
    ],
    files: ['b', 'log'],
  },
  {
    why: 'also in the same turn',
    turns: [(session) => Promise.resolve(logAtStart(session)).then(() => session.run('echo generated >log'))],
    files: ['b', 'log'],
  },
  {
    why: 'or by naming it in a command',
    turns: [logAtStart, ({ run }) => run('true', { text: 'git add ./log' })],
    files: ['b', 'log'],
  },
  {
    why: "the agent's file of an earlier turn stays its own when a hook appends to it",
    turns: [({ write }) => write('redirected.log'), ({ hook }) => hook('echo more >>redirected.log')],
    files: ['redirected.log'],
  },
])('$why', async ({ archived = [], files, turns }) => {
  const found = await play(turns);
  expect({ files: found.files, archived: found.archived }).toEqual({ files, archived });
  expect(found.named).toEqual(expect.arrayContaining([...archived]));
  // Otherwise the worktree would be kept for its uncommitted work.
  expect(await newFiles(found.worktree, undefined)).toEqual([]);
});

test('what a hook formats stays formatted', async () => {
  const { files, worktree } = await play([({ hook, write }) => [write('b'), hook('echo tidy | tee a.txt >b')]]);
  expect([files, read(join(worktree.path, 'b'))]).toEqual([['a.txt', 'b'], 'tidy\n']);
});

test("a hook's file is not blamed when a clean checkout fails", async () => {
  const { worktree } = await play([logAtStart]);
  expect(await missingFrom({ path: ownFolder(), record: ownFolder() }, worktree)).toEqual([]);
});
