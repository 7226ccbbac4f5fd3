import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { PACKAGE_AGENTS, RELEASED_AGENTS } from '../../agents/places.ts';
import { type Entry, matcherOf } from './entries.ts';
import { isObject, type Json, JsonDocument } from './json-document.ts';
import { MANIFEST_PATH } from './manifest.ts';
import type { OwnFile, Wish } from './plan.ts';

/** How Claude Code calls this program: its hooks by a shell, its server directly. */
export interface Calls {
  readonly hook: string;
  readonly server: string;
}

export const ON_PATH: Calls = { hook: 'raft-manager hook', server: 'raft-manager' };
export const OWN_BIN = 'node_modules/.bin/raft-manager';
/** Claude Code sets the variable for hooks, but not for the start of servers, which begins in the project. */
export const IN_PROJECT: Calls = {
  hook: `"$CLAUDE_PROJECT_DIR"/${OWN_BIN} hook`,
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Claude Code replaces it.
  server: '${CLAUDE_PROJECT_DIR:-.}/node_modules/.bin/raft-manager',
};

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

interface WishOptions {
  /** The version of this package, for the manifest. */
  readonly version: string;
  readonly calls?: Calls;
  readonly extent?: Extent;
}

/** What Claude Code needs in a repository to be a member of its swarm. */
export function wishForClaudeCode({ calls = ON_PATH, extent = 'all', version }: WishOptions): Wish {
  return {
    version,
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

/** Used only in the worktrees of a run. In Claude Code sessions, users have their own coding agents. */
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

/** Whether any release can have written this hook: events, matchers and timeouts differ between releases. */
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
const SERVER_ARGS: Readonly<Record<Extent, readonly string[]>> = {
  some: ['mcp', '--tools', 'work'],
  all: ['mcp'],
};

/** The agent of the extent `some`. */
const FIRST_AGENT = '.claude/agents/raft-manager.md';

/** The extent of an earlier `init`, or that the installed agents require; undefined if there is neither. */
export function extentIn(texts: (path: string) => string | undefined): Extent | undefined {
  if (agentFiles().some(([path]) => path !== FIRST_AGENT && texts(path) !== undefined)) return 'all';
  if (texts(MANIFEST_PATH) === undefined) return undefined;
  const server = new JsonDocument('.mcp.json', texts('.mcp.json') ?? '').at(['mcpServers', 'raft-manager']);
  return isObject(server) && String(server.args) === String(SERVER_ARGS.some) ? 'some' : 'all';
}
