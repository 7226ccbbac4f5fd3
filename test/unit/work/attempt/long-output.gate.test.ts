import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FailureReader, shortenOutput } from '#work/checks/failure-reader.ts';
import { commitTask } from '#work/worktree/commit/commit.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { startedRun, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const CHECK = `if test -e broken; then echo 'not ok 1 - the basket'; seq -f 'ok %0100g' 10000; exit 1; fi`;
const pathIn = (text = ''): string => /\[more output: (.*)\]/.exec(text)?.[1] ?? '';

test.each([
  { why: 'verify', plan: { verify: CHECK }, chars: 900_000 },
  { why: 'setup', plan: { setup: CHECK, verify: 'true' }, chars: 900_000 },
  { why: 'a git hook', plan: {}, hook: CHECK, chars: 900_000 },
  { why: 'verify on another machine', plan: { verify: CHECK, machines: 'several' as const }, chars: 60_000 },
])('an agent gets the early failure of $why, and a file that is never committed', async ({ chars, hook, plan }) => {
  const swarm = new WorktreeSwarm({ ...plan, history: 'merge' });
  const { repository } = swarm;
  if (hook) writeFileSync(join(repository.top, '.git/hooks/pre-commit'), `#!/bin/sh\n${hook}\n`, { mode: 0o755 });
  swarm.beforeCommand = (command) => {
    if (command.kind === 'reject-merge' && 'machines' in plan) rmSync(pathIn(command.rejection.output));
  };
  let saved = '';
  const script: Script = ({ cwd, followUp }, round) => {
    write(cwd, { broken: '', 'b.txt': 'b\n' });
    if (round === 1) return 'DONE';
    saved = readFileSync(join(cwd, pathIn(followUp)), 'utf8');
    rmSync(join(cwd, 'broken'));
    repository.in(cwd, 'add', '--all');
    repository.in(cwd, 'commit', '--quiet', '--message', 'Fix the basket');
    return 'DONE';
  };
  expect((await swarm.work({ t: script })).t).toMatchObject({ state: 'completed', attempts: 1 });
  expect(swarm.told.get('t')?.[1]).toContain('not ok 1 - the basket');
  expect(saved.length).toBeGreaterThan(chars);
  expect(repository.git('log', '--name-only', '--format=', 'raft/r1/result')).not.toContain('output');
});

test('a prompt that quotes a long log comes with its file', async () => {
  const log = 'compiling\n'.repeat(2_000);
  const script: Script = ({ cwd, prompt }) => {
    expect(readFileSync(join(cwd, pathIn(prompt)), 'utf8')).toBe(log);
    return 'NO CHANGES: the service was down';
  };
  const { t } = await new WorktreeSwarm().work({ t: script }, { t: { prompt: await shortenOutput(log) } });
  expect(t?.state).toBe('completed');
});

test('the refusal of a git hook begins with its own words, although they are cut from the quoted output', async () => {
  const repository = await startedRun({ a: 'a\n' });
  const hook = '#!/bin/sh\necho These files are not formatted; seq 5000; exit 1\n';
  writeFileSync(join(repository.top, '.git/hooks/pre-commit'), hook, { mode: 0o755 });
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { a: 'b\n' });
  const options = { task: { id: 't', title: 'Edit a' }, output: '', createOutputReader: () => new FailureReader() };
  const outcome = await commitTask(worktree, options);
  expect('refused' in outcome && outcome.refused.split('\n')[0]).toContain('These files are not formatted');
});
