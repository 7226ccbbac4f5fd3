import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { asData } from '#base/values/text.ts';
import { CrdtClient } from '#siblings/crdt-synchronizer/client.ts';
import type { BlackboardJson, Json } from '#siblings/crdt-synchronizer/operation.ts';
import { defineTool, type Tool } from '../tool.ts';

const input = z.strictObject({
  action: z.enum(['get', 'list', 'set', 'inc', 'add', 'remove', 'insert', 'note', 'blackboard']),
  path: z.string().optional().describe('document or document/field'),
  value: z.unknown().optional(),
});

export const documentTools: readonly Tool[] = [
  defineTool({
    name: 'crdt',
    title: 'Shared documents',
    description:
      'Shared documents; need no quorum. set writes a register, inc a counter, add and remove a set, insert a list. note posts to all agents; blackboard reads the notes.',
    annotations: { readOnlyHint: false, destructiveHint: false, openWorldHint: false },
    input,
    output: z.object({ value: z.unknown(), more: z.string().optional() }),
    async run(asked, { session }) {
      const { by, swarm } = await session.siblings();
      const found = await perform(new CrdtClient(swarm), asked, by);
      const data = excerptOf(found, READS.has(asked.action) ? READ_CHARS : WRITE_CHARS);
      const text = asData(data.value);
      return { data, text: data.more === undefined ? text : `${text}\nTruncated to: ${asData(data.more)}` };
    },
  }),
];

/** Actions that read. The others return a shorter excerpt: the model knows what it wrote. */
const READS: ReadonlySet<string> = new Set(['get', 'list', 'blackboard']);
const WRITE_CHARS = 1_000;
/** Maximum size of an excerpt, as JSON. */
const READ_CHARS = 12_000;

/** Returns the value after the action, as the answering instance has it. */
async function perform(
  documents: CrdtClient,
  { action, path, value }: z.output<typeof input>,
  name: string,
): Promise<unknown> {
  if (action === 'list') return documents.list();
  if (action === 'blackboard') return summaryOf(await documents.blackboard());
  if (action === 'note') {
    if (typeof value !== 'string') throw new SwarmError('BAD_INPUT', 'the note action requires a string value');
    await documents.note(value, name);
    return 'noted';
  }
  if (path === undefined) throw new SwarmError('BAD_INPUT', `the ${action} action requires a path`);
  if (action !== 'get') await documents.mutate([operationOf(action, path, value)]);
  return (await documents.get(path)).value;
}

function operationOf(action: 'set' | 'inc' | 'add' | 'remove' | 'insert', path: string, value: unknown) {
  // The synchronizer refuses values that are not JSON.
  const json = (value ?? null) as Json;
  if (action === 'inc') return { op: action, path, by: (value ?? 1) as number } as const;
  if (action === 'insert') {
    const values = typeof json === 'string' || Array.isArray(json) ? json : [json];
    return { op: action, path, values: values as string | Json[] } as const;
  }
  return { op: action, path, value: json } as const;
}

const LATEST_NOTES = 20;
const LATEST_NOTES_CHARS = 6_000;

/** The latest notes, progress and presence. The whole blackboard can be read as a document. */
function summaryOf({ notes, presence, progress }: BlackboardJson) {
  return {
    notes: excerptOf(notes.slice(-LATEST_NOTES), LATEST_NOTES_CHARS).value,
    notesInAll: notes.length,
    progress,
    presence: presence.map(({ ageMs, id, working }) => ({ id, ageMs, working })),
  };
}

export interface Excerpt {
  readonly value: unknown;
  /** What was left out; undefined if the value is complete. */
  readonly more?: string;
}

/** Shortens a JSON value to `chars`: lists keep their end, everything else its beginning. */
export function excerptOf(value: unknown, chars: number): Excerpt {
  if ((JSON.stringify(value) ?? '').length <= chars) return { value };
  if (typeof value === 'string') {
    return { value: value.slice(0, chars), more: `the first ${chars} of ${value.length} characters` };
  }
  if (Array.isArray(value)) {
    const shown = fitting([...value].reverse(), chars).reverse();
    return { value: shown, more: `the last ${shown.length} of ${value.length}` };
  }
  const entries = Object.entries(value as object);
  const shown = fitting(entries, chars);
  const left = entries.slice(shown.length).map(([key]) => key);
  const names = fitting(left, chars).join(', ');
  return {
    value: Object.fromEntries(shown),
    more: `${shown.length} of ${entries.length} fields; get the others by path: ${names}`,
  };
}

function fitting<T>(values: readonly T[], chars: number): T[] {
  const fit: T[] = [];
  let left = chars;
  for (const value of values) {
    left -= JSON.stringify(value).length + 1;
    if (left < 0) break;
    fit.push(value);
  }
  return fit;
}
