import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sha256Of } from '#base/shell/digest.ts';
import type { Json } from './json-document.ts';

/** The record of what `init` wrote, relative to the repository root. It is committed with the other files. */
export const MANIFEST_PATH = '.claude/raft-manager.json';

const jsonSchema: z.ZodType<Json> = z.json();
const pathSchema = z.array(z.string()).min(1).readonly();
const entrySchema = z.strictObject({ path: pathSchema, as: z.enum(['property', 'item']), value: jsonSchema });

const recordFields = {
  /** The hash of the file as written. It ignores line endings, which git may convert. */
  fingerprint: z.string(),
  /** The previous content; null if the file did not exist. Absent once the user has edited the file, too. */
  before: z.string().nullable().exactOptional(),
};
const fileSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('whole'), ...recordFields }),
  z.strictObject({
    kind: z.literal('merged'),
    ...recordFields,
    entries: z.array(entrySchema).readonly(),
    /** The objects and arrays that were created to hold the entries. */
    made: z.array(pathSchema).readonly(),
    /** Whether `init` created the file. */
    isOurs: z.boolean(),
  }),
]);

const manifestSchema = z.strictObject({
  about: z.string(),
  format: z.literal(1),
  version: z.string(),
  /** False while files are being written, so that a missing file is not taken as removed by the user. */
  complete: z.boolean(),
  files: z.record(z.string(), fileSchema),
});

/** What `init` has written into a repository, to distinguish it from what users wrote. */
export type Manifest = Readonly<z.output<typeof manifestSchema>>;
export type FileRecord = Manifest['files'][string];
export type MergedFileRecord = Extract<FileRecord, { readonly kind: 'merged' }>;

export const ABOUT = 'Files and entries written by "raft-manager init". Run "raft-manager init --undo" to remove them.';

/** @throws SwarmError DATA_DAMAGED if the text is not a valid manifest. */
export function parseManifest(text: string): Manifest {
  const parsed = manifestSchema.safeParse(parseJson(text, MANIFEST_PATH));
  if (parsed.success) return parsed.data;
  const [problem] = parsed.error.issues;
  const where = problem === undefined ? '' : `: ${problem.path.join('.')} ${problem.message}`;
  const hint =
    'Restore it from version control, or delete it; init then treats all existing files and entries as yours';
  throw new SwarmError('DATA_DAMAGED', `${MANIFEST_PATH} is corrupt${where}. ${hint}`);
}

export function printManifest(manifest: Manifest): string {
  return `${JSON.stringify(manifest, undefined, 2)}\n`;
}

export function fingerprintOf(text: string): string {
  return sha256Of(text.replaceAll('\r\n', '\n'));
}

/** The manifest while the files are being written. After an interruption, the next `init` completes them. */
export function draftOf(text: string): string {
  return printManifest({ ...parseManifest(text), complete: false });
}
