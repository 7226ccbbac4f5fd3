/** From which commit the work for a pull request starts, with a real remote. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { draftPlan } from '#runs/planning/draft.ts';
import { findPlanningBase } from '#runs/planning/planning-base.ts';
import { chooseStart, fetchTarget } from '#runs/result/fetched-base.ts';
import { fetchBase } from '#runs/result/landing-base.ts';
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

const STARTS = /^(main|HEAD) is 1 commit behind origin\/main; starting from the fetched commit/;
const WAITS = /would apply before you have seen it.*run: git pull --ff-only origin main$/;

test.each([
  { why: 'merely behind', says: [STARTS] },
  { why: 'uncommitted changes', user: ({ top }) => write(top, { 'price.txt': '11\n' }), says: [STARTS] },
  { why: 'a detached HEAD', user: ({ git }) => git('checkout', '--quiet', '--detach'), says: [STARTS] },
  { why: 'up to date', user: ({ git }) => git('pull', '--quiet', 'origin', 'main'), stays: true, says: [] },
  {
    why: 'diverged',
    user: ({ bench }) => bench.repository.commit({ 'own.txt': '' }),
    stays: true,
    says: [/has commits of its own.*run: git pull --rebase --autostash origin main$/],
  },
  {
    why: 'other settings, agents and hooks',
    files: { 'raft-manager.yaml': '', '.claude/agents/coder.md': '', '.claude/hooks/a.sh': '', 'CLAUDE.md': '' },
    says: [STARTS, /changed \.claude\/agents\/coder\.md, \.claude\/hooks\/a\.sh(,| and) raft-manager\.yaml, but/],
  },
  { why: 'settings that a client loads itself', files: { '.claude/settings.json': '{}' }, stays: true, says: [WAITS] },
  { why: 'an MCP server', files: { 'web/.mcp.json': '{}' }, stays: true, says: [WAITS] },
  {
    why: 'a git hook',
    files: { '.husky/pre-commit': '' },
    user: ({ git }) => git('config', 'core.hooksPath', '.husky/_'),
    stays: true,
    says: [WAITS],
  },
])('the base of a plan: $why', async ({ files, says, stays, user }) => {
  const it = behind(files);
  user?.(it);
  const state = () => [it.git('status', '--porcelain=v2', '--branch'), it.git('branch', '--all', '--verbose')];
  const before = state();
  expect(await it.find()).toBe(stays ? undefined : it.tip);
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
  expect(await find({ into: 'missing' })).toBeUndefined();
  git('remote', 'set-url', 'origin', '.');
  git('remote', 'add', 'upstream', origin);
  expect(await find()).toBe(tip);
});

test('offline, the last fetch counts, also that of a plan', async () => {
  const { bench, find, git, goOffline, origin, tip, top } = behind();
  goOffline();
  expect(await find()).toBeUndefined();
  expect(bench.warnings).toEqual([expect.stringMatching(/^cannot fetch from origin, so/)]);
  git('remote', 'set-url', 'origin', origin);
  await find();
  goOffline();
  expect(await find()).toBe(tip);
  const plan = { remote: 'origin', base: 'main' };
  const ofLanding = await fetchBase({ repository: top, run: 'r1' }, plan, new AbortController().signal);
  expect(ofLanding).toMatchObject({ name: 'origin/main', commit: tip });
});

test('a run takes the base of its plan only while the checkout is behind it and the target has it', async () => {
  const { bench, git, merge, tip, top, upstream } = behind();
  const start = async (wanted?: string) => {
    const target = await fetchTarget({ repository: top }, { remote: 'origin', base: 'main' }, bench.context());
    return chooseStart({ repository: top }, target, wanted);
  };
  const stays = { notes: [], warning: expect.stringMatching(/behind origin\/main.*outdated code/) };
  expect(await start()).toEqual(stays);
  merge({ 'later.txt': '' });
  expect(await start(tip)).toMatchObject({ base: tip, warning: expect.stringContaining('1 commit since the plan') });
  upstream('reset', '--quiet', '--hard', git('rev-parse', 'HEAD'));
  merge({ 'rewritten.txt': '' });
  expect(await start(tip)).toEqual(stays);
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
