import { closeSync, readFileSync, writeSync } from 'node:fs';
import { resolve } from 'node:path';
import * as z from 'zod';
import { orElse, SwarmError } from '../../protocol/errors.ts';
import { MAX_LINE_CHARS } from '../../protocol/limits.ts';
import { openSync } from '../../shell/files.ts';
import type { TaskJson } from '../../tasks/task.ts';
import { clip } from '../../tasks/text.ts';
import { readKeyed } from './checklist-items.ts';
import { findRepository, ghErrorOf, queryRepository, type Repository } from './github.ts';
import { type Outline, outlineOf } from './markdown-blocks.ts';
import { decode, type Item } from './source.ts';
import type { Tool } from './tool.ts';

/** Marks the item of a completed task as done. Returns a message, or undefined if it was already marked. */
export type WriteBack = (key: string, task: TaskJson) => Promise<string | undefined>;

// An item is marked only once, even after a crash, and never if a user has changed it in the meantime.

/** An editor that saves by replacing the file can discard the change, so it is written again, up to this limit. */
const MAX_WRITES = 5;

/** Checks boxes in a Markdown file. Writes one byte in place, so that concurrent edits of the file are preserved. */
export function checkboxWriter(path: string, cwd = '.'): WriteBack {
  const outline = cachedOutline();
  return async (key, { id, title }) => {
    for (let writes = 0; ; writes += 1) {
      if (!checkBox({ path, cwd, outline }, { key, title }))
        return writes === 0 ? undefined : `${id} completed; checked off in ${path}`;
      if (writes === MAX_WRITES)
        throw new SwarmError('BAD_INPUT', `cannot update ${path}: another program keeps overwriting it`);
    }
  };
}

/** Checking a box changes no block, so the file is parsed again only after other edits, not twice per task. */
function cachedOutline(): typeof outlineOf {
  let last: { readonly text: string; readonly outline: Outline } | undefined;
  return (lines) => {
    const text = lines.join('\n').replaceAll('[x]', '[ ]');
    if (last?.text !== text) last = { text, outline: outlineOf(lines) };
    return last.outline;
  };
}

interface ChecklistFile {
  readonly path: string;
  readonly cwd: string;
  readonly outline: typeof outlineOf;
}

/** Checks the box of an item. Returns false if it was not open. */
function checkBox({ cwd, outline, path }: ChecklistFile, { key, title }: Pick<Item, 'key' | 'title'>): boolean {
  const file = openSync(resolve(cwd, path), 'r+');
  try {
    const { byteAt, text } = decode(path, readFileSync(file));
    const { boxes, problems } = readKeyed(text, outline);
    const [problem] = problems;
    if (problem !== undefined) throw new SwarmError('BAD_INPUT', `cannot parse ${path}: ${problem.message}`);
    const box = boxes.get(key);
    if (box === undefined) throw new SwarmError('BAD_INPUT', `${key} is no longer in ${path}`);
    if (box.state !== 'open') return false;
    if (clip(box.text === '' ? key : box.text, MAX_LINE_CHARS) !== title) {
      throw new SwarmError(
        'BAD_INPUT',
        `${key} in ${path} has changed since it was imported; check it off manually, or give it a new id to run it again`,
      );
    }
    writeSync(file, 'x', byteAt(box.at));
    return true;
  } finally {
    closeSync(file);
  }
}

const stateSchema = z.object({
  state: z.string(),
  comments: z.object({ nodes: z.array(z.object({ body: z.string(), viewerDidAuthor: z.boolean() }).nullable()) }),
  timelineItems: z.object({ nodes: z.array(z.object({ createdAt: z.string() }).nullable()) }),
});

/** Comments on issues and closes them. */
export function issueCloser(gh: Tool, repo: string | undefined): WriteBack {
  let repository: Promise<Repository> | undefined;
  return async (key, { endedAt, id }) => {
    repository ??= findRepository(gh, repo);
    const { path } = await repository;
    const fields = `i: issue(number: ${Number(key)}) {
      state
      comments(last: 100) { nodes { body viewerDidAuthor } }
      timelineItems(last: 1, itemTypes: [REOPENED_EVENT]) { nodes { ... on ReopenedEvent { createdAt } } }
    }`;
    const { error, found } = await queryRepository(gh, await repository, fields);
    if (found === undefined) throw error;
    const issue = stateSchema.parse(found.i);
    if (issue.state !== 'OPEN') return undefined;
    const reopenedAt = Date.parse(issue.timelineItems.nodes[0]?.createdAt ?? '');
    if (reopenedAt > (endedAt ?? 0)) {
      throw new SwarmError('BAD_INPUT', `${path}#${key} was reopened after its task finished; leaving it open`);
    }
    // Not rendered. It already exists if an earlier import was interrupted between commenting and closing.
    const marker = `<!-- raft-manager: ${id} -->`;
    const hasComment = issue.comments.nodes.some(
      (comment) => comment?.viewerDidAuthor && comment.body.includes(marker),
    );
    const target = [`--repo=${path}`, key];
    const body = `Completed by raft-manager task \`${id}\`.\n\n${marker}`;
    if (!hasComment) await run(gh, ['issue', 'comment', ...target, `--body=${body}`]);
    await run(gh, ['issue', 'close', ...target, '--reason=completed']);
    return `${id} completed; closed ${path}#${key}`;
  };
}

async function run(gh: Tool, args: readonly string[]): Promise<void> {
  const result = await gh(args);
  if (result.exitCode !== 0) throw ghErrorOf(result);
}

const beadSchema = z.object({ status: z.string(), updated_at: z.string().default('') });

/** Closes beads issues with `bd`. */
export function beadCloser(bd: Tool): WriteBack {
  return async (key, { endedAt, id }) => {
    const shown = await bd(['show', `--id=${key}`, '--json']);
    const hint = `close the issue with "bd close ${key}"`;
    if (shown.exitCode === undefined) throw new SwarmError('BAD_INPUT', `bd is not installed; ${hint}`);
    const value: unknown = orElse(
      (): unknown => JSON.parse(shown.stdout),
      () => undefined,
    );
    // From release 2 on, or with BD_JSON_ENVELOPE=1, the result is in `data`.
    const { data = value } = (value ?? {}) as { readonly data?: unknown };
    const bead = beadSchema.safeParse(Array.isArray(data) ? data[0] : data).data;
    if (shown.exitCode !== 0 || bead === undefined) {
      throw new SwarmError('BAD_INPUT', `failed to read ${key} with bd: ${firstLine(shown.stderr)}; ${hint}`);
    }
    if (bead.status === 'closed') return undefined;
    if (Date.parse(bead.updated_at) > (endedAt ?? 0)) {
      throw new SwarmError(
        'BAD_INPUT',
        `${key} was modified after its task finished, and is left open; if it is done, ${hint}`,
      );
    }
    const closed = await bd(['close', key, `--reason=completed by raft-manager task ${id}`]);
    if (closed.exitCode !== 0) throw new SwarmError('BAD_INPUT', `bd: ${firstLine(closed.stderr)}`);
    return `${id} completed; closed ${key} in beads`;
  };
}

function firstLine(text: string): string {
  return text.trim().split('\n')[0] ?? '';
}
