/** Keeps a repository's hooks, plugins and MCP servers from running in the planner's client. */
import { lstat, readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { rm, writeFile } from '#base/shell/files.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { CLIENTS, clientEntries, descriptorOf } from '#work/clients/catalog.ts';
import { directoriesUpTo, readSettingsFile } from '#work/executors/agent-cli/settings-files.ts';
import type { Worktree } from '#work/git/place.ts';

/** The files of the clients that load a repository's settings without the user's trust. */
const UNGUARDED = CLIENTS.flatMap(({ files }) => (files.needsTrust ? [] : files));

/** The names of the files and directories that can make a client run a program, in lower case. */
const ACTIVE = ['.env', '.mcp.json', ...UNGUARDED.flatMap(({ directory, settings = [] }) => [directory, ...settings])];

/**
 * Removes the files that can make a client run a program from `cwd` and its parents in the checkout, and returns their
 * paths from its top. Their restrictions still apply, because the executors pass on those that the user's checkout has
 * and a worktree lacks.
 */
export async function removeClientFiles(
  executor: ExecutorName,
  checkout: Worktree,
  cwd: string,
): Promise<readonly string[]> {
  if (descriptorOf(executor).ignoresSettings) return [];
  const removed: string[] = [];
  for (const directory of directoriesUpTo(cwd, checkout.path)) {
    for (const name of await activeIn(directory)) {
      const path = join(directory, name);
      const keys = restrictingKeysOf(name);
      const isReduced = keys.length > 0 && (await lstat(path)).isFile();
      const settings = isReduced ? Object.entries(await readSettingsFile(path)) : [];
      await rm(path, { recursive: true, force: true });
      const kept = settings.filter(([key]) => keys.includes(key));
      if (kept.length > 0) await writeFile(path, JSON.stringify(Object.fromEntries(kept), undefined, 2));
      removed.push(relative(checkout.path, path));
    }
  }
  return removed;
}

async function activeIn(directory: string): Promise<readonly string[]> {
  const names: string[] = [];
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    if (!ACTIVE.includes(entry.name.toLowerCase())) continue;
    const inner = entry.isDirectory() ? await readdir(join(directory, entry.name)) : [''];
    names.push(
      ...inner.map((name) => join(entry.name, name)).filter((name) => !clientEntries('passive').includes(name)),
    );
  }
  return names;
}

/** The keys that stay in the settings file `name`, because they are restrictions that no executor can pass on. */
function restrictingKeysOf(name: string): readonly string[] {
  return UNGUARDED.flatMap(({ directory, restrictingKeys = [], settings = [] }) =>
    settings.some((one) => name === one || name === join(directory, one)) ? restrictingKeys : [],
  );
}
