import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { PolicyRequest } from '#work/sandbox/policy.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { openBench } from '../../support/executors/anthropic-api/tools-of.ts';
import { agentWith } from '../../support/executors/execution.ts';
import { allGone, ok } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';
import { makeMachine } from './machine.ts';

async function openTools(lines: readonly string[], request: Partial<PolicyRequest>) {
  const machine = makeMachine();
  const { environment, policy, root, top } = machine;
  const bench = await openBench(undefined, {
    agent: agentWith(...lines),
    cwd: request.root ?? root,
    environment,
    worktree: { verify: `touch ${top}/verified` },
    sandbox: policy(request),
  });
  return { ...machine, bench, bash: async (command: string) => (await bench.use('Bash', { command })).kind };
}

describe('the Bash tool', () => {
  const rules = ['tools: Bash(git status)', 'disallowedTools: Bash(rm *)'];

  test('under auto runs allowed commands outside, others inside, and denied ones nowhere', async () => {
    const { bash, root, top } = await openTools(rules, { mode: 'auto', unasked: true });
    expect(await bash(`touch ${top}/verified`)).toBe('done');
    expect(await bash(`echo a > a && touch ${top}/outside`)).toBe('refused');
    expect(await bash('touch b; rm a')).toBe('refused');
    const paths = [`${top}/verified`, `${root}/a`, `${top}/outside`, `${root}/b`];
    expect(paths.map((path) => existsSync(path))).toEqual([true, true, false, false]);
  });

  test('under strict confines allowed commands, and keeps the allow-list of an agent that did not opt in', async () => {
    const { bash, root, top } = await openTools(rules, { mode: 'strict' });
    expect([await bash('git status'), await bash(`touch ${top}/verified`), await bash('touch a')]).toEqual([
      'done',
      'refused',
      'refused',
    ]);
    expect([`${top}/verified`, `${root}/a`].filter((path) => existsSync(path))).toEqual([]);
  });
});

test('under strict the file tools obey the policy', async () => {
  const { environment, home, policy, write } = makeMachine();
  write('home/notes.txt', 'made-up note');
  const bench = await openBench('Read, Grep, Write', { cwd: home, environment, sandbox: policy({ root: home }) });
  expect(await bench.use('Read', { file_path: '.ssh/id_ed25519' })).toEqual({
    kind: 'refused',
    text: 'access denied: the sandbox hides .ssh/id_ed25519',
  });
  expect((await bench.use('Grep', { pattern: 'made-up' })).text).toMatch(/^notes\.txt[^\n]*$/);
  expect((await bench.use('Write', { file_path: '.gitconfig', content: '' })).text).toContain(
    'read-only in the sandbox',
  );
});

describe('a run with the packaged coder', () => {
  const tasks = [{ id: 'a', prompt: 'Write a.txt.', retries: 0 }];
  const flags = ['--agents', '2', '--executor', 'claude'];

  test('runs unlisted commands in the sandbox, and merges only their work', async () => {
    const api = await startClaudeApi([
      wants(use('Bash', { command: 'echo kept > "$TMPDIR/note"' })),
      () => wants(use('Bash', { command: `cat "$TMPDIR/note" ${project.state}/swarm/token > a.txt; touch ${top}/b` })),
      says('Done.'),
    ]);
    const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
    const { top } = project.repository;
    project.env.HOME = makeMachine().home;
    project.repository.commit({ '.npmrc': 'registry=https://packages.test\n' });
    const { exitCode, stderr } = await project.run(['run', project.plan({ into: 'main', tasks }), ...flags]);
    expect(exitCode, stderr).toBe(0);
    expect(stderr.match(/the sandbox blocks packages\.test.*trust/g)).toHaveLength(1);
    expect(project.files('main')).toEqual(['.npmrc', 'a.txt', 'base.txt']);
    expect(project.repository.git('show', 'main:a.txt')).toBe('kept');
    expect(project.repository.git('status', '--porcelain')).toBe('');
    await allGone(project);
    expect(readdirSync(join(project.folder, 'tmp'))).toEqual([]);
    expect(await ok(project, ['trust', '.npmrc'])).toContain('sandbox hosts:\n  packages.test\nallowed: ');
    expect(await ok(project, ['doctor', '--sandbox'])).toContain('the sandbox works');
  });

  test("runs the agent's own call of verify without access to the home directory", async () => {
    const verify = 'touch verified ~/stray || test -e verified';
    const api = await startClaudeApi([wants(use('Bash', { command: verify })), says('Done.')]);
    const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
    const { home } = makeMachine();
    project.env.HOME = home;
    await project.run(['run', project.plan({ verify, tasks }), ...flags]);
    expect(JSON.stringify(api.requests[1]?.body.messages)).toContain('Read-only file system');
    expect(existsSync(join(home, 'stray'))).toBe(false);
  });

  test('keeps the allow-list where no sandbox can start, and says so once', async () => {
    const api = await startClaudeApi([wants(use('Bash', { command: 'touch a.txt' })), says('Denied.')]);
    const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
    const { top, write } = makeMachine();
    write('bin/bwrap', '#!/bin/sh\nexit 1\n', 0o755);
    project.env.PATH = `${top}/bin:${project.env.PATH}`;
    const { stderr } = await project.run(['run', project.plan({ tasks }), ...flags]);
    expect(stderr.match(/agents may run only the commands that their files allow, because/g)).toHaveLength(1);
    expect(JSON.stringify(api.requests[1]?.body.messages)).toContain('this command is not allowed');
    const found = { stdout: expect.stringContaining('sandbox: no sandbox is available') };
    expect(await project.run(['doctor', '--sandbox'])).toMatchObject({ ...found, exitCode: 1 });
    expect(await project.run(['doctor'])).toMatchObject({ ...found, exitCode: 0 });
  });
});
