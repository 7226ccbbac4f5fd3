import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { Execution } from '#work/executors/port.ts';
import { FAILED } from '#work/executors/results/failures.ts';
import { madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';
import { installHooks, REJECTS_DUPLICATES, SIGN_OFF, SIGNS_OFF } from '../../../../support/worktree/message-hooks.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { signCommits } from '../../../../support/worktree/signer.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const criteria = ['one', 'two'].map((id, at) => ({
  id,
  text: id,
  item: { source: `acme/app#${at + 1}` },
  coveredBy: ['a'],
}));
const usage = (costMicros: number) => ({ ...NO_USAGE, turns: 1, costMicros });
const answer = (first = 'Do one') => ({
  structured: {
    commits: [
      { message: first, items: ['one'], lines: '1' },
      { message: 'Do two', items: ['two'], lines: '2' },
    ],
  },
  usage: usage(7),
});

function open(plan: object = {}) {
  const settings = { goal: { criteria, assumptions: [] }, history: 'linear', commitPerItem: true } as const;
  const swarm = new WorktreeSwarm({ ...settings, executors: ['exec: coder', 'exec: coder'], ...plan });
  swarm.repository.git('remote', 'add', 'upstream', 'https://github.com/acme/app.git');
  const asked: Execution[] = [];
  const coder =
    (divide: Script, work: Script = addLines): Script =>
    (execution, round) => {
      if (execution.consultation === undefined) return work(execution, round);
      return divide(execution, asked.push(execution));
    };
  const subjects = () => swarm.repository.git('log', '--reverse', '--format=%s', 'main..raft/r1/result').split('\n');
  return { asked, coder, subjects, swarm };
}

function addLines({ cwd }: Execution) {
  write(cwd, { 'a.txt': 'a\none\ntwo\n' });
  return { output: 'DONE\nCOMMIT: Do all', usage: usage(100) };
}

test.each(['one', 'several'])(
  'on %s machines, the parts outlast a conflict, and their cost counts once',
  async (machines) => {
    const { asked, coder, subjects, swarm } = open({ agents: 2, machines });
    const isMerged = new Promise<void>((resolve) => {
      swarm.beforeCommand = ({ kind }) => void (kind === 'record-merge' && resolve());
    });
    const resolveOrAdd: Script = (execution, round) => {
      if (round === 1) return addLines(execution);
      expect(read(execution.cwd, 'a.txt')).toContain('<<<<<<<');
      write(execution.cwd, { 'a.txt': 'a\nother\none\ntwo\n' });
      return { output: 'DONE', usage: usage(20) };
    };
    const { a } = await swarm.work({
      a: coder(() => isMerged.then(() => answer()), resolveOrAdd),
      b: ({ cwd }) => {
        write(cwd, { 'a.txt': 'a\nother\n' });
        return 'DONE\nCOMMIT: Other';
      },
    });
    expect(a).toMatchObject({
      attempts: 1,
      usage: { costMicros: 127 },
      parts: [{ items: ['one'] }, { items: ['two'], commit: a.commit }],
    });
    expect(a.history[0].usage.costMicros).toBe(127);
    expect(asked.map(({ agent }) => [agent.body, agent.name])).toEqual([['', 'divider']]);
    if (machines === 'several') swarm.repository.git('fetch', '--quiet', 'origin', '+raft/r1/result:raft/r1/result');
    expect(subjects()).toEqual(['Other', 'Do one (#1)', 'Do two (#2)']);
    expect(swarm.repository.git('show', `${a.parts[0].commit}:a.txt`)).toBe('a\nother\none');
  },
);

test('each part is signed, passes the hooks after a correction, and has the trailers of the task and of its own item', async () => {
  const { asked, coder, subjects, swarm } = open({ verify: 'echo "$TASK_IDS" >>"$HOME/verified"' });
  const { folder, git } = swarm.repository;
  const needsType = `grep -q '^fix: ' "$1" || exit 3\necho "Change-Id: I$(git hash-object "$1")" >>"$1"`;
  installHooks(swarm.repository, {
    'prepare-commit-msg': SIGNS_OFF,
    'commit-msg': `${REJECTS_DUPLICATES}\n${needsType}`,
  });
  signCommits(swarm.repository);
  const divide: Script = (_, call) => {
    const commits = answer().structured.commits.map((part) => ({
      ...part,
      message: `${call === 1 ? '' : 'fix: '}${part.message}\n\nFixes #99\n\nCo-authored-by: Nobody <no@example.com>`,
    }));
    return { structured: { commits } };
  };
  await swarm.work({
    a: coder(divide, (execution) => ({
      ...addLines(execution),
      output: 'DONE\nCOMMIT: fix: all\n\nAssisted-by: A model',
    })),
  });
  expect(subjects()).toEqual(['fix: Do one (#1)', 'fix: Do two (#2)']);
  expect(asked[1].prompt).toContain('the commit-msg hook rejected a message');
  expect(git('log', '-1', '--format=%B', 'raft/r1/result').split('\n')).toEqual([
    ...['fix: Do two (#2)', '', 'Fixes (#99)', '', 'Assisted-by: A model', SIGN_OFF],
    ...[expect.stringMatching(/^Change-Id: I\w+$/), 'Raft-Part: 2/2 two', 'Raft-Task: r1/a'],
  ]);
  const all = git('log', '--format=raw', 'main..raft/r1/result');
  expect([all.match(/^gpgsig/gm).length, new Set(all.match(/Change-Id.*/g)).size]).toEqual([2, 2]);
  expect(read(folder, 'verified').match(/a$/gm)).toHaveLength(1);
});

test('the hooks see the message of a part as it lands, and a trailer that they add again lands once', async () => {
  const { coder, swarm } = open();
  installHooks(swarm.repository, { 'prepare-commit-msg': SIGNS_OFF, 'commit-msg': 'cp "$1" "$HOME/seen"' });
  await swarm.work({ a: coder(() => answer()) });
  const lines = swarm.repository.git('log', '-1', '--format=%B', 'raft/r1/result').split('\n');
  expect(lines).toEqual(['Do two (#2)', '', SIGN_OFF, 'Raft-Part: 2/2 two', 'Raft-Task: r1/a']);
  expect(read(swarm.repository.folder, 'seen').split('\n')).toEqual(expect.arrayContaining(lines));
});

test('a line of two items has a draft in between, which has no secret', async () => {
  const { asked, coder, swarm } = open();
  const divide: Script = (_, call) => {
    const [one, two] = answer().structured.commits;
    const drafts = [{ line: 2, text: call === 1 ? `a ${madeUpToken()}` : 'a one' }];
    return { structured: { commits: [{ ...one, drafts }, two] } };
  };
  const work: Script = ({ cwd }) => {
    write(cwd, { 'a.txt': 'a one two\n' });
    return 'DONE';
  };
  const { a } = await swarm.work({ a: coder(divide, work) });
  expect(a.parts.map(({ commit }) => swarm.repository.git('show', `${commit}:a.txt`))).toEqual(['a one', 'a one two']);
  expect([asked.length, asked[0].prompt.includes('"drafts"')]).toEqual([2, true]);
});

test('if the model loses lines twice, the task lands as one commit with a note, and is verified once', async () => {
  const { asked, coder, subjects, swarm } = open({ verify: 'echo "$TASK_IDS" >>"$HOME/verified"' });
  const { a } = await swarm.work({
    a: coder(() => ({ structured: { commits: [{ message: 'm', items: [], lines: '1' }] } })),
  });
  expect([a.attempts, asked.length, subjects()]).toEqual([1, 2, ['Do all']]);
  expect(a.notes).toMatchObject([{ text: expect.stringMatching('lands as one commit.*not assigned: 2') }]);
  expect(a.whyUndivided).toMatch('not assigned: 2');
  expect(read(swarm.repository.folder, 'verified').match(/a$/gm)).toHaveLength(1);
});

test('the model divides while the reviewer reads, and again only after the lines have changed', async () => {
  const { asked, coder, subjects, swarm } = open({ review: {} });
  const divided = new EventTarget();
  let [divisions, reviews] = [0, 0];
  const consult: Script = async ({ agent }) => {
    if (agent.name === 'divider') {
      divisions += 1;
      divided.dispatchEvent(new Event('answer'));
      return answer();
    }
    reviews += 1;
    if (divisions < reviews) await new Promise((resolve) => divided.addEventListener('answer', resolve));
    const comments = reviews === 1 ? [{ file: 'a.txt', text: 'Shout.' }] : [];
    return { structured: { verdict: reviews === 1 ? 'request-changes' : 'approve', summary: 'Read.', comments } };
  };
  const revise: Script = ({ cwd }) => {
    write(cwd, { 'a.txt': reviews === 0 ? 'a\none\ntwo\n' : 'a\nONE\ntwo\n' });
    return 'DONE';
  };
  await swarm.work({ a: coder(consult, revise) });
  expect([asked.length, divisions, subjects()]).toEqual([4, 2, ['Do one (#1)', 'Do two (#2)']]);
});

test.each([
  ['a message has a secret', () => answer(`Use ${madeUpToken()}`), {}, 'a message contains'],
  [
    'the account is at its limit',
    () => ({ outcome: 'failed', reason: 'limit', hold: { code: 'USAGE_LIMIT', until: 1, reason: '' } }),
    {},
    'the agent failed: limit',
  ],
  [
    'no commit names an item',
    () => ({ structured: { commits: [{ message: 'Do one', items: ['one'], lines: '1-2' }] } }),
    {},
    'no commit names two',
  ],
  [
    'a commit has two items',
    () => ({ structured: { commits: [{ message: 'Do it', items: ['one', 'two'], lines: '1-2' }] } }),
    {},
    'a commit has at most one item',
  ],
  ['the client throws', () => Promise.reject(new Error('no client')), {}, 'no client'],
  ['the budget is used up', () => answer(), { maxCostMicros: 100 }, 'budget is exhausted'],
])('if %s, the work is merged as one commit in the same attempt', async (_, divide, spec, reason) => {
  const { coder, subjects, swarm } = open();
  const { a } = await swarm.work({ a: coder(divide) }, { a: spec });
  expect(a).toMatchObject({ state: 'completed', attempts: 1, notes: [{ text: expect.stringContaining(reason) }] });
  expect([a.parts, subjects()]).toEqual([undefined, ['Do all']]);
});

test.each([
  { why: 'one that is left out has no commit', is: 'partial', parts: [['1-2', 'one']] },
  { why: 'nor has an open one, although only one other is left', is: 'open', parts: [['1-2', 'one']] },
  {
    why: 'one that is half built has its own',
    is: 'partial',
    parts: [
      ['1', 'one'],
      ['2', 'two'],
    ],
  },
])('an unfinished item: $why', async ({ is, parts }) => {
  const { asked, coder, swarm } = open();
  const commits = parts.map(([lines, id]) => ({ message: `Do ${id}`, items: [id], lines }));
  const work: Script = (execution) => ({
    ...addLines(execution),
    output: `ITEM: ${JSON.stringify({ id: 'two', is, reason: 'Too hard.' })}\nDONE`,
  });
  const { a } = await swarm.work({ a: coder(() => ({ structured: { commits } }), work) });
  expect(a.parts).toMatchObject(commits.map(({ items }) => ({ items })));
  expect(asked.map(({ prompt }) => /left out or are half built.*: (.*)/.exec(prompt)?.[1])).toEqual(['["two"]']);
});

test.each([
  { why: 'it is not divided', goal: { criteria: criteria.slice(0, 1), assumptions: [] } },
  { why: 'it is divided' },
])(
  'the number gives way to a hook that limits the subject or forbids it there, if $why',
  async ({ why: _, ...plan }) => {
    const subject = 'Do what the first of the two issues asks for';
    const messages: string[] = [];
    for (const hook of [`[ "$(head -1 "$1" | wc -c)" -le 46 ]`, `! head -1 "$1" | grep -q '#'`]) {
      const { asked, coder, swarm } = open(plan);
      installHooks(swarm.repository, { 'commit-msg': hook });
      const work: Script = (execution) => ({ ...addLines(execution), output: `DONE\nCOMMIT: ${subject}` });
      const { a } = await swarm.work({ a: coder(() => answer(subject), work) });
      expect(asked.length).toBeLessThan(2);
      messages.push(
        swarm.repository
          .git('log', '-1', '--format=%B', a.parts?.[0].commit ?? a.commit)
          .split('\nRaft-')[0]
          .trim(),
      );
    }
    expect(messages).toEqual(['Do what the first of the two issues (#1)\n\nasks for', `${subject}\n\nRefs: #1`]);
  },
);

test('after a hook has refused a commit, the planner reads its output, and has one item left out', async () => {
  const goal = { criteria, assumptions: [], planner: {}, unfinished: 'skip' };
  const { coder, swarm } = open({ goal });
  const refusal = `echo linting; echo 'no debugger in a.txt'; echo ${madeUpToken()}; exit 1`;
  installHooks(swarm.repository, { 'pre-commit': `if grep -q debugger a.txt; then ${refusal}; fi` });
  let told = '';
  swarm.scripts.set('replan', ({ prompt }) => {
    told = prompt;
    return { structured: { summary: 'Without two.', tasks: [{ id: 'a', title: 'A', prompt: 'Leave out two.' }] } };
  });
  const work: Script = ({ cwd }) => {
    write(cwd, { 'a.txt': told === '' ? 'a\none\ndebugger\n' : 'a\none\n' });
    return told === '' ? 'DONE' : 'ITEM: {"id": "two", "is": "partial", "reason": "The hook refuses it."}\nDONE';
  };
  const commits = [{ message: 'Do one', items: ['one'], lines: '1' }];
  const { a } = await swarm.work({ a: coder(() => ({ structured: { commits } }), work) });
  expect(told).toMatch(/have it left out.*linting\nno debugger in a\.txt\n===== END/s);
  expect(a).toMatchObject({ state: 'completed', parts: [{ items: ['one'] }] });
});

test('a filtered, a lock, a denied and a binary file have one number each, and held-back content reaches no model', async () => {
  const settings = JSON.stringify({ permissions: { deny: ['Read(private)'] } });
  const { asked, coder, swarm } = open({
    files: { '.gitattributes': 'f filter=x\n', '.claude/settings.json': settings, private: 'A secret.\n' },
  });
  const files = { f: '1\n2\n', 'package-lock.json': '{\n}\n', private: 'A secret.\nAnother secret.\n', z: '\0\n\n' };
  const work: Script = ({ cwd }, round) => {
    write(cwd, { ...files, key: round === 1 ? madeUpToken() : 'x\n' });
    return 'DONE';
  };
  await swarm.work({ a: coder(() => '', work) });
  expect(asked.map(({ prompt }) => prompt.match(/^\d+ .*/gm))).toEqual([
    ['1 * the whole file', '2 +x', '3 * the whole file', '4 * the whole file', '5 * the whole file'],
  ]);
  expect(asked[0].prompt).not.toMatch(/A(nother)? secret/);
});

test('a worker that stops during the question loses no work, and the next attempt divides it', async () => {
  const { coder, subjects, swarm } = open();
  const divide: Script = async ({ signal }, call) => {
    if (call > 1) return answer();
    void swarm.stop('agent-1').then(() => swarm.restart('agent-1'));
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return { outcome: 'cancelled' };
  };
  const { a } = await swarm.work({
    a: coder(divide, (execution, round) => (round === 1 ? addLines(execution) : 'DONE')),
  });
  expect([a.failures, a.notes, subjects()]).toEqual([0, [], ['Do one (#1)', 'Do two (#2)']]);
});

test.each([
  { outage: 'ends', failures: 2, commits: ['Do one (#1)', 'Do two (#2)'] },
  { outage: 'outlasts the five minutes', failures: Infinity, commits: ['Do all'] },
])('a division waits for an outage of the model that $outage', async ({ commits, failures }) => {
  let now = 0;
  const timers = new Set<{ at: number; callback: () => void }>();
  const setTimer = (at: number, callback: () => void) => {
    const timer = { at, callback };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const passMinute = () => {
    now += 60_000;
    for (const timer of [...timers]) if (timer.at <= now && timers.delete(timer)) timer.callback();
  };
  const clock = { now: () => now, setTimer, defer: setImmediate };
  const { coder, subjects, swarm } = open({ clock });
  const divide: Script = (_execution, round) => {
    if (round > failures) return answer();
    // The wait for the next try starts before this timer.
    setImmediate(passMinute);
    return { outcome: 'failed', reason: 'overloaded', ...FAILED.OVERLOADED };
  };
  const { a } = await swarm.work({ a: coder(divide) });
  expect([subjects(), a.attempts]).toEqual([commits, 1]);
  expect(a.notes.some(({ text }) => text.includes('no answer within five minutes'))).toBe(commits.length === 1);
});
