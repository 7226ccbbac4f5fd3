import { SwarmError } from '#base/errors/errors.ts';
import type { LinkCredentials, LinkSecurity } from '#consensus/transport/port.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { REQUEST } from '#swarm/client/wire.ts';
import { checkExposure, credentialsWith } from '#swarm/data-dir/link-credentials.ts';
import { loadRoster, loadToken, type Roster } from '#swarm/data-dir/roster.ts';
import {
  checkSecurityFolder,
  isSecured,
  type KeyPair,
  readBundle,
  readRevoked,
  writeRevoked,
} from '#swarm/data-dir/security-folder.ts';
import type { InstancePlugin, PluginHost } from '#swarm/server/instance-plugin.ts';
import { authorize } from './authorization.ts';
import {
  certificateAtStart,
  checkNotRevoked,
  type Holder,
  missingCertificate,
  onceRevoked,
  readSecurityRecords,
  requestCertificate,
  type SecuredServer,
  type SecurityContext,
  setTrust,
} from './own-certificate.ts';
import { nextReconciliationAt, reconcile, warningsOf } from './reconcile.ts';
import { NAMESPACE } from './records.ts';
import { createRequestHandler } from './request-handler.ts';

export interface InstanceSecurityOptions extends Holder {
  readonly machine: TaskMachine;
  /** Version of this package. */
  readonly version: string;
  /** Member id before the instance lost its data. */
  readonly former: string | undefined;
  /** See `SecurityContext`. */
  readonly runKey?: string | undefined;
  /** Called once: the instance was revoked and has to stop. */
  readonly onRevoked: (error: SwarmError) => void;
}

const NO_TOKEN = 'by-certificate';

/**
 * TLS, credentials and authorization of one instance, kept up to date by its plugin.
 *
 * @throws SwarmError REVOKED; UNAUTHORIZED if the instance has no valid certificate, or other users can
 *   read its keys; BAD_INPUT if it would listen beyond this machine without TLS
 */
export async function openInstanceSecurity(options: InstanceSecurityOptions) {
  const { folder, machine } = options;
  const localToken = loadToken(folder);
  const roster = loadRoster(folder);
  const { clusterId } = roster;
  const secured = isSecured(folder);
  if (roster.host !== undefined) checkExposure(roster.host, secured, exposureRemedy(roster));
  checkSecurityFolder(folder);
  if (secured) checkNotRevoked(options);
  const pair = secured ? await certificateFor(options) : undefined;
  const context: SecurityContext = {
    ...options,
    isSecured: secured,
    pair,
    trust: undefined,
    bundle: '',
    records: readSecurityRecords(machine),
    server: undefined,
    onRevoked: onceRevoked(options, options.onRevoked),
  };
  if (secured) setTrust(context, readBundle(folder), readRevoked(folder));
  return {
    links: {
      get tls() {
        const { bundle: ca, pair: own } = context;
        // The chain includes the authority: a newcomer that only knows its fingerprint finds it there.
        return own && { certificate: `${own.certificate}\n${ca}`, key: own.key, ca };
      },
      authorize: (claim) =>
        authorize(claim, { clusterId, localToken, trust: context.trust, records: context.records }, Date.now()),
    } satisfies LinkSecurity,
    credentials: (): LinkCredentials | undefined =>
      context.trust === undefined ? undefined : credentialsWith(context.bundle, context.trust, context.pair),
    /** Sent in the hello of this instance; a placeholder once there are certificates. */
    token: secured ? NO_TOKEN : localToken,
    plugin: (host: PluginHost): InstancePlugin => new SecurityPlugin(context, host),
    attach: (server: SecuredServer): void => {
      context.server = server;
    },
    /** A member has refused this instance because it was revoked. */
    onRevokedByPeer: () => context.onRevoked(),
  };
}

/** The machine that founded the swarm creates the authority; an instance that joined needs a token. */
function exposureRemedy({ seeds }: Roster): string {
  return seeds === undefined
    ? '"raft-manager down", "raft-manager security init", then "raft-manager up"'
    : '"raft-manager security token" on the machine that created the swarm, then "raft-manager agent FILE --join wss://… --token TOKEN" on this machine';
}

async function certificateFor(options: InstanceSecurityOptions): Promise<KeyPair> {
  const pair = await certificateAtStart(options, new Date());
  const requested = pair ?? (await requestCertificate(options, options.former, options.version));
  if (requested === undefined) throw missingCertificate(options);
  return requested;
}

/** Pause before the next reconciliation, after an error or while an action is overdue. */
const RETRY_MS = 2_000;
const RECONCILE_EVERY_MS = 60 * 60 * 1000;

/** Keeps certificate, trust and links of an instance as the log's records say. */
class SecurityPlugin implements InstancePlugin {
  readonly requests: InstancePlugin['requests'] & {};
  readonly #context: SecurityContext;
  readonly #host: PluginHost;
  /** Callbacks for the next change of a record. */
  #waiting: (() => void)[] = [];
  #isDue = false;
  #isRunning = false;
  #isStopped = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(context: SecurityContext, host: PluginHost) {
    this.#context = context;
    this.#host = host;
    const handler = createRequestHandler({ context, host, nextChange: (ms) => this.#nextChange(ms) });
    this.requests = new Map([[REQUEST.security, handler]]);
  }

  start(): void {
    this.#onRecords();
  }

  onApplied(_index: number, events: readonly TaskEvent[]): void {
    if (events.some((event) => event.type === 'record' && event.namespace === NAMESPACE)) this.#onRecords();
  }

  onConfiguration(): void {
    this.#schedule();
  }

  onRestored(): void {
    this.#onRecords();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#wake();
  }

  /** Applies revocations at once. Everything else waits until the log is read to its end. */
  #onRecords(): void {
    const context = this.#context;
    const before = context.records;
    context.records = readSecurityRecords(context.machine);
    const hasRevoked = this.#applyRevocations();
    if (hasRevoked || haveClientsChanged(before.client, context.records.client)) context.server?.recheck();
    this.#wake();
    this.#schedule();
  }

  /** Adds revocations, but never removes one: entries that are replayed may not know the latest yet. */
  #applyRevocations(): boolean {
    const { bundle, folder, records, trust } = this.#context;
    if (trust !== undefined && records.revoked.has(this.#context.memberId)) this.#context.onRevoked();
    const more = [...records.revoked.keys()].filter((name) => trust?.revoked.has(name) === false);
    if (trust === undefined || more.length === 0) return false;
    const all = new Set([...trust.revoked, ...more]);
    writeRevoked(folder, all);
    setTrust(this.#context, bundle, all);
    return true;
  }

  #schedule(): void {
    if (!this.#context.isSecured || this.#isStopped) return;
    this.#isDue = true;
    if (!this.#isRunning) void this.#reconcile();
  }

  async #reconcile(): Promise<void> {
    this.#isRunning = true;
    clearTimeout(this.#timer);
    let pauseMs = RECONCILE_EVERY_MS;
    while (this.#isDue && !this.#isStopped) {
      this.#isDue = false;
      try {
        // Entries that are replayed hold outdated trust.
        await this.#host.readBarrier();
        this.#context.records = readSecurityRecords(this.#context.machine);
        await reconcile({ context: this.#context, host: this.#host, now: new Date() });
        for (const warning of warningsOf(this.#context, Date.now())) {
          this.#host.onTrouble(new SwarmError('UNAUTHORIZED', warning));
        }
        pauseMs = RECONCILE_EVERY_MS;
      } catch (error) {
        if (!(error instanceof SwarmError)) this.#host.onTrouble(error);
        pauseMs = RETRY_MS;
      }
    }
    this.#isRunning = false;
    if (this.#isStopped) return;
    const now = Date.now();
    const dueInMs = (nextReconciliationAt(this.#context, now) ?? Number.POSITIVE_INFINITY) - now;
    // An overdue action waits for another member.
    const waitMs = dueInMs > 0 ? dueInMs : RETRY_MS;
    this.#timer = setTimeout(() => this.#schedule(), Math.min(pauseMs, waitMs));
  }

  /** Resolves at the next change of a record, or after `ms`. */
  #nextChange(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const late = setTimeout(resolve, ms);
      this.#waiting.push(() => {
        clearTimeout(late);
        resolve();
      });
    });
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
  }
}

type Clients = SecurityContext['records']['client'];

/** Includes replaced tokens and changed roles. */
function haveClientsChanged(before: Clients, after: Clients): boolean {
  if (before.size !== after.size) return true;
  return [...after].some(([name, { version }]) => before.get(name)?.version !== version);
}
