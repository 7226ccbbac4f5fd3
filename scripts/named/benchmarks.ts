import { type NamedCommands, tsx } from './command.ts';

/** The programs in `bench/`. docs/internals/benchmarks.md has their results. */
export const BENCHMARKS: NamedCommands = {
  accounting: { about: 'recording who wrote each file', command: tsx('bench/accounting.ts'), skipsBuild: true },
  agents: { about: 'reading large and hostile agent files', command: tsx('bench/agents.ts') },
  board: { about: 'the board with 2,000 tasks and 20 agents', command: tsx('bench/board.ts') },
  commits: {
    about: 'how well the commits of a result stand apart',
    command: tsx('bench/commits.ts'),
    skipsBuild: true,
  },
  compare: { about: 'this checkout against another one', command: tsx('bench/compare.ts') },
  crdt: { about: 'concurrent operations on shared documents', command: tsx('bench/crdt.ts') },
  growth: { about: 'speed by voters, entry size, open tasks and log length', command: tsx('bench/growth.ts') },
  heal: { about: 'convergence of documents after a partition', command: tsx('bench/crdt-heal.ts') },
  histories: {
    about: 'the check of histories for linearizability',
    command: tsx('bench/histories.ts'),
    skipsBuild: true,
  },
  hook: { about: 'a Claude Code hook against a bare start of Node', command: tsx('bench/plugin-hook.ts') },
  idle: { about: 'start, CPU time and memory of an idle swarm', command: tsx('bench/idle.ts') },
  issues: { about: 'prompts, CPU time and memory for 10 and 100 issues', command: tsx('bench/issues.ts') },
  limit: { about: 'the minimal pipeline of durable commits', command: tsx('bench/limit/main.ts'), skipsBuild: true },
  machines: { about: 'one run on several machines', command: tsx('bench/machines.ts') },
  night: { about: 'a scripted backlog with a slow setup and verify', command: tsx('bench/night.ts') },
  parsers: { about: 'the costliest mutated input of each parser', command: tsx('bench/parsers.ts'), skipsBuild: true },
  peers: { about: 'durable writes beside etcd, NATS JetStream and BullMQ', command: tsx('bench/peers.ts') },
  plan: { about: 'the time from run to verified work', command: tsx('bench/plan.ts') },
  proofs: { about: 'what the tests of real commits prove', command: tsx('bench/proofs.ts'), skipsBuild: true },
  runs: { about: 'the time from run to its first task', command: tsx('bench/runs.ts') },
  scaling: {
    about: 'commands per second by engine and number of instances',
    command: tsx('bench/scaling.ts'),
    skipsBuild: true,
  },
  shortcuts: { about: 'which shortcuts of scripted agents are caught', command: tsx('bench/shortcuts.ts') },
  smoke: { about: 'durable commits, failover and memory of three nodes', command: tsx('bench/smoke.ts') },
  snapshot: {
    about: 'pauses of the event loop for a snapshot',
    command: tsx('bench/snapshot-pauses.ts'),
    skipsBuild: true,
  },
  soak: { about: 'memory and disk over a million commands', command: tsx('bench/soak.ts') },
  tasks: { about: 'claimed and completed tasks per second', command: tsx('bench/tasks.ts') },
  weakened: {
    about: 'false alarms about weakened checks in real commits',
    command: tsx('bench/weakened.ts'),
    skipsBuild: true,
  },
  worktrees: { about: 'each step of a task in a large worktree', command: tsx('bench/worktrees.ts'), skipsBuild: true },
};
