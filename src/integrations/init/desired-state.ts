import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { PACKAGE_AGENTS, RELEASED_AGENTS } from '#definitions/agents/places.ts';
import { type Entry, matcherOf } from './entries.ts';
import { isObject, type Json, JsonDocument } from './json-document.ts';
import { MANIFEST_PATH } from './manifest.ts';
import type { DesiredState, OwnFile } from './plan.ts';

/** The commands with which Claude Code starts this program: `hook` through a shell, `server` directly. */
export interface Invocation {
  readonly hook: string;
  readonly server: string;
}

export const ON_PATH: Invocation = { hook: 'raft-manager hook', server: 'raft-manager' };
export const PROJECT_BIN = 'node_modules/.bin/raft-manager';
/** Claude Code sets `CLAUDE_PROJECT_DIR` for hooks but not for servers, which start in the project directory. */
export const IN_PROJECT: Invocation = {
  hook: `"$CLAUDE_PROJECT_DIR"/${PROJECT_BIN} hook`,
  // biome-ignore lint/suspicious/noTemplateCurlyInString: Claude Code replaces it.
  server: '${CLAUDE_PROJECT_DIR:-.}/node_modules/.bin/raft-manager',
};

/** The server name must match the agents' `tools` pattern, `mcp__raft-manager__*`. */
const serverEntry = ({ server }: Invocation, extent: Extent): Entry => ({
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

interface DesiredStateOptions {
  /** The version of this package, for the manifest. */
  readonly version: string;
  readonly invocation?: Invocation;
  readonly extent?: Extent;
}

/** The files and entries that Claude Code needs in a repository to join its swarm. */
export function desiredStateForClaudeCode({
  invocation = ON_PATH,
  extent = 'all',
  version,
}: DesiredStateOptions): DesiredState {
  return {
    version,
    files: new Map([...agentFiles().filter(([path]) => extent === 'all' || path === MAIN_AGENT), ...skillFiles()]),
    entries: new Map([
      [
        '.mcp.json',
        {
          wanted: [serverEntry(invocation, extent)],
          isSimilar: () => false,
          isWritten: (one) =>
            [ON_PATH, IN_PROJECT].some((any) =>
              (['some', 'all'] as const).some((either) => isDeepStrictEqual(one, serverEntry(any, either))),
            ),
        },
      ],
      ['.claude/settings.json', { wanted: hookEntries(invocation), isSimilar: isOurHook, isWritten: isWrittenHook }],
    ]),
  };
}

/** Used only in the worktrees of a run. In Claude Code sessions, users have their own coding agents. */
const ONLY_FOR_RUNS = ['coder.md', 'planner.md', 'reviewer.md', 'tester.md'];

function agentFiles(): (readonly [string, OwnFile])[] {
  const names = readdirSync(PACKAGE_AGENTS).filter((name) => name.endsWith('.md') && !ONLY_FOR_RUNS.includes(name));
  return names.sort().map((name) => {
    const text = readFileSync(join(PACKAGE_AGENTS, name), 'utf8');
    return [`.claude/agents/${name}`, { text, released: RELEASED_AGENTS[name] ?? [] }];
  });
}

/** Where Claude Code looks for the skills of a project. */
export const SKILLS = '.claude/skills';

const PACKAGE_SKILLS = join(PACKAGE_AGENTS, '../skills');

/**
 * The fingerprints of the texts that `init` has installed as skills, by their path in `skills/`. Only such texts are
 * updated and removed. Add a line when a skill changes, and keep the released ones.
 */
const RELEASED_SKILLS: Readonly<Record<string, readonly string[]>> = {
  'swarm-run/SKILL.md': [
    '91f892d3498bd3fb88c31c2784dc92c7bf680bc0e052c3336d9004e2f372f63f',
    'f124acd217f3b9f00e7962f101e610a49df3c224e164d13d324c8518b56df06e',
    'd7a6aa279be846187f7a6c420da53ef151d53e381f535ee8e7253dbef27bcf61',
    'ac53b7a22ff8a659fb9c7c7b6ae94dabb05b5f83de9101077de18a7428d191d8',
    '00abe739a177f0517b51c8434f733d747a7d628ab1723c15ed2abda4b44fe32d',
    'ca708898a65a697275c4284634612e546adbb2a5842e922389f18716a863d379',
    '938f5c9a72e422d2ac5a07753bc114f794fc16caa3802e5c121604c2cbad3a66',
    '3437e17fdbfd44340cff621ed6d70bbc372bfdca863d38c3b2ee1c6949986467',
  ],
  'swarm-status/SKILL.md': ['24300891b0de83716eb3f7cc215abb54d3e0e1188b3bb46a4b8cd3c7bd33edca'],
};

function skillFiles(): (readonly [string, OwnFile])[] {
  const names = readdirSync(PACKAGE_SKILLS, { recursive: true, encoding: 'utf8' });
  return names
    .filter((name) => name.endsWith('.md'))
    .sort()
    .map((name) => {
      const text = readFileSync(join(PACKAGE_SKILLS, name), 'utf8');
      return [`${SKILLS}/${name}`, { text, released: RELEASED_SKILLS[name] ?? [] }];
    });
}

function hookEntries({ hook: command }: Invocation): Entry[] {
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

/** Whether `item` is a hook with the same matcher as the entry that also runs `raft-manager hook`. */
function isOurHook(item: Json, { value }: Entry): boolean {
  return matcherOf(item) === matcherOf(value) && JSON.stringify(item).includes(ON_PATH.hook);
}

/** `some`: one agent, and the tools for tasks, files and the status. `all`: every agent and tool. Both have the skills. */
export type Extent = 'some' | 'all';

/** The server's arguments by extent. Every tool definition costs tokens in each model request. */
const SERVER_ARGS: Readonly<Record<Extent, readonly string[]>> = {
  some: ['mcp', '--tools', 'work'],
  all: ['mcp'],
};

/** The only agent that the extent `some` installs. */
const MAIN_AGENT = '.claude/agents/raft-manager.md';

/** The extent that the installed agents require, or else that of an earlier `init`; undefined if there is neither. */
export function extentIn(readText: (path: string) => string | undefined): Extent | undefined {
  if (agentFiles().some(([path]) => path !== MAIN_AGENT && readText(path) !== undefined)) return 'all';
  if (readText(MANIFEST_PATH) === undefined) return undefined;
  const server = new JsonDocument('.mcp.json', readText('.mcp.json') ?? '').at(['mcpServers', 'raft-manager']);
  return isObject(server) && String(server.args) === String(SERVER_ARGS.some) ? 'some' : 'all';
}
