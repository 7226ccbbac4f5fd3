import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import * as z from 'zod';
import { PACKAGE_AGENTS, RELEASED_AGENTS } from '../../agents/places.ts';
import { type Entry, type Json, JsonDocument, matcherOf } from '../../integrations/init/entries.ts';
import {
  type Change,
  draftOf,
  MANIFEST_PATH,
  type OwnFile,
  type Plan,
  planInit,
  planUndo,
  type Wish,
} from '../../integrations/init/plan.ts';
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
  withGuard,
  withoutGuard,
} from '../../integrations/init/repository.ts';
import { orElse } from '../../protocol/errors.ts';
import { absolutePath, runProgram } from '../../shell/program.ts';
import { jsonOption } from '../options.ts';
import { ownCommand, packageVersion } from '../own-package.ts';
import { printJson, printLine } from '../reach.ts';

/** For a repository in which Claude Code works. */
export function defineInit(command: Command): void {
  command
    .option('--all', 'every agent and tool, without a question')
    .option('--yes', 'one agent, and the tools for work, without a question')
    .option('--dry-run', 'show what would be written as a diff, and write nothing')
    .option('--undo', 'take out what was written; what you have changed since stays')
    .option('--force', 'write over what you have changed, too; --undo brings that back')
    .option('--pre-commit', 'let git refuse commits of files that another one has reserved')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
It writes .claude/agents/*.md, .mcp.json and .claude/settings.json. Whatever else is in them stays as it is, and a second
run changes nothing. On a terminal it asks first; elsewhere it writes everything.

Example:
  raft-manager init --dry-run`,
    )
    .action(executeInit);
}

export interface InitOptions {
  readonly all?: true;
  readonly yes?: true;
  readonly dryRun?: true;
  readonly undo?: true;
  readonly force?: true;
  readonly preCommit?: true;
  readonly json?: true;
}

const DIFF = { headerOptions: FILE_HEADERS_ONLY };

/** The innermost first. */
const FOLDERS = ['.claude/agents', '.claude'];

const NEXT = (command: string): string => `
Next: start Claude Code here anew and let it use the MCP server "raft-manager"; then ask it for the status of the swarm.
The swarm itself starts with the first session, or with "${command} up". Hooks of these agents are allowed already;
those of your own agents run after "${command} hooks allow FILE".`;
const MORE = (command: string): string => `Later, "${command} init --all" adds four specialists and every tool.`;

async function executeInit(options: InitOptions): Promise<void> {
  const calls = callsFrom(topOf(process.cwd()));
  const extent = await extentFor(options);
  if (extent === undefined) return printLine('nothing was written');
  const { top, plan, changes } = changeRepository(process.cwd(), { ...options, extent }, calls);
  const warnings = options.undo || options.dryRun ? [] : [...ignoredFiles(top), ...(await faultOf(calls, top))];
  if (options.json) {
    const files = changes.map((change) => ({ path: change.path, action: actionOf(change) }));
    printJson({ root: top, dryRun: options.dryRun ?? false, changes: files, kept: plan.kept, warnings });
  } else if (options.dryRun) printDiff(changes, plan);
  else printOutcome(changes, plan, { ...options, extent, warnings });
}

/** Undefined when the user wants nothing. */
async function extentFor({ all, dryRun, json, undo, yes }: InitOptions): Promise<Extent | undefined> {
  if (all || undo) return 'all';
  const top = topOf(process.cwd());
  const known = extentIn(wishForClaudeCode(), (path) => textOf(placeIn(top, path)));
  if (known !== undefined) return known;
  if (yes) return 'some';
  if (json || !isAttended(process)) return 'all';
  return dryRun ? 'some' : askExtent(process);
}

/** How Claude Code calls this program: its hooks by a shell, its server directly. */
interface Calls {
  readonly hook: string;
  readonly server: string;
}

const ON_PATH: Calls = { hook: 'raft-manager hook', server: 'raft-manager' };
const OWN_BIN = 'node_modules/.bin/raft-manager';
/** Claude Code sets the variable for hooks, but not for the start of servers, which begins in the project. */
const IN_PROJECT: Calls = {
  hook: `"$CLAUDE_PROJECT_DIR"/${OWN_BIN} hook`,
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Claude Code replaces it.
  server: '${CLAUDE_PROJECT_DIR:-.}/node_modules/.bin/raft-manager',
};

/** Only the running program itself counts as the project's: a repository may contain any other. */
function callsFrom(top: string): Calls {
  const real = (path: string): string | undefined =>
    orElse(
      () => realpathSync(path),
      () => undefined,
    );
  const own = real(join(top, OWN_BIN));
  return own !== undefined && own === real(process.argv[1] ?? '') ? IN_PROJECT : ON_PATH;
}

/** Runs the hook as Claude Code will. `npx` and `npm run` add folders to the PATH, which it does not have. */
async function faultOf({ hook }: Calls, top: string): Promise<readonly string[]> {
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
function ignoredFiles(top: string): readonly string[] {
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

function printDiff(changes: readonly Change[], { kept }: Plan): void {
  for (const { path, before, after } of changes) {
    const [from, to] = [
      before === undefined ? '/dev/null' : `a/${path}`,
      after === undefined ? '/dev/null' : `b/${path}`,
    ];
    process.stdout.write(createTwoFilesPatch(from, to, before ?? '', after ?? '', undefined, undefined, DIFF));
  }
  for (const { path, why } of kept) process.stderr.write(`kept ${path}: ${why}\n`);
  if (changes.length === 0) process.stderr.write('nothing to change\n');
}

function printOutcome(
  changes: readonly Change[],
  { kept }: Plan,
  { extent, undo, warnings }: InitOptions & { readonly extent: Extent; readonly warnings: readonly string[] },
): void {
  for (const change of changes) printLine(`${actionOf(change).padEnd(8)} ${change.path}`);
  for (const { path, why } of kept) printLine(`${'kept'.padEnd(8)} ${path}: ${why}`);
  if (changes.length === 0) printLine('nothing to change');
  else if (!undo) printLine([NEXT, ...(extent === 'all' ? [] : [MORE])].map((text) => text(ownCommand())).join('\n'));
  // Without a change, scripts expect one line on standard output.
  const stream = changes.length === 0 ? process.stderr : process.stdout;
  for (const warning of warnings) stream.write(`${'warning'.padEnd(8)} ${warning}\n`);
}

function actionOf({ before, after }: Change): 'created' | 'changed' | 'removed' {
  if (before === undefined) return 'created';
  return after === undefined ? 'removed' : 'changed';
}

/** The agents' `tools` name the server: `mcp__raft-manager__*`. */
const serverEntry = ({ server }: Calls, extent: Extent): Entry => ({
  path: ['mcpServers', 'raft-manager'],
  as: 'property',
  value: { command: server, args: [...SERVER_ARGS[extent]] },
});

/** The plugin's events, matchers and timeouts. */
const HOOK_TABLE = join(PACKAGE_AGENTS, '../hooks/hooks.json');

const hookGroup = z.strictObject({
  matcher: z.string().optional(),
  hooks: z.array(
    z.strictObject({
      type: z.literal('command'),
      command: z.enum([ON_PATH.hook, IN_PROJECT.hook]),
      timeout: z.number().optional(),
    }),
  ),
});

type Hook = { readonly [key: string]: Json };
type HookTable = Readonly<Record<string, readonly { readonly matcher?: string; readonly hooks: readonly Hook[] }[]>>;

/** What Claude Code needs in a repository to be a member of its swarm. */
export function wishForClaudeCode(calls = ON_PATH, extent: Extent = 'all'): Wish {
  return {
    version: packageVersion(),
    files: new Map(agentFiles().filter(([path]) => extent === 'all' || path === FIRST_AGENT)),
    entries: new Map([
      [
        '.mcp.json',
        {
          wanted: [serverEntry(calls, extent)],
          isLike: () => false,
          isWritten: (one) =>
            [ON_PATH, IN_PROJECT].some((any) =>
              (['some', 'all'] as const).some((either) => isDeepStrictEqual(one, serverEntry(any, either))),
            ),
        },
      ],
      ['.claude/settings.json', { wanted: hookEntries(calls), isLike: isOurHook, isWritten: isWrittenHook }],
    ]),
  };
}

/** Works in the worktrees of a run. In a session of Claude Code people have coders of their own. */
const ONLY_FOR_RUNS = 'coder.md';

function agentFiles(): (readonly [string, OwnFile])[] {
  const names = readdirSync(PACKAGE_AGENTS).filter((name) => name.endsWith('.md') && name !== ONLY_FOR_RUNS);
  return names.sort().map((name) => {
    const text = readFileSync(join(PACKAGE_AGENTS, name), 'utf8');
    return [`.claude/agents/${name}`, { text, released: RELEASED_AGENTS[name] ?? [] }];
  });
}

function hookEntries({ hook: command }: Calls): Entry[] {
  const { hooks: table } = JSON.parse(readFileSync(HOOK_TABLE, 'utf8')) as { readonly hooks: HookTable };
  return Object.entries(table).flatMap(([event, groups]) =>
    groups.map(({ hooks, ...group }): Entry => {
      const value = { ...group, hooks: hooks.map((hook) => ({ ...hook, command })) };
      return { path: ['hooks', event], as: 'item', value };
    }),
  );
}

/** Of any release: the events, matchers and timeouts may have been others. */
function isWrittenHook({ path, as, value }: Entry): boolean {
  return as === 'item' && path.length === 2 && path[0] === 'hooks' && hookGroup.safeParse(value).success;
}

/** The user's own hook that calls the same command. */
function isOurHook(item: Json, { value }: Entry): boolean {
  return matcherOf(item) === matcherOf(value) && JSON.stringify(item).includes(ON_PATH.hook);
}

/** `some`: one agent, and the tools for tasks, files and the status. `all`: every agent and tool. */
export type Extent = 'some' | 'all';

/** Arguments of the server, whose tools every model pays for in each request. */
export const SERVER_ARGS: Readonly<Record<Extent, readonly string[]>> = {
  some: ['mcp', '--tools', 'work'],
  all: ['mcp'],
};

/** The agent of the extent `some`. */
export const FIRST_AGENT = '.claude/agents/raft-manager.md';

/** What an earlier run has written, or the agents that are there ask for; undefined in a repository that is new to it. */
export function extentIn(all: Wish, texts: (path: string) => string | undefined): Extent | undefined {
  if ([...all.files.keys()].some((path) => path !== FIRST_AGENT && texts(path) !== undefined)) return 'all';
  if (texts(MANIFEST_PATH) === undefined) return undefined;
  const server = new JsonDocument('.mcp.json', texts('.mcp.json') ?? '').at(['mcpServers', 'raft-manager']);
  return isObject(server) && String(server.args) === String(SERVER_ARGS.some) ? 'some' : 'all';
}

function isObject(value: Json | undefined): value is { readonly [key: string]: Json } {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A person can answer. Terminals of CI have none. */
export function isAttended({ stdin, stdout, env }: Pick<NodeJS.Process, 'stdin' | 'stdout' | 'env'>): boolean {
  return stdin.isTTY === true && stdout.isTTY === true && !env.CI;
}

const OFFER = `This lets Claude Code in this repository work in a swarm. It adds
  .claude/agents/raft-manager.md   an agent that coordinates the others
  .mcp.json                        tools for tasks, files and the status of the swarm
  .claude/settings.json            hooks: sessions learn of each other, and do not overwrite each other's files

Everything else stays as it is, and "raft-manager init --undo" takes it out again.
Add it? [Y]es / [a]ll, with four specialists and every tool / [n]o: `;

/** Asks the user; undefined: nothing is to be written. */
export async function askExtent({
  stdin: input,
  stdout: output,
}: {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: NodeJS.WritableStream;
}): Promise<Extent | undefined> {
  const dialogue = createInterface({ input, output });
  const closed = new Promise<string>((resolve) => dialogue.once('close', () => resolve('no')));
  try {
    for (;;) {
      const answer = (await Promise.race([dialogue.question(OFFER), closed])).trim().toLowerCase();
      if (answer === '' || answer === 'y' || answer === 'yes') return 'some';
      if (answer === 'a' || answer === 'all') return 'all';
      if (answer === 'n' || answer === 'no') return undefined;
    }
  } finally {
    dialogue.close();
  }
}
