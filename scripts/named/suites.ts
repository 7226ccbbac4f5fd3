import { type NamedCommand, type NamedCommands, tsx } from './command.ts';

function vitest(...projects: readonly string[]): NamedCommand['command'] {
  return ['vitest', 'run', ...projects.flatMap((project) => ['--project', project])];
}

/** The tests beyond `npm test`. docs/internals/testing.md says what each needs. */
export const SUITES: NamedCommands = {
  slow: { about: 'the other tests of modules, with real repositories', command: vitest('slow', 'slow-isolated') },
  stories: { about: 'scenarios with swarms of processes', command: vitest('stories') },
  board: { about: 'the board in a browser', command: vitest('board') },
  client: { about: 'the real agent clients against scripted APIs', command: vitest('client') },
  install: { about: 'the tarball, a git URL and the plugin', command: vitest('install') },
  sandbox: { about: 'commands in the sandbox', command: vitest('sandbox') },
  filters: { about: "git's filters, and isolation with real package managers", command: vitest('filters') },
  forge: { about: 'the real gh against a mock of GitHub', command: vitest('forge') },
  'old-git': { about: 'most git commands, with the oldest supported git', command: ['bash', '.ci/old-git'] },
  'bash-as-sh': { about: 'our shell code, with bash in place of dash', command: ['bash', '.ci/bash-as-sh'] },
  etcd: { about: 'a log in etcd, while members and instances are killed', command: vitest('etcd') },
  conformance: { about: 'files of other projects', command: vitest('conformance') },
  chaos: { about: 'real processes under faults, and random repositories', command: vitest('chaos') },
  faults: { about: 'failing disks', command: vitest('faults') },
  attacks: { about: 'a swarm under bad handshakes and slow sockets', command: vitest('attacks') },
  mutants: { about: 'planted bugs, each of which a test must notice', command: vitest('mutants'), skipsBuild: true },
  seeds: { about: '600 seeds of the simulator', command: vitest('seeds'), skipsBuild: true },
  sim: { about: 'the simulator, with the seeds that you choose', command: tsx('test/correctness/simulation/main.ts') },
  exhaustive: {
    about: 'every state of Raft within bounds',
    command: tsx('test/correctness/exhaustive/main.ts'),
    skipsBuild: true,
  },
  fuzz: { about: 'mutated input for every parser', command: tsx('test/security/attacks/main.ts'), skipsBuild: true },
  load: {
    about: 'npm test on busy CPUs, to find tests that depend on timing',
    command: ['node', 'scripts/under-load.js', 'npm', 'test'],
    skipsBuild: true,
  },
};
