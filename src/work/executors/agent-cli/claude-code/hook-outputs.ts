/**
 * Recognizes the files that hooks write by the text of the hooks. The time of a file cannot tell a hook around a command
 * from that command: they are milliseconds apart, and the clock of files lags by as much.
 */
import { readFile, stat } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { HOOK_GROUPS } from '#definitions/agents/client-keys.ts';
import { type HookSigns, hasWord } from '../../../worktree/commit/hook-files.ts';
import { findUserScripts, type ScriptPlace } from '../checkout-scripts.ts';
import { table } from '../settings-files.ts';

/**
 * Maximum size of a script whose text is searched. A larger file is a compiled or bundled program, whose text has many
 * unrelated names.
 */
const MAX_SCRIPT_BYTES = 128 * 1024;

/** Matches the file of a redirection or of `tee`, relative to the project. */
const TARGET = /(?:>|\btee\s+(?:-a\s+)?)\s*["']?(?:\$\{?CLAUDE_PROJECT_DIR[^/\s]*\/)?([\w./-]+)/g;

/** Matches the part of a line that has the path of a log: after `>>` or `tee -a`, or in a variable such as `LOG_FILE`. */
const LOG_PATH = /(?:>>|\btee -a)\s*\S+|\blog_?(?:file|path)?\s*=.*/gi;

/** Matches the name of a file that is a log wherever a hook mentions it. */
const LOG_NAME = /\.(log|jsonl)$/;

/** Matches the name of a file that may be a log. Hooks also append to such files as `.gitignore`, which agents generate. */
const TEXT_NAME = /\.(txt|json|csv)$/;

/** Matches a date in the name of a file, which a script computes. */
const DATE = /\d{4}-?\d\d[\d_-]*/;

/**
 * Implements `HookSigns.isOutput` for several values of the setting `hooks`. A name counts only if it is that of a log,
 * because a guard names the files that it protects, and a command of the agent may generate those.
 */
export async function outputsOf(settings: readonly unknown[], place: ScriptPlace): Promise<HookSigns['isOutput']> {
  const hooks = settings
    .flatMap((events) => Object.values(table.parse(events)))
    .flatMap((groups) => HOOK_GROUPS.schema.safeParse(groups).data ?? [])
    .flatMap((group) => group.hooks)
    .filter(({ type }) => type === 'command');
  const commands = hooks.map(({ args = [], command }) => [command, ...args].join(' ')).join('\n');
  const targets = [...commands.matchAll(TARGET)].map(([, path = '']) => resolve(place.cwd, path));
  const scripts = await Promise.all(
    [...new Set(hooks.flatMap((hook) => findUserScripts(hook, place).paths))].map(textOf),
  );
  const code = [commands, ...scripts].join('\n');
  const logPaths = (code.match(LOG_PATH) ?? []).join('\n');
  return (path) => {
    const name = basename(path);
    if (targets.includes(path)) return true;
    if (!LOG_NAME.test(name)) return TEXT_NAME.test(name) && hasWord(logPaths, name);
    return hasWord(code, name) || (DATE.test(name) && name.split(DATE).every((part) => code.includes(part)));
  };
}

async function textOf(path: string): Promise<string> {
  const read = async () => ((await stat(path)).size > MAX_SCRIPT_BYTES ? '' : readFile(path, 'utf8'));
  return (await read().catch(ifCode('ENOENT', 'EACCES'))) ?? '';
}
