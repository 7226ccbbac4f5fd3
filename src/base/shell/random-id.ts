import { randomBytes } from 'node:crypto';

/** A random id for a task or a reservation: `task-3f9a01c2`. */
export function newId(prefix: 'task' | 'r'): string {
  return `${prefix}-${randomBytes(4).toString('hex')}`;
}
