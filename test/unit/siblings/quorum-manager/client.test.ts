import { describe, expect, test } from 'vitest';
import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { quorumManager } from '#siblings/quorum-manager/client.ts';
import { plan } from '#siblings/quorum-manager/plan.ts';
import { decodeRequest } from '#siblings/quorum-manager/requests.ts';
import { pack } from '#swarm/client/wire.ts';
import { leader, learner, policy, voter } from './members.ts';

const made = plan([leader('a'), voter('b'), learner('c')], policy());

/** A client link that refuses with these codes in turn, and then answers. */
function askedWith(...refusals: readonly ErrorCode[]) {
  const asked: string[] = [];
  const ask = async (_kind: number, body: Uint8Array): Promise<Uint8Array> => {
    asked.push(decodeRequest(body).request.op);
    const code = refusals[asked.length - 1];
    if (code !== undefined) throw new SwarmError(code, 'the connection to a closed before a response arrived');
    return pack({});
  };
  return { asked, manager: quorumManager({ ask }, { timeoutMs: 60_000 }) };
}

describe('the client of the quorum manager', () => {
  test.each(['NOT_LEADER', 'NO_QUORUM', 'NOT_RUNNING', 'OUTCOME_UNKNOWN'] as const)(
    'repeats a request for a plan, which changes nothing: %s',
    async (code) => {
      const { asked, manager } = askedWith(code);
      await manager.plan();
      expect(asked).toEqual(['plan', 'plan']);
    },
  );

  test.each(['NOT_LEADER', 'NO_QUORUM', 'CHANGE_IN_FLIGHT'] as const)(
    'repeats the application of a plan if none of it was done: %s',
    async (code) => {
      const { asked, manager } = askedWith(code);
      await manager.apply(made);
      expect(asked).toEqual(['apply', 'apply']);
    },
  );

  test.each(['OUTCOME_UNKNOWN', 'STALE_VERSION', 'UNSAFE_CHANGE'] as const)(
    'does not repeat it if some of it may have been done: %s',
    async (code) => {
      const { asked, manager } = askedWith(code);
      await expect(manager.apply(made)).rejects.toMatchObject({ code });
      expect(asked).toEqual(['apply']);
    },
  );

  test('says where to look when the leader is lost while it applies a plan', async () => {
    const { manager } = askedWith('OUTCOME_UNKNOWN');
    await expect(manager.apply(made)).rejects.toThrow(
      /closed before a response arrived\. Check the voters with .*quorum status" and create a new plan/,
    );
  });

  test('applies a new plan if none is given', async () => {
    const asked: string[] = [];
    const ask = async (_kind: number, body: Uint8Array): Promise<Uint8Array> => {
      const { request } = decodeRequest(body);
      asked.push(request.op);
      return pack(request.op === 'plan' ? made : {});
    };
    await quorumManager({ ask }).apply();
    expect(asked).toEqual(['plan', 'apply']);
  });
});
