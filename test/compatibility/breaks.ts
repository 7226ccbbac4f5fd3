/** A comparison with the latest release: a part of its interface, or the output of the commands on one of its recordings. */
export type Comparison =
  | 'commands'
  | 'tools'
  | 'variables'
  | 'exports'
  | 'busy-swarm'
  | 'etcd-swarm'
  | 'project-runs'
  | 'unattended-runs'
  | 'backlog-runs'
  | 'unfinished-runs';

export interface Break {
  /** Text that occurs in the reported differences, such as `"hooks allow" is gone`. */
  readonly name: string;
  /** The comparisons that report it. Each of them fails if it does not. */
  readonly in: readonly Comparison[];
  readonly reason: string;
}

/**
 * The intended differences from the latest release. Each has an upgrade step in the changelog. The list is emptied when
 * the next release is recorded.
 */
const BREAKS: readonly Break[] = [
  { name: '"hooks allow', in: ['commands', 'busy-swarm'], reason: 'It was the older name of "trust".' },
  {
    name: '.concerns is gone',
    in: ['exports', 'busy-swarm', 'project-runs', 'unattended-runs', 'backlog-runs', 'unfinished-runs'],
    reason: 'The concerns of a run were an older form of its findings.',
  },
  { name: 'Concern is not exported', in: ['exports'], reason: 'These were the types of those concerns.' },
  ...['uncovered', 'resolvedConcerns'].map(
    (list): Break => ({
      name: `.${list} `,
      in: ['exports', 'busy-swarm', 'etcd-swarm', 'unattended-runs', 'backlog-runs', 'unfinished-runs'],
      reason: 'This list of a goal check was an older form of its findings.',
    }),
  ),
  {
    name: 'check.severities is gone',
    in: ['exports', 'busy-swarm', 'etcd-swarm'],
    reason: 'Each finding has its severity.',
  },
  { name: 'check.confirmedConcerns is gone', in: ['exports'], reason: 'Each finding has its state.' },
  {
    name: '.workCounts is gone',
    in: ['exports', 'busy-swarm', 'etcd-swarm', 'unattended-runs', 'backlog-runs', 'unfinished-runs'],
    reason: 'The `counts` of a run are now those of its work.',
  },
  { name: '.upgrade is gone', in: ['exports'], reason: 'A swarm runs one release, and waits for no upgrade.' },
  { name: '"LEVEL_TOO_LOW"', in: ['exports'], reason: 'No request fails for the level of the log.' },
  { name: '.level is gone', in: ['exports'], reason: 'The log of a merge queue is always at the latest level.' },
  { name: '.capacity has to be given', in: ['exports'], reason: 'Every member of a swarm reports it.' },
  ...[
    'usageWithoutRuns',
    'defaultRunUsage',
    'holds',
    'queues',
    'checking',
    'awaitingAgent',
    'logHash',
    'taskId',
    'next',
  ].map(
    (field): Break => ({
      name: `query().${field} has to be given`,
      in: ['exports'],
      reason: 'Only the answers of earlier releases lacked it.',
    }),
  ),
  { name: '"remove" any more', in: ['exports'], reason: 'No plan of the quorum manager has ever removed a member.' },
];

/** The `differences` that no break explains. */
export function unintended(comparison: Comparison, differences: readonly string[], breaks = BREAKS): readonly string[] {
  const names = namesIn(comparison, breaks);
  return differences.filter((difference) => !names.some((name) => difference.includes(name)));
}

/** The `differences` that no break explains, and the breaks that explain none. */
export function mismatches(comparison: Comparison, differences: readonly string[], breaks = BREAKS): readonly string[] {
  const unused = namesIn(comparison, breaks).filter((name) => !differences.some((one) => one.includes(name)));
  return [
    ...unintended(comparison, differences, breaks),
    ...unused.map((name) => `no difference in ${comparison} contains ${name}: remove it from breaks.ts`),
  ];
}

function namesIn(comparison: Comparison, breaks: readonly Break[]): readonly string[] {
  return breaks.filter((one) => one.in.includes(comparison)).map(({ name }) => name);
}
