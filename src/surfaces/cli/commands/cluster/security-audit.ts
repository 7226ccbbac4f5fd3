import { setTimeout as delay } from 'node:timers/promises';
import { Command, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import {
  AUDIT_NAMESPACE,
  type AuditRecord,
  readAuditRecords,
  recordOperatorAction,
  verifyChain,
} from '#siblings/security-manager/audit-log.ts';
import type { QuarantinePolicy } from '#siblings/security-manager/peer-monitor.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { QUARANTINE_POLICY } from '#swarm/data-dir/identity.ts';
import { EXIT } from '../../exit.ts';
import { type ReachOptions, withReach } from '../../options.ts';
import { OPERATOR, printJson, printLine, printLines, printResult, tableLines, withSwarm } from '../../reach.ts';
import type { Column } from '../../view/table.ts';

export function auditCommand(): Command {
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

/** Prints or verifies the audit log, or sets the quarantine policy. */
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
  client: ClusterClient,
  policy: QuarantinePolicy,
  options: AuditOptions,
): Promise<void> {
  const detail = `quarantine for two votes: ${policy}`;
  const action = { by: OPERATOR, subject: 'swarm', kind: 'policy', detail };
  await recordOperatorAction(client, action, [{ ...QUARANTINE_POLICY, value: policy }]);
  printResult(options, { quarantine: policy }, `quarantine policy for double votes: ${policy}`);
}

async function printRecords(client: ClusterClient, options: AuditOptions): Promise<void> {
  let heading = 0;
  for (let last = 0; ; await delay(AUDIT_POLL_MS)) {
    const records = readAuditRecords(await auditRecords(client)).filter(({ sequence }) => sequence > last);
    last = records.at(-1)?.sequence ?? last;
    if (options.json) for (const record of records) printJson(record);
    else printLines(tableLines(records, AUDIT_COLUMNS).slice(heading));
    if (!options.follow) return;
    heading = 1;
  }
}

function auditRecords(client: ClusterClient) {
  return client.query({ kind: 'records', namespace: AUDIT_NAMESPACE });
}
