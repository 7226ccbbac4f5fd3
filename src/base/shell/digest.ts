import { createHash } from 'node:crypto';

/** The SHA-256 digest as 64 hexadecimal digits. Text is encoded as UTF-8. */
export function sha256Of(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
