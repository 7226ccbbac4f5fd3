/** Formats times, amounts and untrusted text for display. This module does not depend on the DOM. */
import { durationText } from '../../protocol/duration.ts';
import type { Card, Foot, RunEntry } from '../wire.ts';

/** Formats a duration, rounded down to whole seconds with a minimum of one. */
export function duration(ms: number): string {
  return durationText(Math.max(1, Math.floor(ms / 1_000)) * 1_000);
}

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];

/**
 * Formats a time as `16:05` on the day of `now`, and as `22 Dec 16:05` otherwise. Avoids `Intl`, which takes longer to
 * load than the whole page.
 */
export function clock(at: number, now: number): string {
  const date = new Date(at);
  const time = [date.getHours(), date.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
  if (date.toDateString() === new Date(now).toDateString()) return time;
  return `${date.getDate()} ${MONTHS[date.getMonth()]} ${time}`;
}

const PHASES = {
  setup: 'setup',
  review: 'review',
  'queued-for-merge': 'queued for merge',
  verifying: 'verifying',
} as const;

/** The line below a card's title: its phase, the agent's activity, what the task waits for, or the reason for its state. */
export function statusText(card: Card, now: number): string {
  const { activity, column, phase, reason, state, waitsFor, waitsUntil } = card;
  if (phase !== null && phase !== 'working') {
    const detail = reason || activity;
    return detail === null ? PHASES[phase] : `${PHASES[phase]} · ${detail}`;
  }
  if (activity !== null) return activity;
  if (column === 'needs-you' && reason === '')
    return state === 'failed' ? 'The task failed.' : 'The task needs review.';
  // The reason of a blocked task already names the blocking dependency.
  const isBlocked = state === 'blocked' && reason !== '';
  const parts = [
    waitsFor.length > 0 && !isBlocked && `waiting for ${waitsFor.join(', ')}`,
    waitsUntil !== null && waitsUntil > now && `delayed until ${clock(waitsUntil, now)}`,
    reason,
  ];
  return parts.filter((part) => part !== false && part !== '').join(' · ');
}

/** `950`, `12k`, `3.4M`. */
export function amount(count: number): string {
  if (count < 1000) return String(count);
  const [value, unit] = count < 999_500 ? [count / 1000, 'k'] : [count / 1_000_000, 'M'];
  return `${value < 9.95 ? value.toFixed(1) : Math.round(value)}${unit}`;
}

/** `$0.42`, or `≥ $0.42` if the price of some models is unknown. Empty if there was no usage. */
export function cost({ costIsPartial, costUsd, tokens }: Pick<Card, 'costIsPartial' | 'costUsd' | 'tokens'>): string {
  if (costUsd === null) return tokens === 0 ? '' : `${amount(tokens)} tokens`;
  const isSmall = costUsd > 0 && costUsd < 0.01;
  const dollars = `$${isSmall ? '0.01' : costUsd.toFixed(costUsd < 1000 ? 2 : 0)}`;
  if (costIsPartial) return `≥ ${dollars}`;
  return isSmall ? `< ${dollars}` : dollars;
}

/** The part of a branch that differs between the tasks of a run. */
export function shortBranch(branch: string): string {
  return branch.replace(/^raft\/[^/]+\//, '');
}

/** `plan-1226-0605 · running · 2 to review`. */
export function runLabel({ id, needsReview, state }: RunEntry): string {
  const parts = [
    id ?? 'default run',
    state.replace('-', ' '),
    ...(needsReview > 0 ? [`${needsReview} to review`] : []),
  ];
  return parts.join(' · ');
}

/** `5 members`, `5 members, coder-3 is down`, `5 members, 3 are down`. */
export function membersText(members: Foot['members']): string {
  const down = members.filter(({ state }) => state === 'down');
  const all = `${members.length} ${members.length === 1 ? 'member' : 'members'}`;
  if (down.length === 0) return all;
  return down.length === 1 ? `${all}, ${down[0]?.id} is down` : `${all}, ${down.length} are down`;
}

/**
 * Matches control characters except tab and line feed, bidirectional controls, and zero-width characters, including
 * tags, which can hide text from users but not from models. Excludes the joiners that Persian and emoji need.
 */
const HIDDEN =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose
  /[\0-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e0fff}]/gu;

/** Replaces the characters in untrusted text that are invisible or would affect the layout with visible ones. */
export function visible(text: string): string {
  return text.replaceAll('\r\n', '\n').replace(HIDDEN, (character) => {
    const code = character.codePointAt(0) ?? 0;
    // Use the Unicode Control Pictures block.
    if (code < 0x20) return String.fromCharCode(0x2400 + code);
    if (code === 0x7f) return '\u2421';
    return `[U+${code.toString(16).toUpperCase().padStart(4, '0')}]`;
  });
}
