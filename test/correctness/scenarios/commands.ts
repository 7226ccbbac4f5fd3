import type { Message } from '#base/protocol/message.ts';
import { nodeId } from '#base/values/ids.ts';
import type { MembershipChange } from '#consensus/raft/membership.ts';
import type { Cluster } from './cluster.ts';
import { describeDisk, describeMessage, describeNode, describeProgress } from './describe-state.ts';
import { describeMembers, labelOf } from './describe-step.ts';
import type { Output } from './output.ts';
import { ScenarioError } from './parser.ts';
import type { MessageFilter } from './wire.ts';
import type { Words } from './words.ts';

interface Context {
  readonly cluster: Cluster;
  readonly output: Output;
}

export interface Command {
  /** Its syntax, and what it does. */
  readonly usage: string;
  run(context: Context, words: Words): void;
}

/** The commands of a scenario after its setup. Unless the network is held, all messages arrive at once. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  campaign: {
    usage: 'campaign NODE: its election timeout expires; the clock of the others stands still',
    run: ({ cluster }, words) => cluster.campaign(nodeIn(cluster, words)),
  },
  elect: {
    usage: 'elect NODE: it campaigns until it leads; on a held network only votes and pre-votes are delivered',
    run: elect,
  },
  elapse: {
    usage: 'elapse TIME: time passes, and each node acts at its deadline',
    run: ({ cluster }, words) => cluster.elapse(words.takeDuration()),
  },
  propose: {
    usage: 'propose NODE "TEXT"… or propose NODE SIZE: commands in one batch; SIZE such as 200KB',
    run: propose,
  },
  read: {
    usage: 'read NODE NUMBER [lease]: a linearizable read; numbers are used once',
    run({ cluster }, words) {
      const name = nodeIn(cluster, words);
      const context = words.takeNumber('the number of the read');
      cluster.step(name, { type: 'read', context, trust: words.takeIf('lease') ? 'lease' : 'quorum' });
    },
  },
  transfer: {
    usage: 'transfer NODE [to NODE]: asks a leader to transfer leadership',
    run({ cluster }, words) {
      const name = nodeIn(cluster, words);
      const target = words.takeIf('to') ? nodeId(nodeIn(cluster, words)) : undefined;
      cluster.step(name, { type: 'transfer', target });
    },
  },
  change: {
    usage: 'change NODE add-voter|add-learner|remove NODE…: proposes a membership change',
    run: change,
  },
  snapshot: {
    usage: 'snapshot NODE: it saves a snapshot and compacts its log',
    run: ({ cluster }, words) => cluster.snapshot(nodeIn(cluster, words)),
  },
  partition: {
    usage: 'partition NODE… | NODE…: messages between the groups are lost',
    run({ cluster }, words) {
      const groups: string[][] = [];
      while (!words.isEmpty) groups.push(words.takeUntil('|').map((name) => known(cluster, name)));
      cluster.wire.partition(groups);
    },
  },
  isolate: {
    usage: 'isolate NODE: messages between it and all others are lost',
    run({ cluster }, words) {
      const name = nodeIn(cluster, words);
      cluster.wire.partition([[name], cluster.names.filter((other) => other !== name)]);
    },
  },
  mute: {
    usage: 'mute NODE to NODE: messages in this direction are lost',
    run({ cluster }, words) {
      const from = nodeIn(cluster, words);
      words.takeOf(['to']);
      cluster.wire.mute(from, nodeIn(cluster, words));
    },
  },
  heal: {
    usage: 'heal: ends partition, isolate and mute',
    run: ({ cluster }) => cluster.wire.heal(),
  },
  link: {
    usage: 'link NODE NODE or link all: a connection opens, and both nodes notice',
    run: link,
  },
  unlink: {
    usage: 'unlink NODE NODE: a connection closes, and both nodes notice',
    run: ({ cluster }, words) => cluster.unlink(nodeIn(cluster, words), nodeIn(cluster, words)),
  },
  hold: {
    usage: 'hold network | hold disk NODE: messages wait to be delivered, writes to be synced',
    run({ cluster }, words) {
      if (words.takeOf(['network', 'disk']) === 'network') cluster.isNetworkHeld = true;
      else cluster.holdDisk(nodeIn(cluster, words));
    },
  },
  release: {
    usage: 'release network | release disk NODE: ends hold',
    run({ cluster }, words) {
      if (words.takeOf(['network', 'disk']) === 'network') cluster.isNetworkHeld = false;
      else cluster.releaseDisk(nodeIn(cluster, words));
    },
  },
  sync: {
    usage: 'sync NODE: a held disk completes its writes',
    run: ({ cluster }, words) => cluster.sync(nodeIn(cluster, words)),
  },
  deliver: {
    usage:
      'deliver [all|late] [COUNT] [from NODE] [to NODE] [TYPE…]: messages on the wire; all: responses too; late: copies',
    run: deliver,
  },
  drop: {
    usage: 'drop [COUNT] [from NODE] [to NODE] [TYPE…]: messages on the wire are lost',
    run({ cluster }, words) {
      expectSome(cluster.wire.take(filterIn(cluster, words)).length);
    },
  },
  copy: {
    usage: 'copy [COUNT] [from NODE] [to NODE] [TYPE…]: duplicates messages; `deliver late` delivers the copies',
    run({ cluster }, words) {
      expectSome(cluster.wire.copy(filterIn(cluster, words)));
    },
  },
  crash: {
    usage: 'crash NODE: the machine fails with all unsynced writes; no peer sees a closed connection',
    run: ({ cluster }, words) => cluster.crash(nodeIn(cluster, words)),
  },
  kill: {
    usage: 'kill NODE: the process ends, and its connections close',
    run: ({ cluster }, words) => cluster.kill(nodeIn(cluster, words)),
  },
  restart: {
    usage: 'restart NODE: starts from what the disk holds',
    run: ({ cluster }, words) => cluster.restart(nodeIn(cluster, words)),
  },
  show: {
    usage: 'show TYPE… | show nothing: messages of these types are printed when they arrive',
    run({ cluster }, words) {
      cluster.shown = new Set(words.takeIf('nothing') ? [] : typesIn(words));
    },
  },
  wire: {
    usage: 'wire: prints the undelivered messages',
    run({ cluster, output }) {
      for (const message of cluster.wire.find({})) output.addLine(describeMessage(message));
      if (cluster.wire.isEmpty) output.addLine('the wire is empty');
    },
  },
  state: {
    usage: 'state [NODE…]: role, term, terms of the log, commit index',
    run: eachNode((cluster, name) => [cluster.isUp(name) ? describeNode(cluster.core(name)) : 'down']),
  },
  disk: {
    usage: 'disk [NODE…]: what would survive a crash',
    run: eachNode((cluster, name) => [`disk: ${describeDisk(cluster.disk(name))}`]),
  },
  members: {
    usage: 'members [NODE…]: the configuration that each node uses',
    run: eachNode((cluster, name) => [`uses ${describeMembers(cluster.core(name).membership)}`]),
  },
  progress: {
    usage: "progress NODE: the replication progress of the leader's peers",
    run: eachNode((cluster, name) => describeProgress(cluster.core(name))),
  },
  applied: {
    usage: 'applied [NODE…]: the commands that the state machine has applied',
    run: eachNode((cluster, name) => {
      const lines = cluster.node(name).machine.lines.map(labelOf);
      return [`applied ${lines.join(', ') || 'nothing'}`];
    }),
  },
};

const MAX_ROUNDS = 10;

function elect({ cluster }: Context, words: Words): void {
  const name = nodeIn(cluster, words);
  for (let round = 0; cluster.core(name).role.kind !== 'leader'; round++) {
    if (round === MAX_ROUNDS) throw new ScenarioError(`${name} was not elected in ${MAX_ROUNDS} rounds`);
    cluster.campaign(name);
    cluster.settle({ types: ELECTION_TYPES });
  }
}

const ELECTION_TYPES = ['pre-vote-request', 'pre-vote-response', 'vote-request', 'vote-response'] as const;

function propose({ cluster, output }: Context, words: Words): void {
  const name = nodeIn(cluster, words);
  const commands: Uint8Array[] = [];
  while (!words.isEmpty) commands.push(commandOf(words.take('a command')));
  const { proposal } = cluster.step(name, { type: 'propose', commands });
  if (proposal?.kind === 'refused') output.addEvent(nodeId(name), `refused the command: ${proposal.code}`);
}

function commandOf(word: string): Uint8Array {
  const quoted = /^"(.+)"$/.exec(word)?.[1];
  if (quoted !== undefined) return new TextEncoder().encode(quoted);
  const size = /^(\d+)KB$/.exec(word)?.[1];
  if (size === undefined) throw new ScenarioError(`${word} is neither "text" nor a size such as 200KB`);
  return new Uint8Array(Number(size) * 1024);
}

function change({ cluster }: Context, words: Words): void {
  const name = nodeIn(cluster, words);
  const changes: MembershipChange[] = [];
  do {
    const type = words.takeOf(['add-voter', 'add-learner', 'remove']);
    changes.push({ type, id: nodeId(nodeIn(cluster, words)) });
  } while (!words.isEmpty);
  cluster.step(name, { type: 'change-membership', changes });
}

function link({ cluster }: Context, words: Words): void {
  if (!words.takeIf('all')) {
    cluster.link(nodeIn(cluster, words), nodeIn(cluster, words));
    return;
  }
  const up = cluster.names.filter((name) => cluster.isUp(name));
  for (const [at, left] of up.entries()) for (const right of up.slice(at + 1)) cluster.link(left, right);
}

function deliver({ cluster }: Context, words: Words): void {
  if (words.takeIf('late')) return expectSome(cluster.deliverLate());
  const isAll = words.takeIf('all');
  const filter = filterIn(cluster, words);
  if (isAll) cluster.settle(filter);
  else expectSome(cluster.deliver(filter));
}

/** A command that matches no message would silently test nothing. */
function expectSome(messages: number): void {
  if (messages === 0) throw new ScenarioError('no message matches');
}

/** Prints a description of the given nodes, by default of all. */
function eachNode(look: (cluster: Cluster, name: string) => readonly string[]): Command['run'] {
  return ({ cluster, output }, words) => {
    const names = words.isEmpty ? cluster.names : words.takeRest().map((name) => known(cluster, name));
    for (const name of names) for (const line of look(cluster, name)) output.addLine(`${name} ${line}`);
  };
}

function nodeIn(cluster: Cluster, words: Words): string {
  return known(cluster, words.take('a node'));
}

function known(cluster: Cluster, name: string): string {
  if (!cluster.names.includes(name)) throw new ScenarioError(`there is no node ${name}`);
  return name;
}

function filterIn(cluster: Cluster, words: Words): MessageFilter {
  const count = /^\d+$/.test(words.next ?? '') ? words.takeNumber('how many') : undefined;
  const from = words.takeIf('from') ? nodeIn(cluster, words) : undefined;
  const to = words.takeIf('to') ? nodeIn(cluster, words) : undefined;
  return { count, from, to, types: words.isEmpty ? undefined : typesIn(words) };
}

/** All message types; the compiler finds a missing one. */
const TYPES: Readonly<Record<Message['type'], true>> = {
  'vote-request': true,
  'vote-response': true,
  'pre-vote-request': true,
  'pre-vote-response': true,
  'append-request': true,
  'append-response': true,
  heartbeat: true,
  'heartbeat-response': true,
  patience: true,
  'commit-notice': true,
  'read-request': true,
  'read-response': true,
  'snapshot-chunk': true,
  'snapshot-answer': true,
  'timeout-now': true,
  'proposal-forward': true,
  'proposal-receipt': true,
  'proposal-refusal': true,
};

function typesIn(words: Words): readonly Message['type'][] {
  const types: Message['type'][] = [];
  while (!words.isEmpty) types.push(words.takeOf(Object.keys(TYPES) as Message['type'][]));
  return types;
}
