import { expect, test } from 'vitest';
import { describeVotes, type PlacedMember } from '#runs/submit/votes.ts';

/** `a1` runs on machine `a`. A capital letter votes, `?` is down, and `!` cannot become a voter. */
function membersOf(text: string): readonly PlacedMember[] {
  return text.split(' ').map((word) => ({
    id: word.slice(0, 2).toLowerCase(),
    machine: word.endsWith('?') ? undefined : word.slice(0, 1).toLowerCase(),
    voter: /^[A-Z]/.test(word),
    mayVote: !/[?!]$/.test(word),
  }));
}

const move = (promoted: string, demoted: string) =>
  expect.stringMatching(`: raft-manager members promote ${promoted} && raft-manager members demote ${demoted}$`);
const needs = (machines: string) => expect.stringMatching(`^${machines} must stay on`);

test.each([
  { why: 'nobody has joined yet', members: 'A1 A2 A3', lines: [needs('a'), move('ID', 'a1 a2 a3')] },
  { why: 'two voters would tolerate nothing', members: 'A1 b1 b2', lines: [needs('a'), move('b1', 'a1')] },
  { why: 'three voters are enough', members: 'A1 b1 b2 b3 b4', lines: [needs('a'), move('b1 b2 b3', 'a1')] },
  { why: 'the worker of a run gets no vote', members: 'A1 b1! b2', lines: [needs('a'), move('b2', 'a1')] },
  { why: 'a minority that is there stays', members: 'A1 A2 B1', lines: [needs('a'), move('b1', 'a1 a2')] },
  { why: 'the first of two commands was run', members: 'A1 B1', lines: [needs('a and b')] },
  { why: 'three machines', members: 'A1 B1 C1', lines: [expect.stringMatching(/^any one machine may sleep/)] },
  { why: 'one of three machines is down', members: 'A1 B1 C1?', lines: [needs('a and b')] },
  { why: 'the quorum manager would undo a move', members: 'A1 b1', auto: true, lines: [needs('a')] },
])('the machines that must stay on: $why', ({ auto = false, lines, members }) => {
  expect(describeVotes(membersOf(members), { auto })).toEqual(lines);
});
