import { Command } from 'commander';
import { printable } from './exit.ts';
import { addHelpCommand, EVERYDAY, findSubcommand, shortenHelp } from './help.ts';
import { packageVersion } from './own-package.ts';

interface ListedCommand {
  /** The heading in `--help` that it and the following commands are under. */
  readonly group?: string;
  readonly summary: string;
  /** What `--help` shows behind the name, when the command is not loaded. */
  readonly takes?: string;
  /** The function that gives the command its arguments, options and action. */
  load(): Promise<(command: Command) => void>;
}

/**
 * All commands, in the order of the help. A command's file loads all that it works with, so only the file of the called
 * command is loaded.
 */
const COMMANDS: Readonly<Record<string, ListedCommand>> = {
  plan: {
    group: EVERYDAY,
    summary: 'turn a goal or issues into a task file, and optionally run it',
    takes: '[options] [goal...]',
    load: async () => (await import('./commands/plan.ts')).definePlan,
  },
  run: {
    summary: 'run a task file and print a report, or start it in the background',
    takes: '[options] [file]',
    load: async () => (await import('./commands/run.ts')).defineRun,
  },
  status: {
    summary: 'show the runs, what needs you, and the next command',
    takes: '[options]',
    load: async () => (await import('./commands/status.ts')).defineStatus,
  },
  review: {
    summary: 'approve, answer, grant, retry or drop tasks that need review',
    takes: '[options]',
    load: async () => (await import('./commands/review.ts')).defineReview,
  },
  land: {
    summary: "merge a run's result into a branch, or open a pull request",
    takes: '[options] [run]',
    load: async () => (await import('./commands/runs.ts')).defineLand,
  },
  stop: {
    summary: 'stop a run, or everything, and keep the work',
    takes: '[options] [run]',
    load: async () => (await import('./commands/stop.ts')).defineStop,
  },
  runs: {
    summary: 'list, show, watch, resume, cancel and delete runs',
    load: async () => (await import('./commands/runs.ts')).defineRuns,
  },
  task: {
    summary: 'inspect, answer, steer, add and manage tasks',
    load: async () => (await import('./commands/task.ts')).defineTask,
  },
  board: {
    summary: 'open a live dashboard of tasks, agents and changes in the browser',
    takes: '[options]',
    load: async () => (await import('./commands/board.ts')).defineBoard,
  },
  cost: {
    summary: 'show model costs by day, agent, model and task',
    takes: '[options]',
    load: async () => (await import('./commands/cost.ts')).defineCost,
  },
  config: {
    summary: "show the project's settings; --init finds and saves its checks",
    takes: '[options] [file]',
    load: async () => (await import('./commands/config.ts')).defineConfig,
  },
  trust: {
    summary: 'allow raft-manager.yaml or an agent file on this machine, until it changes',
    takes: '[options] <files...>',
    load: async () => (await import('./commands/hooks.ts')).defineTrust,
  },
  doctor: {
    summary: 'check git, the client, the sandbox, commands and stored data',
    takes: '[options] [dir]',
    load: async () => (await import('./commands/doctor.ts')).defineDoctor,
  },
  up: {
    group: 'More work:',
    summary: "start this project's swarm in the background",
    takes: '[options]',
    load: async () => (await import('./commands/up.ts')).defineUp,
  },
  down: {
    summary: 'stop the background swarm and keep its data',
    takes: '[options]',
    load: async () => (await import('./commands/down.ts')).defineDown,
  },
  invite: {
    summary: 'make the swarm reachable, and print the command that adds a machine',
    takes: '[options]',
    load: async () => (await import('./commands/machines.ts')).defineInvite,
  },
  join: {
    summary: "check this machine, and add its agents to another machine's swarm",
    takes: '[options] <url> <token>',
    load: async () => (await import('./commands/machines.ts')).defineJoin,
  },
  reserve: {
    summary: 'reserve repository paths (globs) or "merge", and print the fence',
    takes: '[options] [paths...]',
    load: async () => (await import('./commands/reserve.ts')).defineReserve,
  },
  release: {
    summary: 'release a reservation',
    takes: '[options] <reservation>',
    load: async () => (await import('./commands/reserve.ts')).defineRelease,
  },
  demo: {
    summary: 'run scripted agents on a sample project; needs no API key',
    takes: '[options]',
    load: async () => (await import('./commands/demo.ts')).defineDemo,
  },
  init: {
    group: 'Claude Code:',
    summary: 'set up agents, the MCP server and hooks for Claude Code in this repository',
    takes: '[options]',
    load: async () => (await import('./commands/init.ts')).defineInit,
  },
  mcp: {
    summary: 'run the Model Context Protocol server on stdin and stdout',
    takes: '[options]',
    load: async () => (await import('./commands/mcp.ts')).defineMcp,
  },
  agents: {
    summary: 'list and validate agent files',
    load: async () => (await import('./commands/agents.ts')).defineAgents,
  },
  hooks: {
    summary: 'list, deny or run the hooks of agent files',
    load: async () => (await import('./commands/hooks.ts')).defineHooks,
  },
  guard: {
    summary: 'reject paths that are reserved by someone else (for git hooks)',
    takes: '[options] [paths...]',
    load: async () => (await import('./commands/guard.ts')).defineGuard,
  },
  agent: {
    group: 'Swarm:',
    summary: 'start one instance of an agent and join a running swarm as a learner',
    takes: '[options] <file>',
    load: async () => (await import('./commands/agent.ts')).defineAgent,
  },
  swarm: {
    summary: 'pause or resume scheduling, and set budgets',
    load: async () => (await import('./commands/swarm.ts')).defineSwarm,
  },
  'why-slow': {
    summary: 'show what tasks are waiting for, and find slow agents, nodes, disks and hooks',
    takes: '[options] [task]',
    load: async () => (await import('./commands/cluster/why-slow.ts')).defineWhySlow,
  },
  bench: {
    summary: 'benchmark a temporary or running swarm, and compare results',
    takes: '[options]',
    load: async () => (await import('./commands/cluster/bench.ts')).defineBench,
  },
  log: {
    summary: 'print the replicated log, one entry per line',
    takes: '[options]',
    load: async () => (await import('./commands/cluster/log.ts')).defineLog,
  },
  members: {
    summary: 'list, add, remove, promote and demote members',
    load: async () => (await import('./commands/cluster/members.ts')).defineMembers,
  },
  quorum: {
    summary: 'monitor voters, and plan and apply changes to the voter set',
    load: async () => (await import('./commands/cluster/quorum.ts')).defineQuorum,
  },
  transfer: {
    summary: 'transfer leadership to another voter (default: the most up-to-date one)',
    takes: '[options] [node]',
    load: async () => (await import('./commands/cluster/members.ts')).defineTransfer,
  },
  security: {
    summary: 'manage certificates, tokens and the audit log',
    load: async () => (await import('./commands/cluster/security.ts')).defineSecurity,
  },
  crdt: {
    summary: 'read and edit shared documents, which are available without a quorum',
    load: async () => (await import('./commands/cluster/crdt.ts')).defineCrdt,
  },
  verify: {
    group: 'Repair:',
    summary: 'compare the state of all nodes at the same log index',
    takes: '[options]',
    load: async () => (await import('./commands/cluster/verify.ts')).defineVerify,
  },
  worktrees: {
    summary: 'list the git worktrees of runs, and remove merged ones',
    load: async () => (await import('./commands/worktrees.ts')).defineWorktrees,
  },
  snapshot: {
    summary: 'take a snapshot now (default: on every reachable node)',
    takes: '[options] [node]',
    load: async () => (await import('./commands/cluster/snapshot.ts')).defineSnapshot,
  },
  backup: {
    summary: 'back up a running swarm to a file',
    takes: '[options] <file>',
    load: async () => (await import('./commands/cluster/backup.ts')).defineBackup,
  },
  restore: {
    summary: 'create a new swarm from a backup; start it with "up"',
    takes: '[options] <file>',
    load: async () => (await import('./commands/cluster/restore.ts')).defineRestore,
  },
  recover: {
    summary: 'rebuild the swarm from surviving data after permanent quorum loss',
    takes: '[options]',
    load: async () => (await import('./commands/cluster/recover.ts')).defineRecover,
  },
  schema: {
    group: 'Editor and shell:',
    summary: 'print the JSON Schema of the task file',
    load: async () => (await import('./commands/schema.ts')).defineSchema,
  },
  // These two are started by other commands, never by hand.
  'run-host': {
    summary: 'host a run (started by run --detach)',
    load: async () => (await import('./commands/run-host.ts')).defineRunHost,
  },
  node: {
    summary: 'run one instance of a swarm (started by the supervisor)',
    load: async () => (await import('./commands/node.ts')).defineNode,
  },
};

/** The command line. With `args` only the command that they call is complete; without, every command is. */
export async function createProgram(args?: readonly string[]): Promise<Command> {
  const program = new Command('raft-manager')
    .description(
      'Run coding agents in parallel on one repository. Each task gets its own git worktree, and only work that passes your checks is merged.',
    )
    .version(packageVersion())
    .showHelpAfterError('(use --help for usage)')
    .exitOverride()
    .configureOutput({ outputError: (text, write) => write(printable(text)) })
    .addHelpText(
      'after',
      `
Examples:
  raft-manager plan --label ready --run --pr    do the issues with this label
  raft-manager plan "Move all date handling to Temporal" --run
  raft-manager run --detach       run plan.yaml in the background
  raft-manager land               merge its result into the current branch
  raft-manager demo               try it on a sample project, without an API key
  raft-manager init               use it from Claude Code

Exit codes: 0 success, 1 failure, 2 invalid input, 3 swarm or remote unreachable.`,
    );
  // Suggestions and the scripts that ask for them need every command.
  const completes = ['complete', 'completion'].includes(args?.[0] ?? '');
  // The program itself takes flags only: the first name is the command, also in "help NAME".
  const called = args?.find((arg) => Object.hasOwn(COMMANDS, arg));
  for (const [name, { group, summary, takes, load }] of Object.entries(COMMANDS)) {
    if (group !== undefined) program.commandsGroup(group);
    const command = program.command(name, { hidden: name === 'node' || name === 'run-host' }).description(summary);
    if (args === undefined || completes || name === called) (await load())(command);
    else if (takes !== undefined) command.arguments(takes);
  }
  addHelpCommand(program);
  if (completes) (await import('./completion.ts')).addCompletion(program);
  else program.command('completion').arguments('<shell>').description('print a shell completion script');
  const completion = program.commands.find((command) => command.name() === 'completion');
  // The bash of macOS reads nothing from `source <(…)`.
  completion?.addHelpText('after', '\nExample, for ~/.bashrc:\n  eval "$(raft-manager completion bash)"');
  if (args?.includes('--all') === false) shortenHelp(program);
  return inherit(program);
}

const HELP_FLAGS: readonly string[] = ['--help', '-h'];
const VERSION_FLAGS: readonly string[] = ['--version', '-V'];

/**
 * Runs the command that `args` call. A guess whose purpose is known gets advice instead of a suggestion by spelling. A flag
 * that asks for the help or the version succeeds whatever the other arguments are, and the advice follows the help.
 */
export async function runCommandLine(program: Command, args: readonly string[]): Promise<void> {
  const words = leadingWords(args);
  const at = args[0] === 'help' && words[0] === 'run' ? undefined : unknownAt(program, words);
  const advice = at === undefined ? undefined : (await import('./guesses.ts')).guessError(words, at);
  if (advice !== undefined) {
    const succeeds = args.some((arg) => [...HELP_FLAGS, ...VERSION_FLAGS].includes(arg));
    if (succeeds) program.addHelpText('afterAll', `\n${printable(advice)}`);
    else program.showHelpAfterError(false).error(`error: ${advice}`);
  }
  await program.parseAsync(args, { from: 'user' });
}

/** The arguments before the first flag, without a request for help. */
function leadingWords(args: readonly string[]): readonly string[] {
  const rest = (args[0] === 'help' ? args.slice(1) : args).filter((arg) => !['--all', ...HELP_FLAGS].includes(arg));
  const end = rest.findIndex((arg) => arg.startsWith('-'));
  return end === -1 ? rest : rest.slice(0, end);
}

/** The position of a word that the parser will reject: the command, that after `runs` or `task`, or a goal after `run`. */
function unknownAt(program: Command, [first, second, third]: readonly string[]): number | undefined {
  if (first === undefined) return undefined;
  const command = findSubcommand(program, first);
  if (command === undefined) return 0;
  if (first === 'run') return third === undefined ? undefined : 1;
  const isGroup = first === 'runs' || first === 'task';
  return isGroup && second !== undefined && findSubcommand(command, second) === undefined ? 1 : undefined;
}

/** Subcommands throw like their parent instead of ending the process on their own. */
function inherit(command: Command): Command {
  for (const child of command.commands) inherit(child.copyInheritedSettings(command));
  return command;
}
