import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findingsOfTask } from '#domain/findings/collect.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { writeLongReport } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import type { Execution, ExecutionResult } from '#work/executors/port.ts';
import { taskPrompt } from '#work/executors/prompt.ts';
import { endingOf } from '#work/executors/results/agent-result.ts';
import { write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

const PLAN = { secondPass: true, executors: ['claude-code', 'claude-code'] } as const;
const REVIEWED = { ...PLAN, review: { when: 'findings' } } as const;
const SHARED = { ...REVIEWED, agents: 2, machines: 'several', isShared: true } as const;
const LIMIT = { outcome: 'failed', hold: { code: 'USAGE_LIMIT', until: Date.UTC(2100, 0), reason: 'limit' } } as const;
const SECRET = `ghp_${'a1B2c3D4e5F6'.repeat(3)}`;
const REPORT = [
  'ANSWER: {"id": "one#1", "state": "absent"}',
  'FINDING: {"summary": "Zero is lost", "evidence": "run 0", "kind": "regression", "severity": "high", "state": "repaired"}',
  'NOT SEARCHED: Windows',
].join('\n');

const author: Script = (call) => {
  write(call.cwd, { 'a.txt': 'author\n', 'a.test.js': "test('empty input', () => {\n  check('');\n});\n" });
  const text = 'Wrote it.\nCONCERN: It may be slow.\nTESTS: One was outdated.\nDONE\nCOMMIT: Add a\n\nUsers need it.';
  return endingOf({ text }, call);
};

function runCommand({ history }: Execution): void {
  history?.record({ type: 'tool-call', id: '1', name: 'Bash', input: { command: 'run 0' } });
  history?.record({ type: 'tool-result', id: '1', text: '', isError: false });
}

function repair(call: Execution, ending = 'DONE\nCOMMIT: Repair zero'): Partial<ExecutionResult> {
  runCommand(call);
  write(call.cwd, { 'a.txt': 'repaired\n', 'new.txt': 'new\n' });
  return endingOf({ text: `Repaired it.\n${REPORT}\n${ending}` }, call);
}

/** Runs one task. `calls` has each call's role, with the conversation that it has continued. The reviewer approves. */
async function work(swarm: WorktreeSwarm, pass: Script, coder = author) {
  const calls: string[] = [];
  const prompts: string[] = [];
  const script: Script = async (call, round) => {
    prompts.push(taskPrompt(call, { reservations: 'cli' }));
    if (call.consultation) {
      calls.push('reviewer');
      return { structured: { verdict: 'approve', summary: 'Fine.', comments: [] } };
    }
    const role = /^# Second pass$/m.test(call.agent.body) ? 'pass' : 'author';
    const saved = await call.checkpoint.load();
    calls.push(saved ? `${role} continues ${Buffer.from(saved.state)}` : role);
    await call.checkpoint.save({ turn: 1, usage: NO_USAGE, state: Buffer.from(role) });
    return (role === 'pass' ? pass : coder)(call, round);
  };
  const { one } = await swarm.work({ one: script });
  const landed = (path: string) => swarm.repository.git('show', `raft/r1/result:${path}`);
  return { calls, landed, one, prompts };
}

const comment = (swarm: WorktreeSwarm, text: string) =>
  swarm.execute({ kind: 'comment', taskId: 'one', by: 'ada', text } as never);

test.each([
  { history: 'linear', commits: '1' },
  { history: 'merge', commits: '3' },
] as const)(
  "a new conversation repairs the work, which lands with the author's words: $history",
  async ({ commits, history }) => {
    const swarm = new WorktreeSwarm({ ...REVIEWED, history, verify: '! grep author a.txt' });
    const { calls, landed, one, prompts } = await work(swarm, (call) =>
      repair(call, 'TESTS: Another too.\nDONE\nCOMMIT: Repair zero'),
    );

    expect(calls).toEqual(['author', 'pass']);
    for (const text of [
      'do one',
      swarm.repository.git('rev-parse', 'main'),
      'One was outdated.',
      'one#1: It may be slow.',
    ])
      expect(prompts[1]).toContain(text);
    expect(one).toMatchObject({ state: 'completed', secondPass: { state: 'done', notSearched: 'Windows' } });
    expect(one.result?.summary).toMatch(/^Wrote it\..*Repaired it\.$/s);
    expect(one.result?.testChanges).toBe('One was outdated.\nSecond pass: Another too.');
    expect(findingsOfTask(one).map(({ state }) => `${state.is} ${state.role}`)).toEqual([
      'absent second-pass',
      'repaired second-pass',
    ]);
    expect(landed('a.txt')).toBe('repaired');
    expect(swarm.repository.git('rev-list', '--count', 'main..raft/r1/result')).toBe(commits);
    expect(swarm.repository.git('log', '-1', '--format=%B', `${one.commit}`)).toMatch(/^Add a\n\nUsers need it\./);
  },
);

test.each<{ why: string; pass: Script }>([
  { why: 'it was blocked: no compiler', pass: (call) => repair(call, 'BLOCKED: no compiler') },
  { why: 'it ran no command', pass: ({ history: _history, ...call }) => repair(call) },
  { why: 'exit code 1', pass: (call) => repair(call) && { outcome: 'failed', reason: 'exit code 1', output: REPORT } },
])("a failed pass leaves the author's commit to a full review: $why", async ({ pass, why }) => {
  const { calls, landed, one, prompts } = await work(new WorktreeSwarm(REVIEWED), pass);

  expect(calls).toEqual(['author', 'pass', 'reviewer']);
  expect(one).toMatchObject({ state: 'completed', failures: 0, result: { summary: 'Wrote it.' } });
  expect(one.secondPass).toEqual({ state: 'not-done', reason: expect.stringContaining(why) });
  expect(one.evidence?.reviews[0]).not.toHaveProperty('scope');
  expect(findingsOfTask(one).map(({ state }) => state.is)).toEqual(['suspected', 'suspected']);
  expect(prompts[2]).toContain('Zero is lost');
  expect(landed('a.txt')).toBe('author');
  expect(landed('')).not.toContain('new.txt');
  expect(readFileSync(join(`${one.archived?.location}`, 'superseded.patch'), 'utf8')).toMatch(/\+repaired.*\+new/s);
});

test.each([
  { why: 'finishes in the next attempt', timeouts: 2, text: 'repaired', secondPass: { state: 'done' } },
  {
    why: 'fails in the last attempt',
    timeouts: 3,
    text: 'author',
    secondPass: { reason: 'it failed: it needed a higher `timeout`' },
  },
])('a pass that times out gets overtime for its edits, and $why', async ({ secondPass, text, timeouts }) => {
  const swarm = new WorktreeSwarm(PLAN);
  swarm.log.ok({ kind: 'configure', attempts: 2 });
  // The coordinator would end the pause after a failure.
  swarm.beforeCommand = ({ kind }) =>
    kind === 'fail' &&
    setImmediate(() => {
      const { notBefore: pausedUntil } = swarm.log.task('one').phase as { notBefore: number };
      return swarm.execute({ kind: 'retry', taskId: 'one', pausedUntil } as never);
    });
  const { calls, landed, one } = await work(swarm, (call, round) => ({
    ...repair(call),
    ...(round <= 1 + timeouts && { outcome: 'timed-out' }),
  }));
  expect(calls).toEqual(['author', 'pass', 'pass continues pass', 'pass continues pass']);
  expect(one).toMatchObject({ state: 'completed', attempts: 2, secondPass });
  expect(findingsOfTask(one).map(({ summary }) => summary)).toContain('Zero is lost');
  expect(landed('a.txt')).toBe(text);
});

test('a message that only a failed pass has received goes to a new conversation', async () => {
  const swarm = new WorktreeSwarm(PLAN);
  const { calls, prompts } = await work(swarm, async (call, round) => {
    if (round > 2) return { outcome: 'failed', reason: 'broken' };
    await comment(swarm, 'Use tabs.');
    return repair(call);
  });
  expect(calls).toEqual(['author', 'pass', 'pass continues pass', 'author']);
  expect(prompts[3]).toContain('Comment from ada: Use tabs.');
});

test('an answer continues the pass, whose earlier commands and findings count', async () => {
  const swarm = new WorktreeSwarm(REVIEWED);
  const { calls, one } = await work(swarm, (call, round) =>
    round === 2 ? repair(call, 'QUESTION: Keep zero?') : endingOf({ text: 'NO CHANGES: It stays.' }, call),
  );
  expect(one).toMatchObject({ state: 'parked', code: 'QUESTION', secondPass: { state: 'due' } });

  await comment(swarm, 'Yes.');
  await swarm.execute({ kind: 'retry', taskId: 'one' } as never);
  const { one: after } = await swarm.settled();
  expect(after).toMatchObject({
    state: 'completed',
    secondPass: { state: 'done' },
    result: { testChanges: 'One was outdated.' },
  });
  expect(findingsOfTask(after).map(({ summary }) => summary)).toContain('Zero is lost');
  expect(calls).toEqual(['author', 'pass', 'pass continues pass']);
});

test("a failed check goes to the pass, and its removal of the author's test to the reviewer", async () => {
  const swarm = new WorktreeSwarm({ ...REVIEWED, verify: 'test ! -f a.test.js' });
  const { calls, one, prompts } = await work(swarm, (call, round) => {
    if (round > 2) rmSync(join(call.cwd, 'a.test.js'));
    return repair(call);
  });
  expect(calls).toEqual(['author', 'pass', 'pass continues pass', 'reviewer']);
  expect(prompts[3]).toContain("check('');");
  expect(one.evidence?.reviews).toMatchObject([
    { scope: 'holds', holds: [{ text: expect.stringContaining('"empty input" is removed') }] },
  ]);
});

test('another machine continues the pass without the author', async () => {
  const { calls, one } = await work(new WorktreeSwarm(SHARED), (call) =>
    call.instanceId === 'agent-1' ? { ...repair(call), ...LIMIT } : repair(call),
  );
  expect(calls).toEqual(['author', 'pass', 'pass continues pass']);
  expect(one).toMatchObject({ state: 'completed', machine: 'host-agent-2', secondPass: { state: 'done' } });
});

test('another machine delivers a finished pass without an agent', async () => {
  const swarm = new WorktreeSwarm(SHARED);
  swarm.beforeCommand = (command) => {
    if (command.kind === 'record-pass' && command.pass.state === 'done')
      queueMicrotask(() => void swarm.stop('agent-1'));
  };
  const { calls, one } = await work(swarm, (call) => repair(call));
  expect(calls).toEqual(['author', 'pass']);
  expect(one).toMatchObject({ state: 'completed', machine: 'host-agent-2' });
  expect(
    swarm.repository.in(join(swarm.repository.folder, 'origin.git'), 'log', '--format=%s', 'main..raft/r1/result'),
  ).toBe('Add a');
});

const leaking: Script = (call, round) => {
  if (call.instanceId === 'agent-1') write(call.cwd, { 'config.js': `token = '${SECRET}';\n` });
  return author(call, round);
};

test('held-back content gets its pass before the user is asked, and none after the approval', async () => {
  const swarm = new WorktreeSwarm(REVIEWED);
  const { calls, one } = await work(swarm, (call) => repair(call), leaking);
  expect(one).toMatchObject({ code: 'NEEDS_APPROVAL', secondPass: { state: 'done', commit: one.commit } });
  expect(one.notes).toHaveLength(1);

  await swarm.execute({ kind: 'approve', taskId: 'one', by: 'ada' } as never);
  expect((await swarm.settled()).one.state).toBe('completed');
  expect(calls).toEqual(['author', 'author continues author', 'pass']);
});

test('without a tester, only a user can accept the damage that a pass has left', async () => {
  const swarm = new WorktreeSwarm(REVIEWED);
  const { calls, one } = await work(swarm, (call) => {
    runCommand(call);
    return endingOf({ text: `${REPORT.replace('"repaired"', '"reproduced"')}\nDONE` }, call);
  });
  expect(one).toMatchObject({ code: 'NEEDS_APPROVAL', reason: 'the second pass has left damage: Zero is lost' });

  await swarm.execute({ kind: 'approve', taskId: 'one', by: 'ada' } as never);
  expect([(await swarm.settled()).one.state, calls]).toEqual(['completed', ['author', 'pass']]);
});

test('work that is written again, because its commit was never pushed, does not count as searched', async () => {
  const { calls, one } = await work(new WorktreeSwarm(SHARED), () => LIMIT, leaking);
  expect(calls.slice(2)).toEqual(['pass', 'author', 'reviewer']);
  expect(one).toMatchObject({ state: 'completed', secondPass: { state: 'not-done' } });
});

test('a coder without a shell gets a full review and a note', async () => {
  const { calls, one } = await work(new WorktreeSwarm({ ...REVIEWED, denied: 'Bash' }), author);
  expect(calls).toEqual(['author', 'reviewer']);
  expect(one.notes).toMatchObject([
    { text: 'There is no second pass, because the coder has no shell. The work gets a full review.' },
  ]);
});

test.each([
  { why: 'in each call', check: 'exit 1', seen: [false, false] },
  { why: 'until a check names the file', check: 'ls *.md; exit 1', seen: [false, true] },
])("the author's instructions land and are reported, but are hidden from the pass $why", async ({ check, seen }) => {
  const swarm = new WorktreeSwarm({ ...PLAN, verify: `if [ -f CLAUDE.md -a ! -f fixed ]; then ${check}; fi` });
  const found: boolean[] = [];
  const pass: Script = (call, round) => {
    found.push(existsSync(join(call.cwd, 'CLAUDE.md')));
    write(call.cwd, round === 2 ? { 'CLAUDE.md': 'pass\n' } : { fixed: '' });
    return repair(call);
  };
  const { landed, one, prompts } = await work(swarm, pass, (call, round) => {
    write(call.cwd, { 'CLAUDE.md': 'author\n' });
    return author(call, round);
  });
  expect(found).toEqual(seen);
  expect(prompts[1]).toContain('["CLAUDE.md"]');
  expect(landed('CLAUDE.md')).toBe('author');
  expect(one.notes.map(({ text }) => text)).toContainEqual(expect.stringContaining('PATH.edited: CLAUDE.md'));
  expect(writeLongReport(deriveReport(undefined, [one])).problems).toContainEqual(
    expect.objectContaining({ key: 'instructions', items: [{ label: 'one', text: 'CLAUDE.md', isUrgent: true }] }),
  );
});
