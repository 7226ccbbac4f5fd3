import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Entry } from '#base/protocol/state.ts';
import { logIndex } from '#base/values/ids.ts';
import { decodeEnvelope, encodeEnvelope } from '#domain/commands/codec.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { isDecided, isInQueue } from '#domain/queue/queue-record.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import { releasesWith, unpack } from './recording.ts';
import { replay } from './replay.ts';

/** Patterns for the logs that have many entries after their snapshot, by recording. */
const LOGS = {
  'busy-swarm': 'whole-log',
  'interrupted-run': 'repository/.raft-manager/runs/*/nodes/*-1/wal',
  'project-runs': 'repository/{.,.git}/.raft-manager/swarm/nodes/coder-2/wal',
  'killed-run': 'repository/{.,.git}/.raft-manager/{swarm,runs/*}/nodes/coder-1/wal',
  'unfinished-runs': 'whole-log',
};

const RECORDINGS = Object.entries(LOGS).flatMap(([subject, log]) =>
  releasesWith(subject).map((release) => ({ log, release, subject })),
);

/** A copy of `machine` after the first entry of a coordinator of this release, which follows `last`. */
function raised(machine: TaskMachine, last: Entry): TaskMachine {
  const copy = new TaskMachine();
  const restoration = copy.restore();
  for (const piece of Iterator.from(machine.capture())) restoration.add(piece);
  restoration.finish();
  const at = decodeEnvelope(last.data)?.at ?? 0;
  const data = encodeEnvelope({ at, body: { kind: 'raise-level', level: LATEST_LEVEL } });
  expect(copy.apply({ ...last, index: logIndex(last.index + 1), data }).result).toMatchObject({ ok: true });
  return copy;
}

/** What a task has spent, and the work that it has submitted. A merged task may be completed by the raise. */
function keptOf({ attempts, failures, id, last, merge, pendingReview, phase }: TaskRecord): object {
  const isMerged = merge?.status === 'merged' || phase.state === 'completed';
  const submitted = isInQueue(merge) && { work: merge?.work, result: merge?.result, isDecided: isDecided(merge) };
  const work = isMerged ? (merge?.result.work ?? last?.work) : submitted;
  return { id, attempts, failures, pendingReview, isMerged, work, hasFailed: phase.state === 'failed' };
}

function stateOf({ queues, tasks }: TaskMachine): object {
  return {
    tasks: [...tasks.values()].map(keptOf),
    decisions: [...queues.values()].flatMap(({ decision, head, landing }) =>
      decision || landing ? { decision, head, landing } : [],
    ),
  };
}

function holdersIn(machine: TaskMachine): readonly string[] {
  const queues = [...machine.queues.values()].filter(({ lease }) => lease !== undefined);
  return [...machine.leased().map(({ id }) => id), ...queues.map(({ name }) => name)];
}

// A release can be killed after any entry.
test.each(RECORDINGS)(
  'after any entry of $subject of $release, the raise ends all leases and keeps all work',
  async ({ log, release, subject }) => {
    const folder = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    unpack(release, subject, folder);
    const [wal = log] = globSync(log, { cwd: folder });
    let held = 0;
    await replay(join(folder, wal), (machine, entry) => {
      if (holdersIn(machine).length === 0) return;
      held += 1;
      if (machine.level === LATEST_LEVEL) return;
      const after = raised(machine, entry);
      expect(holdersIn(after), `after entry ${entry.index}`).toEqual([]);
      expect(stateOf(after), `after entry ${entry.index}`).toEqual(stateOf(machine));
    });
    expect(held).toBeGreaterThan(0);
  },
);
