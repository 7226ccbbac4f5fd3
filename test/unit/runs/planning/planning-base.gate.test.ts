/** From which commit the work for a pull request starts, with a real remote. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { draftPlan } from '#runs/planning/draft.ts';
import { findPlanningBase } from '#runs/planning/planning-base.ts';
import { chooseStart, fetchTarget } from '#runs/result/fetched-base.ts';
import { fetchBase } from '#runs/result/landing-base.ts';
import { joinRun } from '#runs/submit/submit-base.ts';
import { RunFiles } from '#work/worktree/checkout/run-files.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';
import { writeAllowed } from '../../../support/runs/project-file.ts';
import { write } from '../../../support/worktree/repository.ts';

/** A clone whose `origin` has got a commit with `files` since the last fetch. */
function behind(files: Record<string, string> = { 'price.txt': '12\n' }) {
  const bench = new PlanningBench({ 'price.txt': '10\n', 'guard.sh': 'old' });
  const { folder, git, top } = bench.repository;
  const origin = join(folder, 'origin');
  git('clone', '--quiet', '.', origin);
  git('remote', 'add', 'origin', origin);
  git('fetch', '--quiet', 'origin');
  const upstream = (...args: string[]) => bench.repository.in(origin, ...args);
  const merge = (changed: Record<string, string>): string => {
    write(origin, changed);
    upstream('add', '--all');
    upstream('commit', '--quiet', '--message=merged');
    return upstream('rev-parse', 'HEAD');
  };
  const find = (request = {}, keys = {}) => findPlanningBase({ pr: true, ...request }, keys, bench.context());
  const goOffline = () => git('remote', 'set-url', 'origin', join(folder, 'gone'));
  return { bench, find, git, goOffline, merge, origin, tip: merge(files), top, upstream };
}

const STARTS = /^starting from origin\/main at \w{12}$/;
const OMITS = /^starting from origin\/main at \w{12}, without 1 commit of (main|topic) .*--with-base/;
const WAITS = [/, 1 commit behind the tip/, /would apply before you have seen it.*run: git pull --\S+.* origin main$/];

function commitOnTopic({ bench, git }): void {
  git('checkout', '--quiet', '-B', 'topic', 'origin/main');
  bench.repository.commit({ 'own.txt': '' });
}

test.each([
  { why: 'merely behind', says: [STARTS] },
  { why: 'uncommitted changes', user: ({ top }) => write(top, { 'price.txt': '11\n' }), says: [STARTS] },
  { why: 'a detached HEAD', user: ({ git }) => git('checkout', '--quiet', '--detach'), says: [STARTS] },
  { why: 'up to date', user: ({ git }) => git('pull', '--quiet', 'origin', 'main'), says: [STARTS] },
  { why: 'an unpushed commit', user: ({ bench }) => bench.repository.commit({ 'own.txt': '' }), says: [OMITS] },
  { why: 'another branch', user: commitOnTopic, says: [OMITS] },
  { why: '--with-base', user: commitOnTopic, withBase: true, from: 'checkout', says: [/^starting from topic at/] },
  { why: '--with-base without own commits', withBase: true, says: [STARTS] },
  {
    why: 'settings that are pulled, but not into this branch',
    files: { '.claude/settings.json': '{}' },
    user: (it) => {
      commitOnTopic(it);
      it.git('fetch', '--quiet', 'origin', 'main:main');
    },
    says: [OMITS],
  },
  {
    why: 'other settings, agents and hooks',
    files: { 'raft-manager.yaml': '', '.claude/agents/coder.md': '', '.claude/hooks/a.sh': '', 'CLAUDE.md': '' },
    says: [STARTS, /changed \.claude\/agents\/coder\.md, \.claude\/hooks\/a\.sh(,| and) raft-manager\.yaml, but/],
  },
  { why: 'settings that a client loads itself', files: { '.claude/settings.json': '{}' }, from: 'pulled', says: WAITS },
  { why: 'an MCP server', files: { 'web/.mcp.json': '{}' }, user: commitOnTopic, from: 'pulled', says: WAITS },
  {
    why: 'a git hook',
    files: { '.husky/pre-commit': '' },
    user: ({ git }) => git('config', 'core.hooksPath', '.husky/_'),
    from: 'pulled',
    says: WAITS,
  },
])('the base of a plan: $why', async ({ files, from = 'tip', says, user, withBase }) => {
  const it = behind(files);
  user?.(it);
  const state = () => [it.git('status', '--porcelain=v2', '--branch'), it.git('branch', '--all', '--verbose')];
  const before = state();
  const bases = { checkout: undefined, pulled: it.git('rev-parse', 'main'), tip: it.tip };
  expect(await it.find({ withBase })).toBe(bases[from]);
  expect(it.bench.warnings).toEqual(says.map((line) => expect.stringMatching(line)));
  expect(state()).toEqual(before);
});

test('the target is that of the pull request, and there is none without one', async () => {
  const { find, git, merge, origin, tip, upstream } = behind();
  upstream('checkout', '--quiet', '-b', 'next');
  const next = merge({ 'next.txt': '' });
  upstream('checkout', '--quiet', 'main');
  expect(await find({ into: 'next' })).toBe(next);
  expect(await find({ pr: undefined }, { into: 'next', pr: true })).toBe(next);
  expect(await find({ pr: false }, { pr: true })).toBeUndefined();
  await expect(find({ into: 'missing' })).rejects.toThrow('origin has no branch missing; push it');
  git('remote', 'set-url', 'origin', '.');
  git('remote', 'add', 'upstream', origin);
  expect(await find()).toBe(tip);
});

test('offline, the last fetch counts, also that of a plan', async () => {
  const { bench, find, git, goOffline, origin, tip, top } = behind();
  const pushed = git('rev-parse', 'HEAD');
  bench.repository.commit({ 'own.txt': '' });
  goOffline();
  expect(await find()).toBe(pushed);
  expect(bench.warnings).toEqual([/^cannot fetch from origin, so/, OMITS].map((line) => expect.stringMatching(line)));
  git('update-ref', '-d', 'refs/remotes/origin/main');
  await expect(find()).rejects.toThrow('no earlier fetch has the target');
  git('remote', 'set-url', 'origin', origin);
  await find();
  goOffline();
  expect(await find()).toBe(tip);
  const plan = { remote: 'origin', base: 'main' };
  const ofLanding = await fetchBase({ repository: top, run: 'r1' }, plan, new AbortController().signal);
  expect(ofLanding).toMatchObject({ name: 'origin/main', commit: tip });
});

test('a run takes the base of its plan only while the target has it', async () => {
  const { bench, git, merge, tip, top, upstream } = behind();
  const start = async (planned?: string) => {
    const target = await fetchTarget({ repository: top }, { remote: 'origin', base: 'main' }, bench.context());
    return chooseStart({ repository: top }, target, { planned });
  };
  const later = merge({ 'later.txt': '' });
  expect(await start()).toMatchObject({ base: later });
  expect(await start(tip)).toEqual({ base: tip, notes: [expect.stringContaining('1 commit behind the tip')] });
  upstream('reset', '--quiet', '--hard', git('rev-parse', 'HEAD'));
  const rewritten = merge({ 'rewritten.txt': '' });
  expect(await start(tip)).toMatchObject({ base: rewritten });
});

test('a task that is added to the run of a pull request gets the commits of the user once they are pushed', async () => {
  const { bench, git, origin, tip, top } = behind();
  git('pull', '--quiet', 'origin', 'main');
  const fix = bench.repository.commit({ 'fix.txt': '' });
  const worktrees = { repository: top, branch: 'main', pullRequest: { remote: 'origin', base: 'main' } };
  const add = () => joinRun({ id: 'r1', base: tip, into: 'main' }, { worktrees }, { merging: {} });
  expect(await add()).toMatchObject({ place: { base: tip }, notes: [expect.stringContaining('push those')] });
  bench.repository.in(origin, 'checkout', '--quiet', '--detach');
  git('push', '--quiet', 'origin', 'main');
  bench.repository.commit({ 'own.txt': '' });
  expect(await add()).toMatchObject({ place: { base: fix } });
});

test('the planner, the detected commands and a revision have the fetched commit', async () => {
  const { bench, merge, tip, top } = behind({ 'price.txt': '12\n', Makefile: 'test:\n\ttrue\n' });
  await writeAllowed(top, 'pr: true\n');
  const request = bench.request([{ tasks: [{ id: 'a', prompt: 'Do it.' }] }], 'cat price.txt >> "$OUT/seen"');
  const plan = await draftPlan(request, bench.context());
  expect(plan).toMatchObject({ base: tip, text: expect.stringContaining('verify: make test') });
  merge({ 'price.txt': '14\n' });
  const revision = { ...request, goal: undefined, revise: { plan, text: 'Again.' } };
  expect(await draftPlan(revision, bench.context())).toMatchObject({ base: tip });
  expect(bench.read('seen')).toBe('12\n12\n');
});

test("hooks get the checkout's scripts until the user has pulled the fetched ones", async () => {
  const { find, git, merge, tip, top } = behind({ 'guard.sh': 'fetched' });
  const guard = async () => {
    const files = await RunFiles.open({ base: tip, repository: top });
    return String((await files.read(['guard.sh'])).get('guard.sh').bytes);
  };
  await find();
  merge({ 'later.txt': '' });
  await find();
  expect(await guard()).toBe('old');
  git('checkout', '--quiet', '-b', 'other');
  git('rm', '--quiet', 'guard.sh');
  git('commit', '--quiet', '--message=other');
  expect(await guard()).toBe('old');
  git('checkout', '--quiet', 'main');
  git('pull', '--quiet', 'origin', 'main');
  expect(await guard()).toBe('fetched');
  merge({ 'last.txt': '' });
  await find();
  expect(git('for-each-ref', 'refs/raft-fetched').split('\n')).toHaveLength(1);
});
