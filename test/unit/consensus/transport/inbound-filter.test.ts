import { describe, expect, test } from 'vitest';
import {
  BAN_FORGOTTEN_AFTER_MS,
  MAX_STALE_MESSAGES_PER_MINUTE,
  MAX_TERM_RAISES_PER_MINUTE,
} from '#base/limits/connections.ts';
import type { Ballot, Message } from '#base/protocol/message.ts';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { createBans, createPeerMonitor } from '#consensus/transport/inbound-filter.ts';
import { heartbeat } from '../../../support/transport/messages.ts';

const A = nodeId('a');
const B = nodeId('b');

describe('a member that sends invalid messages', () => {
  test('is blocked from the second time on, longer each time, and accepted again after a quiet period', () => {
    let time = 0;
    const bans = createBans(() => time);
    const lengths = Array.from({ length: 10 }, () => {
      bans.add(B);
      const left = bans.remainingFor(B);
      time += left;
      return left;
    });
    expect(lengths).toEqual([0, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000, 60_000]);
    expect(bans.remainingFor(B)).toBe(0);
    time += BAN_FORGOTTEN_AFTER_MS + 1;
    bans.add(B);
    expect(bans.remainingFor(B)).toBe(0);
  });
});

describe('terms that members announce', () => {
  function watching() {
    const seen = { time: 0, ballots: [] as Ballot[] };
    const options = {
      self: A,
      now: () => seen.time,
      onBallot: (ballot: Ballot) => void seen.ballots.push(ballot),
    };
    return Object.assign(seen, { watch: createPeerMonitor(options) });
  }
  const at = (value: number): Message => ({ ...heartbeat(1, { from: B, to: A }), term: term(value) });
  const ends = { from: B, to: A, term: term(7) };
  const candidacy = { lastLogIndex: logIndex(0), lastLogTerm: term(0), transfer: false };

  test('may rise as fast as elections can be held', () => {
    const { watch } = watching();
    const most = MAX_TERM_RAISES_PER_MINUTE;
    const verdicts = Array.from({ length: most + 1 }, (_, i) => watch.observe(B, [at(i + 1)]));
    expect(verdicts.slice(0, -1).every((verdict) => verdict === undefined)).toBe(true);
    expect(verdicts.at(-1)).toBe(`it raised the term ${most + 1} times within a minute`);
  });

  test('are counted per minute', () => {
    const lab = watching();
    for (let i = 1; i <= 3 * MAX_TERM_RAISES_PER_MINUTE; i++) {
      lab.time += 500;
      expect(lab.watch.observe(B, [at(i)])).toBeUndefined();
    }
  });

  test('cannot use up the allowance with a single wrong term', () => {
    const { watch } = watching();
    expect(watch.observe(B, [at(3)])).toBeUndefined();
    expect(watch.observe(B, [at(2 ** 53 - 1)])).toContain('the highest known term is 3');
    expect(watch.observe(B, [at(4)])).toBeUndefined();
  });

  test('may be blocked for a while, but not for ever', () => {
    const { watch } = watching();
    watch.observe(nodeId('c'), [at(9)]);
    const backlog = Array.from({ length: MAX_STALE_MESSAGES_PER_MINUTE }, () => at(8));
    expect(watch.observe(B, backlog)).toBeUndefined();
    expect(watch.observe(B, [at(8)])).toContain('messages with stale terms');
  });

  test('of a pre-vote count for no candidate', () => {
    const { watch, ballots } = watching();
    const preVotes: Message[] = Array.from({ length: 1_000 }, (_, i) => ({
      type: 'pre-vote-request',
      from: B,
      to: A,
      term: term(i + 1),
      ...candidacy,
    }));
    expect([watch.observe(B, preVotes), ballots]).toEqual([undefined, []]);
  });

  test.each([
    { why: 'a candidate', message: { type: 'vote-request', ...ends, ...candidacy }, candidate: B },
    { why: 'a leader', message: at(7), candidate: B },
    {
      why: 'a voter that grants us a vote',
      message: { type: 'vote-response', ...ends, granted: true },
      candidate: A,
    },
    {
      why: 'a voter that refuses a vote',
      message: { type: 'vote-response', ...ends, granted: false },
      candidate: undefined,
    },
  ])('the candidate voted for is read from a message of $why', ({ message, candidate }) => {
    const { watch, ballots } = watching();
    watch.observe(B, [message as Message, message as Message]);
    expect(ballots[0]).toEqual(candidate && { term: 7, voter: B, candidate });
  });
});
