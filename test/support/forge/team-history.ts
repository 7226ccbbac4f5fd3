/** Random histories of a team, and what must hold after any history. */
import { expect } from 'vitest';
import { createRandom } from '#consensus/raft/random.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { EVENTS, type History, MOMENTS, Team, THANKS } from './team.ts';

type Event = History[number][1];

const START_A_ROUND = /conflicts|breaks|bug|person|bot|stays red/;
/** Each costs three rounds, so few histories have them. */
const ENDLESS = /for ever|stays red/;
/** A check that others break three times in a row is rightly left to the user. */
const BREAKS_TEST = /bug|breaks|base fails/;
/** The first parks all that shares its task, and the second ends following. */
const NOT_RANDOM: readonly Event[] = ['a person asks for what is invalid', 'the pull request is closed'];
const FAULTS: readonly Event[] = ['a request fails', 'the follower is killed', 'the follower is killed'];
const LATER_EVENTS = 5;

/** A round is what costs time, so the first event starts one, and the others mostly happen during that round. */
export function historyOf(seed: number): History {
  const random = createRandom(seed);
  const pick = <T>(from: readonly T[]): T => from[Math.floor(random() * from.length)] as T;
  const mayBeEndless = random() < 0.25;
  const all = (Object.keys(EVENTS) as Event[]).filter(
    (event) => !NOT_RANDOM.includes(event) && (mayBeEndless || !ENDLESS.test(event)),
  );
  const events = [pick(all.filter((event) => START_A_ROUND.test(event)))];
  while (events.length <= LATER_EVENTS) {
    const breaks = events.filter((event) => BREAKS_TEST.test(event)).length;
    events.push(pick([...all, ...FAULTS].filter((event) => breaks < 2 || !BREAKS_TEST.test(event))));
  }
  const moments = events.slice(1).map(() => pick(MOMENTS));
  if (random() < 0.8) moments.sort((a, b) => MOMENTS.indexOf(a) - MOMENTS.indexOf(b));
  return events.map((event, at) => [moments[at - 1] ?? 'idle', event]);
}

/** Plays a history, and returns the status at its end. The message of a failure has all that happened. */
export async function expectProgress(history: History): Promise<FollowStatus> {
  const team = await Team.play(history);
  expect(violationsOf(team, history), `${JSON.stringify(history)}\n${team.trace.join('\n')}\n`).toEqual([]);
  return team.status;
}

function violationsOf(team: Team, history: History): readonly string[] {
  const { forge, pushed, redone, sent, status } = team;
  const files = forge.filesOf(forge.head);
  const rounds = (item: string): number => new Set(sent.flatMap((one) => (one.item === item ? one.run : []))).size;
  // A repair leaves out a failing base, so a check that needs its commits can use up its three rounds meanwhile.
  const hasBaseFailed = history.some(([, event]) => event === 'the base fails');
  const mayBeLeft = (name: string): boolean => name === 'preview' || (hasBaseFailed && rounds(name) >= 3);
  const isOpen = ({ name, state }: { name: string; state: string }): boolean =>
    state !== 'passed' && !(state === 'needs-decision' && mayBeLeft(name));
  const endless = new Set(
    sent.map(({ item }) => item).filter((item) => /^(?:preview|helper.*(?:summary|thanks))/.test(item)),
  );
  const demands = {
    'following continues': status.state === 'following',
    'the latest head is reported': status.head === forge.head,
    'there is no conflict': status.mergeability === 'mergeable',
    'all checks pass that can': status.checks.items.length > 0 && !status.checks.items.some(isOpen),
    'no comment is left waiting': (status.comments.counts.waiting ?? status.comments.counts.repairing) === undefined,
    'the commits of others are kept': pushed.every((path) => files.has(path)),
    'the commits that others drop stay dropped': !forge.dropped.some((commit) => forge.has(commit)),
    'only verified work is pushed': !files.has('invalid'),
    'no agent reads a stranger': !sent.some(({ item }) => item.includes('stranger')),
    // A bot gets new rounds for thanks after each push that it has not asked for.
    'rounds are bounded': [...endless].every(
      (item) => rounds(item) <= (item === `helper: ${THANKS}` ? 10 : 3) + redone,
    ),
  };
  const failed = Object.entries(demands).flatMap(([demand, holds]) => (holds ? [] : demand));
  return [...failed, ...forge.comments.flatMap((comment) => replyViolation(comment, team) ?? [])];
}

function replyViolation(
  { author, body, id, revision }: Team['forge']['comments'][number],
  { forge }: Team,
): string | undefined {
  const replies = forge.replies.filter((reply) => reply.to === id && reply.revision === revision);
  const outcomes = replies.map(({ outcome }) => outcome).join();
  const [kind = '', n] = body.split(' ');
  const expected = { change: /^addressed$/, question: /^answered$/, invalid: /^needs-decision$/, stranger: /^$/ }[kind];
  if (!(expected ?? /^(?:answered)?$/).test(outcomes))
    return `"${body}" of ${author.login} has the replies [${outcomes}]`;
  return kind === 'change' && !forge.filesOf(forge.head).has(`change-${n}`) ? `"${body}" was not pushed` : undefined;
}
