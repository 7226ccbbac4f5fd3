import { describe, expect, test } from 'vitest';
import { type ErrorCode, InvariantError, SwarmError } from '#base/errors/errors.ts';
import { isRefusedForNow, isRetriable, retry } from '#base/time/request-retry.ts';
import { isTemporary } from '#swarm/members/membership.ts';

/** A request that fails with each of `errors` in turn and then succeeds. */
function failingWith(...errors: readonly Error[]): () => Promise<string> {
  const left = [...errors];
  return async () => {
    const error = left.shift();
    if (error !== undefined) throw error;
    return 'done';
  };
}

const refusal = (code: ErrorCode): SwarmError => new SwarmError(code, code);

describe('which requests may be repeated', () => {
  test.each<{ code: ErrorCode; why: string; once: boolean; idempotent: boolean; admission: boolean }>([
    { code: 'NO_QUORUM', why: 'an election is in progress', once: true, idempotent: true, admission: true },
    { code: 'NOT_LEADER', why: 'leadership has just moved', once: true, idempotent: true, admission: true },
    {
      code: 'NOT_READY',
      why: 'nothing is committed in this term yet',
      once: true,
      idempotent: true,
      admission: true,
    },
    {
      code: 'CHANGE_IN_FLIGHT',
      why: 'another membership change is open',
      once: true,
      idempotent: true,
      admission: true,
    },
    {
      code: 'TRANSFER_IN_PROGRESS',
      why: 'leadership is being transferred',
      once: true,
      idempotent: true,
      admission: true,
    },
    {
      code: 'PROPOSAL_DROPPED',
      why: 'another entry was committed instead',
      once: true,
      idempotent: true,
      admission: true,
    },
    { code: 'NOT_RUNNING', why: 'no node answers', once: true, idempotent: true, admission: true },
    { code: 'BUSY', why: 'too much is pending', once: true, idempotent: true, admission: true },
    { code: 'DISK_FULL', why: 'space may be freed', once: true, idempotent: true, admission: true },
    { code: 'OUTCOME_UNKNOWN', why: 'the answer was lost', once: false, idempotent: true, admission: true },
    { code: 'TIMEOUT', why: 'no answer in time', once: false, idempotent: true, admission: true },
    {
      code: 'SESSION_EXPIRED',
      why: 'a new attempt opens a session',
      once: false,
      idempotent: false,
      admission: true,
    },
    {
      code: 'MALFORMED',
      why: 'it would be malformed again',
      once: false,
      idempotent: false,
      admission: false,
    },
    { code: 'STOPPED', why: 'the own node has stopped', once: false, idempotent: false, admission: false },
    { code: 'STALE_FENCE', why: 'the log has decided', once: false, idempotent: false, admission: false },
    { code: 'LIMIT_EXCEEDED', why: 'the log has decided', once: false, idempotent: false, admission: false },
    { code: 'UNAUTHORIZED', why: 'the token is wrong', once: false, idempotent: false, admission: false },
    {
      code: 'WRONG_CLUSTER',
      why: 'the node is of another swarm',
      once: false,
      idempotent: false,
      admission: false,
    },
    { code: 'DATA_DAMAGED', why: 'a file cannot be read', once: false, idempotent: false, admission: false },
    {
      code: 'NO_VOTERS_LEFT',
      why: 'the change is impossible',
      once: false,
      idempotent: false,
      admission: false,
    },
  ])('$code ($why): once $once, idempotent $idempotent, admission $admission', ({ code, ...expected }) => {
    const error = refusal(code);
    const found = {
      once: isRefusedForNow(error),
      idempotent: isRetriable(error),
      admission: isTemporary(error),
    };
    expect(found).toEqual({
      once: expected.once,
      idempotent: expected.idempotent,
      admission: expected.admission,
    });
  });

  test('a bug ends every request', () => {
    for (const bug of [new InvariantError('a bug'), new TypeError('a bug')]) {
      expect([isRetriable(bug), isTemporary(bug)]).toEqual([false, false]);
    }
  });

  test('an admission outlasts a file that could not be written', () => {
    expect(isTemporary(Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' }))).toBe(true);
  });
});

describe('a request that failed', () => {
  test('is repeated until it succeeds', async () => {
    expect(await retry(failingWith(refusal('NO_QUORUM'), refusal('OUTCOME_UNKNOWN')))).toBe('done');
  });

  test('is not repeated when that is useless', async () => {
    const error = refusal('UNKNOWN_TASK');
    await expect(retry(failingWith(error))).rejects.toBe(error);
  });

  test('that must not be carried out twice is not repeated when its outcome is unknown', async () => {
    const error = refusal('OUTCOME_UNKNOWN');
    await expect(retry(failingWith(error), { when: isRefusedForNow })).rejects.toBe(error);
  });

  test('reports each reason once, and again after another reason', async () => {
    const reported: string[] = [];
    const codes: ErrorCode[] = ['NO_QUORUM', 'NO_QUORUM', 'NOT_LEADER', 'NO_QUORUM'];
    await retry(failingWith(...codes.map(refusal)), {
      onRetry: (error) => reported.push((error as SwarmError).code),
    });
    expect(reported).toEqual(['NO_QUORUM', 'NOT_LEADER', 'NO_QUORUM']);
  });

  test('is given up with its last error when the time is over', async () => {
    const never = (): Promise<never> => Promise.reject(refusal('NO_QUORUM'));
    await expect(retry(never, { timeoutMs: 50 })).rejects.toMatchObject({ code: 'NO_QUORUM' });
  });

  test('is given up with its last error when the signal is aborted during a pause', async () => {
    const stop = new AbortController();
    const busy = new SwarmError('BUSY', 'later', { retryAfterMs: 60_000 });
    const request = retry(() => Promise.reject(busy), {
      signal: stop.signal,
      onRetry: () => setImmediate(() => stop.abort()),
    });
    await expect(request).rejects.toBe(busy);
  });
});
