import { expect, test } from 'vitest';
import { type BenchReport, benchLines, comparisonLines } from '#surfaces/cli/view/bench.ts';
import { benchPage } from '#surfaces/cli/view/bench-page.ts';
import { table } from '#surfaces/cli/view/table.ts';

const times = { count: 9, mean: 2, p50: 1, p90: 2, p99: 3, p999: 4, p9999: 5, max: 6 };

const report: BenchReport = {
  format: 1,
  version: '1',
  at: '2026-01-01T00:00:00Z',
  here: false,
  traces: null,
  transfers: [],
  machine: { processors: 2, processor: '<b>CPU</b>', memoryBytes: 1, platform: 'x', node: 'v20', load: 0 },
  rows: [
    {
      workload: 'submit',
      inFlight: 1,
      ratePerSecond: null,
      bytes: 256,
      voters: 3,
      tls: false,
      perSecond: 9,
      latencyMs: times,
      latencyHistogram: '',
      errors: {},
      rounds: [],
      timeline: [1, 0, 3],
      phasesMs: { queue: times, commit: times, apply: times, answer: times },
      nodes: [
        {
          id: '"><script>alert(1)</script>',
          role: 'leader',
          cpuPercent: 1,
          memoryBytes: 1,
          writeMs: null,
          loopDelayMs: null,
        },
      ],
      clientCpuPercent: 1,
    },
  ],
  failovers: [{ electedMs: 40, writeMs: 60 }],
};

test('the page of a benchmark shows names as text, has three plots, and loads nothing', () => {
  const page = benchPage(report);
  expect(page).not.toMatch(/<script|<b>|https?:|url\(|src=/);
  expect(page).toContain('&quot;&gt;&lt;script&gt;alert(1)&lt;/script&gt; leader');
  expect(page.match(/<svg/g)).toHaveLength(3);
  expect(page).not.toMatch(/NaN|Infinity|undefined/);
});

test('a measurement without answers has a page, too', () => {
  const [row] = report.rows;
  const empty = row === undefined ? [] : [{ ...row, latencyMs: null, timeline: [], phasesMs: {}, nodes: [] }];
  const page = benchPage({ ...report, rows: empty });
  expect(page).toContain('no responses');
  expect(page).not.toMatch(/NaN|Infinity|undefined/);
});

test('the table leaves out the columns in which all rows are alike, and names them once', () => {
  const lines = benchLines(report, table);
  expect(lines[0]).toContain('size 256, voters 3');
  expect(lines[2]).toMatch(/^WORKLOAD +LOAD +PER SECOND +P50 +P99 +P99\.9 +P99\.99 +MAX$/);
  expect(lines.join('\n')).toContain('coordinator killed, once: new leader after 40 ms');
});

test('a comparison says in words what is real, what may be chance, and what cannot be told', () => {
  const row = { workload: 'submit', inFlight: 1, ratePerSecond: null, bytes: 256, voters: 3, tls: false };
  const comparison = {
    rows: [
      {
        ...row,
        worsePercent: 12,
        perSecond: { percent: -12, interval: [-15, -8] as const, isReal: true },
        p50: { percent: 2, interval: [-3, 6] as const, isReal: false },
        p99: { percent: 50, interval: null, isReal: false },
      },
    ],
    unmatched: 0,
  };
  const [, line = ''] = comparisonLines(comparison, table);
  expect(line).toMatch(/12 % fewer \(8 to 15\) +same \(-3 to \+6 %\) +too few rounds/);
});
