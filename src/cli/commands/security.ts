import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { SwarmError } from '../../protocol/errors.ts';
import type { NodeId } from '../../protocol/ids.ts';
import { DEFAULT_CERTIFICATE_DAYS, MAX_CERTIFICATE_DAYS, MIN_CERTIFICATE_DAYS } from '../../protocol/limits.ts';
import { mkdirSync } from '../../shell/files.ts';
import {
  AUDIT_NAMESPACE,
  type AuditRecord,
  readAuditRecords,
  recordOperatorAction,
  verifyChain,
} from '../../siblings/security-manager/audit-log.ts';
import { DAY_MS, fingerprintOf, installAuthority } from '../../siblings/security-manager/authority.ts';
import { newSecret } from '../../siblings/security-manager/authorization.ts';
import {
  beginRotation,
  certifyClient,
  createClient,
  createJoinToken,
  revoke,
} from '../../siblings/security-manager/manager.ts';
import type { QuarantinePolicy } from '../../siblings/security-manager/peer-monitor.ts';
import { CLIENT_ROLES, type ClientRole } from '../../siblings/security-manager/records.ts';
import type { LinksAnswer } from '../../siblings/security-manager/request-handler.ts';
import { type SecurityState, securityState } from '../../siblings/security-manager/status.ts';
import type { SwarmClient } from '../../swarm/client/client.ts';
import { pack, REQUEST, unpack } from '../../swarm/client/wire.ts';
import { takeOverProject } from '../../swarm/cluster/take-over.ts';
import { findSwarm, hasLiveNode, standingSwarm } from '../../swarm/data-dir/discovery.ts';
import { QUARANTINE_POLICY } from '../../swarm/data-dir/identity.ts';
import { type SwarmFolder, swarmFolder } from '../../swarm/data-dir/layout.ts';
import { loadRoster, updateRoster, updateToken } from '../../swarm/data-dir/roster.ts';
import {
  isSecured,
  preparedSecurity,
  readBundle,
  writeBundle,
  writeKeyPair,
} from '../../swarm/data-dir/security-folder.ts';
import { prepareStateFolder } from '../../swarm/data-dir/state-folder.ts';
import type { LinkReport } from '../../transport/port.ts';
import { EXIT } from '../exit.ts';
import {
  collect,
  type PlaceOptions,
  parseInteger,
  parseTime,
  parseTimeOrOff,
  type ReachOptions,
  withPlace,
  withReach,
} from '../options.ts';
import {
  clusterStatusOf,
  OPERATOR,
  printJson,
  printLine,
  printResult,
  reachableFolder,
  tableLines,
  withClient,
  withSwarm,
} from '../reach.ts';
import type { Column } from '../view/table.ts';
import { changeMembers } from './members.ts';

const HOUR_MS = 3_600_000;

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
  for (const one of [initCommand(), ...accessCommands(), ...trustCommands(), auditCommand()]) command.addCommand(one);
}

function initCommand(): Command {
  const command = new Command('init')
    .description("create the swarm's certificate authority; instances use TLS from their next start")
    .addOption(daysOption().default(DEFAULT_CERTIFICATE_DAYS));
  return withPlace(command, 'raft-manager security init').action(initSecurity);
}

function accessCommands(): readonly Command[] {
  return [
    withReach(
      new Command('status').description('show certificates, clients and tokens, and when they expire'),
      'raft-manager security status',
    ).action(showSecurity),
    withReach(
      new Command('token').description('create a single-use join token for one instance'),
      'raft-manager security token --life 10m',
    )
      .addOption(new Option('--life <time>', 'token lifetime').argParser(parseTime).default(HOUR_MS, '1h'))
      .action(grantJoin),
    withReach(
      new Command('client').description('grant access to a client that is not a member, and print its token'),
      'raft-manager security client dashboard --role read',
    )
      .argument('<name>', 'client name; reusing a name replaces its token')
      .option(
        '--role <role>',
        '"read" (read-only), "work" (submit and run tasks) or "operate" (administer the swarm)',
        'read',
      )
      .addOption(
        new Option('--life <time>', 'access lifetime, or "off" for no expiry')
          .argParser(parseTimeOrOff)
          .default(30 * 24 * HOUR_MS, '720h'),
      )
      .option(
        '--folder <dir>',
        'write the credentials to a directory that can be copied to another machine and used with --dir',
      )
      .option(
        '--certificate',
        'issue a certificate instead of a token; requires --folder and the CA key on this machine',
      )
      .action(grantClient),
  ];
}

function trustCommands(): readonly Command[] {
  return [
    withReach(
      new Command('revoke').description('revoke the access of a member or client immediately'),
      'raft-manager security revoke client/dashboard',
    )
      .argument('<who>', 'member id, or client/NAME')
      .option('--why <text>', 'reason to record in the audit log', 'revoked by an operator')
      .option('--keep-member', 'disconnect the member, but keep it in the configuration')
      .option('--force', 'remove the member even if that reduces fault tolerance')
      .action(revokeAccess),
    withReach(
      new Command('rotate').description('replace the certificate authority and all certificates without downtime'),
      'raft-manager security rotate',
    )
      .option('--without <id>', 'do not wait for this member, which then has to rejoin; repeatable', collect)
      .addOption(daysOption())
      .action(rotateAuthority),
  ];
}

function auditCommand(): Command {
  const command = new Command('audit')
    .description('print the audit log of protocol violations and operator actions')
    .option('--verify', 'verify the hash chain and report the first broken link')
    .option('--follow', 'keep printing new records')
    .addOption(
      new Option('--quarantine <policy>', 'set the quarantine policy for members that vote twice in one term').choices([
        'off',
        'witnessed',
        'reported',
      ]),
    )
    .addHelpText(
      'after',
      `
Each record counts the events of one kind by one member or client within a
minute. --json prints one object per line, or a single object with --verify.

Quarantine policies:
  witnessed   one member has seen both votes (default)
  reported    also if two members have seen one vote each
  off         never
Members whose state diverges from the majority are always quarantined.

Exit codes: 1 the hash chain is broken, 3 no quorum.`,
    );
  return withReach(command, 'raft-manager security audit', 'raft-manager security audit --verify').action(showAudit);
}

function daysOption(): Option {
  return new Option('--certificate-days <n>', 'lifetime of member certificates, in days').argParser(
    parseInteger(MIN_CERTIFICATE_DAYS, MAX_CERTIFICATE_DAYS),
  );
}

/** Makes the authority of this project's swarm, before its first start or between two starts. */
async function initSecurity(options: PlaceOptions & { readonly certificateDays: number }): Promise<void> {
  const { certificateDays, dir, json } = options;
  const project = await takeOverProject({ dir });
  const standing = project.named === undefined ? standingSwarm(project) : findSwarm(project);
  const isFounded = existsSync(standing.roster);
  if (isFounded) {
    if (loadRoster(standing).seeds !== undefined) {
      throw new SwarmError(
        'BAD_INPUT',
        `${standing.root} belongs to a member that joined another swarm; run this command where that swarm was created`,
      );
    }
    // Half of the instances would speak TLS, and the other half would not understand them.
    if (hasLiveNode(standing)) {
      throw new SwarmError(
        'ALREADY_RUNNING',
        `the swarm in ${standing.root} is running; run "raft-manager down" first, and "raft-manager up" afterwards`,
      );
    }
  } else prepareStateFolder(project.state);
  // Without a swarm, the authority is kept beside the folder where the swarm will be created.
  const folder = isFounded ? standing : preparedSecurity(project.state);
  if (isSecured(folder)) {
    throw new SwarmError(
      'ALREADY_RUNNING',
      `${folder.security} already contains a certificate authority; use "raft-manager security rotate" to replace it`,
    );
  }
  const authority = await installAuthority(folder, new Date(), certificateDays * DAY_MS);
  const fingerprint = fingerprintOf(authority.certificate);
  // The first "up" makes the swarm's folder, and takes the authority there.
  const later = isFounded ? null : standing.security;
  if (json) return printJson({ fingerprint, folder: folder.security, folderAfterUp: later ?? folder.security });
  printLine(`authority ${fingerprint}`);
  printLine(`the CA key is ${folder.security}/ca.key; keep a backup that only you can read`);
  if (later !== null) printLine(`the first "raft-manager up" will move it to ${later}/ca.key`);
  printLine('instances will use TLS after the next "raft-manager up"');
}

/** Shows who has access, by which certificate or token and until when, and the ciphers between the nodes. */
async function showSecurity(options: ReachOptions): Promise<void> {
  const folder = await reachableFolder(options);
  const state = await withSwarm(options, (swarm) => securityState({ swarm, folder }));
  const nodes = await linksOf(folder);
  if (options.json) return printJson({ ...state, nodes });
  const { authorities, certificateLifeMs, clients, joinTokens, rotation, secured, warnings } = state;
  printLine(
    secured ? 'TLS 1.3 with member certificates' : 'no TLS: local access only, using the token in the state directory',
  );
  for (const { fingerprint, expiresAt, signs } of authorities) {
    printLine(`authority ${fingerprint} valid until ${expiresAt.slice(0, 10)}${signs ? ', signing' : ''}`);
  }
  if (certificateLifeMs !== null) printLine(`member certificates are valid for ${certificateLifeMs / DAY_MS} days`);
  if (rotation !== null)
    printLine(`rotation: ${rotation.phase}, waiting for ${rotation.waitingFor.join(', ') || 'no member'}`);
  const rows = state.certificates.map((one) => ({ ...one, cipher: cipherOf(one.id, nodes) }));
  if (secured) for (const line of tableLines(rows, CERTIFICATE_COLUMNS)) printLine(line);
  for (const { name, role, expiresAt } of clients) printLine(`client ${name}: ${role}, ${expiryOf(expiresAt)}`);
  const { open, used, expired } = joinTokens;
  if (secured) printLine(`join tokens: ${open} unused, ${used} used, ${expired} expired`);
  for (const warning of warnings) process.stderr.write(`raft-manager: ${warning}\n`);
}

type CertificateRow = SecurityState['certificates'][number] & { readonly cipher: string | null };

const CERTIFICATE_COLUMNS: readonly Column<CertificateRow>[] = [
  { title: 'MEMBER', value: ({ id }) => id, least: 12 },
  { title: 'STATUS', value: membershipOf, style: ({ isRevoked }) => (isRevoked ? 'red' : undefined) },
  { title: 'VALID UNTIL', value: ({ expiresAt }) => expiresAt?.slice(0, 16) ?? '-' },
  { title: 'CIPHER', value: ({ cipher }) => cipher ?? '-' },
  { title: 'SHA-256', value: ({ fingerprint }) => fingerprint?.slice(0, 16) ?? '-' },
];

function membershipOf({ isMember, isRevoked }: CertificateRow): string {
  if (isRevoked) return 'revoked';
  return isMember ? 'member' : 'left';
}

function expiryOf(expiresAt: string | null): string {
  return expiresAt === null ? 'no expiry' : `expires ${expiresAt.slice(0, 16)}`;
}

/** The links of one node; null when it does not answer. */
interface NodeLinks {
  readonly id: string;
  readonly links: readonly LinkReport[] | null;
}

/** The cipher of a node's links, as the other nodes report it. */
function cipherOf(id: string, nodes: readonly NodeLinks[]): string | null {
  const all = nodes.flatMap(({ links }) => links ?? []);
  return all.find(({ peer, direction }) => peer === id && direction === 'out')?.cipher ?? null;
}

async function linksOf(folder: SwarmFolder): Promise<readonly NodeLinks[]> {
  const { nodes } = await clusterStatusOf(folder);
  return Promise.all(
    nodes.map(async ({ id, url, role }): Promise<NodeLinks> => {
      if (url === null || role === 'down') return { id, links: null };
      const answer = await withClient({ folder, url }, (client) =>
        client.ask(REQUEST.security, pack({ kind: 'links' })),
      );
      return { id, links: (unpack(answer) as LinksAnswer).links };
    }),
  );
}

/** Prints a token with which one instance may join. */
async function grantJoin(options: ReachOptions & { readonly life: number }): Promise<void> {
  const folder = await reachableFolder(options);
  const { token, expiresAt } = await withSwarm(options, (swarm) =>
    createJoinToken({ by: OPERATOR, swarm, folder }, options.life),
  );
  const until = new Date(expiresAt).toISOString();
  if (options.json) return printJson({ token, expiresAt: until });
  printLine(token);
  process.stderr.write(
    `single-use token, valid until ${until}; to join, run: raft-manager agent FILE --join wss://… --token TOKEN\n`,
  );
}

interface ClientOptions extends ReachOptions {
  readonly role: string;
  /** In ms; 0: for ever. */
  readonly life: number;
  readonly folder?: string;
  readonly certificate?: true;
}

/** Gives a client access: prints its token, or writes a folder with which it reaches the swarm from other machines. */
async function grantClient(name: string, options: ClientOptions): Promise<void> {
  const role = roleOf(options.role);
  if (options.certificate === true) return certify(name, role, options);
  const folder = await reachableFolder(options);
  const lifeMs = options.life === 0 ? null : options.life;
  const made = await withSwarm(options, (swarm) =>
    createClient({ by: OPERATOR, swarm, folder }, { name, role, lifeMs }),
  );
  const expiresAt = made.expiresAt === null ? null : new Date(made.expiresAt).toISOString();
  if (options.folder === undefined) {
    if (options.json) return printJson({ name, role, token: made.token, expiresAt });
    return printLine(made.token);
  }
  const place = resolve(options.folder);
  await writeAccessFolder(place, made.token, folder.root);
  printResult(options, { name, role, folder: place, expiresAt }, accessWords(place, role));
}

/** Gives a client access by a certificate, whose key is written to `--folder` only. */
async function certify(name: string, role: ClientRole, options: ClientOptions): Promise<void> {
  if (options.folder === undefined)
    throw new SwarmError('BAD_INPUT', '--certificate requires --folder, the directory for the private key');
  if (options.life === 0)
    throw new SwarmError('BAD_INPUT', 'a certificate must expire; specify a duration for --life, such as 720h');
  const folder = await reachableFolder(options);
  const place = resolve(options.folder);
  const { pair, expiresAt } = await withSwarm(options, (swarm) =>
    certifyClient({ by: OPERATOR, swarm, folder }, { name, role, lifeMs: options.life }),
  );
  // Links with a certificate need no token, but commands expect one in their folder.
  await writeAccessFolder(place, newSecret(), folder.root);
  writeKeyPair(swarmFolder(place), name as NodeId, pair);
  const access = { name, role, folder: place, expiresAt: new Date(expiresAt).toISOString() };
  printResult(options, access, accessWords(place, role));
}

function accessWords(folder: string, role: ClientRole): string {
  return `${folder} grants ${role} access; to use it, run: raft-manager status --dir ${folder}`;
}

/** Writes what commands need on a machine without the swarm: its id, addresses, trusted certificates and a token. */
async function writeAccessFolder(place: string, token: string, root: string): Promise<void> {
  const from = swarmFolder(root);
  const { nodes } = await clusterStatusOf(from);
  const seeds = nodes.flatMap(({ url }) => url ?? []);
  if (seeds.length === 0) throw new SwarmError('NOT_RUNNING', 'no node has reported its address');
  const to = swarmFolder(place);
  mkdirSync(place, { recursive: true, mode: 0o700 });
  updateRoster(to, { ...loadRoster(from), nodes: [], seeds });
  updateToken(to, token);
  if (isSecured(from)) writeBundle(to, readBundle(from));
}

function roleOf(text: string): ClientRole {
  const role = CLIENT_ROLES.find((one) => one === text);
  if (role !== undefined) return role;
  throw new SwarmError('BAD_INPUT', `invalid --role: expected one of ${CLIENT_ROLES.join(', ')}, got ${text}`);
}

interface RevokeOptions extends ReachOptions {
  readonly why: string;
  readonly keepMember?: true;
  readonly force?: true;
}

/** Revokes a member or client: cuts its links everywhere, and then removes a member from the configuration. */
async function revokeAccess(who: string, options: RevokeOptions): Promise<void> {
  const folder = await reachableFolder(options);
  await withSwarm(options, (swarm) => revoke({ by: OPERATOR, swarm, folder }, who, options.why));
  const isClient = who.startsWith('client/');
  if (isClient || options.keepMember) {
    return printResult(options, { revoked: who }, `${who} is revoked`);
  }
  if (!options.json) printLine(`${who} is revoked and disconnected`);
  await changeMembers({ kind: 'remove', ids: [who] }, options);
}

interface RotateOptions extends ReachOptions {
  readonly without?: readonly string[];
  readonly certificateDays?: number;
}

const ROTATION_POLL_MS = 100;

/** Replaces the authority, and every certificate after it, while the swarm works. Waits until that is done. */
async function rotateAuthority(options: RotateOptions): Promise<void> {
  const folder = await reachableFolder(options);
  const { certificateDays, without = [] } = options;
  const life = certificateDays === undefined ? {} : { lifeMs: certificateDays * DAY_MS };
  await withSwarm(options, (swarm) => beginRotation({ by: OPERATOR, swarm, folder }, { without, ...life }));
  let said = '';
  for (const deadline = performance.now() + options.timeout; ; await delay(ROTATION_POLL_MS)) {
    const { authorities, rotation } = await withSwarm(options, (swarm) => securityState({ swarm, folder }));
    if (rotation === null) {
      const fingerprint = authorities[0]?.fingerprint ?? null;
      const words = `rotation complete: authority ${fingerprint} is active; the previous one is no longer trusted, and its key was deleted`;
      return printResult(options, { fingerprint }, words);
    }
    const line = progressOf(rotation);
    if (line !== said && !options.json) printLine(line);
    said = line;
    if (performance.now() > deadline) throw rotationTimeout(rotation);
  }
}

type Rotation = NonNullable<SecurityState['rotation']>;

function progressOf({ phase, waitingFor }: Rotation): string {
  const who = waitingFor.join(', ') || 'no member';
  return phase === 'overlap'
    ? `distributing the new certificate authority; waiting for ${who}`
    : `reissuing member certificates one at a time; waiting for ${who}`;
}

function rotationTimeout({ phase, waitingFor }: Rotation): SwarmError {
  const who = waitingFor.join(', ');
  const what = phase === 'overlap' ? 'to trust the new certificate authority' : 'to receive a new certificate';
  const without = waitingFor.map((id) => ` --without ${id}`).join('');
  const message = `timed out waiting for ${who} ${what}; the rotation continues automatically once it is running. To skip it, run "raft-manager security rotate${without}"; it then has to rejoin`;
  return new SwarmError('TIMEOUT', message);
}

interface AuditOptions extends ReachOptions {
  readonly verify?: true;
  readonly follow?: true;
  readonly quarantine?: QuarantinePolicy;
}

const AUDIT_POLL_MS = 500;

const AUDIT_COLUMNS: readonly Column<AuditRecord>[] = [
  { title: 'RECORD', value: ({ sequence }) => `${sequence}`, align: 'right' },
  { title: 'TIME', value: ({ at }) => new Date(at).toISOString() },
  { title: 'BY', value: ({ by }) => by },
  { title: 'KIND', value: ({ kind }) => kind },
  { title: 'SUBJECT', value: ({ subject }) => subject },
  { title: 'COUNT', value: ({ count }) => `${count}`, align: 'right' },
  { title: 'DETAIL', value: ({ detail }) => detail, least: 30 },
];

/** Prints what was seen of misbehaviour, and what operators did; verifies it, or sets what is quarantined. */
async function showAudit(options: AuditOptions): Promise<void> {
  const { follow, quarantine, verify } = options;
  if ([follow, quarantine, verify].filter((one) => one !== undefined).length > 1) {
    throw new SwarmError('BAD_INPUT', '--verify, --follow and --quarantine are mutually exclusive');
  }
  await withSwarm(options, async (client) => {
    if (quarantine !== undefined) await setQuarantinePolicy(client, quarantine, options);
    else if (verify) printVerdict(verifyChain(await auditRecords(client)), options);
    else await printRecords(client, options);
  });
}

function printVerdict(verdict: ReturnType<typeof verifyChain>, options: AuditOptions): void {
  process.exitCode = verdict.kind === 'whole' ? EXIT.ok : EXIT.failed;
  if (options.json) return printJson(verdict);
  if (verdict.kind === 'broken') return printLine(`BROKEN at record ${verdict.at}: ${verdict.why}`);
  const { dropped, head, records } = verdict;
  const before = dropped === 0 ? '' : `, after ${dropped} dropped records`;
  printLine(`chain intact: ${records} records${before}; latest hash ${head}`);
}

async function setQuarantinePolicy(
  client: SwarmClient,
  policy: QuarantinePolicy,
  options: AuditOptions,
): Promise<void> {
  const detail = `quarantine for two votes: ${policy}`;
  const action = { by: OPERATOR, subject: 'swarm', kind: 'policy', detail };
  await recordOperatorAction(client, action, [{ ...QUARANTINE_POLICY, value: policy }]);
  printResult(options, { quarantine: policy }, `quarantine policy for double votes: ${policy}`);
}

async function printRecords(client: SwarmClient, options: AuditOptions): Promise<void> {
  let heading = 0;
  for (let last = 0; ; await delay(AUDIT_POLL_MS)) {
    const records = readAuditRecords(await auditRecords(client)).filter(({ sequence }) => sequence > last);
    last = records.at(-1)?.sequence ?? last;
    if (options.json) for (const record of records) printJson(record);
    else for (const line of tableLines(records, AUDIT_COLUMNS).slice(heading)) printLine(line);
    if (!options.follow) return;
    heading = 1;
  }
}

function auditRecords(client: SwarmClient) {
  return client.query({ kind: 'records', namespace: AUDIT_NAMESPACE });
}
