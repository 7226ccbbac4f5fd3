import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { DEFAULT_AGENT, PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import { executorOf } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { BOOTSTRAP_DEFAULTS, planFromOptions } from '#swarm/hosting/bootstrap.ts';
import { changeRoster, type GivenOptions } from '#swarm/hosting/change-roster.ts';

const [A, B] = ['exec: cat {promptFile}', 'exec: wc {promptFile}'] as const;
const CODER = join(PACKAGE_AGENTS, 'coder.md');
const context = {
  project: { project: '/project', standing: '/project/.raft-manager/swarm' } as ProjectFolder,
  environment: process.env,
  warn: () => undefined,
};

const created = (given: GivenOptions) =>
  planFromOptions({ ...BOOTSTRAP_DEFAULTS, ...given }, { ...context, name: 'swarm', secured: false });

test.each<{ why: string; given: GivenOptions }>([
  { why: 'an executor', given: { agents: 2, executor: A, model: 'm', maxTurns: 3 } },
  { why: 'the default agent by name', given: { agentFile: [DEFAULT_AGENT] } },
  { why: 'several executors', given: { worker: [A, B, B], agentFile: [CODER] } },
  { why: 'fixed options', given: { port: 7101, host: '127.0.0.1', budgetTokens: 5, lease: 1_000, verifyEvery: 0 } },
])('the options that created a swarm do not change it: $why', async ({ given }) => {
  const roster = await created(given);
  expect(await changeRoster(roster, given, context)).toStrictEqual(roster);
});

test.each<{ why: string; given: GivenOptions; executors: readonly string[]; model?: string; agent?: string }>([
  { why: 'a limit leaves the rest', given: { maxTurns: 9 }, executors: [A, B, B], model: 'm' },
  { why: 'one executor replaces all', given: { executor: A }, executors: [A, A, A], model: 'm' },
  { why: 'a new executor drops the model', given: { executor: 'command' }, executors: Array(3).fill('command') },
  { why: 'workers are assigned in order', given: { worker: [B, A, A], model: 'n' }, executors: [B, A, A], model: 'n' },
  {
    why: 'an agent keeps the executors',
    given: { agentFile: [CODER] },
    executors: [A, B, B],
    model: 'm',
    agent: 'coder',
  },
])('instances keep their ids and votes: $why', async ({ agent = 'raft-manager', executors, given, model }) => {
  const before = await created({ worker: [A, B, B], model: 'm' });
  const after = await changeRoster(before, given, context);
  expect({ clusterId: after.clusterId, model: after.model }).toEqual({ clusterId: before.clusterId, model });
  expect(after.nodes.map((node) => [node.id, node.voter, node.agent, executorOf(after, node)])).toEqual(
    before.nodes.map(({ id, voter }, at) => [id, voter, agent, executors[at]]),
  );
});

test.each<{ given: GivenOptions; says: RegExp }>([
  { given: { port: 7101 }, says: /--port only applies to a new swarm; omit it, or start a separate swarm with --dir$/ },
  { given: { budgetUsd: 1 }, says: /--budget-usd only applies .* "raft-manager swarm budget"$/ },
  { given: { worker: [A], executor: A }, says: /cannot be used together/ },
])('rejects $given', async ({ given, says }) => {
  await expect(changeRoster(await created({}), given, context)).rejects.toThrow(says);
});

test('a file that gets no instance is named, and so is the lack of an eligible agent', async () => {
  const warn = vi.fn();
  await changeRoster(await created({ agents: 1 }), { agentFile: [CODER, DEFAULT_AGENT] }, { ...context, warn });
  expect(warn.mock.calls.flat()).toEqual([
    expect.stringContaining(`no instance is left for ${DEFAULT_AGENT}, because the swarm has only 1`),
    expect.stringContaining('no agent with leader_election'),
  ]);
});

test('a voter stands for election if the eligible agent goes to a learner', async () => {
  const { nodes } = await changeRoster(await created({ agents: 2 }), { agentFile: [CODER, DEFAULT_AGENT] }, context);
  expect(nodes).toMatchObject([{ agent: 'coder', standing: 'eligible', voter: true }, { voter: false }]);
});
