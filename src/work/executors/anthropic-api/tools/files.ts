import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { clip } from '#base/values/text.ts';
import { authorizeRead, authorizeWrite, type FileAccess, readText, writeText } from '../../permissions/file-access.ts';
import { ifMissing } from '../../permissions/workspace.ts';
import { globTool, grepTool } from './search.ts';
import { type AgentTool, defineTool } from './tool.ts';

const DEFAULT_LINES = 2_000;
const MAX_LINE_CHARS = 2_000;
/** Maximum number of characters that one call returns. Another call can read the rest. */
const MAX_CHARS = 50_000;

function readTool(access: FileAccess): AgentTool {
  return defineTool({
    name: 'Read',
    description:
      'Reads a text file in the workspace and returns it with line numbers. Returns up to 2000 lines per call; use offset and limit to read more.',
    input: z.object({
      file_path: z.string().describe('file path, absolute or relative to the workspace'),
      offset: z.int().min(1).optional().describe('line number to start at (1-based)'),
      limit: z.int().min(1).optional().describe('number of lines to read'),
    }),
    async run({ file_path, offset = 1, limit = DEFAULT_LINES }) {
      const target = await authorizeRead(access, 'Read', file_path);
      const { text, sha256 } = await readText(target);
      access.seen.record(target.relativePath, sha256);
      return text === '' ? `${target.relativePath} is empty` : numbered(text, offset, Math.min(limit, DEFAULT_LINES));
    },
  });
}

function numbered(text: string, offset: number, limit: number): string {
  const lines = text.replace(/\r?\n$/, '').split(/\r?\n/);
  const shown: string[] = [];
  let chars = 0;
  for (const line of lines.slice(offset - 1, offset - 1 + limit)) {
    const cut = line.length > MAX_LINE_CHARS ? `${clip(line, MAX_LINE_CHARS)}…` : line;
    chars += cut.length;
    if (chars > MAX_CHARS && shown.length > 0) break;
    shown.push(`${String(offset + shown.length).padStart(6)}\t${cut}`);
  }
  const next = offset + shown.length;
  if (shown.length === 0) return `offset ${offset} is past the end of the file (${lines.length} lines)`;
  if (next > lines.length) return shown.join('\n');
  return `${shown.join('\n')}\n[lines ${offset} to ${next - 1} of ${lines.length}; continue with offset ${next}]`;
}

const MAX_CONTENT_CHARS = 1024 * 1024;

function writeTool(access: FileAccess): AgentTool {
  return defineTool({
    name: 'Write',
    description:
      'Creates or overwrites a text file in the workspace, creating parent directories as needed. Read an existing file before overwriting it. Prefer Edit for partial changes.',
    input: z.object({
      file_path: z.string().describe('file path, absolute or relative to the workspace'),
      content: z.string().max(MAX_CONTENT_CHARS),
    }),
    async run({ file_path, content }, { signal }) {
      const target = await authorizeWrite(access, 'Write', file_path);
      const before = await readText(target).catch(ifMissing);
      if (before !== undefined) access.seen.check(target.relativePath, before);
      signal.throwIfAborted();
      await writeText(access, target, { before, after: content });
      const name = access.workspace.nameOf(target);
      return before === undefined ? `created ${name}` : `wrote ${name}`;
    },
  });
}

function editTool(access: FileAccess): AgentTool {
  return defineTool({
    name: 'Edit',
    description:
      'Replaces text in a workspace file. Read the file first. old_string must match exactly, and must be unique unless replace_all is true.',
    input: z.object({
      file_path: z.string().describe('file path, absolute or relative to the workspace'),
      old_string: z.string().min(1).describe('text to replace, without the line numbers that Read adds'),
      new_string: z.string(),
      replace_all: z.boolean().optional(),
    }),
    async run({ file_path, old_string, new_string, replace_all }, { signal }) {
      const target = await authorizeWrite(access, 'Edit', file_path);
      const before = await readText(target);
      access.seen.check(target.relativePath, before);
      const [from, to] = withLineEndingsOf(before.text, old_string, new_string);
      const pieces = before.text.split(from);
      checkCount(pieces.length - 1, target.relativePath, replace_all === true ? 'all' : 'one');
      if (from === to) throw new SwarmError('BAD_INPUT', 'old_string and new_string are identical');
      signal.throwIfAborted();
      await writeText(access, target, { before, after: pieces.join(to) });
      return `replaced ${pieces.length - 1} occurrence${pieces.length === 2 ? '' : 's'} in ${access.workspace.nameOf(target)}`;
    },
  });
}

function checkCount(count: number, path: string, expected: 'one' | 'all'): void {
  if (count === 0)
    throw new SwarmError(
      'BAD_INPUT',
      `old_string was not found in ${path}; Read the file again and copy the text exactly`,
    );
  if (count > 1 && expected === 'one') {
    const hint = 'include more context to make it unique, or set replace_all';
    throw new SwarmError('BAD_INPUT', `old_string occurs ${count} times in ${path}; ${hint}`);
  }
}

/** Converts the model's `\n` to the line endings of the file. */
function withLineEndingsOf(text: string, from: string, to: string): readonly [string, string] {
  if (!text.includes('\r\n') || from.includes('\r')) return [from, to];
  return [from.replaceAll('\n', '\r\n'), to.replaceAll(/\r?\n/g, '\r\n')];
}

export const FILE_TOOLS: readonly (readonly [string, (access: FileAccess) => AgentTool])[] = [
  ['Read', readTool],
  ['Grep', grepTool],
  ['Glob', globTool],
  ['Write', writeTool],
  ['Edit', editTool],
];
