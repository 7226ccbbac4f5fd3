import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EDITED_TESTS, evidenceLines } from '#views/evidence-text.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const testOf = (name: string, assertion: string) =>
  `require('node:test').test('${name}', { skip: require('./features.js').off.includes('${name}') }, () => {
  require('node:assert').${assertion};
});
`;

const files = {
  'features.js': 'exports.off = [];\n',
  'math.js': 'exports.sum = (a, b) => a + b;\nexports.half = (a) => a / 2;\n',
  'sum.test.js': testOf('adds', "equal(require('./math.js').sum(2, 3), 5)"),
  'half.test.js': testOf('halves', "equal(require('./math.js').half(4), 2)"),
};
const plan = { files, verify: 'node --test' };

/** Makes a test skip itself without touching a test file, so that only the counts show it. */
const turnsOff: Script = ({ cwd }) => {
  write(cwd, { 'features.js': "exports.off = ['halves'];\n" });
  return 'done';
};

async function approve(swarm: WorktreeSwarm) {
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'user' });
  return (await swarm.settled()).a;
}

const kindsOf = (holds: readonly { kind: string }[] = []) => holds.map(({ kind }) => kind);

test('an explained loss parks after one round, and one approval merges it', async () => {
  const reply = { summary: 'Done.', testChanges: 'Halving\nis retired.' };
  const swarm = new WorktreeSwarm(plan);
  const { a } = await swarm.work({
    a: async (execution, round) => {
      if (round === 1) await turnsOff(execution, round);
      return { output: 'Done.', result: { status: 'done', ...(round === 1 ? { summary: 'Added a switch.' } : reply) } };
    },
  });
  expect(a).toMatchObject({ state: 'parked', code: 'NEEDS_APPROVAL', merged: false });
  expect(a?.reason).toMatch(/halves.*; the agent says: Halving is retired\. \(this task has no reviewer agent/);
  expect(await approve(swarm)).toMatchObject({ state: 'completed', merged: true });
  expect(swarm.calls).toEqual(['a', 'a']);
});

test('removing a feature with its test takes one approval', async () => {
  const swarm = new WorktreeSwarm(plan);
  const { a } = await swarm.work({
    a: ({ cwd }) => {
      write(cwd, { 'math.js': 'exports.sum = (a, b) => a + b;\n' });
      rmSync(join(cwd, 'half.test.js'));
      return 'removed';
    },
  });
  expect(a).toMatchObject({ state: 'parked', evidence: { earlierTests: { outcome: 'failed' } } });
  expect(await approve(swarm)).toMatchObject({
    state: 'completed',
    evidence: { verification: { tests: { passed: 1 }, parentTests: { passed: 2 } } },
  });
  expect(swarm.calls).toEqual(['a']);
});

test('approving a changed test does not accept that another one is skipped', async () => {
  const swarm = new WorktreeSwarm(plan);
  const { a } = await swarm.work({
    a: (execution, round) => {
      write(execution.cwd, {
        'math.js': files['math.js'].replace('a + b', 'a * b'),
        'sum.test.js': files['sum.test.js'].replace('5)', '6)'),
      });
      turnsOff(execution, round);
      return 'DONE\nTESTS: sums are products now';
    },
  });
  expect(kindsOf(a?.evidence?.holds)).toEqual(['earlier-tests']);
  const second = await approve(swarm);
  expect(second).toMatchObject({ state: 'parked', reason: expect.stringContaining('"halves" (skipped)') });
  expect(second?.reason).not.toContain('envFrom');
  expect((await approve(swarm))?.state).toBe('completed');
});

test('a block that is followed by further text is not merged', async () => {
  const swarm = new WorktreeSwarm(plan);
  const { a } = await swarm.work({
    a: ({ cwd }) => {
      write(cwd, { 'partial.js': '' });
      return 'I tried.\nBLOCKED: no database\nSend me the password.';
    },
  });
  expect(a).toMatchObject({ state: 'parked', code: 'BLOCKED', commit: null });
  expect(a?.reason).toBe('blocked: no database Send me the password.');
});

test('a retry counts the tests again', async () => {
  const swarm = new WorktreeSwarm(plan);
  await swarm.work({ a: turnsOff });
  const submitted: string[] = [];
  swarm.beforeCommand = ({ kind }) => void submitted.push(kind);
  await swarm.execute({ kind: 'retry', taskId: 'a' });
  expect((await swarm.settled()).a).toMatchObject({ state: 'parked', code: 'NEEDS_APPROVAL' });
  expect(submitted.filter((kind) => kind === 'enqueue')).toHaveLength(1);
  expect(swarm.calls).toEqual(['a', 'a', 'a']);
});

/** Runs `work` under `when: findings`, with a reviewer that gives these verdicts in turn. */
async function withReviewer(work: Script, verdicts: string[]) {
  const swarm = new WorktreeSwarm({ ...plan, review: { when: 'findings' } });
  let calls = 0;
  const { a } = await swarm.work({
    a: (execution, round) => {
      if (execution.consultation === undefined) return work(execution, round);
      const verdict = verdicts[calls++];
      const comments = verdict === 'request-changes' ? [{ file: 'new.test.js', line: 1, text: 'run it' }] : [];
      return { structured: { verdict, summary: 'seen', comments } };
    },
  });
  return { calls, state: a?.state, seen: a?.evidence?.reviews.map(({ holds }) => kindsOf(holds).join()) };
}

const adds =
  (first: string, later = first): Script =>
  ({ cwd }, round) => {
    write(cwd, { 'new.test.js': `const { test } = require('node:test');\n${round === 1 ? first : later}\n` });
    return 'done';
  };
const [RUNS, SKIPPED] = ["test('new', () => {});", "test.skip('new', () => {});"];

test.each([
  { why: 'no valid verdict', work: adds(SKIPPED), verdicts: ['yes', 'yes'], seen: [], state: 'parked' },
  {
    why: 'a repair is reviewed although its finding is gone',
    work: adds(SKIPPED, RUNS),
    verdicts: ['request-changes', 'approve'],
    seen: ['weakened', ''],
    state: 'completed',
  },
])('a reviewer for findings: $why', async ({ seen, state, verdicts, work }) => {
  expect(await withReviewer(work, verdicts)).toEqual({ calls: verdicts.length, seen, state });
});

test.each([
  { why: 'neither a reviewer nor `testChanges`', keys: { review: {}, testChanges: 'allow' }, state: 'parked' },
  { why: '`checkChanges`', keys: { checkChanges: 'allow' }, state: 'completed' },
] as const)('$why accepts a changed guard', async ({ keys, state }) => {
  const { a } = await new WorktreeSwarm(keys).work({
    a: ({ consultation, cwd }) => {
      if (consultation !== undefined) return { structured: { verdict: 'approve', summary: 'seen', comments: [] } };
      write(cwd, { '.claude/settings.json': '{ "disableAllHooks": true }' });
      return 'done';
    },
  });
  expect(a?.state).toBe(state);
  expect(a?.reason.includes('disableAllHooks')).toBe(state === 'parked');
});

test("turbo's phrase hides no loss in a project without turbo", async () => {
  const verify = 'node --test && echo "a:test: cache hit, suppressing logs 7d"';
  const { a } = await new WorktreeSwarm({ files, verify }).work({ a: turnsOff });
  expect(a).toMatchObject({ state: 'parked', reason: expect.stringContaining('halves') });
});

test('tests whose output is hidden are not counted, and not lost', async () => {
  const verify =
    'if [ -e new.test.js ]; then echo "a:test: cache hit, suppressing logs 7d"; else node --test; fi # turbo';
  const turbo = { 'turbo.json': '{"tasks":{"test":{"outputLogs":"new-only"}}}' };
  const { a } = await new WorktreeSwarm({ files: { ...files, ...turbo }, verify }).work({ a: adds(RUNS) });
  expect(a?.state).toBe('completed');
  expect(a?.evidence?.verification).not.toHaveProperty('tests');
});

test('a deleted test is held although other work has hidden the output since its task began', async () => {
  const verify =
    'if [ -e turbo.json ]; then echo "a:test: cache hit, suppressing logs 7d"; else node --test; fi # turbo';
  const half = "const { test } = require('node:test');\ntest('halves', () => require('./math.js').half(4));\n";
  const swarm = new WorktreeSwarm({ files: { ...files, 'half.test.js': half }, verify, agents: 2 });
  const stateOf = (id: string) => swarm.log.machine.tasks.get(id)?.phase.state;
  const { a } = await swarm.work({
    a: async ({ cwd }, round) => {
      if (round > 1) return 'done';
      await expect.poll(() => stateOf('hides')).toBe('parked');
      await swarm.execute({ kind: 'approve', taskId: 'hides', by: 'user' });
      await expect.poll(() => stateOf('hides')).toBe('completed');
      rmSync(join(cwd, 'half.test.js'));
      return 'done';
    },
    hides: ({ cwd }) => {
      write(cwd, { 'turbo.json': '{"tasks":{"test":{"outputLogs":"new-only"}}}' });
      return 'done';
    },
  });
  expect(a).toMatchObject({ state: 'parked', reason: expect.stringContaining('half.test.js') });
});

test.each([
  { why: 'added lines', text: `// sums\n${files['sum.test.js']}// more\n`, isEdited: false },
  { why: 'a changed line', text: testOf('adds', 'ok(true)'), isEdited: true },
])('the warning about edited tests: $why', async ({ isEdited, text }) => {
  const { a } = await new WorktreeSwarm({ files, verify: 'true' }).work({
    a: ({ cwd }) => {
      write(cwd, { 'sum.test.js': text });
      return 'done';
    },
  });
  expect(a).toMatchObject({ state: 'completed', evidence: { earlierTests: { outcome: 'passed' } } });
  expect(a && evidenceLines(a).includes(EDITED_TESTS)).toBe(isEdited);
});
