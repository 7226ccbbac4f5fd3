import { expect, test } from 'vitest';
import {
  formatJoinToken,
  formatLinkToken,
  hashSecret,
  isJoinToken,
  matchesHash,
  newSecret,
  parseJoinToken,
  parseLinkToken,
} from '#siblings/security-manager/authorization.ts';

const JOIN = { clusterId: 'c0ffee', pin: 'a'.repeat(64), name: 'j1', secret: newSecret() };

test('a join token holds the swarm, the fingerprint of its authority and the secret', () => {
  const text = formatJoinToken(JOIN);
  expect(isJoinToken(text)).toBe(true);
  expect(text).toMatch(/^[A-Za-z0-9_-]+$/);
  expect(parseJoinToken(text)).toEqual(JOIN);
});

test.each([
  { why: 'truncated', text: formatJoinToken(JOIN).slice(0, -9) },
  { why: 'something else', text: 'secret' },
  { why: 'without a pin', text: formatJoinToken({ ...JOIN, pin: 'none' }) },
  { why: 'empty', text: 'rmj1_' },
])('a join token is refused: $why', ({ text }) => {
  expect(() => parseJoinToken(text)).toThrow(/invalid or incomplete join token/);
});

test('a link token can be parsed, and the secret of a swarm is not one', () => {
  const said = { kind: 'client', name: 'ci', secret: newSecret() } as const;
  expect(parseLinkToken(formatLinkToken(said))).toEqual(said);
  expect(parseLinkToken(newSecret())).toBeUndefined();
});

test('a secret matches only its own hash', () => {
  const secret = newSecret();
  expect(matchesHash(secret, hashSecret(secret))).toBe(true);
  expect(matchesHash(newSecret(), hashSecret(secret))).toBe(false);
  expect(matchesHash(secret, '')).toBe(false);
});
