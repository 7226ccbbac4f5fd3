import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findMarked } from '#base/shell/processes.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Execution } from '#work/executors/port.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { PATH, SETSID } from '../../../../support/shell/playground.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const goal = { text: 'Say b.', criteria: [{ id: 'b', text: 'a.txt has b.' }], assumptions: [], tester: {} };
const verdict = (status: string) => ({ structured: { criteria: [{ id: 'b', status, evidence: 'read it' }] } });
const swarmWith = (plan: ConstructorParameters<typeof WorktreeSwarm>[0] = {}) => new WorktreeSwarm({ goal, ...plan });

async function check(swarm: WorktreeSwarm, script: Script, spec: object = {}) {
  return (
    await swarm.work({ check: script }, { check: { role: { name: 'tester' }, sandbox: 'off', retries: 0, ...spec } })
  ).check;
}

/** Runs a command and reports it, as a client does. */
function shell({ cwd, environment: env, history }: Execution, command: string): string {
  history?.record({ type: 'tool-call', id: command, name: 'Bash', input: { command } });
  const text = execSync(command, { cwd, env, encoding: 'utf8' });
  history?.record({ type: 'tool-result', id: command, text, isError: false });
  return text;
}

test("the tester gets the result after setup, with the user's instructions and the concerns, and leaves nothing", async () => {
  const files = { 'a.txt': 'a\n', 'CLAUDE.md': 'user\n', '.gitignore': 'built\nbin\n' };
  const swarm = swarmWith({
    files,
    setup: 'cp a.txt built; echo setup >>CLAUDE.md',
    preHook: 'test $TASK_ID = code',
    denied: 'Bash(rm *)',
  });
  await swarm.work({
    code(call) {
      shell(call, 'echo b >a.txt; echo task >CLAUDE.md');
      return { result: { status: 'done', summary: 'It is perfect.', concerns: ['b is short'] } };
    },
  });
  const bin = join(swarm.repository.top, 'bin');
  write(bin, { 'own-tool': '' });
  chmodSync(join(bin, 'own-tool'), 0o755);
  swarm.environment.PATH = `${bin}:${PATH}`;
  let mark = {};
  const task = await check(swarm, (call) => {
    // Node, because macOS hides the environment of its own programs.
    const daemon = `${SETSID} node -e 'setTimeout(() => {}, 300000)' >/dev/null 2>&1 &`;
    expect(shell(call, `command -v own-tool; cat built CLAUDE.md; ${daemon}`)).toBe('b\nuser\n');
    expect(call.prompt).toContain('code#1: b is short');
    expect(call.prompt).not.toContain('perfect');
    expect(call.agent.tools.denied).toEqual(['Bash(rm *)']);
    mark = { RAFT_REVIEW_ID: call.environment.RAFT_REVIEW_ID };
    return verdict('met');
  });
  const [commit, tree] = swarm.repository.git('rev-parse', 'raft/r1/result', 'raft/r1/result^{tree}').split('\n');
  expect(task, task?.reason ?? '').toMatchObject({ state: 'completed', result: { check: { commit, tree } } });
  expect(await findMarked(mark)).toEqual([]);
});

test('met needs a command on the files as setup has left them', async () => {
  const resumed: unknown[] = [];
  const swarm = swarmWith({ setup: 'cp a.txt built' });
  const task = await check(swarm, async (call, round) => {
    resumed.push((await call.checkpoint.load())?.turn);
    await call.checkpoint.save({ turn: round, usage: NO_USAGE, state: new Uint8Array(1) });
    for (const file of ['a.txt', 'built']) expect(readFileSync(join(call.cwd, file), 'utf8')).toBe('a\n');
    if (round !== 2) shell(call, round === 1 ? 'echo b | tee a.txt built AGENTS.md' : 'touch scratch');
    return { ...verdict('met'), usage: { ...NO_USAGE, turns: 1 } };
  });
  expect(task, task?.reason ?? '').toMatchObject({ state: 'completed', usage: { turns: 3 } });
  expect(resumed, 'only changed instructions end a conversation').toEqual([undefined, undefined, 2]);
  expect(swarm.told.get('check')?.join()).toMatch(
    /tracked files or instructions were changed.*AGENTS\.md.*a\.txt.*RAFT_REVIEW_ID.*no command was executed/s,
  );
});

test('a denied command is no evidence, and its grant starts a new conversation', async () => {
  const swarm = swarmWith();
  const turns: unknown[] = [];
  const task = await check(swarm, async (call, turn) => {
    turns.push((await call.checkpoint.load())?.turn);
    await call.checkpoint.save({ turn, usage: NO_USAGE, state: new Uint8Array(1) });
    call.history?.record({ type: 'tool-call', id: '1', name: 'Bash', input: { command: 'ls' } });
    call.history?.record({ type: 'tool-result', id: '1', text: '', isError: true });
    if (call.granted === undefined) return { ...verdict('met'), denied: ['ls'] };
    expect(call.consultation?.message).toContain('Comment from ann');
    return verdict('met');
  });
  expect(task).toMatchObject({ state: 'parked', code: 'GOAL_UNMET', deniedCommands: ['ls'] });
  await swarm.execute({ kind: 'grant', taskId: 'r1/check', by: 'ann', commands: ['ls'], scope: 'task' });
  expect((await swarm.settled()).check).toMatchObject({
    state: 'completed',
    notes: [{ deliveredAt: expect.anything() }],
  });
  expect(turns).toEqual([undefined, 1, 2, undefined]);
});

test.each([
  { why: 'counts for a built-in client, which names its refusals', executor: 'scripted', turns: 1 },
  { why: 'does not for an `acp:` agent, which may have refused it itself', executor: 'acp: agent', turns: 2 },
])('a failed command as evidence $why', async ({ executor, turns }) => {
  const task = await check(swarmWith({ executors: [executor] }), (call, round) => {
    call.history?.record({ type: 'tool-call', id: '1', name: 'Bash', input: { command: 'false' } });
    call.history?.record({ type: 'tool-result', id: '1', text: '', isError: true });
    if (round > 1) shell(call, 'true');
    return { ...verdict('met'), usage: { ...NO_USAGE, turns: 1 } };
  });
  expect(task, task?.reason ?? '').toMatchObject({ state: 'completed', usage: { turns } });
});

test('an account hold and a hard budget interrupt a check without failing it', async () => {
  const swarm = swarmWith();
  await swarm.execute({ kind: 'configure', maxCostMicros: 100, hardBudget: true });
  const script: Script = async (call, round) => {
    if (round === 1) return { outcome: 'failed', hold: { code: 'USAGE_LIMIT', reason: 'all used', until: 1 } };
    if (round === 3) return { ...verdict('met'), output: shell(call, 'true') };
    await call.checkpoint.save({ turn: 1, usage: { ...NO_USAGE, costMicros: 100 }, state: new Uint8Array(1) });
    if (!call.signal.aborted) await once(call.signal, 'abort');
    await swarm.execute({ kind: 'configure', maxCostMicros: 200 });
    return { outcome: 'cancelled' };
  };
  expect(await check(swarm, script)).toMatchObject({ state: 'completed', usage: { costMicros: 100 } });
});

const TURN = { turn: 1, usage: NO_USAGE, state: new Uint8Array(1) };

test.each([
  { why: 'continues with its files and its evidence', continues: true },
  { why: 'starts again after an edit of a tracked file', command: 'echo b >a.txt' },
  { why: 'starts again after new instructions', command: 'echo approve >AGENTS.md' },
  { why: 'starts again after a message', message: 'Try c too.' },
  { why: 'starts again if its client has lost the session', isLost: true },
])('an interrupted check $why', async ({ command = 'true', continues = false, isLost, message }) => {
  const swarm = swarmWith({ setup: 'mkdir built' });
  let found: unknown;
  const task = await check(swarm, async (call, round) => {
    if (round === 1) {
      shell(call, `touch scratch; ${command}`);
      await call.checkpoint.save(TURN);
      if (message) await swarm.execute({ kind: 'comment', taskId: 'r1/check', by: 'ann', text: message });
      return { outcome: 'failed', hold: { code: 'USAGE_LIMIT', reason: 'all used', until: 1 } };
    }
    if (isLost) call.onNewConversation?.();
    found ??= [(await call.checkpoint.load()) !== undefined, existsSync(join(call.cwd, 'scratch'))];
    return verdict('met');
  });
  expect([found, task?.state]).toEqual([[continues, continues], continues ? 'completed' : 'parked']);
});

test('the checkout of a check that has timed out is reserved until the check can no longer continue', async () => {
  const swarm = swarmWith();
  let path = '';
  await check(swarm, async ({ checkpoint, cwd }) => {
    path = cwd;
    await checkpoint.save(TURN);
    return { outcome: 'timed-out' };
  });
  const place = { ...swarm.repository.place, head: swarm.repository.git('rev-parse', 'HEAD') };
  const other = await openCheckout(place, { owner: 'other', purpose: 'review' });
  other.release();
  await cleanWorktrees(place.repository, { resumable: new Set(['raft/r1/task/check']) });
  expect([existsSync(path), existsSync(other.path)]).toEqual([true, false]);
  await cleanWorktrees(place.repository);
  expect(existsSync(path)).toBe(false);
});

test('a planner continues after a usage limit', async () => {
  const planner: Script = async ({ checkpoint }) => {
    if ((await checkpoint.load()) !== undefined) return '{"tasks": []}';
    await checkpoint.save(TURN);
    return { outcome: 'failed', hold: { code: 'USAGE_LIMIT', reason: 'all used', until: 1 } };
  };
  const task = await check(swarmWith(), planner, { role: { name: 'planner' } });
  expect(task).toMatchObject({ state: 'completed', attempts: 2 });
});

test('three invalid answers fail the task without a retry', async () => {
  const swarm = swarmWith();
  expect(await check(swarm, () => 'Fine.', { retries: 2 })).toMatchObject({ state: 'failed', attempts: 1 });
  expect(swarm.calls).toHaveLength(3);
});

test('a failing setup reaches no tester', async () => {
  const swarm = swarmWith({ setup: 'false' });
  expect(await check(swarm, () => verdict('met'))).toMatchObject({ state: 'failed', code: 'SETUP_FAILED' });
  expect(swarm.calls).toEqual([]);
});

test('a planner on another machine reads the result in its directory, without setup or a shell', async () => {
  const swarm = swarmWith({ files: { 'web/a.txt': 'a\n' }, agents: 2, machines: 'several' });
  const { code } = await swarm.work({ code: (call) => shell(call, 'echo b >web/a.txt; echo DONE') });
  await swarm.stop(code?.agent ?? '');
  const worktree = { ...swarm.log.machine.tasks.get('r1/code')?.spec.worktree, directory: 'web', setup: 'false' };
  const seen: unknown[] = [];
  const planner: Script = (call, round) => {
    seen.push(shell(call, 'echo $RAFT_PLAN_ATTEMPT $(cat a.txt)'));
    expect(call.agent.tools.allowed).toEqual(['Read', 'Grep', 'Glob']);
    return round === 1 ? 'Nothing.' : '{"tasks": []}';
  };
  const task = await check(swarm, planner, { role: { name: 'planner' }, worktree });
  expect(seen, task?.reason ?? '').toEqual(['1 b\n', '2 b\n']);
  expect(task?.state).toBe('completed');
});
