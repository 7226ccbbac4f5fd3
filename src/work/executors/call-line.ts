import { clip, escapeRegExp, oneLine } from '#base/values/text.ts';

/** Maximum length of a progress line, in UTF-16 code units. */
const MAX_CALL_CHARS = 160;

/** Arguments that best describe a tool call, in order of preference. */
const SUMMARY_KEYS = [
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

/** Formats a tool call as progress output, for example `→ Bash: npm test`. */
export function callLine({ name, input }: { readonly name: string; readonly input: unknown }): string {
  const fields: Readonly<Record<string, unknown>> = typeof input === 'object' && input !== null ? { ...input } : {};
  const [summary] = SUMMARY_KEYS.map((key) => fields[key]).filter((value) => typeof value === 'string');
  const line = summary === undefined ? `→ ${name}` : `→ ${name}: ${oneLine(summary)}`;
  return line.length <= MAX_CALL_CHARS ? line : `${clip(line, MAX_CALL_CHARS - 1)}…`;
}

/** Makes the paths in the call lines of `text` relative to `directory`, in which the agent works. */
export function withRelativeCalls(text: string, directory: string): string {
  return text.replace(/^→ .*/gm, (line) =>
    line.replace(new RegExp(String.raw`(?<=[\s"'=])${escapeRegExp(directory)}/(?=[^\s"'/])`, 'g'), ''),
  );
}
