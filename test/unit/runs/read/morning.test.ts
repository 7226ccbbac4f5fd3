/** What every machine says about the night of a run, from its record alone. */
import { expect, test } from 'vitest';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { encodeJournal, NO_TRIES } from '#runs/record/follow-journal.ts';
import { agendaLines } from '#surfaces/cli/view/agenda.ts';
import { reportLines } from '#surfaces/cli/view/run-report.ts';
import { historyLines } from '#surfaces/cli/view/runs.ts';
import { describeRun } from '#views/history.ts';
import { RUN, TASK } from '../../../support/domain/ended-task.ts';

const SHOWN = { command: 'raft-manager', hasNewPlan: false, now: 0 };
const at = (hour: number, minute = 0): number => new Date(2030, 0, 2, hour, minute).getTime();
const tasks = [{ ...TASK, merged: true }];

const none = { counts: {}, items: [] };
const follow: FollowStatus = {
  ...{ state: 'following', reason: '', url: 'url', remote: 'origin', branch: 'b', base: 'main', head: 'h' },
  ...{ mergeability: 'unknown', checks: none, comments: none, repairRuns: ['repair'] },
};
const journal = encodeJournal({
  ...{ pullRequestId: 'PR_1', bots: [], sharesBudget: false, answers: {}, rounds: [], tries: NO_TRIES },
  budget: { maxTokens: null, maxCostMicros: null, hardBudget: false },
  machine: 'gamma',
  takeovers: [{ at: at(5), from: 'beta', to: 'gamma' }],
});
const NIGHT: RunJson = {
  ...RUN,
  follow,
  follower: { version: 1, journal },
  incidents: [
    { kind: 'takeover', at: at(3), from: 'alpha', to: 'beta' },
    { kind: 'outage', at: at(1), until: at(1, 4), cause: 'network: origin is \u001B[31mdown' },
    { kind: 'limit', at: at(2), until: at(7), account: 'claude-code@beta' },
  ],
};

const shown = (run: RunJson): string => historyLines(describeRun({ run, tasks }), SHOWN).join('\n');
const status = (...runs: RunJson[]): string => agendaLines({ runs, waiting: [] }, SHOWN).join('\n');

test.each([
  { why: 'the report', text: () => reportLines({ run: NIGHT, tasks, durationMs: 0 }, SHOWN).join('\n') },
  { why: 'runs show', text: () => shown(NIGHT) },
  { why: 'status', text: () => status(NIGHT) },
])('$why names the outages, limits and takeovers in a line each', ({ text }) => {
  const lines = text().split('\n');
  expect(lines.filter((line) => /^(?:outages|limits|takeovers)/.test(line))).toEqual([
    expect.stringMatching(/^outages.* 4:00 from 01:00 \(network: origin is down\)$/),
    expect.stringMatching(/^limits.* claude-code@beta from 02:00 until 07:00$/),
    expect.stringMatching(/^takeovers.* beta replaced alpha at 03:00; gamma replaced beta at 05:00$/),
  ]);
});

test('status adds the incidents of a repair to those of its run, and JSON has the takeovers of followers', () => {
  const incidents = [
    { kind: 'limit', at: at(4), until: at(7), account: 'claude-code@beta' },
    { kind: 'login', at: at(6), account: 'codex@gamma' },
  ] as const;
  const repair: RunJson = { ...RUN, id: 'repair', incidents };
  expect(status(repair, NIGHT)).toMatch(
    /^limits in run release: \S+ from 02:00 until 07:00; codex@gamma was rejected by its service at 06:00$/m,
  );
  expect(publicRun(NIGHT).incidents).toHaveLength(4);
});

test.each([
  { why: 'the same limit', account: 'beta', from: 4, named: 'beta from 02:00 until 08:00' },
  {
    why: 'a later limit',
    account: 'beta',
    from: 7.5,
    named: 'beta from 02:00 until 07:00; beta from 07:30 until 08:00',
  },
  { why: 'another limit', account: 'c', from: 4, named: 'beta from 02:00 until 07:00; c from 04:00 until 08:00' },
])('status names each limit once, if a repair meets $why', ({ account, from, named }) => {
  const run: RunJson = { ...NIGHT, incidents: [{ kind: 'limit', at: at(2), until: at(7), account: 'beta' }] };
  const incidents = [{ kind: 'limit', at: at(0, 60 * from), until: at(8), account }] as const;
  expect(status({ ...RUN, id: 'repair', incidents }, run)).toContain(`limits in run release: ${named}\n`);
});

test('the advice to stop following names the machine on which that works', () => {
  expect(shown(NIGHT)).toMatch(/stop following, on gamma +raft-manager stop release/);
});

test('the advice to land keeps following, if the run was asked to follow', () => {
  const finished: RunJson = { ...RUN, base: 'c', counts: { ...RUN.counts, completed: 1 }, state: 'finished' };
  const asked = { ...finished, settings: JSON.stringify({ format: 1, follow: true }) };
  for (const view of [shown, status]) {
    expect(view(finished)).toMatch(/ raft-manager land release$/);
    expect(view(asked)).toMatch(/ raft-manager land release && raft-manager runs follow release --detach$/);
  }
});

test.each([[[]], [[NIGHT]]])('status says that it leaves the shared runs out, and not that there are none', (runs) => {
  const text = agendaLines({ runs, waiting: [], isIncomplete: true }, SHOWN).join('\n');
  expect(text).toMatch(/^shared runs are not shown/m);
  expect(text).not.toContain('no runs');
});
