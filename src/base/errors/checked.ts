import * as z from 'zod';
import { type ErrorCode, SwarmError } from './errors.ts';

/** What another process sent, checked against a schema. @throws SwarmError `code`, with `fault` and what is wrong */
export function checked<T>(schema: z.ZodType<T>, given: unknown, fault: string, code: ErrorCode = 'MALFORMED'): T {
  const parsed = schema.safeParse(given);
  if (parsed.success) return parsed.data;
  throw new SwarmError(code, `${fault}: ${z.prettifyError(parsed.error)}`);
}
