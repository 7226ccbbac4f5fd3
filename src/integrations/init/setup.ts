import { realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import { orElse } from '../../protocol/errors.ts';
import { absolutePath, runProgram } from '../../shell/program.ts';
import { type Calls, type Extent, extentIn, IN_PROJECT, ON_PATH, OWN_BIN, wishForClaudeCode } from './desired-state.ts';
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

export interface InitOptions {
  /** The version of this package, for the manifest. */
  readonly version: string;
  /** The path of the running program. If the repository's `node_modules` has it, the written commands use that copy. */
  readonly executable?: string;
  /** Default: `all`. */
  readonly extent?: Extent;
  /** Computes the changes without writing them. */
  readonly dryRun?: boolean;
  /** Removes what was installed. */
  readonly undo?: boolean;
  /** Overwrites files and entries of the user. With `undo`: also restores text that only the manifest contains. */
  readonly force?: boolean;
  /** Adds the guard to git's pre-commit hook. */
  readonly preCommit?: boolean;
}

export interface InitResult extends Pick<Plan, 'kept'> {
  /** The root of the repository, to which all paths are relative. */
  readonly top: string;
  /** Including the manifest and the pre-commit hook. */
  readonly changes: readonly Change[];
  /** Reasons why Claude Code cannot use what was installed. */
  readonly warnings: readonly string[];
}

/**
 * Sets up the repository that contains `folder` for Claude Code, or undoes that, and checks that the setup works.
 *
 * @throws as `changeRepository` does.
 */
export async function initRepository(folder: string, options: InitOptions): Promise<InitResult> {
  const { calls, changes, plan, top } = changeRepository(folder, options);
  const warnings = options.undo || options.dryRun ? [] : [...ignoredFiles(top), ...(await checkHook(calls, top))];
  return { top, changes, kept: plan.kept, warnings };
}

/** The extent that the repository which contains `folder` already has; undefined if it was never set up. */
export function currentExtent(folder: string): Extent | undefined {
  const top = topOf(folder);
  return extentIn((path) => textOf(placeIn(top, path)));
}

/** The innermost first. */
const FOLDERS = ['.claude/agents', '.claude'];

/** Only the running program itself counts as the project's: a repository may contain any other. */
function callsFrom(top: string, { executable }: InitOptions): Calls {
  const real = (path: string): string | undefined =>
    orElse(
      () => realpathSync(path),
      () => undefined,
    );
  const own = real(join(top, OWN_BIN));
  return own !== undefined && executable !== undefined && own === real(executable) ? IN_PROJECT : ON_PATH;
}

/** Runs the hook as Claude Code will. `npx` and `npm run` add folders to the PATH, which it does not have. */
async function checkHook({ hook }: Calls, top: string): Promise<readonly string[]> {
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

/** Warnings about files that Claude Code ignores because they are not strict JSON. */
function ignoredFiles(top: string): readonly string[] {
  return ['.claude/settings.json', '.mcp.json'].flatMap((path) => {
    const place = new JsonDocument(path, textOf(placeIn(top, path)) ?? '').firstExtension;
    if (place === undefined) return [];
    return [
      `${path}:${place}: Claude Code ignores the whole file because of this comment or trailing comma; remove it`,
    ];
  });
}

/**
 * Writes the files of `init` into the repository that contains `folder`, or removes them.
 *
 * @throws SwarmError BAD_INPUT or DATA_DAMAGED, or a file system error. In each case nothing was written.
 */
export function changeRepository(folder: string, options: InitOptions) {
  const { dryRun = false, extent = 'all', force = false, undo = false, version } = options;
  const top = topOf(folder);
  const calls = callsFrom(top, options);
  const texts = (path: string): string | undefined => textOf(placeIn(top, path));
  const mayPutBack = (path: string, text: string): boolean => force || wasReplacedHere(join(top, path), text);
  const wish = wishForClaudeCode({ calls, extent, version });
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
  return { top, calls, plan, changes };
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
  if (!preCommit && !undo) return undefined;
  // Without a repository, or with hooks that are not its own, no guard can have been installed.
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
