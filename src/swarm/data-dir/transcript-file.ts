/** The format of a transcript: one JSON value per line, the first of which is a header. See `docs/internals/storage.md`. */
import * as z from 'zod/mini';
import { MAX_TRANSCRIPT_ENTRY_CHARS } from '#base/limits/local.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { withoutMiddle } from '#base/values/text.ts';
import type { WorkEntry } from '#work/executors/history.ts';
import { readIfThere } from './files.ts';

export type UntimedEntry =
  | WorkEntry
  /**
   * `prompt`, `command`: the task. `feedback`: a later message to the agent, from a check or a user. `check`: output of
   * `setup` and `verify`, and the reason for another round.
   */
  | { readonly type: 'prompt' | 'command' | 'feedback' | 'check'; readonly text: string }
  /** Says what is missing here, because of a size limit or a corrupt line. */
  | { readonly type: 'omitted'; readonly text: string };

/** `at` is Unix time in ms. */
export type TranscriptEntry = UntimedEntry & { readonly at: number };

/** The first line of a transcript, for users who read the file directly. Programs find a transcript by its file name. */
export interface TranscriptHeader {
  readonly task: string;
  readonly attempt: number;
  readonly fence: number;
  readonly agent: string;
  readonly executor: string;
}

export function headerLine(header: TranscriptHeader): string {
  return `${JSON.stringify({ format: 1, ...header })}\n`;
}

/** Long text loses its middle. Tool input that is too long becomes text. */
export function entryLine(entry: TranscriptEntry): string {
  const shortened = (text: string): string => withoutMiddle(text, MAX_TRANSCRIPT_ENTRY_CHARS);
  if (entry.type !== 'tool-call') return `${JSON.stringify({ ...entry, text: shortened(entry.text) })}\n`;
  const input = entry.input ?? null;
  const json = JSON.stringify(input);
  return `${JSON.stringify({ ...entry, input: json.length > MAX_TRANSCRIPT_ENTRY_CHARS ? shortened(json) : input })}\n`;
}

/** Whether consecutive entries of this type are chunks of one stream. */
export function isStream(type: UntimedEntry['type']): boolean {
  return type === 'output' || type === 'check';
}

const TEXT_TYPES = ['prompt', 'command', 'feedback', 'text', 'output', 'check', 'notice', 'omitted'] as const;
const TYPES: readonly unknown[] = [...TEXT_TYPES, 'tool-call', 'tool-result'];

const entrySchema = z.union([
  z.object({ at: z.number(), type: z.enum(TEXT_TYPES), text: z.string() }),
  z.object({ at: z.number(), type: z.literal('tool-call'), id: z.string(), name: z.string(), input: z.unknown() }),
  z.object({ at: z.number(), type: z.literal('tool-result'), id: z.string(), text: z.string(), isError: z.boolean() }),
]);

/**
 * The entries of a transcript, with the chunks of streams joined; undefined if the file does not exist. An incomplete
 * last line is ignored, because its writer is still running or was killed. Other corrupt lines are reported as `omitted`.
 *
 * @throws SwarmError DATA_FOREIGN if a newer release wrote the file.
 */
export function readTranscriptFile(path: string): readonly TranscriptEntry[] | undefined {
  const lines = readIfThere(path)?.split(/\r\n?|\n/);
  if (lines === undefined) return undefined;
  const entries: TranscriptEntry[] = [];
  for (const [index, line] of lines.entries()) {
    const value = parseJson(line, path);
    if (line.trim() === '' || isSkipped(value)) continue;
    const { data: entry } = entrySchema.safeParse(value);
    const last = entries.at(-1);
    if (entry === undefined) {
      const text = `line ${index + 1} of ${path} is corrupt`;
      if (index < lines.length - 1) entries.push({ at: last?.at ?? 0, type: 'omitted', text });
    } else if (entry.type !== 'tool-call' && isStream(entry.type) && last?.type === entry.type) {
      entries[entries.length - 1] = { ...last, text: last.text + entry.text };
    } else entries.push(entry);
  }
  return entries;
}

/** True for the header, and for entry types that later releases add. */
function isSkipped(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return 'format' in value || ('type' in value && typeof value.type === 'string' && !TYPES.includes(value.type));
}
