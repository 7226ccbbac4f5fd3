/** The name under which the log knows this machine. */
import { hostname } from 'node:os';

export function machineName(): string {
  return hostname() || 'unnamed';
}

/** `name`, if the log has recorded one and it is not that of this machine. */
export function otherMachine(name: string | undefined): string | undefined {
  return name === machineName() ? undefined : name;
}
