/** Machines in separate network namespaces, on a bridge in a further one. None has a route to any other network. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Project } from '../../support/process/harness.ts';

export interface Host {
  readonly address: string;
  /** A process that keeps its namespace. */
  readonly pid: number;
  /** Precedes a command that runs there. */
  readonly enter: readonly [string, ...(readonly string[])];
}

/** Its processes end with the project. */
async function openHost(project: Project, address: string, unshare: Host['enter']): Promise<Host> {
  const [program, ...args] = unshare;
  const child = spawn(program, [...args, 'sh', '-c', 'ip link set lo up && echo && exec sleep infinity'], {
    env: project.env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
  const { exitCode, pid } = child;
  if (exitCode !== null || pid === undefined) {
    throw new Error('cannot create a network namespace: install iproute2, and allow user namespaces');
  }
  return { address, pid, enter: ['nsenter', '--user', '--net', '--preserve-credentials', '--target', `${pid}`] };
}

function ip({ enter: [program, ...args] }: Host, ...commands: readonly string[]): void {
  execFileSync(program, [...args, 'ip', '-batch', '-'], { input: `${commands.join('\n')}\n` });
}

/** The host with the bridge. */
export async function openHub(project: Project): Promise<Host> {
  const hub = await openHost(project, '192.0.2.1', ['unshare', '--map-root-user', '--net']);
  ip(hub, 'link add name hub type bridge', `address add ${hub.address}/24 dev hub`, 'link set dev hub up');
  return hub;
}

/** `number`: from 2 to 254. */
export async function attachHost(project: Project, hub: Host, number: number): Promise<Host> {
  const host = await openHost(project, `192.0.2.${number}`, [...hub.enter, 'unshare', '--net']);
  const port = `port${number}`;
  ip(hub, `link add name ${port} type veth peer name eth0 netns ${host.pid}`, `link set dev ${port} master hub up`);
  ip(host, `address add ${host.address}/24 dev eth0`, 'link set dev eth0 up');
  return host;
}

/** Drops all packets between `host` and `others`. New connections fail immediately. Returns a function that ends it. */
export function partition(host: Host, others: readonly Host[]): () => void {
  const change = (action: 'add' | 'delete'): void => {
    for (const other of others) {
      ip(host, `route ${action} unreachable ${other.address}`);
      ip(other, `route ${action} unreachable ${host.address}`);
    }
  };
  change('add');
  return () => change('delete');
}
