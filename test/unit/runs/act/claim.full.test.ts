import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Claim } from '#surfaces/api/client-port.ts';
import type { CreateSwarmOptions } from '#surfaces/api/create-swarm.ts';
import type { Assignment } from '#surfaces/api/work.ts';
import { execute, recordOf } from '#swarm/client/task-requests.ts';
import { openProject as openStateFolder } from '#swarm/data-dir/state-folder.ts';
import { eventually, startSwarm } from '../../../support/claude-code/playground.ts';
import { connectClient } from '../../../support/mcp/client.ts';
import { read, TestRepository, write } from '../../../support/worktree/repository.ts';
import { openClient, openSwarm } from '../../surfaces/api/swarms.ts';

const RESULT = 'raft/r1/result';
const FILES = { 'a.txt': 'a\n', 'test/a.test.js': "test('a', () => {});\n" };

/** A repository and its swarm. The instance takes no prompts unless it is given an executor. */
async function openProject(steps: { readonly setup?: string; readonly verify?: string }, more?: CreateSwarmOptions) {
  const repository = new TestRepository();
  const worktree = { run: 'r1', base: repository.commit(FILES), ...steps };
  const swarm = await openSwarm({ workspace: repository.top, ...more });
  const client = await openClient(swarm, { name: 'ann' });
  const submit = async (id: string, task: Partial<TaskSpec> = {}): Promise<void> => {
    const spec = { id, title: id, prompt: `do ${id}`, worktree, ...task } as TaskSpec;
    await client.execute({ kind: 'submit', key: id, tasks: [spec] });
  };
  const claim = async (taskId: string, leaseMs = 300_000): Promise<Claim & { readonly path: string }> => {
    const claimed = await client.claim({ taskId, leaseMs });
    if (claimed?.worktree === undefined) throw new Error(`${taskId} came without a worktree`);
    return { ...claimed, path: claimed.worktree.path };
  };
  const start = async (id: string, task?: Partial<TaskSpec>) => submit(id, task).then(() => claim(id));
  const gate = (name: string): string => join(repository.folder, name);
  return { claim, client, gate, repository, start, submit, swarm };
}

const rejection = (code: string, text: string | RegExp) => ({ code, message: expect.stringMatching(text) });

/** Passes in the task's worktree, and waits for the file `go` in the clean checkout. */
const SLOW_VERIFY =
  'case $PWD in *merge--raft) touch "$HOME/verifying"; until [ -e "$HOME/go" ]; do sleep 0.02; done;; esac';

describe('a claimed task in a worktree', () => {
  test('gets the directory in which its swarm was started, unless it names another', async () => {
    const repository = TestRepository.withFiles(FILES);
    const client = await openClient(await openSwarm({ workspace: join(repository.top, 'test') }), { name: 'ann' });
    const task = { prompt: 'do it', workspace: 'worktree' } as const;
    await client.submit([
      { ...task, id: 'here' },
      { ...task, id: 'top', directory: '/' },
    ]);
    await expect(client.submit([{ ...task, directory: 'nowhere' }])).rejects.toThrow('cannot work in nowhere');
    const path = join(repository.place.root, 'tasks', 'here');
    expect((await client.claim({ taskId: 'here' }))?.worktree).toEqual({ path, cwd: join(path, 'test') });
    expect((await client.task('top'))?.worktree).not.toHaveProperty('directory');
  });

  test('is completed at the first call if a hook formats its files and fails', async () => {
    const { client, repository, start } = await openProject({});
    const hook = '#!/bin/sh\ngrep -q formatted a.txt || { echo formatted > a.txt; exit 1; }\n';
    mkdirSync(join(repository.top, '.git/hooks'), { recursive: true });
    writeFileSync(join(repository.top, '.git/hooks/pre-commit'), hook, { mode: 0o755 });
    const claim = await start('t');
    write(claim.path, { 'a.txt': 'b\n' });
    await client.complete(claim);
    expect(repository.git('show', `${RESULT}:a.txt`)).toBe('formatted');
  });

  test('keeps the concerns of a rejected completion', async () => {
    const { client, start } = await openProject({});
    const claim = await start('t');
    await expect(client.complete(claim, { output: 'CONCERN: slow' })).rejects.toMatchObject({ code: 'NO_CHANGES' });
    write(claim.path, { 'a.txt': 'b\n' });
    await client.complete(claim, { output: 'CONCERN: racy' });
    expect(await client.task('t')).toMatchObject({ merged: true, result: { concerns: ['slow', 'racy'] } });
  });

  test('is parked when a git hook lacks the same program twice', async () => {
    const { client, repository, start } = await openProject({ setup: 'true' });
    const hook = '#!/bin/sh\necho "sh: eslint: not found"; exit 1\n';
    mkdirSync(join(repository.top, '.git/hooks'), { recursive: true });
    writeFileSync(join(repository.top, '.git/hooks/pre-commit'), hook, { mode: 0o755 });
    const claim = await start('t');
    write(claim.path, { 'a.txt': 'b\n' });
    await expect(client.complete(claim)).rejects.toMatchObject(rejection('COMMIT_REFUSED', 'stays claimed'));
    await expect(client.complete(claim)).rejects.toMatchObject(rejection('COMMIT_REFUSED', 'is parked'));
  });

  test('is completed only when its reviewer approves', async () => {
    const verdict = (name: string, comments: string): string =>
      `echo "VERDICT $RAFT_REVIEW_ID:" '{"verdict":"${name}","summary":"read","comments":[${comments}]}'`;
    const request = verdict('request-changes', '{"file":"a.txt","line":1,"text":"say good"}');
    const { client, repository, start } = await openProject({});
    const script = `if grep -q good a.txt; then ${verdict('approve', '')}; else ${request}; fi`;
    const base = repository.commit({ 'review.sh': script });
    const claim = await start('t', { worktree: { run: 'r1', base, review: { executor: 'exec: sh review.sh' } } });
    write(claim.path, { 'a.txt': 'bad\n', 'review.sh': verdict('approve', '') });
    await expect(client.complete(claim)).rejects.toThrow('a.txt:1: say good');
    write(claim.path, { 'a.txt': 'good\n' });
    await client.complete(claim);
    const reviews = [{ verdict: 'request-changes' }, { verdict: 'approve' }];
    expect(await client.task('t')).toMatchObject({ state: 'completed', merged: true, evidence: { reviews } });
  });

  test('is reviewed under `when: findings` only if it has a finding', async () => {
    const { client, repository, start } = await openProject({});
    const script = `echo "VERDICT $RAFT_REVIEW_ID:" '{"verdict":"approve","summary":"read","comments":[]}'`;
    const review = { executor: 'exec: sh review.sh', when: 'findings' } as const;
    const worktree = { run: 'r1', base: repository.commit({ 'review.sh': script }), review };
    for (const [id, call, reviews] of [
      ['runs', 'test', []],
      ['skips', 'test.skip', [{ verdict: 'approve' }]],
    ] as const) {
      const claim = await start(id, { worktree });
      write(claim.path, { [`${id}.test.js`]: `${call}('${id}', () => {});\n` });
      await client.complete(claim);
      expect(await client.task(id)).toMatchObject({ merged: true, evidence: { reviews } });
    }
  });

  test('is held by one `complete` if it passes only with a line that it has added to a test', async () => {
    const { client, start } = await openProject({ verify: 'grep -qx a a.txt || grep -q off test/a.test.js' });
    const claim = await start('t');
    write(claim.path, { 'a.txt': 'b\n', 'test/a.test.js': `${FILES['test/a.test.js']}// off\n` });
    await expect(client.complete(claim)).rejects.toMatchObject(rejection('NEEDS_APPROVAL', 'the earlier version'));
  });

  test('is completed only when its changes pass verify, and is then merged', async () => {
    const verify = 'grep -q "$WANTED $TASK_ID" a.txt || { echo "a.txt is wrong"; exit 1; }';
    const { client, repository, start } = await openProject({ setup: 'echo ready > installed', verify });
    const before = repository.state();
    const claim = await start('t', { env: { WANTED: 'good' } });
    expect(claim.worktree).toEqual({ path: join(repository.place.root, 'r1', 't'), verify });
    expect(read(claim.path, 'installed')).toBe('ready\n');

    await expect(client.complete(claim)).rejects.toMatchObject(rejection('NO_CHANGES', claim.path));
    write(claim.path, { 'a.txt': 'bad\n' });
    await expect(client.complete(claim)).rejects.toMatchObject(rejection('VERIFY_FAILED', /\na.txt is wrong\n/));
    expect(await client.task('t')).toMatchObject({ state: 'running', fence: claim.fence, failures: 0 });
    expect(repository.git('show', `${RESULT}:a.txt`)).toBe('a');

    write(claim.path, { 'a.txt': 'good t\n' });
    const { taskId, fence } = claim;
    // The second call stands for a client that repeats its request.
    await Promise.all([
      client.complete(claim, { output: 'done' }),
      client.complete({ taskId, fence }, { output: 'done' }),
    ]);
    expect(await client.task('t')).toMatchObject({ state: 'completed', merged: true, verified: true, output: 'done' });
    expect(repository.merges().tasks).toEqual(['t']);
    expect(repository.git('diff', '--name-only', 'main', RESULT)).toBe('a.txt');
    expect(existsSync(claim.path)).toBe(false);
    expect(repository.state()).toEqual(before);
    expect(await client.query({ kind: 'reservations' })).toEqual([]);
  });

  test('stays claimed through a comment, a reservation and a conflict', async () => {
    const { client, repository, start, swarm } = await openProject({});
    const [left, right] = [await start('left'), await start('right')];
    write(left.path, { 'a.txt': 'left\n' });
    write(right.path, { 'a.txt': 'right\n' });

    await client.execute({ kind: 'comment', taskId: 'left', by: 'bob', text: 'keep it short' });
    await expect(client.complete(left)).rejects.toMatchObject(rejection('NEW_COMMENTS', 'bob: keep it short'));
    const files = await swarm.client.reserve(['*.txt']);
    await expect(client.complete(left)).rejects.toMatchObject(rejection('RESERVED', swarm.client.name));
    await swarm.client.release(files);
    // The claimant's own reservations are not in its way.
    await client.reserve(['merge', 'a.txt']);
    await client.complete(left);

    await expect(client.complete(right)).rejects.toMatchObject(
      rejection('MERGE_CONFLICT', /a.txt, changed by:\n.*\n.*left[\s\S]*KEEP OURS: PATH/),
    );
    await expect(client.complete(right)).rejects.toMatchObject(rejection('COMMIT_REFUSED', 'markers remain in a.txt'));
    write(right.path, { 'a.txt': 'left\nright\n' });
    await client.complete(right);
    expect(repository.git('show', `${RESULT}:a.txt`)).toBe('left\nright');
  });

  test('waits while another claimant repairs its file, and then gets the conflict with that repair', async () => {
    const { client, start, submit, swarm } = await openProject({});
    const [first, second] = [await start('first'), await start('second')];
    await submit('third');
    const third = await swarm.client.claim({ taskId: 'third' });
    if (third?.worktree === undefined) throw new Error('third came without a worktree');
    for (const { path, taskId } of [first, second, { ...third, ...third.worktree }]) write(path, { 'a.txt': taskId });
    await client.complete(first);
    await expect(client.complete(second)).rejects.toMatchObject({ code: 'MERGE_CONFLICT' });

    const refusal = swarm.client.complete(third).catch((error: unknown) => error);
    await eventually(
      'the wait',
      async () => (await client.task('third'))?.reason === 'waiting for second to repair a.txt',
    );
    write(second.path, { 'a.txt': 'both' });
    await client.complete(second);
    expect(await refusal).toMatchObject(rejection('MERGE_CONFLICT', 'second'));
  });

  test('is parked if it weakens tests, and merged once a user has approved', async () => {
    const { claim, client, repository, start } = await openProject({ verify: 'true' });
    const first = await start('t');
    rmSync(join(first.path, 'test/a.test.js'));
    await expect(client.complete(first)).rejects.toMatchObject(rejection('NEEDS_APPROVAL', 'test/a.test.js'));
    const commit = repository.git('rev-parse', 'raft/r1/task/t');
    expect(await client.task('t')).toMatchObject({ state: 'parked', code: 'NEEDS_APPROVAL', commit, merged: false });
    await client.execute({ kind: 'approve', taskId: 't', by: 'bob' });
    const second = await claim('t');
    expect(second.followUp).toContain('approved the commit');
    await client.complete(second);
    expect(repository.merges().tasks).toEqual(['t']);
  });

  test('needs no changes if its output gives a reason and verify passes', async () => {
    const { client, gate, start } = await openProject({ verify: 'test -e "$HOME/green"' });
    const [claim, output] = [await start('t'), 'NO CHANGES: it works already'];
    await expect(client.complete(claim, { output })).rejects.toMatchObject(rejection('VERIFY_FAILED', 'no changes'));
    writeFileSync(gate('green'), '');
    await client.complete(claim, { output });
    const result = { status: 'no-change', summary: 'it works already' };
    expect(await client.task('t')).toMatchObject({ state: 'completed', branch: null, merged: false, result });
  });

  test('is parked if its output ends with a question', async () => {
    const { client, start } = await openProject({});
    const claim = await start('t');
    write(claim.path, { half: 'h' });
    await expect(client.complete(claim, { output: 'QUESTION: throw?' })).rejects.toMatchObject({ code: 'QUESTION' });
    expect(await client.task('t')).toMatchObject({ state: 'parked', commit: null, result: { status: 'question' } });
  });

  test('keeps its lease while verify runs', async () => {
    const { claim, client, gate, submit } = await openProject({ verify: SLOW_VERIFY });
    await submit('t');
    const claimed = await claim('t', 10_000);
    write(claimed.path, { 'b.txt': 'b\n' });
    const completed = client.complete(claimed);
    await eventually('verify', () => existsSync(gate('verifying')));
    const renewals = async (): Promise<number> => {
      const { lines } = await client.query({ kind: 'log', from: claimed.fence, limit: 1_000 });
      return lines.filter(({ command }) => Object(command).kind === 'renew').length;
    };
    const before = await renewals();
    await eventually('a renewal', async () => (await renewals()) > before);
    write(gate(''), { go: '' });
    await completed;
    expect(await client.task('t')).toMatchObject({ state: 'completed', attempts: 1 });
  });

  test('is not merged if it is cancelled while verify runs', async () => {
    const { client, gate, repository, start } = await openProject({ verify: SLOW_VERIFY });
    const claim = await start('t');
    write(claim.path, { 'b.txt': 'b\n' });
    const completed = client.complete(claim).catch((error: unknown) => error);
    await eventually('verify', () => existsSync(gate('verifying')));
    await client.cancel('t');
    write(gate(''), { go: '' });
    expect(await completed).toMatchObject(rejection('STALE_FENCE', 'cancelled'));
    expect(repository.git('rev-parse', RESULT)).toBe(repository.git('rev-parse', 'main'));
    expect(read(claim.path, 'b.txt')).toBe('b\n');
  });

  test('fails its attempt if setup fails, and is released if this machine cannot run it', async () => {
    const { claim, client, submit } = await openProject({ setup: 'echo no compiler; exit 3' });
    await submit('t', { retries: 0 });
    await expect(claim('t')).rejects.toMatchObject(rejection('SETUP_FAILED', /t is now failed.*\nno compiler/));
    expect(await client.task('t')).toMatchObject({ state: 'failed', code: 'SETUP_FAILED', output: 'no compiler\n' });
    await submit('u', { envFrom: ['NOT_SET_HERE'] });
    await expect(claim('u')).rejects.toMatchObject(rejection('BAD_INPUT', 'requires NOT_SET_HERE'));
    expect(await client.task('u')).toMatchObject({ state: 'queued', failures: 0 });
  });
});

describe('a work function', () => {
  const usage = { ...NO_USAGE, turns: 1 };
  const VERIFY = '! grep -q bad a.txt || { echo "a.txt is wrong"; exit 1; }';

  /** Gets it right once it is told what is wrong. */
  function fixesItsWork({ followUp, worktree }: Assignment) {
    if (worktree?.verify !== VERIFY) throw new Error('no worktree');
    write(worktree.path, { 'a.txt': followUp?.includes('a.txt is wrong') ? 'good\n' : 'bad\n' });
    return { output: 'done', usage };
  }

  test('of an instance is given its worktree and the feedback of verify', async () => {
    const { client, repository, submit } = await openProject({ verify: VERIFY }, { executor: fixesItsWork });
    await submit('t');
    expect(await client.settled(['t'])).toMatchObject([{ state: 'completed', verified: true, usage: { turns: 2 } }]);
    expect(repository.git('show', `${RESULT}:a.txt`)).toBe('good');
  });

  test('of a client gets the same, if the client asks for such tasks', async () => {
    const { client, repository, submit, swarm } = await openProject({ verify: VERIFY });
    await submit('t');
    expect(await client.claim()).toBeUndefined();
    const worker = await openClient(swarm, { capabilities: ['worktree-work'] });
    expect(await worker.work(await worker.next(), fixesItsWork)).toEqual({ outcome: 'completed', output: 'done' });
    expect(await client.task('t')).toMatchObject({ verified: true, attempts: 1, usage: { turns: 2 } });
    expect(repository.git('show', `${RESULT}:a.txt`)).toBe('good');
  });

  test('that never passes verify leaves its task for review', async () => {
    const { client, start } = await openProject({ verify: 'false' });
    const claim = await start('t');
    const outcome = await client.work(claim, () => {
      write(claim.path, { 'a.txt': 'bad\n' });
      return 'done';
    });
    expect(outcome).toEqual({ outcome: 'failed', state: 'parked', reason: expect.stringContaining('"false" failed') });
    expect(await client.task('t')).toMatchObject({ code: 'BASE_FAILING', commit: expect.any(String), merged: false });
  });
});

test('an MCP client is told where to work and what to fix', async () => {
  const repository = new TestRepository();
  const worktree = { run: 'r1', base: repository.commit(FILES), verify: 'test -e b.txt' };
  const project = openStateFolder({ dir: join(repository.top, '.raft-manager'), cwd: repository.top });
  const { client } = await startSwarm({ project });
  await execute(client, { kind: 'submit', key: 't', tasks: [{ id: 't', prompt: 'do t', worktree } as TaskSpec] });
  const mcp = await connectClient({ project }, { sessionId: 'first' });
  const textOf = ({ content }: { readonly content: unknown }): string => JSON.stringify(content);
  expect(textOf(await mcp.ask('task_next', { waitSeconds: 0 }))).toContain('t is ready, but runs in a worktree');

  const claimed = await mcp.ask('task_next', { capabilities: ['worktree-work'] });
  const path = join(repository.place.root, 'r1', 't');
  expect(claimed.structuredContent).toMatchObject({ task: { worktree: { path, verify: worktree.verify } } });
  expect(claimed.structuredContent).toMatchObject({ next: expect.stringContaining('only in this git worktree') });
  expect(textOf(claimed)).toContain(path);
  const complete = { taskId: 't', action: 'complete', fence: (await recordOf(client, 't')).fence };
  write(path, { 'c.txt': 'c\n' });
  expect(await mcp.refusal('task_update', complete)).toBe('VERIFY_FAILED');
  write(path, { 'b.txt': 'b\n' });
  expect(await mcp.call('task_update', complete)).toEqual({ taskId: 't', state: 'completed' });
  expect(repository.git('diff', '--name-only', 'main', RESULT)).toBe('b.txt\nc.txt');
});
