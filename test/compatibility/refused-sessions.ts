import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { pack, unpack } from 'msgpackr';
import type { TaskCommand } from '#index.ts';
import { copyLog } from './busy-swarm.ts';
import { type HashFact, placeIn } from './driver.ts';
import type { Release } from './release.ts';

export interface RefusedSessionsFacts {
  readonly last: HashFact;
  /** Results of the commands under test, in their order: `ok`, or the error code. */
  readonly outcomes: Readonly<Record<string, string>>;
}

/** Kind of the request that proposes a command: docs/internals/wire.md. */
const PROPOSE = 1;
/** Unacknowledged answers that a session may have. */
const MOST_ANSWERS = 1_024;
/** Open sessions, and remembered closed ones. */
const MOST_SESSIONS = 4_096 + 10_000;
/** An arbitrary wall clock, equal in all commands so that the log compresses well. */
const AT = 1_790_000_000_000;
const AT_ONCE = 512;

type Result = { readonly ok: true } | { readonly ok: false; readonly code: string };

/**
 * The log of a node in which one client leaves too many answers unacknowledged, and another uses a closed session again.
 * A new log level may answer these commands differently, but the state after these entries must not change.
 */
export async function recordRefusedSessions(release: Release, folder: string): Promise<RefusedSessionsFacts> {
  const state = join(folder, 'state');
  const run = (...args: string[]): Promise<string> => release.run(args, placeIn(folder));
  await run('up', '--agents', '1');
  const swarm = await release.api.connectSwarm({ dir: state, name: 'recorder' });
  const send = async (id: string, [sequence, ack]: readonly [number, number], body: TaskCommand): Promise<string> => {
    const envelope = { at: AT, session: { id, sequence, ack }, body };
    const result = unpack(await swarm.ask(PROPOSE, pack(envelope))) as Result;
    return result.ok ? 'ok' : result.code;
  };
  const submit = (id: string): TaskCommand => {
    const task = {
      id,
      title: id,
      run: 'true',
      gate: 'never',
      requires: [],
      priority: 'normal',
      dependsOn: [],
      env: {},
    } as const;
    return { kind: 'submit', key: id, tasks: [task] };
  };
  const outcomes: Record<string, string> = {};

  outcomes['the first command of a session'] = await send('greedy', [1, 1], { kind: 'resume' });
  for (let from = 2; from <= MOST_ANSWERS; from += AT_ONCE) {
    const batch = Array.from({ length: Math.min(AT_ONCE, MOST_ANSWERS - from + 1) }, (_, at) => from + at);
    await Promise.all(batch.map((sequence) => send('greedy', [sequence, 1], { kind: 'resume' })));
  }
  const late = MOST_ANSWERS + 1;
  outcomes['a command over the limit of answers'] = await send('greedy', [late, 1], submit('late'));
  outcomes['its second copy at once'] = await send('greedy', [late, 1], submit('late'));
  outcomes['the next one, which acknowledges'] = await send('greedy', [late + 1, MOST_ANSWERS], submit('next'));
  outcomes['the late copy of the refused one'] = await send('greedy', [late, 1], submit('late'));

  outcomes['the first command of another session'] = await send('closed', [1, 1], submit('once'));
  const { appliedIndex } = await swarm.query({ kind: 'overview' });
  await swarm.execute({ kind: 'session-expire', sessionId: 'closed', lastIndex: appliedIndex });
  outcomes['the same after its session was closed'] = await send('closed', [1, 1], submit('once'));
  for (let from = 1; from <= MOST_SESSIONS; from += AT_ONCE) {
    const ids = Array.from({ length: AT_ONCE }, (_, at) => `s${from + at}`);
    const opening = (sessionId: string): Uint8Array => pack({ at: AT, body: { kind: 'session-open', sessionId } });
    await Promise.all(ids.map((id) => swarm.ask(PROPOSE, opening(id))));
  }
  outcomes['the same long after its session was closed'] = await send('closed', [1, 1], submit('once'));
  outcomes['a later command of a session that is not known'] = await send('strange', [2, 1], submit('strange'));

  const { appliedIndex: index, stateHash } = await swarm.query({ kind: 'overview' });
  await swarm.close();
  await run('down');
  copyLog(join(state, 'swarm/nodes/raft-manager-1/wal'), join(folder, 'refused-sessions'));
  for (const unused of [state, join(folder, 'trust')]) rmSync(unused, { recursive: true });
  return { last: { index, stateHash }, outcomes };
}
