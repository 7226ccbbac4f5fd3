/** The addresses for which commands bypass the proxy in the clients' own sandboxes. */
import { isInSubnet } from '#base/shell/proxy.ts';

export const LOOPBACK: readonly string[] = ['localhost', '127.0.0.1', '::1'];
export const PRIVATE_NETWORKS: readonly string[] = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];

/** Whether one of these entries of `NO_PROXY` matches `host`, which may have a port. */
export function isUnproxied(host: string, entries: readonly string[]): boolean {
  const name = host.replace(/^\[(.*)\](?::\d+)?$|^([^:]*):\d+$/, '$1$2');
  return entries.some((entry) => name === entry || isInSubnet(name, entry));
}
