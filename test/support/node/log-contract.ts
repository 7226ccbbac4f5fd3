import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Outcome } from '#base/errors/errors.ts';
import { MAX_COMMAND_BYTES } from '#base/limits/log.ts';
import { configuration, type Entry } from '#base/protocol/state.ts';
import { settled } from '#base/time/request-retry.ts';
import { type LogIndex, type NodeId, nodeId } from '#base/values/ids.ts';
import type { Applied, NodeListener, StateMachine } from '#consensus/node/port.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';

/** What a member of the log under test is made of. */
export interface MemberParts {
  readonly id: NodeId;
  readonly machine: StateMachine<string>;
  readonly listener: NodeListener<string>;
}

/** Members of one log, which share whatever it is kept in. */
export interface LogUnderTest {
  /** Starts a member, with what it kept if it was there before. */
  start(parts: MemberParts): Promise<ReplicatedLog<string>>;
  dispose(): Promise<void>;
}

export const FOUNDERS = ['a', 'b', 'c'];
export const BOOTSTRAP = configuration(FOUNDERS.map(nodeId));

/** A member with a list of texts for a state. */
export class TestMember {
  readonly id: NodeId;
  readonly applied: string[] = [];
  readonly entries: Entry[] = [];
  readonly stopped: Error[] = [];
  readonly troubles: string[] = [];
  wasRemoved = false;
  log!: ReplicatedLog<string>;
  #waiting: (() => void)[] = [];

  private constructor(id: string) {
    this.id = nodeId(id);
  }

  static async start(swarm: LogUnderTest, id: string): Promise<TestMember> {
    const member = new TestMember(id);
    member.log = await swarm.start({ id: member.id, machine: member.#machine(), listener: member.#listener() });
    return member;
  }

  /** Resolves once `condition` holds, which is checked at every event of the log. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  propose(text: string): Promise<Applied<string>> {
    return settled((done) => this.log.propose(Buffer.from(text), done));
  }

  async read(): Promise<readonly string[]> {
    await settled<LogIndex>((done) => this.log.readBarrier(done));
    return [...this.applied];
  }

  get isLeading(): boolean {
    return this.log?.status().role === 'leader';
  }

  #machine(): StateMachine<string> {
    const { applied } = this;
    return {
      apply: ({ data }) => {
        applied.push(Buffer.from(data).toString());
        return `did ${applied.at(-1)}`;
      },
      capture: () => [Buffer.from(JSON.stringify(applied))].values(),
      restore: () => {
        let taken: string[] = [];
        return {
          add: (piece) => {
            taken = JSON.parse(Buffer.from(piece).toString());
          },
          finish: () => void applied.splice(0, applied.length, ...taken),
        };
      },
    };
  }

  #listener(): NodeListener<string> {
    const wake = (): void => {
      for (const resolve of this.#waiting.splice(0)) setImmediate(resolve);
    };
    return {
      onApplied: (entry) => {
        this.entries.push(entry);
        wake();
      },
      onRestored: wake,
      onRoleChanged: wake,
      onTrouble: ({ message }) => this.troubles.push(message),
      onRemoved: () => {
        this.wasRemoved = true;
        wake();
      },
      onStopped: (error) => {
        this.stopped.push(error);
        wake();
      },
    };
  }
}

export async function leaderAmong(members: readonly TestMember[]): Promise<TestMember> {
  return Promise.race(members.map((one) => one.until(() => one.isLeading).then(() => one)));
}

/** What every implementation of `ReplicatedLog` must do. */
export function logContract(name: string, create: () => Promise<LogUnderTest>): void {
  describe(`the replicated log ${name}`, () => {
    let swarm: LogUnderTest;
    let members: TestMember[];

    beforeEach(async () => {
      swarm = await create();
      members = await Promise.all(FOUNDERS.map((id) => TestMember.start(swarm, id)));
    });
    afterEach(async () => {
      await Promise.all(members.map(({ log }) => log.stop('at-once')));
      await swarm.dispose();
    });

    const other = (one: TestMember): TestMember => members.find((member) => member !== one) ?? one;

    test('applies the commands of all members everywhere, in one order, without gaps', async () => {
      const sent = members.flatMap((member) => [1, 2, 3, 4].map((number) => `${member.id}${number}`));
      const answers = await Promise.all(sent.map((text) => members.find(({ id }) => text[0] === id)?.propose(text)));
      expect(answers.map((one) => one?.result)).toEqual(sent.map((text) => `did ${text}`));
      expect(new Set(answers.map((one) => one?.index)).size).toBe(sent.length);
      const states = await Promise.all(members.map((member) => member.read()));
      expect(states[1]).toEqual(states[0]);
      expect(states[2]).toEqual(states[0]);
      expect([...(states[0] ?? [])].sort()).toEqual([...sent].sort());
      for (const { entries } of members) {
        expect(entries.map(({ index }) => index)).toEqual(entries.map((_, at) => at + (entries[0]?.index ?? 0)));
      }
      // Those of one member keep their order.
      expect(states[0]?.filter((text) => text.startsWith('a'))).toEqual(['a1', 'a2', 'a3', 'a4']);
    });

    test('a read sees what was acknowledged to another member before', async () => {
      for (let number = 0; number < 5; number++) {
        const [writer, reader] = [members[number % 3], members[(number + 1) % 3]];
        await writer?.propose(`n${number}`);
        expect(await reader?.read()).toContain(`n${number}`);
      }
    });

    test('has one leader, whose term begins with an entry of its own', async () => {
      const leader = await leaderAmong(members);
      const { term } = leader.log.status();
      const knows = (one: TestMember): boolean => one.log.status().leaderId === leader.id;
      await Promise.all(members.map((one) => one.until(() => knows(one))));
      expect(members.filter(({ isLeading }) => isLeading)).toEqual([leader]);
      await leader.until(() => leader.entries.some((entry) => entry.kind === 'noop' && entry.term === term));
    });

    test('gets another leader when the first one stops, and keeps what was acknowledged', async () => {
      const first = await leaderAmong(members);
      await first.propose('before');
      await first.log.stop('hand-over');
      const rest = members.filter((one) => one !== first);
      const second = await leaderAmong(rest);
      expect(second.log.status().term).toBeGreaterThan(0);
      await second.propose('after');
      for (const one of rest) expect(await one.read()).toEqual(['before', 'after']);
      const again = await TestMember.start(swarm, first.id);
      members = [...rest, again];
      expect(await again.read()).toEqual(['before', 'after']);
    });

    test('transfers leadership to the member that is named', async () => {
      const first = await leaderAmong(members);
      const next = other(first);
      const transfer = (from: TestMember, to: NodeId): Promise<NodeId> =>
        settled((done) => from.log.transfer(to, done));
      await expect(transfer(next, first.id)).rejects.toMatchObject({ code: 'NOT_LEADER' });
      // Rejected, without an effect, until the target has announced itself to the leader.
      await expect.poll(() => transfer(first, next.id)).toBe(next.id);
      await next.until(() => next.isLeading);
      await first.until(() => !first.isLeading);
      await first.propose('from the former leader');
    });

    test('takes in a member, which gets all of the log, and lets it go again', async () => {
      await members[0]?.propose('early');
      const leader = await leaderAmong(members);
      const change = (type: 'add-learner' | 'remove') =>
        settled((done) => leader.log.changeMembership([{ type, id: nodeId('d') }], done));
      const late = other(leader);
      const refused = settled((done) => late.log.changeMembership([], done));
      await expect(refused).rejects.toMatchObject({ code: 'NOT_LEADER' });
      // A Raft leader takes no change before it has committed an entry of its term.
      await leader.propose('ready');
      const joined = await TestMember.start(swarm, 'd');
      members.push(joined);
      expect(await change('add-learner')).toMatchObject({ voters: FOUNDERS, learners: ['d'] });
      await joined.until(() => joined.log.status().configuration.learners.length === 1);
      expect(await joined.read()).toEqual(['early', 'ready']);
      expect(joined.log.status().role).toBe('learner');
      expect(await joined.propose('from d')).toMatchObject({ result: 'did from d' });
      expect(await change('remove')).toMatchObject({ learners: [] });
      await joined.until(() => joined.wasRemoved);
    });

    test('shows the latest entries, from any index', async () => {
      const member = members[0] as TestMember;
      const indexes: LogIndex[] = [];
      for (const text of ['x', 'y', 'z']) indexes.push((await member.propose(text)).index);
      const [, second = 0, third = 0] = indexes;
      // Another leader may have begun meanwhile, with an entry of its own.
      const from = (index: number, limit: number) =>
        member.log
          .committed(index as LogIndex, limit)
          .flatMap(({ data, kind }) => (kind === 'command' ? Buffer.from(data).toString() : []));
      expect(from(second, 9)).toEqual(['y', 'z']);
      expect(from(second, 1)).toEqual(['y']);
      expect(from(third + 1, 9)).toEqual([]);
      expect(from(0, 10_000)).toEqual(['x', 'y', 'z']);
    });

    test('writes a snapshot when it is asked to', async () => {
      const member = members[0] as TestMember;
      const { index } = await member.propose('one');
      const taken = await Promise.all([1, 2].map(() => settled((done) => member.log.snapshot(done))));
      for (const { index: upTo } of taken as { index: number }[]) expect(upTo).toBeGreaterThanOrEqual(index);
    });

    test('refuses a command that is too large, and takes the largest', async () => {
      const member = members[0] as TestMember;
      const tooLarge = member.propose('x'.repeat(MAX_COMMAND_BYTES + 1));
      await expect(tooLarge).rejects.toMatchObject({ code: 'PROPOSAL_TOO_LARGE' });
      await member.propose('x'.repeat(MAX_COMMAND_BYTES));
      expect((await other(member).read())[0]).toHaveLength(MAX_COMMAND_BYTES);
    });

    test('answers every request once when it stops', async () => {
      const member = members[0] as TestMember;
      const answers: Outcome<unknown>[] = [];
      const note = (outcome: Outcome<unknown>): void => void answers.push(outcome);
      member.log.propose(Buffer.from('last'), note);
      member.log.readBarrier(note);
      await member.log.stop('at-once');
      member.log.propose(Buffer.from('too late'), note);
      member.log.readBarrier(note);
      expect(answers).toHaveLength(4);
      expect(answers.slice(2)).toMatchObject([{ error: { code: 'STOPPED' } }, { error: { code: 'STOPPED' } }]);
    });
  });
}
