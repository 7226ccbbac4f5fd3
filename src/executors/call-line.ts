import { clip } from '../tasks/text.ts';

/** Maximum length of a progress line, in UTF-16 code units. */
const MAX_CALL_CHARS = 160;

/** Arguments that best describe a tool call, in order of preference. */
const TELLING = [
  'command',
  'file_path',
  'filePath',
  'notebook_path',
  'path',
  'pattern',
  'url',
  'query',
  'text',
  'reservation_id',
  'description',
];

/** A tool call for people who watch, for example `→ Bash: npm test`. */
export function callLine({ name, input }: { readonly name: string; readonly input: unknown }): string {
  const given: Readonly<Record<string, unknown>> = typeof input === 'object' && input !== null ? { ...input } : {};
  const [telling] = TELLING.map((key) => given[key]).filter((value) => typeof value === 'string');
  const words = telling === undefined ? `→ ${name}` : `→ ${name}: ${telling.replaceAll(/\s+/g, ' ').trim()}`;
  return words.length <= MAX_CALL_CHARS ? words : `${clip(words, MAX_CALL_CHARS - 1)}…`;
}
