import { expect, test } from 'vitest';
import type { AttemptJson, TaskJson } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';
import { runPage } from '#surfaces/cli/view/run-page.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';

const EVIL = '</pre><script>alert(1)</script>\u202E';
const usage = { ...NO_USAGE, turns: 1, inputTokens: 1_000, costMicros: 1_500_000, model: `large${EVIL}` };

const attempt = (fence: number, changes: Partial<AttemptJson>): AttemptJson => ({
  fence,
  agent: 'n1',
  outcome: 'completed',
  startedAt: 20_000,
  endedAt: 50_000,
  code: null,
  usage,
  ...changes,
});

const task = (id: string, changes: Partial<TaskJson>): TaskJson => ({
  ...TASK,
  id,
  title: id,
  submittedAt: 10_000,
  usage,
  history: [attempt(1, {})],
  ...changes,
});

const note = { at: 1, index: 1, agent: `me${EVIL}`, text: `the red one${EVIL}`, isAnswer: true } as const;

const TASKS = [
  task('build', { endedAt: 50_000, title: `Build it${EVIL}`, notes: [note], merged: true }),
  task('test', {
    dependsOn: ['build'],
    endedAt: 100_000,
    history: [
      attempt(2, { agent: EVIL, outcome: 'lost', startedAt: 60_000, endedAt: 65_000, usage: null }),
      attempt(3, { startedAt: 80_000, endedAt: 100_000 }),
    ],
  }),
  task('deploy', {
    state: 'failed',
    reason: `exit code 3${EVIL}`,
    output: `no route${EVIL}`,
    usage: null,
    history: [],
  }),
  task('publish', { state: 'parked', reason: `who approves?${EVIL}`, usage: null, history: [] }),
];

const page = runPage({
  name: `plan.yaml${EVIL}`,
  run: { ...RUN, endedAt: RUN.createdAt + 90_000 },
  swarm: 'run-1',
  coordinator: 'n1',
  term: 1,
  elections: 1,
  exhausted: null,
  tasks: TASKS,
  durationMs: 90_000,
  landing: { result: 'r', into: null, lines: [`1 of 4 tasks is merged${EVIL}`] },
  changes: {
    omitted: 2,
    patches: new Map([['build', `diff --git a/x b/x\n--- a/x\n+++ b/x\n@@ -1 +1 @@\n-old\n+new${EVIL}\n`]]),
  },
});

/** What a person reads, without markup. */
const text = page
  .replace(/<style>.*<\/style>/s, '')
  .replace(/<title>.*?<\/title>/gs, '')
  .replace(/<[^>]+>/g, ' ')
  .replace(/\s+/g, ' ');

test('nothing that users, models or programs have written becomes markup', () => {
  expect(page).not.toMatch(/<script|\u202E|<img|javascript:| style=| on\w+=/);
  expect(page.match(/&lt;script&gt;/g)?.length).toBeGreaterThan(10);
});

test.each([
  { why: 'how it ended', says: /2 completed, 1 failed, 1 parked in 1:30/ },
  { why: 'what a person has answered', says: /Decisions build : me.* answered the red one/ },
  { why: 'what waits for a person', says: /publish needs review : who approves\?/ },
  { why: 'what each task took: waiting, work and cost', says: /test completed .*, n1 1 25s 25s \$1\.50/ },
  { why: 'what agents and models have cost', says: /Model Cost Tokens large.* \$3\.00 2,000/ },
  { why: 'why a task has failed', says: /Failures deploy : exit code 3.* no route/ },
  { why: 'what has changed', says: /build: Build it.* 1 file \+1 −1 diff --git a\/x b\/x .* -old \+new/ },
  { why: 'what is left out', says: /The changes of 2 more tasks are omitted/ },
])('the page says $why', ({ says }) => {
  expect(text).toMatch(says);
});

test('a run without any attempt has no timeline', () => {
  const idle = { ...TASK, state: 'queued' as const, usage: null };
  const empty = {
    name: 'a',
    run: RUN,
    swarm: 's',
    coordinator: null,
    term: 0,
    elections: 0,
    exhausted: null,
    omitted: 0,
    patches: new Map(),
  };
  expect(runPage({ ...empty, tasks: [idle], durationMs: 5 })).not.toContain('<h2>Timeline');
});
