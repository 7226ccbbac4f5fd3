import { type Command, Option } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import { durationText } from '#base/values/duration.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { InviteOptions } from '#runs/machines/invite.ts';
import type { JoinOptions, JoinResult } from '#runs/machines/join.ts';
import { agentsByMachine, TRUST_NOTICE } from '#views/machines.ts';
import { bootstrapOptions } from '../bootstrap-options.ts';
import { Interrupts, warn } from '../exit.ts';
import { engineOption, type PlaceOptions, parseInteger, parseTime, withPlace } from '../options.ts';
import { printResult } from '../reach.ts';
import { runContext } from '../run-context.ts';

/** The flags of `up` that describe a machine's agents, with the help that differs here. */
const AGENT_FLAGS: Readonly<Record<string, string | undefined>> = {
  '--agents': 'number of agents on this machine (default: that of the project file, or 3)',
  '--agent-file': undefined,
  '--executor':
    'executor of the agents, or "acp: COMMAND" or "exec: COMMAND" (default: that of the project file, or the installed client)',
  '--model': undefined,
  '--max-turns': undefined,
  '--host': 'address to listen on for the other machines (default: detected)',
  '--advertise': undefined,
};

function withMachineFlags(command: Command): Command {
  for (const option of bootstrapOptions().filter(({ long = '' }) => long in AGENT_FLAGS)) {
    option.description = AGENT_FLAGS[option.long ?? ''] ?? option.description;
    command.addOption(option);
  }
  const port = new Option(
    '--port <port>',
    'first of the consecutive ports to listen on (default: the first free ones from 7101)',
  );
  return command.addOption(port.argParser(parseInteger(0, 65_535)));
}

/** Makes the swarm reachable, and prints the command that adds one machine. */
export function defineInvite(command: Command): void {
  withMachineFlags(command)
    .option('--remote <name>', 'git remote that the machines share (default: that of the project file, or origin)')
    .addOption(
      new Option('--life <time>', 'how long the invitation is valid').argParser(parseTime).default(3_600_000, '1h'),
    )
    .addHelpText(
      'after',
      `
A swarm that only this machine can reach gets TLS, and restarts with its history;
it must be idle. It keeps running in the background. Its agents work for runs
that other machines host. Each invitation admits one machine.`,
    );
  withPlace(command, 'raft-manager invite', 'raft-manager invite --host 192.0.2.1 --life 10m').action(executeInvite);
}

async function executeInvite(options: InviteOptions & PlaceOptions): Promise<void> {
  await (await import('../repository-trust.ts')).askToTrustRepository();
  const { invite } = await import('#runs/machines/invite.ts');
  const invitation = await invite(options, await runContext(options));
  warn(TRUST_NOTICE);
  warn(`run this line in a clone on the other machine, once and within ${durationText(options.life)}; add --agents N:`);
  printResult(options, invitation, invitation.command);
}

/** Checks this machine, and starts its agents as members of another machine's swarm. */
export function defineJoin(command: Command): void {
  withMachineFlags(command.argument('<url>', 'address of the swarm').argument('<token>', 'token of the invitation'))
    .option('--remote <name>', 'git remote that the machines share', 'origin')
    .option('--commit <id>', 'a commit that this remote must have')
    .addOption(engineOption())
    .option(
      '--setup <command>',
      'command to try in a clean checkout before joining (default: that of the project file)',
    )
    .option('--no-setup', 'try neither setup nor verify')
    .addHelpText(
      'after',
      `
"raft-manager invite" prints this command. The token is spent only when all checks
have passed, except that a failing verify is only a warning.
The agents run in the background: "raft-manager down" stops them,
and "raft-manager up" starts them again, also after a reboot.`,
    );
  withPlace(command, 'raft-manager join wss://192.0.2.1:7101 TOKEN --agents 4').action(executeJoin);
}

async function executeJoin(
  url: string,
  token: string,
  options: Omit<JoinOptions, 'signal' | 'token' | 'url'> & PlaceOptions,
): Promise<void> {
  await (await import('../repository-trust.ts')).askToTrustRepository();
  const { joinMachine } = await import('#runs/machines/join.ts');
  const context = await runContext(options);
  const interrupts = new Interrupts();
  const joined = await joinMachine({ ...options, signal: interrupts.signal, token, url }, context).finally(() =>
    interrupts.close(),
  );
  printResult(options, joined, () => joinedLines(joined, options.remote));
}

function joinedLines({ machine, members, tolerance }: JoinResult, remote: string): readonly string[] {
  const { machines = 0, survives } = tolerance ?? {};
  const shortfall =
    machines < 3
      ? `the loss of any one machine is tolerated from three machines; now ${machines}`
      : `the votes are not yet spread over the ${machines} machines; "raft-manager quorum plan" shows what is missing`;
  const outcome = survives === 0 ? shortfall : `${machines} machines tolerate the loss of ${survives}`;
  return [
    `joined: ${agentsByMachine(members.map(() => ({ machine })))}`,
    ...(tolerance === null ? [] : [outcome]),
    `to use them, on any member: raft-manager run --remote ${shellWord(remote)}`,
  ].map(plain);
}
