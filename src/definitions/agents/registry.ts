import { realpath, stat } from 'node:fs/promises';
import { isCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_AGENT_FILES, MAX_SCAN_DEPTH, MAX_SCAN_ENTRIES } from '#base/limits/agent-files.ts';
import type { AgentDefinition } from './definition.ts';
import { type Diagnostic, SEVERITIES } from './diagnostic.ts';
import { type FoundFile, type Listing, type SkippedEntry, walkDirectory } from './directory-walk.ts';
import { type LintResult, lintAgentFile } from './load.ts';
import type { AgentOwner, AgentPlace } from './places.ts';
import { lintPluginAgent } from './plugin-agent.ts';

export interface RegisteredAgent {
  readonly definition: AgentDefinition;
  readonly owner: AgentOwner;
}

/** A file that a scan has found. */
export interface ScannedFile extends FoundFile, Pick<LintResult, 'definition'> {
  readonly owner: AgentOwner;
  /** True if it has an error. Otherwise a file without a definition is no agent. */
  readonly isInvalid: boolean;
}

export interface AgentScan {
  /** The first definition of each name. */
  readonly agents: readonly RegisteredAgent[];
  /** All files in the search order, including those whose name an earlier one has. */
  readonly files: readonly ScannedFile[];
  readonly diagnostics: readonly Diagnostic[];
  /** The number of distinct files, including those that are not agents. */
  readonly fileCount: number;
}

/**
 * Reads every agent file in `places`. The first definition of a name counts. Missing standard places are ignored, and a
 * file that is found in two places is read once.
 *
 * @throws SwarmError BAD_INPUT when a place given as argument does not exist.
 */
export async function scanAgents(places: readonly AgentPlace[]): Promise<AgentScan> {
  const scan: Scan = { agents: new Map(), files: [], diagnostics: [], results: new Map() };
  for (const place of places) {
    const { files, skipped } = await listPlace(place);
    scan.diagnostics.push(...skipped.map(describeSkipped));
    for (const { path } of skipped.filter(({ why }) => why === 'unreadable')) {
      scan.files.push({ path, owner: place.owner, isLinked: false, isInvalid: true, definition: undefined });
    }
    for (const file of files.slice(0, MAX_AGENT_FILES)) await addFile(scan, file, place);
    const excess = files[MAX_AGENT_FILES];
    if (excess) scan.diagnostics.push(scanLimit(excess.path, `reached the limit of ${MAX_AGENT_FILES} agent files`));
  }
  const { agents, diagnostics, files, results } = scan;
  return { agents: [...agents.values()], files, diagnostics, fileCount: results.size };
}

/** The files that a scan has left out because of an error or a limit, each with the first reason. */
export function listSkippedFiles({ diagnostics }: AgentScan): readonly Diagnostic[] {
  const reasons = diagnostics.filter((one) => isError(one) || one.code === 'scan-limit');
  return [...Map.groupBy(reasons, ({ file }) => file).values()].flatMap((ofFile) => ofFile.slice(0, 1));
}

/** A scan in progress. */
interface Scan {
  readonly agents: Map<string, RegisteredAgent>;
  readonly files: ScannedFile[];
  readonly diagnostics: Diagnostic[];
  /** The files that have been read, by plugin and real path. Plugins may share a file, which has another name in each. */
  readonly results: Map<string, LintResult>;
}

async function addFile(scan: Scan, file: FoundFile, place: AgentPlace): Promise<void> {
  const { agents, diagnostics, files, results } = scan;
  const { owner, plugin } = place;
  const key = `${plugin?.name ?? ''}:${await realpath(file.path).catch(() => file.path)}`;
  const result = results.get(key) ?? (await read(file.path, place));
  const { definition } = result;
  files.push({ ...file, owner, definition, isInvalid: result.diagnostics.some(isError) });
  if (results.has(key)) return;
  results.set(key, result);
  diagnostics.push(...result.diagnostics);
  if (definition === undefined) return;
  const earlier = agents.get(definition.name);
  if (earlier === undefined) agents.set(definition.name, { definition, owner });
  // A packaged agent is there to be replaced by a file with its name.
  else if (owner !== 'package') diagnostics.push(duplicateName({ definition, owner }, earlier));
}

function isError({ severity }: Diagnostic): boolean {
  return severity === 'error';
}

/** @throws SwarmError BAD_INPUT when a place given as argument does not exist or cannot be read. */
async function listPlace({ owner, path }: AgentPlace): Promise<Listing> {
  try {
    const kind = await kindOf(path);
    if (kind === 'folder') return await walkDirectory(path);
    if (kind === 'file') return { files: [{ path, isLinked: false }], skipped: [] };
  } catch (error) {
    // Every start searches the standard places, and another user's home directory must not prevent it.
    if (owner === 'argument') throw error;
    return { files: [], skipped: [{ path, why: 'unreadable', error }] };
  }
  if (owner !== 'argument') return { files: [], skipped: [] };
  throw new SwarmError('BAD_INPUT', `agent file or directory ${path} does not exist; check the path`, { path });
}

async function read(file: string, place: AgentPlace): Promise<LintResult> {
  try {
    return await (place.plugin === undefined ? lintAgentFile(file) : lintPluginAgent(file, place, place.plugin));
  } catch (error) {
    return { definition: undefined, diagnostics: [unreadable(file, error)] };
  }
}

function duplicateName({ definition: later, owner }: RegisteredAgent, earlier: RegisteredAgent): Diagnostic {
  return about(later.source.path, {
    code: 'duplicate-name',
    message: `\`${later.name}\` is already defined by ${earlier.definition.source.path} (${earlier.owner}); this definition is ignored`,
    hint:
      owner === earlier.owner ? 'rename one of the agents' : 'no change is needed if that file is meant to replace it',
  });
}

function describeSkipped(entry: SkippedEntry): Diagnostic {
  switch (entry.why) {
    case 'unreadable':
      return unreadable(entry.path, entry.error);
    case 'too-deep':
      return scanLimit(entry.path, `reached the limit of ${MAX_SCAN_DEPTH} directory levels`);
    case 'too-many':
      return scanLimit(entry.path, `reached the limit of ${MAX_SCAN_ENTRIES} files and directories`);
    case 'repeated':
      return about(entry.path, {
        code: 'symlink-skipped',
        message: 'a symbolic link leads to a directory that has been read already',
        hint: 'no change is needed',
      });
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

/** The diagnostic for a file that cannot be read. The scan continues. */
function unreadable(file: string, error: unknown): Diagnostic {
  return about(file, {
    code: 'unreadable',
    message: `cannot be read: ${messageOf(error)}`,
    hint: 'check its permissions',
  });
}

/** The diagnostic for a scan that has stopped at a limit, which would otherwise look like a missing agent. */
function scanLimit(file: string, bound: string): Diagnostic {
  return about(file, {
    code: 'scan-limit',
    message: `${bound}; this entry and later ones were not read`,
    hint: 'specify a smaller directory',
  });
}

function about(file: string, remark: Pick<Diagnostic, 'code' | 'message' | 'hint'>): Diagnostic {
  return { file, line: 1, column: 1, severity: SEVERITIES[remark.code], ...remark };
}
