import { setTimeout as delay } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_CERTIFICATE_DAYS, MAX_CERTIFICATE_DAYS, MIN_CERTIFICATE_DAYS } from '#base/limits/security.ts';
import { DAY_MS } from '#siblings/security-manager/authority.ts';
import { initAuthority } from '#siblings/security-manager/init-authority.ts';
import { beginRotation } from '#siblings/security-manager/manager.ts';
import { type SecurityState, securityState } from '#siblings/security-manager/status.ts';
import { collect, type PlaceOptions, parseInteger, type ReachOptions, withPlace, withReach } from '../../options.ts';
import { OPERATOR, printJson, printLine, printResult, reachableFolder, withSwarm } from '../../reach.ts';
import { accessCommands } from './security-access.ts';
import { auditCommand } from './security-audit.ts';
import { statusCommand } from './security-status.ts';

/** Manages access to the swarm: certificates, tokens and roles. */
export function defineSecurity(command: Command): void {
  command.addHelpText(
    'after',
    `
On a single machine no setup is needed: any user who can read the "token" file
in the state directory has access. Across machines, members authenticate with
certificates over TLS 1.3.

Examples:
  raft-manager security init     # before "up", or after "down"
  raft-manager up --host 192.0.2.1 --port 7101
  raft-manager security token    # then, on another machine:
  raft-manager agent builder.md --join wss://192.0.2.1:7101 --listen 192.0.2.7:7200 --token TOKEN`,
  );
  for (const one of [initCommand(), statusCommand(), ...accessCommands(), rotateCommand(), auditCommand()])
    command.addCommand(one);
}

function initCommand(): Command {
  const command = new Command('init')
    .description("create the swarm's certificate authority; instances use TLS from their next start")
    .addOption(daysOption().default(DEFAULT_CERTIFICATE_DAYS));
  return withPlace(command, 'raft-manager security init').action(initSecurity);
}

function rotateCommand(): Command {
  return withReach(
    new Command('rotate').description('replace the certificate authority and all certificates without downtime'),
    'raft-manager security rotate',
  )
    .option('--without <id>', 'do not wait for this member, which then has to rejoin; repeatable', collect)
    .addOption(daysOption())
    .action(rotateAuthority);
}

function daysOption(): Option {
  return new Option('--certificate-days <n>', 'lifetime of member certificates, in days').argParser(
    parseInteger(MIN_CERTIFICATE_DAYS, MAX_CERTIFICATE_DAYS),
  );
}

/** Creates the certificate authority of this project's swarm. */
async function initSecurity(options: PlaceOptions & { readonly certificateDays: number }): Promise<void> {
  const { certificateDays, dir, json } = options;
  const { directory, fingerprint, later } = await initAuthority({ dir }, certificateDays);
  if (json) return printJson({ fingerprint, folder: directory, folderAfterUp: later ?? directory });
  printLine(`authority ${fingerprint}`);
  printLine(`the CA key is ${directory}/ca.key; keep a backup that only you can read`);
  if (later !== null) printLine(`the first "raft-manager up" will move it to ${later}/ca.key`);
  printLine('instances will use TLS after the next "raft-manager up"');
}

interface RotateOptions extends ReachOptions {
  readonly without?: readonly string[];
  readonly certificateDays?: number;
}

const ROTATION_POLL_MS = 100;

/** Rotates the certificate authority and all certificates, and waits for the rotation to finish. */
async function rotateAuthority(options: RotateOptions): Promise<void> {
  const folder = await reachableFolder(options);
  const { certificateDays, without = [] } = options;
  const life = certificateDays === undefined ? {} : { lifeMs: certificateDays * DAY_MS };
  await withSwarm(options, (swarm) => beginRotation({ by: OPERATOR, swarm, folder }, { without, ...life }));
  let lastLine = '';
  for (const deadline = performance.now() + options.timeout; ; await delay(ROTATION_POLL_MS)) {
    const { authorities, rotation } = await withSwarm(options, (swarm) => securityState({ swarm, folder }));
    if (rotation === null) {
      const fingerprint = authorities[0]?.fingerprint ?? null;
      const message = `authority ${fingerprint} is active; the previous one is no longer trusted, and its key was deleted`;
      return printResult(options, { fingerprint }, message);
    }
    const line = progressOf(rotation);
    if (line !== lastLine && !options.json) printLine(line);
    lastLine = line;
    if (performance.now() > deadline) throw rotationTimeout(rotation);
  }
}

type Rotation = NonNullable<SecurityState['rotation']>;

function progressOf({ phase, waitingFor }: Rotation): string {
  const who = waitingFor.join(', ') || 'no members';
  return phase === 'overlap'
    ? `distributing the new certificate authority; waiting for ${who}`
    : `reissuing member certificates one at a time; waiting for ${who}`;
}

function rotationTimeout({ phase, waitingFor }: Rotation): SwarmError {
  if (waitingFor.length === 0) {
    return new SwarmError('TIMEOUT', 'timed out waiting for the rotation to finish; it continues automatically');
  }
  const who = waitingFor.join(', ');
  const what = phase === 'overlap' ? 'to trust the new certificate authority' : 'to receive a new certificate';
  const without = waitingFor.map((id) => ` --without ${id}`).join('');
  const message = `timed out waiting for ${who} ${what}; the rotation continues automatically once it is running. To skip it, run "raft-manager security rotate${without}"; it then has to rejoin`;
  return new SwarmError('TIMEOUT', message);
}
