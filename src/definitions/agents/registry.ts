import type { Dirent } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_AGENT_FILES, MAX_SCAN_DEPTH, MAX_SCAN_ENTRIES } from '#base/limits/agent-files.ts';
import type { AgentDefinition } from './definition.ts';
import { type Diagnostic, SEVERITIES } from './diagnostic.ts';
import { lintAgentFile } from './load.ts';
import type { AgentOwner, AgentPlace } from './places.ts';

export interface RegisteredAgent {
  readonly definition: AgentDefinition;
  readonly owner: AgentOwner;
}

/**
 * Reads every agent file in `places`. The first definition of a name counts. Missing standard places are ignored, and a
 * file that is found in two places is read once. `fileCount` includes files that are not agents.
 *
 * @throws SwarmError BAD_INPUT when a place given as argument does not exist.
 */
export async function scanAgents(places: readonly AgentPlace[]) {
  const agents = new Map<string, RegisteredAgent>();
  const diagnostics: Diagnostic[] = [];
  const seen = new Set<string>();
  for (const place of places) {
    const scan = await scanPlace(place);
    diagnostics.push(...scan.diagnostics);
    for (const file of scan.files) {
      if (seen.size === MAX_AGENT_FILES) {
        diagnostics.push(scanLimit(file, `reached the limit of ${MAX_AGENT_FILES} agent files`));
        return { agents: [...agents.values()], diagnostics, fileCount: seen.size };
      }
      const definition = await readOnce(file, seen, diagnostics);
      if (definition === undefined) continue;
      const earlier = agents.get(definition.name);
      if (earlier === undefined) agents.set(definition.name, { definition, owner: place.owner });
      else diagnostics.push(duplicateName(definition, earlier));
    }
  }
  return { agents: [...agents.values()], diagnostics, fileCount: seen.size };
}

async function scanPlace({ owner, path }: AgentPlace): Promise<FolderScan> {
  const scan = await findAgentFiles(path).catch((error: unknown): FolderScan => {
    // Every start searches the standard places, and another user's home directory must not prevent it.
    if (owner === 'argument') throw error;
    return { files: [], diagnostics: [unreadable(path, error)] };
  });
  if (scan !== undefined) return scan;
  if (owner !== 'argument') return { files: [], diagnostics: [] };
  throw new SwarmError('BAD_INPUT', `agent file or directory ${path} does not exist; check the path`, { path });
}

async function readOnce(
  file: string,
  seen: Set<string>,
  diagnostics: Diagnostic[],
): Promise<AgentDefinition | undefined> {
  try {
    const real = await realpath(file);
    if (seen.has(real)) return undefined;
    seen.add(real);
    const result = await lintAgentFile(file);
    diagnostics.push(...result.diagnostics);
    return result.definition;
  } catch (error) {
    diagnostics.push(unreadable(file, error));
    return undefined;
  }
}

function duplicateName(later: AgentDefinition, earlier: RegisteredAgent): Diagnostic {
  return about(later.source.path, {
    code: 'duplicate-name',
    message: `\`${later.name}\` is already defined by ${earlier.definition.source.path} (${earlier.owner}); this definition is ignored`,
    hint: 'rename one of the agents',
  });
}

/** The agent files below one path, and diagnostics about skipped entries. */
interface FolderScan {
  readonly files: readonly string[];
  readonly diagnostics: readonly Diagnostic[];
}

interface Walk {
  readonly files: string[];
  readonly diagnostics: Diagnostic[];
  entries: number;
}

/**
 * Finds `*.md` files at or below `path`, sorted by name. Follows links to files, but not links to folders, which could
 * form cycles or lead outside.
 *
 * @returns undefined when there is nothing at `path`.
 * @throws SwarmError BAD_INPUT when `path` cannot be read.
 */
async function findAgentFiles(path: string): Promise<FolderScan | undefined> {
  const kind = await kindOf(path);
  if (kind === 'missing') return undefined;
  if (kind === 'file') return { files: [path], diagnostics: [] };
  const walk: Walk = { files: [], diagnostics: [], entries: 0 };
  await walkFolder(walk, path, 1);
  return walk;
}

async function walkFolder(walk: Walk, folder: string, depth: number): Promise<void> {
  const entries = await entriesOf(walk, folder);
  for (const entry of entries) {
    const path = join(folder, entry.name);
    walk.entries += 1;
    if (walk.entries === MAX_SCAN_ENTRIES + 1) {
      walk.diagnostics.push(scanLimit(path, `reached the limit of ${MAX_SCAN_ENTRIES} files and directories`));
    }
    if (walk.entries > MAX_SCAN_ENTRIES) return;
    if (entry.isDirectory()) {
      if (depth < MAX_SCAN_DEPTH) await walkFolder(walk, path, depth + 1);
      else walk.diagnostics.push(scanLimit(path, `reached the limit of ${MAX_SCAN_DEPTH} directory levels`));
    } else if (entry.isSymbolicLink()) await seeLink(walk, path);
    else if (entry.isFile() && path.endsWith('.md')) walk.files.push(path);
  }
}

async function entriesOf(walk: Walk, folder: string): Promise<Dirent[]> {
  try {
    const entries = await readdir(folder, { withFileTypes: true });
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch (error) {
    walk.diagnostics.push(unreadable(folder, error));
    return [];
  }
}

async function seeLink(walk: Walk, path: string): Promise<void> {
  try {
    const target = await stat(path);
    if (target.isFile() && path.endsWith('.md')) walk.files.push(path);
    if (target.isDirectory()) walk.diagnostics.push(linkSkipped(path));
  } catch (error) {
    if (path.endsWith('.md')) walk.diagnostics.push(unreadable(path, error));
  }
}

async function kindOf(path: string): Promise<'missing' | 'file' | 'folder'> {
  try {
    return (await stat(path)).isDirectory() ? 'folder' : 'file';
  } catch (error) {
    if (isCode(error, 'ENOENT', 'ENOTDIR')) return 'missing';
    throw new SwarmError('BAD_INPUT', `cannot read ${path}: ${messageOf(error)}`, { path });
  }
}

/** For a file that cannot be read. The scan continues. */
function unreadable(file: string, error: unknown): Diagnostic {
  return about(file, {
    code: 'unreadable',
    message: `cannot be read: ${messageOf(error)}`,
    hint: 'check its permissions',
  });
}

/** For an incomplete scan, which would otherwise look like a missing agent. */
function scanLimit(file: string, bound: string): Diagnostic {
  return about(file, {
    code: 'scan-limit',
    message: `${bound}; this entry and later ones were not read`,
    hint: 'specify a smaller directory',
  });
}

function linkSkipped(file: string): Diagnostic {
  return about(file, {
    code: 'symlink-skipped',
    message: 'symbolic links to directories are not followed',
    hint: 'specify the target directory to load its agents',
  });
}

function about(file: string, remark: Pick<Diagnostic, 'code' | 'message' | 'hint'>): Diagnostic {
  return { file, line: 1, column: 1, severity: SEVERITIES[remark.code], ...remark };
}
