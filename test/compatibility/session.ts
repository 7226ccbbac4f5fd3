import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type Comparison, mismatches, unintended } from './breaks.ts';
import { type JsonShape, missingFields, shapeOf } from './json-shape.ts';
import { LATEST_RELEASE } from './recording.ts';

/** The result of one command line. */
export interface Answered {
  readonly line: string;
  /** `null`: the command runs until it is stopped. */
  readonly exitCode: number | null;
  /** Shape of its output if that was JSON: one document, or one per line. */
  readonly shape?: JsonShape;
  /** Words in its output otherwise, if scripts rely on them. */
  readonly words?: readonly string[];
}

/** A running command. */
export interface Running {
  readonly ended: Promise<{
    readonly exitCode: number | null;
    readonly stdout: string;
    readonly stderr: string;
  }>;
  stdout(): string;
  signal(name: NodeJS.Signals): void;
}

interface Step {
  readonly line: string;
  /** Variables for later lines, by the field of the answer that they are read from. */
  readonly keep?: Readonly<Record<string, string>>;
  /** The command runs until it is stopped, once it has printed this. */
  readonly until?: string;
  /** Scripts rely on the words in its output. */
  readonly printsWords?: true;
}

const AGENT = `---
name: helper
description: Helps
hooks:
  pre: env | cut -d= -f1 | sort
---
Help.
`;

/** A task file with every key. */
const TASKS = `
tasks:
  - id: first
    title: The first
    run: env | cut -d= -f1 | sort
    priority: high
    timeout: 30s
    retries: 1
    env: { COLOUR: blue }
  - id: second
    run: echo second
    dependsOn: [first]
    requires: [leader_election]
`;
const PROMPTS = `
tasks:
  - id: asked
    prompt: Write a poem
    requires: [writing]
    model: opus
    maxTurns: 3
    maxTokens: 1000
    maxCostUsd: 0.5
`;

const BENCH_RESULT = JSON.stringify({
  rows: [
    {
      workload: 'read',
      inFlight: 1,
      ratePerSecond: null,
      bytes: 256,
      voters: 3,
      tls: false,
      rounds: [{ perSecond: 1, p50Ms: 1, p99Ms: 1 }],
    },
  ],
});

const UP = 'up --json';

const endless = (line: string, until = '\n'): Step => ({ line, until });
const words = (line: string): Step => ({ line, printsWords: true });

/**
 * Every command that prints JSON, run on the swarm of `busy-swarm.ts`; `$third` is the voter that replaced the third
 * node. Lines of one group run concurrently. Recorded lines must not change; add new ones beside them.
 */
const SESSION: readonly (readonly (string | Step)[])[] = [
  [
    'status --json --timeout 1s',
    'doctor --json',
    'recover --json',
    'log --raw builder-1 --limit 50 --json',
    'restore swarm.backup --agent-file builder.md --dir restored --dry-run --json',
  ],
  ['restore swarm.backup --agent-file builder.md --dir restored --json', 'frobnicate', 'status --frobnicate'],
  [UP],
  ['swarm resume', 'swarm budget --budget-usd 100'],
  [
    'status --json',
    'status --brief',
    'task list --json',
    'task list --state parked --json',
    'task show written --json',
    'task show nothing --json',
    'log --from 1 --limit 10000 --json',
  ],
  [
    'members list --json',
    'quorum status --json',
    'quorum plan --json',
    'quorum auto status --json',
    'cost --json',
    'verify --quick --json',
    'verify --full --json',
    'doctor --json',
    'reserve --list --json',
  ],
  [
    'security status --json',
    'security audit --json',
    'snapshot --json',
    'backup new.backup --json',
    'guard docs/a.md --as reader --json',
    'guard free.md --json',
    'agents list --json',
    'agents lint helper.md --json',
  ],
  ['trust helper.md', 'hooks list --json', 'init --dry-run --json'],
  ['worktrees list --json', 'worktrees clean --json'],
  ['why-slow --json', 'bench compare bench.json bench.json --json'],
  ['bench --here --duration 100ms --rounds 1 --json'],
  ['hooks list --json', words('hooks run helper.md pre --task x'), 'crdt list --json', 'crdt blackboard --json'],
  [
    'task add one --prompt write --title One --requires writing --priority high --task-timeout 1m --retries 1 --env A=b --model opus --max-turns 3 --max-tokens 1000 --max-cost-usd 0.5 --key k --json',
    'task add two --prompt write --json',
    'task add three --run true --gate me --json',
    'task add --file prompts.yaml --json',
    // Before anything is read: the word is no number.
    'task import github none --json',
    'task import markdown list.md --dry-run --json',
    'task import beads list.jsonl --dry-run --json',
  ],
  [
    { line: 'task claim one --as writer --capabilities writing --lease 1h --json', keep: { one: 'fence' } },
    { line: 'task claim two --as writer --lease 1h --json', keep: { two: 'fence' } },
    'task approve three --as me --json',
    'task cancel asked --reason no --json',
  ],
  ['task prioritize two low --json', 'task comment one careful --json', endless('board --json')],
  ['task renew one --fence $one --json', 'task note two careful --fence $two --json', 'task claim one --json'],
  [
    'task complete one --fence $one --output done --exit-code 0 --json',
    'task fail two --fence $two --reason no --final --output bad --exit-code 1 --json',
    'task complete written --fence 1 --json',
  ],
  ['task retry two --json', { line: 'reserve lib/** --as writer --lease 1h --id lib --json', keep: { lib: 'fence' } }],
  ['release lib --fence $lib --json', endless('task watch --json'), endless('crdt watch deploys --json')],
  [
    'crdt create c --type g-counter --json',
    'crdt set r 1 --json',
    'crdt add s a --strong --json',
    'crdt insert t hello --type rga-text --json',
    'crdt note hello --as me --json',
    'crdt progress half --as me --json',
  ],
  [
    'crdt inc c 2 --json',
    'crdt remove s a --json',
    'crdt get r --json',
    'crdt get nothing --json',
    'crdt checkpoint r --json',
    'quorum weight builder-1 1.5 --json',
    'quorum domain builder-1 rack-1 --json',
    'quorum auto off --json',
  ],
  ['crdt clear s --json', 'quorum apply --timeout 60s --json', endless('log --follow --json', 'rack-1')],
  [
    'security token --json',
    'security client x --role read --json',
    'security revoke client/ci --json',
    endless('security audit --follow --json'),
  ],
  ['security rotate --timeout 60s --json'],
  [endless('agent helper.md --json')],
  ['members demote $third --timeout 60s --json'],
  ['members promote $third --timeout 60s --json'],
  ['members demote $third --force --timeout 60s --json'],
  ['members replace builder-1 $third --timeout 60s --json'],
  ['members add builder-1 --timeout 60s --json'],
  ['members remove builder-1 --timeout 60s --json'],
  ['task add four --run true --gate me --json', 'review --json'],
  [
    'review approve waits-for-gate --json',
    'review answer odd again --json',
    'review retry costly --json',
    'review drop four --json',
    'review drop nothing --json',
  ],
  ['task add five --run true --gate me --json', 'task answer hopeless again --json', 'task grant steered make --json'],
  ['task drop five --json', 'trust helper.md --json'],
  ['hooks run helper.md pre --task x --json', 'swarm budget --budget-usd 200 --json', 'swarm resume --json'],
  ['hooks deny helper.md --json'],
  ['trust helper.md --json', 'transfer --timeout 60s --json'],
  ['transfer --timeout 60s', 'swarm pause --reason enough', 'swarm pause --reason enough --json'],
  ['down', 'up --agents 1 --dir small --json'],
  ['down --dir small --json'],
  ['down --dir state', 'security init --dir fresh --json', 'init --json'],
  [words('run tasks.yaml --agents 1 --json'), 'run missing.yaml', 'init --undo --json'],
];

/** All lines. */
export const LINES: readonly string[] = SESSION.flat().map((step) => (typeof step === 'string' ? step : step.line));

interface SessionOptions {
  start(args: readonly string[]): Running;
  /** The voter that replaced the third node. */
  readonly third: string;
  /** Called with the running swarm before anything is changed. */
  whenUp?(): Promise<void>;
}

/** Runs the session in `folder`, which holds the unpacked swarm. */
export async function holdSession(
  folder: string,
  { start, third, whenUp }: SessionOptions,
): Promise<readonly Answered[]> {
  for (const [name, text] of Object.entries({
    'helper.md': AGENT,
    'tasks.yaml': TASKS,
    'prompts.yaml': PROMPTS,
    'bench.json': BENCH_RESULT,
    'list.md': '- [ ] Describe it\n- [~] Halfway\n',
    'list.jsonl': '{"id":"bd-1","title":"Describe it","status":"open","priority":0}\n',
  }))
    writeFileSync(join(folder, name), text);
  const variables = new Map([['third', third]]);
  const answers: Answered[] = [];
  for (const group of SESSION) {
    const steps = group.map((step) => (typeof step === 'string' ? { line: step } : step));
    answers.push(...(await Promise.all(steps.map((step) => take(step, variables, start)))));
    if (group.includes(UP)) await whenUp?.();
  }
  return answers;
}

/** Runs one line without variables, and describes its result. */
export function answerTo(line: string, start: SessionOptions['start']): Promise<Answered> {
  return take({ line }, new Map(), start);
}

async function take(
  step: Step,
  variables: Map<string, string>,
  start: (args: readonly string[]) => Running,
): Promise<Answered> {
  const { keep = {}, line, printsWords, until } = step;
  const args = line.split(' ').map((word) => (word.startsWith('$') ? (variables.get(word.slice(1)) ?? word) : word));
  const running = start(args);
  if (until !== undefined) await stopAfter(running, until);
  const { exitCode, stdout, stderr } = await running.ended;
  const documents = documentsIn(stdout);
  for (const [variable, field] of Object.entries(keep)) {
    const value = (documents?.[0] as Readonly<Record<string, unknown>> | undefined)?.[field];
    if (value === undefined) throw new Error(`${line} gave no ${field}: ${stdout}${stderr}`);
    variables.set(variable, String(value));
  }
  const shape = documents === undefined ? {} : { shape: shapeOf(documents) };
  const said = printsWords
    ? { words: [...new Set(stdout.replaceAll('\\n', ' ').match(/\b[A-Z][A-Z_]{2,}\b/g))].sort() }
    : {};
  return { line, exitCode: until === undefined ? exitCode : null, ...shape, ...said };
}

async function stopAfter(running: Running, last: string): Promise<void> {
  let isOver = false;
  void running.ended.then(() => {
    isOver = true;
  });
  while (!isOver && !running.stdout().includes(last)) await delay(50);
  running.signal('SIGINT');
}

interface Answers {
  /** The release whose data the commands ran on. */
  readonly release: string;
  readonly recorded: readonly Answered[];
  readonly now: readonly Answered[];
}

/**
 * The unintended differences between recorded answers and today's. On the data of an older release, which may lack
 * fields, only the exit codes are compared: every command must still work on it.
 */
export function wrongAnswers(recording: Comparison, { release, recorded, now }: Answers): readonly string[] {
  if (release === LATEST_RELEASE) return mismatches(recording, missingAnswers(recorded, now));
  const exitCodes = recorded.map(({ line, exitCode }) => ({ line, exitCode }));
  return unintended(recording, missingAnswers(exitCodes, now));
}

/** Parts of the answers of `then` that are missing in those of `now`. */
function missingAnswers(then: readonly Answered[], now: readonly Answered[]): readonly string[] {
  const today = new Map(now.map((answered) => [answered.line, answered]));
  return then.flatMap(({ exitCode, line, shape, words: said = [] }) => {
    const same = today.get(line);
    if (same === undefined) return [`"${line}" is not tried any more: put it back into the session`];
    const faults = shape && same.shape ? missingFields(shape, same.shape) : shape ? ['it prints no JSON'] : [];
    return [
      ...(exitCode === same.exitCode ? [] : [`it ended with ${exitCode}, and ends with ${same.exitCode}`]),
      // An approved task has a lease, and its machine, only if it was assigned before the command printed it.
      ...faults.filter((fault) => !(line.includes(' approve ') && /\.(leaseMs|machine) is gone$/.test(fault))),
      ...said.filter((word) => !same.words?.includes(word)).map((word) => `${word} is gone`),
    ].map((fault) => `"${line}": ${fault}`);
  });
}

/** JSON documents, one over all lines or one per line; undefined for other output. */
function documentsIn(stdout: string): readonly unknown[] | undefined {
  for (const texts of [[stdout], stdout.trim().split('\n')]) {
    try {
      return texts.map((text) => JSON.parse(text) as unknown);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
    }
  }
  return undefined;
}
