import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_VOTERS } from '#base/limits/tasks.ts';
import { decodeText } from '#base/shell/encoding.ts';
import { durationText } from '#base/values/duration.ts';
import { present } from '#base/values/present.ts';
import { counted } from '#base/values/text.ts';
import { type QuorumManager, quorumManager } from '#siblings/quorum-manager/client.ts';
import type { Adjustment, Policy, Strategy } from '#siblings/quorum-manager/policy.ts';
import {
  type MemberView,
  type Plan,
  type PolicyChanges,
  planSchema,
  type QuorumPlanOptions,
  type QuorumStatus,
} from '#siblings/quorum-manager/requests.ts';
import { readJsonText } from '#swarm/data-dir/checked-json.ts';
import { parseInteger, parseTime, type ReachOptions, readGiven, withReach } from '../../options.ts';
import { printResult, tableLines, withSwarm } from '../../reach.ts';
import type { Column } from '../../view/table.ts';

const STRATEGIES = ['network', 'performance', 'fault-tolerance', 'hybrid'];

/** Shows, plans and changes which members vote, by hand or continuously. */
export function defineQuorum(command: Command): void {
  command.addHelpText(
    'after',
    `
A quorum is always a majority of all voters, including those that are down.
Every voter has one vote.

Exit codes:
  1  a step was unsafe or failed (and was rolled back where appropriate), or
     the plan is out of date
  2  unknown node or invalid input
  3  no quorum

Examples:
  raft-manager quorum status
  raft-manager quorum plan --strategy fault-tolerance --json >plan.json
  raft-manager quorum apply plan.json
  raft-manager quorum auto on --voters 3 --replace-after 5m`,
  );
  for (const part of parts()) command.addCommand(part);
}

function parts(): readonly Command[] {
  const part = (name: string, says: string, options: readonly Option[], ...examples: readonly string[]): Command => {
    const command = new Command(name).description(says);
    for (const option of options) command.addOption(option);
    return withReach(command, ...examples.map((example) => `raft-manager quorum ${name}${example}`));
  };
  const plan = 'show the recommended voters, the reasons and the steps, without applying them';
  const apply = 'apply a saved plan step by step, or compute and apply a new one';
  const auto = 'turn automatic voter management on or off, or show its settings and history';
  const weight = "set a node's priority in elections and leadership transfers; its vote is not affected";
  const domain = "set a node's failure domain (default: its RAFT_MANAGER_DOMAIN, or its host)";
  return [
    part('status', 'show the health of each member, as seen by the coordinator', [], '').action(showQuorum),
    part('plan', plan, wishOptions(), ' --strategy fault-tolerance --voters 5').action(showPlan),
    part('apply', apply, wishOptions(), ' plan.json', ' --voters 5')
      .argument('[plan]', 'output file of "quorum plan --json"')
      .action(applyPlan),
    part('auto', auto, [...wishOptions(), ...timeOptions()], ' on --voters 3 --replace-after 5m', ' status')
      .addArgument(
        new Argument('<action>', 'enable, disable or show automatic management').choices(['on', 'off', 'status']),
      )
      .action(setAuto),
    part('weight', weight, [], ' raft-manager-2 1.5')
      .argument('<node>', 'member id')
      .argument('<weight>', 'from 0.1 to 2; the default weight is 1', parseNumber)
      .action(setWeight),
    part('domain', domain, [], ' raft-manager-2 rack-7')
      .argument('<node>', 'member id')
      .argument('[label]', 'label such as rack-7 or zone-a; omit it to use the domain that the node reports')
      .action(setDomain),
  ];
}

function wishOptions(): Option[] {
  return [
    new Option('--strategy <strategy>', 'what to optimize for (default: the setting in "quorum auto status")').choices(
      STRATEGIES,
    ),
    new Option('--voters <n>', 'number of voters: 1, 3, 5 or 7').argParser(parseInteger(1, MAX_VOTERS)),
    new Option('--survive <n>', 'minimum number of voter failures to tolerate after any change').argParser(
      parseInteger(0, (MAX_VOTERS - 1) / 2),
    ),
  ];
}

function timeOptions(): Option[] {
  return [
    new Option('--cool-down <time>', 'delay after each change; longer for a node that was demoted').argParser(
      parseTime,
    ),
    new Option('--replace-after <time>', 'how long a voter must be unreachable before it is replaced').argParser(
      parseTime,
    ),
    new Option('--stable <time>', 'how long a learner must be continuously reachable before it is promoted').argParser(
      parseTime,
    ),
  ];
}

function parseNumber(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && Number.isFinite(value)) return value;
  throw new InvalidArgumentError('expected a number such as 1.5');
}

interface WishOptions extends ReachOptions {
  readonly strategy?: Strategy;
  readonly voters?: number;
  readonly survive?: number;
}

interface AutoOptions extends WishOptions {
  readonly coolDown?: number;
  readonly replaceAfter?: number;
  readonly stable?: number;
}

async function showQuorum(options: ReachOptions): Promise<void> {
  const status = await ask(options, (manager) => manager.status());
  printResult(options, status, () => statusLines(status));
}

async function showPlan(options: WishOptions): Promise<void> {
  const plan = await ask(options, (manager) => manager.plan(wishOf(options)));
  printResult(options, plan, () => planLines(plan, wishOf(options)));
}

async function applyPlan(file: string | undefined, options: WishOptions): Promise<void> {
  const wish = wishOf(options);
  const given = file === undefined ? undefined : readPlan(file);
  if (given !== undefined && Object.keys(wish).length > 0) {
    throw new SwarmError(
      'BAD_INPUT',
      `cannot use --strategy, --voters or --survive with the saved plan ${file}; omit the options or the file`,
    );
  }
  const applied = await ask(options, async (manager) => manager.apply(given ?? (await manager.plan(wish))));
  const { learners, steps, voters } = applied;
  printResult(options, applied, () => [
    steps === 0 ? 'nothing to do: the configuration already matches' : `${counted(steps, 'step')} applied`,
    `voters ${voters.join(', ')}; learners ${learners.join(', ') || 'none'}`,
  ]);
}

async function setAuto(what: 'on' | 'off' | 'status', options: AutoOptions): Promise<void> {
  const changes = changesOf(what, options);
  const state = await ask(options, (manager) => manager.auto(changes));
  printResult(options, state, () => [policyLine(state.policy), ...state.adjustments.map(adjustmentLine)]);
}

async function setWeight(node: string, weight: number, options: ReachOptions): Promise<void> {
  const weighed = await ask(options, (manager) => manager.weigh(node, weight));
  printResult(options, weighed, `${weighed.id} now has weight ${weighed.weight}. ${weighed.note}`);
}

async function setDomain(node: string, label: string | undefined, options: ReachOptions): Promise<void> {
  const placed = await ask(options, (manager) => manager.place(node, label ?? null));
  printResult(options, placed, `${placed.id} is in the failure domain ${placed.domain ?? 'that it reports'}`);
}

function ask<T>(options: ReachOptions, question: (manager: QuorumManager) => Promise<T>): Promise<T> {
  return withSwarm(options, (client) => question(quorumManager(client, { timeoutMs: options.timeout })));
}

/** @throws SwarmError BAD_INPUT with the place of what is wrong. */
function readPlan(file: string): Plan {
  const read = readJsonText(decodeText(readGiven(file, 'plan')), planSchema);
  if (read.ok) return read.value;
  throw new SwarmError('BAD_INPUT', `${file}:${read.line}:${read.column}: invalid plan: ${read.why}`);
}

function wishOf({ strategy, survive, voters }: WishOptions) {
  return present({ strategy, survive, voters });
}

/** @throws SwarmError BAD_INPUT when `status` comes with something to set. */
function changesOf(what: 'on' | 'off' | 'status', options: AutoOptions): PolicyChanges {
  const { coolDown, replaceAfter, stable } = options;
  const times = present({ coolDownMs: coolDown, replaceAfterMs: replaceAfter, stableMs: stable });
  const settings = { ...wishOf(options), ...times };
  if (what !== 'status') return { auto: what === 'on', ...settings };
  if (Object.keys(settings).length === 0) return {};
  throw new SwarmError(
    'BAD_INPUT',
    '"quorum auto status" is read-only; use "quorum auto on" or "quorum auto off" to change settings',
  );
}

const COLUMNS: readonly Column<MemberView>[] = [
  { title: 'MEMBER', value: ({ id }) => id, least: 12 },
  { title: 'TYPE', value: (one) => partOf(one) },
  {
    title: 'LINK',
    value: ({ reachable }) => (reachable ? 'up' : 'silent'),
    style: ({ reachable }) => (reachable ? undefined : 'red'),
  },
  { title: 'PHI', value: ({ phi }) => phi.toFixed(1), align: 'right' },
  { title: 'RTT', value: ({ roundTripMs }) => time(roundTripMs), align: 'right' },
  { title: 'FSYNC', value: ({ writeMs }) => time(writeMs), align: 'right' },
  { title: 'LAG', value: ({ lag }) => String(lag), align: 'right' },
  { title: 'FLAPS', value: ({ flaps }) => String(flaps), align: 'right' },
  { title: 'UP', value: ({ uptimeMs }) => (uptimeMs === null ? '-' : durationText(uptimeMs)), align: 'right' },
  { title: 'WEIGHT', value: ({ weight }) => String(weight), align: 'right' },
  { title: 'DOMAIN', value: ({ domain }) => domain ?? '-' },
];

function statusLines(status: QuorumStatus): readonly string[] {
  return [
    ...tableLines(status.members, COLUMNS),
    worth(status),
    policyLine(status.policy),
    ...status.adjustments.slice(-3).map(adjustmentLine),
    status.note,
  ];
}

function worth({ commitMs, quorum, survives, survivesDomains, voters }: QuorumStatus): string {
  const votes = `quorum is ${quorum} of ${voters.length} voters`;
  if (survives < 0) return `${votes}, but only ${quorum + survives} are currently available`;
  const losses = `${counted(survives, 'more failure')} and the loss of ${counted(survivesDomains, 'failure domain')}`;
  return `${votes}; tolerates ${losses}; a commit takes about ${time(commitMs)}`;
}

/** `wish`: the options of `quorum plan`, which `quorum apply` needs as well. */
function planLines(plan: Plan, wish: QuorumPlanOptions = {}): readonly string[] {
  const { confidence, expectedImpact, learners, reasoning, recommendedVoters, steps, strategy } = plan;
  const { commitMs, survives, survivesDomains } = expectedImpact;
  return [
    `voters ${recommendedVoters.join(', ')}; learners ${learners.join(', ') || 'none'}`,
    `strategy ${strategy}, confidence ${confidence}`,
    ...reasoning.map((sentence) => `  ${sentence}`),
    `tolerated failures ${survives.before} → ${survives.after}, domains ${survivesDomains.before} → ${survivesDomains.after}, commit ${time(commitMs.before)} → ${time(commitMs.after)}`,
    ...steps.map(({ changes }, at) => {
      return `step ${at + 1}: ${changes.map(({ id, type }) => `${type === 'add-voter' ? 'promote' : 'demote'} ${id}`).join(', ')}`;
    }),
    steps.length === 0
      ? 'nothing to do'
      : `to apply it, run: ${['raft-manager quorum apply', ...Object.entries(wish).map(([name, value]) => `--${name} ${value}`)].join(' ')}`,
  ];
}

function policyLine({ auto, coolDownMs, replaceAfterMs, stableMs, strategy, survive, voters }: Policy): string {
  return `auto ${auto ? 'on' : 'off'}: ${voters} voters, ${strategy}, tolerate at least ${counted(survive, 'failure')}; replace after ${durationText(replaceAfterMs)} unreachable, promote after ${durationText(stableMs)}, cool-down ${durationText(coolDownMs)}`;
}

function adjustmentLine({ at, by, leader, outcome, voters, why }: Adjustment): string {
  return `${new Date(at).toISOString()} ${by} by ${leader}: ${why} (voters ${voters.join(', ')}): ${outcome}`;
}

function partOf({ isLeader, transient, voter }: MemberView): string {
  if (isLeader) return 'leader';
  if (voter) return 'voter';
  return transient ? 'guest' : 'learner';
}

function time(ms: number | null): string {
  return ms === null ? '-' : `${ms.toFixed(1)} ms`;
}
