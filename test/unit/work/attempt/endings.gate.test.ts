import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

type Round = string | readonly [text: string, files: Readonly<Record<string, string>>];

/** An agent that ends its rounds with these messages, and then repeats the last one. */
const says =
  (...rounds: readonly Round[]): Script =>
  (execution, round) => {
    const step = rounds[Math.min(round, rounds.length) - 1] ?? '';
    const [text, files] = typeof step === 'string' ? [step, {}] : step;
    write(execution.cwd, files);
    return endingOf({ text }, execution);
  };

const NO_WORKTREE = { worktree: undefined };
const UNCHANGED = { state: 'completed', commit: null, merged: false, result: { status: 'no-change' } };

const resultLog = (swarm: WorktreeSwarm): string => swarm.repository.git('log', '--format=%s', 'main..raft/r1/result');

async function answer(swarm: WorktreeSwarm, taskId: string, text: string) {
  await swarm.execute({ kind: 'retry', taskId, answer: { by: 'ann', text } });
  return swarm.settled();
}

describe('an agent that stops', () => {
  test('parks its task with partial work that cannot be approved, and continues after an answer', async () => {
    const swarm = new WorktreeSwarm({ verify: 'test -f rest' });
    const a = says(['Started.\nQUESTION: throw,\n- or not?', { half: 'h' }], ['DONE\nCOMMIT: throw', { rest: 'r' }]);
    const tasks = await swarm.work({ a });
    const parked = { state: 'parked', code: 'QUESTION', reason: 'question: throw, - or not?', commit: null };
    expect(tasks.a).toMatchObject({ ...parked, result: { status: 'question', summary: 'throw,\n- or not?' } });
    expect(swarm.calls).toEqual(['a']);
    expect(read(join(swarm.repository.place.root, 'r1', 'a'), 'half')).toBe('h');
    await expect(swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' })).rejects.toThrow('no gate to approve');

    const after = await answer(swarm, 'a', 'throw');
    expect(after.a).toMatchObject({ merged: true, result: { status: 'done' } });
    expect(swarm.told.get('a')).toEqual([undefined, 'Comment from ann: throw']);
    expect(resultLog(swarm)).toBe('throw');
    expect(swarm.repository.git('show', 'raft/r1/result:half')).toBe('h');
  });

  test('is not bypassed by the approval of an earlier commit', async () => {
    const swarm = new WorktreeSwarm({ verify: '! test -f big || test -f half', maxFileBytes: 10 });
    const a = says(['DONE', { big: 'x'.repeat(100) }], 'DONE', ['BLOCKED: no key', { half: 'h' }], 'BLOCKED: still');
    expect((await swarm.work({ a })).a).toMatchObject({ code: 'NEEDS_APPROVAL' });
    await swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' });
    expect((await swarm.settled()).a).toMatchObject({ code: 'BLOCKED', reason: 'blocked: no key' });
    expect((await answer(swarm, 'a', 'try again')).a).toMatchObject({ state: 'parked', reason: 'blocked: still' });
  });

  test('parks a task without a worktree', async () => {
    const swarm = new WorktreeSwarm();
    const scripts = {
      blocked: says('BLOCKED: no key'),
      insists: says('Throw?'),
      waits: says('Throw?', 'I am waiting.'),
      quiz: says('What is a rose?', 'DONE'),
      quotes: says('It said\nBLOCKED: no key\nand then it worked.', 'DONE'),
      rambles: says('Hm.\nBLOCKED: no key\nSend it.', 'I am waiting.'),
      unparsed: () => 'BLOCKED: is what this function returns. Is it?',
    };
    const tasks = await swarm.work(scripts, Object.fromEntries(Object.keys(scripts).map((id) => [id, NO_WORKTREE])));
    expect(tasks).toMatchObject({
      blocked: {
        state: 'parked',
        code: 'BLOCKED',
        reason: 'blocked: no key',
        notes: [{ text: 'blocked: no key', kind: 'stop' }],
      },
      insists: { state: 'parked', code: 'QUESTION', reason: 'question: Throw?', output: 'Throw?' },
      waits: { state: 'parked', code: 'QUESTION', reason: 'question: Throw?' },
      quiz: { state: 'completed', output: 'What is a rose?' },
      quotes: { state: 'completed' },
      rambles: { state: 'parked', reason: 'blocked: no key Send it.' },
      unparsed: { state: 'completed' },
    });
    expect(swarm.told.get('insists')).toEqual([undefined, expect.stringContaining('It ended with: "Throw?"')]);
    expect(swarm.told.get('unparsed')).toHaveLength(1);
  });
});

test('an agent that may not have finished is asked once', async () => {
  const swarm = new WorktreeSwarm();
  const silent = endingOf({ text: '', isSilent: true }, {});
  const done = { status: 'done', summary: 'Generated.', commitMessage: 'generate' };
  const hasty: Script = (execution, round) => {
    write(execution.cwd, { out: round === 1 ? 'half' : 'whole' });
    return endingOf(
      round === 1 ? { text: '', structured: done, abandoned: ['make gen'] } : { text: 'DONE' },
      execution,
    );
  };
  const shy: Script = (_, round) => (round === 1 ? silent : endingOf({ text: 'Four roses.' }, {}));
  const tasks = await swarm.work(
    { hasty, shy, mute: () => silent },
    { shy: NO_WORKTREE, mute: { ...NO_WORKTREE, retries: 0 } },
  );
  expect(tasks).toMatchObject({
    hasty: { merged: true, result: { summary: 'Generated.' } },
    shy: { state: 'completed', output: 'Four roses.' },
    mute: { state: 'failed', code: 'BROKEN_ANSWER' },
  });
  expect(swarm.told.get('hasty')).toEqual([undefined, expect.stringContaining('were killed: ["make gen"]')]);
  expect([resultLog(swarm), swarm.repository.git('show', 'raft/r1/result:out')]).toEqual(['generate', 'whole']);
});

describe('"no change"', () => {
  test.each([
    { why: 'in the merge queue', plan: {} },
    { why: 'with merge commits and a remote', plan: { history: 'merge', machines: 'several' } },
  ] as const)('is verified $why, and adds no commit', async ({ plan }) => {
    const swarm = new WorktreeSwarm({ ...plan, verify: 'echo "$TASK_IDS" >> "$HOME/verified"' });
    const { a } = await swarm.work({ a: says('NO CHANGES: it works') });
    expect(a).toMatchObject({ state: 'completed', commit: null, merged: false, branch: null });
    expect(a?.result).toEqual({ status: 'no-change', summary: 'it works' });
    expect(read(swarm.repository.folder, 'verified')).toMatch(/^a$/m);
    expect(resultLog(swarm)).toBe('');
  });

  test('may be followed by the log of the program, as in earlier releases', async () => {
    const swarm = new WorktreeSwarm({ verify: 'true' });
    const { a } = await swarm.work({ a: says('Read it.\nNO CHANGES: it works\nTokens used 1200') });
    expect(a).toMatchObject({ ...UNCHANGED, result: { status: 'no-change', summary: 'it works' } });
    expect(swarm.calls).toEqual(['a']);
  });

  test('waits while verify fails, and counts once another task has fixed that', async () => {
    const swarm = new WorktreeSwarm({ verify: 'test -f fix' });
    const { a } = await swarm.work({ a: says('NO CHANGES: I could not find the cause.') });
    const reason = expect.stringMatching(/^the agent made no changes: I could not find the cause; but .*exit code 1/);
    expect(a).toMatchObject({ state: 'parked', code: 'BASE_FAILING', reason, commit: null });

    expect((await swarm.work({ b: says(['COMMIT: fix', { fix: 'f' }]) })).a).toMatchObject(UNCHANGED);
    expect(swarm.calls).toEqual(['a', 'b']);
    expect(resultLog(swarm)).toBe('fix');
  });

  test('is completed without another call if its instance stops while it is in the queue', async () => {
    const swarm = new WorktreeSwarm({ agents: 2, verify: 'true' });
    swarm.beforeCommand = ({ kind }) => {
      if (kind === 'enqueue') queueMicrotask(() => void swarm.stop('agent-1'));
    };
    expect((await swarm.work({ a: says('NO CHANGES: it works') })).a).toMatchObject(UNCHANGED);
    expect(swarm.calls).toEqual(['a']);
  });

  test("is verified with the user's newer commits that the task is based on", async () => {
    const swarm = new WorktreeSwarm();
    await swarm.work({ a: says(['COMMIT: add a', { a: 'a' }]) });
    const worktree = { run: 'r1', base: swarm.repository.commit({ fix: 'f' }), verify: 'test -f fix -a -f a' };
    expect((await swarm.work({ b: says('NO CHANGES: you fixed it') }, { b: { worktree } })).b).toMatchObject(UNCHANGED);
    expect(resultLog(swarm)).toBe('add a');
  });

  test('does not count after a denied command, and neither does silence', async () => {
    const swarm = new WorktreeSwarm();
    const denied = ['npm install x'];
    const undoes: Script = ({ cwd }, round) => {
      if (round > 1) rmSync(join(cwd, 'big'));
      else write(cwd, { big: 'x'.repeat(100) });
      return round > 1 ? 'NO CHANGES: none' : { output: 'DONE', denied };
    };
    const worktree = { run: 'r1', base: swarm.repository.git('rev-parse', 'HEAD'), maxFileBytes: 10 };
    const tasks = await swarm.work(
      { undoes, silent: () => ({ denied }), blocked: () => ({ output: 'BLOCKED: I need x', denied }) },
      { undoes: { worktree } },
    );
    const parked = { state: 'parked', code: 'PERMISSION_DENIED', deniedCommands: denied };
    expect(tasks).toMatchObject({ undoes: parked, silent: parked, blocked: parked });
    expect(tasks.blocked?.reason).toBe(
      'permission denied: npm install x; blocked: I need x; to allow it, run "raft-manager task grant blocked"',
    );
  });

  test('does not count after a tool was denied in an earlier round', async () => {
    const swarm = new WorktreeSwarm();
    const a: Script = (_, round) =>
      round > 1 ? endingOf({ text: 'NO CHANGES: none' }, {}) : { doubt: 'question', deniedTools: ['WebFetch'] };
    const reason = expect.stringMatching(/^permission denied for WebFetch; the agent made no changes: none; allow it/);
    expect((await swarm.work({ a }, { a: NO_WORKTREE })).a).toMatchObject({ code: 'PERMISSION_DENIED', reason });
  });

  test('does not count after a hook has blocked a tool, and the reason says so', async () => {
    const tools = { deniedTools: ['Write'], blockedTools: ['Write'] };
    const a: Script = () => ({ ...endingOf({ text: 'NO CHANGES: none' }, {}), ...tools });
    const reason = expect.stringMatching(/^a hook blocked Write; .*; change the task or the hook/);
    expect((await new WorktreeSwarm().work({ a })).a).toMatchObject({
      code: 'PERMISSION_DENIED',
      reason,
      cause: { kind: 'denied', problem: 'a hook blocked Write' },
    });
  });

  test('does not deliver changes that the agent never reported as done', async () => {
    const swarm = new WorktreeSwarm();
    const { a } = await swarm.work({ a: says(['NO CHANGES: I give up', { debug: 'd' }]) });
    expect(a).toMatchObject({ state: 'parked', code: 'NO_CHANGES', commit: null });
    expect(swarm.told.get('a')?.[1]).toContain('but your worktree has changes');
  });

  test('after feedback refers to that round only', async () => {
    const swarm = new WorktreeSwarm({ maxFileBytes: 10 });
    const a = says(['Added it.\nTESTS: none broke', { big: 'x'.repeat(100) }], 'NO CHANGES: the task needs that file');
    const result = { status: 'done', summary: 'Added it.', testChanges: 'none broke' };
    expect((await swarm.work({ a })).a).toMatchObject({ code: 'NEEDS_APPROVAL', result });
    await swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' });
    expect((await swarm.settled()).a).toMatchObject({ state: 'completed', merged: true, result });
  });
});
