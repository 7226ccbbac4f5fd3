import { describe, expect, test } from 'vitest';
import { logIndex } from '#base/values/ids.ts';
import {
  type Inflight,
  initialProgress,
  isPaused,
  onAccepted,
  onHeartbeatAnswered,
  onRejected,
  onSent,
  type Progress,
  toProbe,
} from '#consensus/raft/progress.ts';

const BOUNDS = { maxInflightAppends: 3, maxInflightBytes: 100 };

function probe(match: number, next: number, state: 'ready' | 'paused' = 'ready'): Progress {
  return {
    mode: 'probe',
    matchIndex: logIndex(match),
    nextIndex: logIndex(next),
    paused: state === 'paused',
  };
}

/** `appends` as `lastIndex` of each, of 10 bytes. */
function replicate(match: number, next: number, appends: readonly number[] = []): Progress {
  const inflight = appends.map((last): Inflight => ({ lastIndex: logIndex(last), bytes: 10 }));
  return { mode: 'replicate', matchIndex: logIndex(match), nextIndex: logIndex(next), inflight };
}

test('a new leader probes every peer at the end of its own log', () => {
  expect(initialProgress(logIndex(7))).toEqual(probe(0, 8));
});

describe('isPaused', () => {
  const heavy: Progress = {
    mode: 'replicate',
    matchIndex: logIndex(1),
    nextIndex: logIndex(3),
    inflight: [{ lastIndex: logIndex(2), bytes: 100 }],
  };
  test.each([
    { why: 'a probe may be sent', progress: probe(0, 5), paused: false },
    { why: 'one probe at a time', progress: probe(0, 5, 'paused'), paused: true },
    { why: 'an empty pipeline', progress: replicate(4, 5), paused: false },
    { why: 'a pipeline with room for one more', progress: replicate(4, 7, [5, 6]), paused: false },
    { why: 'a pipeline with the most messages allowed', progress: replicate(4, 8, [5, 6, 7]), paused: true },
    { why: 'a pipeline with the most bytes allowed', progress: heavy, paused: true },
  ])('$why: paused is $paused', ({ progress, paused }) => {
    expect(isPaused(progress, BOUNDS)).toBe(paused);
  });
});

describe('onSent', () => {
  test.each([
    {
      why: 'a probe waits for its answer',
      before: probe(2, 5),
      last: 9,
      bytes: 50,
      after: probe(2, 5, 'paused'),
    },
    {
      why: 'an empty probe waits, too',
      before: probe(2, 5),
      last: 4,
      bytes: 0,
      after: probe(2, 5, 'paused'),
    },
    {
      why: 'a pipeline advances nextIndex',
      before: replicate(4, 5),
      last: 6,
      bytes: 10,
      after: replicate(4, 7, [6]),
    },
    {
      why: 'several appends are in flight',
      before: replicate(4, 7, [6]),
      last: 8,
      bytes: 10,
      after: replicate(4, 9, [6, 8]),
    },
    {
      why: 'an empty append changes nothing',
      before: replicate(4, 7, [6]),
      last: 6,
      bytes: 0,
      after: replicate(4, 7, [6]),
    },
  ])('$why', ({ before, last, bytes, after }) => {
    expect(onSent(before, { lastIndex: logIndex(last), bytes })).toEqual(after);
  });

  test('a pipeline never sends in-flight entries again', () => {
    const again = { lastIndex: logIndex(6), bytes: 10 };
    expect(() => onSent(replicate(4, 7, [6]), again)).toThrow(/must advance nextIndex/);
  });
});

describe('onAccepted', () => {
  test.each([
    {
      why: 'an accepted probe starts the pipeline',
      before: probe(0, 8, 'paused'),
      match: 7,
      after: replicate(7, 8),
    },
    { why: 'a probe with entries', before: probe(3, 4, 'paused'), match: 9, after: replicate(9, 10) },
    {
      why: 'replication starts right after the commit index of a follower that is further',
      before: probe(0, 8, 'paused'),
      match: 5,
      after: replicate(5, 6),
    },
    {
      why: 'an accepted index that the follower already held is enough',
      before: probe(3, 8, 'paused'),
      match: 3,
      after: replicate(3, 4),
    },
    {
      why: 'a late answer to a probe changes nothing',
      before: probe(3, 8, 'paused'),
      match: 2,
      after: probe(3, 8, 'paused'),
    },
    {
      why: 'the first of two in flight',
      before: replicate(4, 9, [6, 8]),
      match: 6,
      after: replicate(6, 9, [8]),
    },
    { why: 'one answer for both appends', before: replicate(4, 9, [6, 8]), match: 8, after: replicate(8, 9) },
    {
      why: 'an answer within an append',
      before: replicate(4, 9, [6, 8]),
      match: 7,
      after: replicate(7, 9, [8]),
    },
    { why: 'a late answer', before: replicate(6, 9, [8]), match: 4, after: replicate(6, 9, [8]) },
    { why: 'a repeated answer', before: replicate(6, 9, [8]), match: 6, after: replicate(6, 9, [8]) },
    {
      why: 'an index beyond what was sent: the follower already held more',
      before: replicate(4, 6, [5]),
      match: 9,
      after: replicate(9, 10),
    },
  ])('$why', ({ before, match, after }) => {
    expect(onAccepted(before, logIndex(match), logIndex(0))).toEqual(after);
  });
});

describe('onRejected', () => {
  test.each([
    {
      why: 'back to where the logs may agree',
      before: probe(0, 8, 'paused'),
      at: 7,
      agreement: 4,
      after: probe(0, 5),
    },
    {
      why: 'at least one entry back, whatever the hint says',
      before: probe(0, 8, 'paused'),
      at: 7,
      agreement: 9,
      after: probe(0, 7),
    },
    { why: 'back to the beginning', before: probe(0, 8, 'paused'), at: 7, agreement: 0, after: probe(0, 1) },
    {
      why: 'never below matchIndex',
      before: probe(5, 8, 'paused'),
      at: 7,
      agreement: 2,
      after: probe(5, 6),
    },
    {
      why: 'an answer to an earlier probe',
      before: probe(0, 5, 'paused'),
      at: 7,
      agreement: 3,
      after: probe(0, 5, 'paused'),
    },
    {
      why: 'a late rejection from before the accepted probe',
      before: probe(5, 8, 'paused'),
      at: 5,
      agreement: 1,
      after: probe(5, 8, 'paused'),
    },
    {
      why: 'a gap in the pipeline',
      before: replicate(4, 9, [6, 8]),
      at: 6,
      agreement: 4,
      after: probe(4, 5),
    },
    {
      why: 'a late rejection of a pipeline that has advanced',
      before: replicate(6, 9, [8]),
      at: 6,
      agreement: 3,
      after: replicate(6, 9, [8]),
    },
  ])('$why', ({ before, at, agreement, after }) => {
    expect(onRejected(before, logIndex(at), logIndex(agreement))).toEqual(after);
  });
});

describe('toProbe: the link closed', () => {
  test.each([
    { why: 'appends in flight are lost', before: replicate(4, 9, [6, 8]), after: probe(4, 5) },
    { why: 'an idle pipeline', before: replicate(8, 9), after: probe(8, 9) },
    { why: 'a probe may be sent again', before: probe(3, 8, 'paused'), after: probe(3, 8) },
  ])('$why', ({ before, after }) => {
    expect(toProbe(before)).toEqual(after);
  });
});

describe('onHeartbeatAnswered', () => {
  test.each([
    { why: 'a probe may be sent again', before: probe(3, 8, 'paused'), after: probe(3, 8) },
    { why: 'a pipeline does not change', before: replicate(4, 9, [6, 8]), after: replicate(4, 9, [6, 8]) },
  ])('$why', ({ before, after }) => {
    expect(onHeartbeatAnswered(before)).toEqual(after);
  });
});
