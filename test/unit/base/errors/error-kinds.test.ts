import { expect, test } from 'vitest';
import {
  ERROR_KINDS,
  externalError,
  hasExternalCode,
  ifBadInput,
  isTransient,
  reworded,
  SwarmError,
} from '#base/errors/errors.ts';
import { statusOf } from '#surfaces/board/http.ts';
import { EXIT, exitCodeOf } from '#surfaces/cli/exit.ts';
import { faultOf } from '#surfaces/mcp/tool.ts';
import { pack, packError, unpackError } from '#swarm/client/wire.ts';

const killed = externalError('killed', 'git was killed');
const mistake = new SwarmError('BAD_INPUT', 'no such file: a/index.lock');

test('the kind survives another message and the way from a node to its client', () => {
  const received = unpackError(packError(reworded(killed, 'cannot land')));
  expect(received).toMatchObject({ code: 'BAD_INPUT', kind: 'killed', message: 'cannot land' });
});

test.each([{}, { kind: 'later' }])('an error of another release gets the kind of its code: %o', (fields) => {
  expect(unpackError(pack({ code: 'NO_QUORUM', message: 'no leader', ...fields })).kind).toBe('swarm');
});

test('a failure of git has the exit code of bad input, but is not taken for it', () => {
  expect([killed, mistake].map(exitCodeOf)).toEqual([EXIT.usage, EXIT.usage]);
  expect(ifBadInput(mistake)).toBeUndefined();
  expect(() => ifBadInput(killed)).toThrow(killed);
  expect(faultOf(mistake).next).toContain('Fix the arguments');
  expect(faultOf(killed).next).not.toContain('Fix the arguments');
});

test.each(['unavailable', 'rate-limit'] as const)('no surface takes an error of the kind %s for bad input', (kind) => {
  const outage = reworded(externalError(kind, 'HTTP 502'), 'cannot land');
  expect([outage.code, exitCodeOf(outage), statusOf(outage)]).toEqual(['UNAVAILABLE', EXIT.unreachable, 503]);
  expect(faultOf(outage).next).not.toContain('Fix the arguments');
});

test('one predicate covers every failure of another program, and no error of the swarm or bug', () => {
  expect(ERROR_KINDS.filter((kind) => !hasExternalCode(externalError(kind, 'git failed')))).toEqual([]);
  expect([new SwarmError('NO_QUORUM', 'no leader'), new TypeError('a bug')].some(hasExternalCode)).toBe(false);
});

test('a message that names a lock file does not make an error transient', () => {
  expect([mistake, externalError('contention', 'busy')].map(isTransient)).toEqual([false, true]);
});
