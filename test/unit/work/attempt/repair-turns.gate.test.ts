import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { leaseOf } from '#domain/task/task.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from './worktree-swarm.ts';

/** Adds the task's line to `a.txt`, and keeps both sides of a conflict. */
const addLine: Script = ({ cwd, taskId }) => {
  const lines = read(cwd, 'a.txt').match(/^\w+$/gm) ?? [];
  write(cwd, { 'a.txt': `${[...new Set([...lines, taskId])].join('\n')}\n` });
  return 'done';
};

function mergedLines(swarm: WorktreeSwarm): readonly string[] {
  return swarm.repository.git('show', 'raft/r1/result:a.txt').split('\n').sort();
}

test.each([
  { kind: 'agents', spec: {} },
  { kind: 'commands', spec: { prompt: undefined, run: 'append' } },
])('four $kind that change the same place need three further rounds', async ({ spec }) => {
  const ids = ['b', 'c', 'd', 'e'];
  const swarm = new WorktreeSwarm({ agents: ids.length });
  const agents = new EventEmitter();
  const allStarted = once(agents, 'started');
  const script: Script = async (execution, round) => {
    if (swarm.calls.length === ids.length) agents.emit('started');
    await allStarted;
    return addLine(execution, round);
  };
  await swarm.work(Object.fromEntries(ids.map((id) => [id, script])), Object.fromEntries(ids.map((id) => [id, spec])));
  expect(mergedLines(swarm)).toEqual(['a', ...ids]);
  expect(swarm.calls).toHaveLength(7);
});

test('a conflict that arises while rejected work waits for an agent is left to the queue', async () => {
  const swarm = new WorktreeSwarm({ agents: 2, verify: '! grep bad state' });
  const commands = new EventEmitter();
  const [rejected, merged] = [once(commands, 'reject-merge'), once(commands, 'record-merge')];
  swarm.beforeCommand = (command) => {
    // The worker of `c` gets no further task, so `b` waits for the agent that `busy` occupies.
    if (command.kind === 'enqueue' && command.taskId === 'c') {
      swarm.log.register(leaseOf(swarm.log.task('c'))?.holder ?? '', { capacity: 0, life: 'first' });
    }
    commands.emit(command.kind);
  };
  await swarm.work({
    b: (execution, round) => {
      write(execution.cwd, { state: round === 1 ? 'bad' : 'good' });
      return addLine(execution, round);
    },
    c: (execution, round) => rejected.then(() => addLine(execution, round)),
    busy: () => merged.then(() => 'NO CHANGES: none are needed'),
  });
  expect(swarm.told.get('b')).toEqual([
    undefined,
    expect.stringContaining('grep bad state'),
    expect.stringContaining('conflict markers'),
  ]);
  expect(mergedLines(swarm)).toEqual(['a', 'b', 'c']);
});
