import { oneLine, shortened } from '#base/values/text.ts';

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
  'skill',
  'text',
  'reservation_id',
  'description',
];

/** The argument that best describes a tool call, on one line; undefined if it has none of `SUMMARY_KEYS`. */
export function callArgument(input: unknown): string | undefined {
  const fields: Readonly<Record<string, unknown>> = typeof input === 'object' && input !== null ? { ...input } : {};
  const [argument] = SUMMARY_KEYS.map((key) => fields[key]).filter((value) => typeof value === 'string');
  return argument && oneLine(argument);
}

/** Formats a tool call as progress output, for example `→ Bash: npm test`. */
export function callLine({ name, input }: { readonly name: string; readonly input: unknown }): string {
  const argument = callArgument(input);
  return shortened(argument === undefined ? `→ ${name}` : `→ ${name}: ${argument}`, MAX_CALL_CHARS);
}

/** Reads a `callLine` from progress output, which the log stores as text. `text` is the line without its arrow. */
export function readCallLine(line: string): Partial<Record<'argument' | 'name' | 'text', string>> {
  return /^→ (?<text>(?<name>[^:]+)(?:: (?<argument>.*))?$|[\s\S]*)/.exec(line)?.groups ?? {};
}

/** Makes the paths in the call lines of `text` relative to `directory`, in which the agent works. */
export function withRelativeCalls(text: string, directory: string): string {
  return text.replace(/^→ .*/gm, (line) =>
    line.replace(new RegExp(String.raw`(?<=[\s"'=])${RegExp.escape(directory)}/(?=[^\s"'/])`, 'g'), ''),
  );
}
