import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { configuration } from '#base/protocol/state.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import { logIndex, nodeId } from '#base/values/ids.ts';
import type { Node } from '#consensus/node/node.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { ApplyResult } from '#domain/machine/machine.ts';
import { Instance, type InstanceOptions } from '#swarm/server/instance.ts';
import { Worker } from '#work/attempt/worker/worker.ts';
import { Log } from '../../../support/domain/log.ts';

const ID = nodeId('n1');
const URL = 'ws://127.0.0.1:4000';

/** An instance on a log whose commands are applied at once. */
function instanceOn(log: Log): Instance {
  const idle = { onApplied: () => undefined, onRestored: () => undefined, close: () => undefined };
  const options: Partial<InstanceOptions> = {
    id: ID,
    name: ID,
    createWorker: (services) =>
      new Worker({
        ...services,
        instanceId: ID,
        agent: 'any',
        capabilities: [],
        capacity: 1,
        life: 'first',
        machine: log.machine,
        runAttempt: async () => ({ kind: 'lost' }),
      }),
    version: 'test',
    leaseMs: 60_000,
    verifyEveryMs: 0,
    budget: {},
    machine: log.machine,
    folder: swarmFolder('/nowhere'),
    addresses: { ...idle, learn: () => undefined, find: () => undefined },
    registry: { publish: () => undefined, withdraw: () => undefined, noteRemoval: () => undefined },
    onTrouble: (error) => {
      throw error;
    },
  };
  const node: Partial<Node<ApplyResult>> = {
    propose: (command, done) => done({ ok: true, value: { index: logIndex(1), result: log.append(command) } }),
    stop: async () => undefined,
    status: () => ({ configuration: configuration([ID]) }) as ReturnType<Node<ApplyResult>['status']>,
  };
  const instance = new Instance(options as InstanceOptions);
  instance.start(node as Node<ApplyResult>, URL);
  onTestFinished(() => instance.stop('at-once'));
  return instance;
}

test('an instance that learns the level of the log from a snapshot is found by the others, too', async () => {
  const log = new Log();
  const instance = instanceOn(log);
  await setImmediate();
  expect(log.entries).toEqual([]);
  // The entry that raised the level is in a snapshot of the leader.
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  instance.listener.onRestored?.(logIndex(1));
  await expect.poll(() => log.machine.members.get(ID)?.url).toBe(URL);
  expect(log.machine.instances.has(ID)).toBe(true);
});
