import { realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import { orElse } from '../../protocol/errors.ts';
import { absolutePath, runProgram } from '../../shell/program.ts';
import { JsonDocument } from './json-document.ts';
import { draftOf } from './manifest.ts';
import { type Change, type Plan, planInit, planUndo } from './plan.ts';
import { withGuard, withoutGuard } from './pre-commit.ts';
import {
  applyAll,
  type FileChange,
  placeIn,
  preCommitOf,
  rememberReplaced,
  removeEmptyFolders,
  SCRIPT_MODE,
  textOf,
  topOf,
  wasReplacedHere,
} from './repository.ts';
import { type Calls, type Extent, IN_PROJECT, ON_PATH, OWN_BIN, wishForClaudeCode } from './wish.ts';

export interface InitOptions {
  readonly all?: true;
  readonly yes?: true;
  readonly dryRun?: true;
  readonly undo?: true;
  readonly force?: true;
  readonly preCommit?: true;
  readonly json?: true;
}

/** The innermost first. */
const FOLDERS = ['.claude/agents', '.claude'];

/** Only the running program itself counts as the project's: a repository may contain any other. */
export function callsFrom(top: string): Calls {
  const real = (path: string): string | undefined =>
    orElse(
      () => realpathSync(path),
      () => undefined,
    );
  const own = real(join(top, OWN_BIN));
  return own !== undefined && own === real(process.argv[1] ?? '') ? IN_PROJECT : ON_PATH;
}

/** Runs the hook as Claude Code will. `npx` and `npm run` add folders to the PATH, which it does not have. */
export async function faultOf({ hook }: Calls, top: string): Promise<readonly string[]> {
  const path = absolutePath(process.env.PATH).split(':');
  const { end, stderr } = await runProgram({
    program: 'sh',
    args: ['-c', hook],
    input: '{"hook_event_name":"Check"}',
    cwd: top,
    environment: {
      PATH: path.filter((folder) => !folder.endsWith('node_modules/.bin')).join(':'),
      HOME: process.env.HOME ?? '',
      CLAUDE_PROJECT_DIR: top,
    },
    timeoutMs: 10_000,
    signal: new AbortController().signal,
  });
  if (end.kind === 'exited' && end.exitCode === 0) return [];
  const why = stderr.trim().split('\n').at(-1) ?? '';
  return [`Claude Code cannot run \`${hook}\` (${why || end.kind}): install raft-manager with "npm install --global"`];
}

/** Warnings about files that Claude Code does not read, although they are as wished. */
export function ignoredFiles(top: string): readonly string[] {
  return ['.claude/settings.json', '.mcp.json'].flatMap((path) => {
    const place = new JsonDocument(path, textOf(placeIn(top, path)) ?? '').firstExtension;
    if (place === undefined) return [];
    return [`${path}:${place}: Claude Code ignores the whole file because of this comment or comma; remove it`];
  });
}

/**
 * Writes what was asked for into the repository around `folder`, or takes it out; with `dryRun` only says what that is.
 * Returns all changes, including the manifest and the pre-commit hook.
 *
 * @throws SwarmError BAD_INPUT or DATA_DAMAGED, and what the file system refuses; then nothing was written.
 */
export function changeRepository(folder: string, options: InitOptions & { readonly extent?: Extent }, calls = ON_PATH) {
  const { dryRun = false, extent = 'all', force = false, undo = false } = options;
  const top = topOf(folder);
  const texts = (path: string): string | undefined => textOf(placeIn(top, path));
  const mayPutBack = (path: string, text: string): boolean => force || wasReplacedHere(join(top, path), text);
  const wish = wishForClaudeCode(calls, extent);
  const plan = undo ? planUndo(wish, texts, mayPutBack) : planInit(wish, texts, { force });
  const guard = guardChange(top, options);
  const guards = guard === undefined ? [] : [guard];
  if (!dryRun) {
    const files = filesOf(top, plan);
    if (force && !undo) {
      for (const { path, before } of plan.changes) rememberReplaced(join(top, path), before);
    }
    applyAll([...files, ...guards.map((change) => at(top, change))]);
    if (undo && files.length > 0) removeEmptyFolders(FOLDERS.map((name) => join(top, name)));
  }
  const changes: readonly Change[] = [...plan.changes, ...guards, ...(plan.note === undefined ? [] : [plan.note])];
  return { top, plan, changes };
}

/** Writes the manifest first, as incomplete, so that an interrupted `init` can be continued. */
function filesOf(top: string, { changes, note }: Plan): readonly FileChange[] {
  const files = changes.map((change) => at(top, change));
  if (note === undefined) return files;
  if (note.after === undefined) return [...files, at(top, note)];
  const draft = draftOf(note.after);
  return [at(top, { ...note, after: draft }), ...files, at(top, { ...note, before: draft })];
}

function at(top: string, change: FileChange): FileChange {
  return { ...change, path: join(top, change.path) };
}

/** The hook belongs to this clone, so it is not in the manifest that all clones share. */
function guardChange(top: string, { preCommit, undo }: InitOptions): FileChange | undefined {
  if (preCommit === undefined && undo === undefined) return undefined;
  // Without a repository, or with hooks that are not its own, none was ever written that could be taken out.
  const path = undo
    ? orElse(
        () => preCommitOf(top),
        () => undefined,
      )
    : preCommitOf(top);
  if (path === undefined) return undefined;
  const before = textOf(path);
  const after = undo ? before && withoutGuard(before) : withGuard(path, before);
  return after === before ? undefined : { path: relative(top, path), before, after, mode: SCRIPT_MODE };
}
