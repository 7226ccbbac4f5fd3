import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { ClientIdentity, ClientOptions, ClusterClient } from '#swarm/client/client.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import type { PlaceOptions, ReachOptions } from './options.ts';
import { packageVersion } from './own-package.ts';
import { type Column, paintFor, type TableOptions, table } from './view/table.ts';

/** The client name of this process in the swarm. */
export const OPERATOR = `cli-${process.pid}`;

/** The client identity for services that open connections on behalf of a command. */
export function identityOf({ timeout }: ReachOptions): Required<ClientIdentity> {
  return { name: OPERATOR, version: packageVersion(), timeoutMs: timeout };
}

/**
 * Returns the result of `folderOfSwarm` after checking that the swarm is running.
 *
 * @throws SwarmError NOT_RUNNING immediately if the swarm is not running.
 */
export async function reachableFolder(options: PlaceOptions): Promise<SwarmFolder> {
  const { expectRunning } = await import('#swarm/client/client.ts');
  const folder = await folderOfSwarm(options);
  await expectRunning({ folder, name: OPERATOR, version: packageVersion() });
  return folder;
}

/** The data directory of the swarm that a command acts on: the background swarm, an active run, or a joined swarm. */
export async function folderOfSwarm({ dir }: PlaceOptions): Promise<SwarmFolder> {
  const { openProject } = await import('#swarm/data-dir/state-folder.ts');
  const { findSwarmOrJoined } = await import('#swarm/data-dir/discovery.ts');
  return findSwarmOrJoined(openProject({ dir }));
}

/** Runs `work` with a client of the swarm whose commands and queries time out after `--timeout`. */
export async function withSwarm<T>(options: ReachOptions, work: (client: ClusterClient) => Promise<T>): Promise<T> {
  return withClient({ folder: await reachableFolder(options), timeoutMs: options.timeout }, work);
}

/** Runs `work` with a client, and closes the client afterwards. */
export async function withClient<T>(
  options: Omit<ClientOptions, 'name' | 'version'>,
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const swarm = await import('#swarm/client/client.ts');
  return swarm.withClient({ ...options, name: OPERATOR, version: packageVersion() }, work);
}

/** The status of the cluster, from the nodes that respond within `timeoutMs`. */
export async function clusterStatusOf(folder: SwarmFolder, timeoutMs = 2_000): Promise<ClusterStatus> {
  const { fetchClusterStatus } = await import('#swarm/client/fetch-status.ts');
  return fetchClusterStatus(folder, packageVersion(), timeoutMs);
}

/** Prints the result of a command: `value` as JSON with `--json`, and otherwise `lines`. */
export function printResult(
  { json }: Pick<PlaceOptions, 'json'>,
  value: unknown,
  lines: string | (() => readonly string[]),
): void {
  if (json) printJson(value);
  else printLines(typeof lines === 'string' ? [lines] : lines());
}

/** One write for all lines, because each is a system call. */
export function printLines(lines: readonly string[]): void {
  if (lines.length > 0) printLine(lines.join('\n'));
}

/** Prints one JSON document on one line. */
export function printJson(value: unknown): void {
  process.stdout.write(`${JSON.stringify(value)}\n`);
}

export function printLine(text: string): void {
  process.stdout.write(`${text}\n`);
}

export function tableLines<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string[] {
  return table(rows, columns, tableOptions());
}

/** The height that is assumed for output that is read later. */
const DEFAULT_ROWS = 40;

/** `tableOptions` with the height that an ending has to fit; `--verbose` lifts that limit. */
export function screenOptions({ verbose }: { readonly verbose?: true }): TableOptions & { readonly rows?: number } {
  return { ...tableOptions(), ...(!verbose && { rows: process.stdout.rows || DEFAULT_ROWS }) };
}

/** The maximum width and the colour setting for tables on stdout. */
export function tableOptions(): TableOptions {
  const { columns, isTTY } = process.stdout;
  const paint = paintFor({ isTTY: isTTY === true, env: process.env });
  return { paint, ...(columns ? { columns } : {}) };
}
