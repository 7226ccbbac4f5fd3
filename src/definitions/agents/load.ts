import { isUtf8 } from 'node:buffer';
import { constants } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_AGENT_FILE_BYTES } from '#base/limits/agent-files.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { open } from '#base/shell/files.ts';
import { type AgentDefinition, type AgentOrigin, defineAgent } from './definition.ts';
import { type Diagnostic, type Finding, isRefusedFor, toDiagnostics } from './diagnostic.ts';
import { splitFrontmatter, TOO_LARGE } from './frontmatter.ts';
import { withoutCrLineEnds } from './line-ends.ts';
import { type MappedText, mapText } from './mapped-text.ts';
import { type ReadFrontmatter, readFrontmatter } from './repair.ts';
import { oddSpace } from './yaml-causes.ts';
import { type Fields, toFields } from './yaml-fields.ts';

/**
 * The agent in the file at `path`.
 *
 * @throws SwarmError BAD_INPUT, with `file:line:column` of the first error in the message and all
 * diagnostics in `details`, when the file cannot be read or is not a usable agent.
 */
export async function loadAgentFile(path: string): Promise<AgentDefinition> {
  return (await loadWithWarnings(path)).definition;
}

/** The same, with what of the file is read differently than written, for people who start it as an agent. */
export async function loadWithWarnings(path: string) {
  const { definition, diagnostics } = await lintAgentFile(path);
  if (definition !== undefined) return { definition, warnings: warningsIn(diagnostics, path) };
  const reason = diagnostics.find(({ severity }) => severity === 'error') ?? diagnostics[0];
  const message = reason === undefined ? `${path}: not an agent` : formatDiagnostic(reason);
  throw new SwarmError('BAD_INPUT', message, { file: path, diagnostics });
}

/** Maximum number of warnings about one file where a swarm is started. */
const MAX_WARNINGS = 3;

function warningsIn(diagnostics: readonly Diagnostic[], path: string): readonly string[] {
  const warnings = diagnostics.filter(({ severity }) => severity === 'warning').map(formatDiagnostic);
  const more = warnings.length - MAX_WARNINGS;
  if (more <= 0) return warnings;
  return [
    ...warnings.slice(0, MAX_WARNINGS),
    `${path}: ${more} more warnings; to list them, run: raft-manager agents lint ${path}`,
  ];
}

function formatDiagnostic({ file, line, column, message, hint }: Diagnostic): string {
  return `${file}:${line}:${column}: ${message}; ${hint}`;
}

/**
 * What `lintAgent` says about the file at `path`.
 *
 * @throws SwarmError BAD_INPUT when there is no such file or it cannot be read.
 */
export async function lintAgentFile(path: string, adapt?: AgentText['adapt']): Promise<LintResult> {
  const bytes = await readBounded(path);
  if (bytes.byteLength > MAX_AGENT_FILE_BYTES) return refused(path, TOO_LARGE);
  const text = decode(bytes);
  if (text === undefined) return refused(path, NOT_UTF8);
  return lintAgent({ path, text, sha256: sha256Of(bytes), adapt });
}

/**
 * The text of the file of `agent`, with the positions of its keys and what loading reports about them.
 *
 * @throws SwarmError BAD_INPUT when the file cannot be read.
 */
export async function rereadAgentFile({ source }: AgentDefinition) {
  const text = withoutCrLineEnds(decode(await readBounded(source.path)) ?? '');
  const { fields, findings } = read({ ...source, text });
  return { fields, findings, text };
}

/** Non-blocking, because opening a named pipe would wait for its writer. */
const READ = constants.O_RDONLY | constants.O_NONBLOCK;

async function readBounded(path: string): Promise<Buffer> {
  try {
    await using file = await open(path, READ);
    if (!(await file.stat()).isFile())
      throw new SwarmError('BAD_INPUT', `${path} is not a regular file`, { file: path });
    // One byte more than allowed. `end` is inclusive.
    return await buffer(file.createReadStream({ end: MAX_AGENT_FILE_BYTES, autoClose: false }));
  } catch (error) {
    if (error instanceof SwarmError) throw error;
    throw new SwarmError('BAD_INPUT', `cannot read the agent file ${path}: ${messageOf(error)}`, { file: path });
  }
}

/** The text with its byte order mark, which the linter reports. Undefined for bytes that are not UTF-8. */
function decode(bytes: Buffer): string | undefined {
  return isUtf8(bytes) ? bytes.toString() : undefined;
}

const NOT_UTF8 = {
  code: 'not-utf8',
  message: 'the file is not valid UTF-8',
  hint: 'save it as UTF-8',
} as const;

function refused(file: string, finding: Omit<Finding, 'at'>): LintResult {
  return { definition: undefined, diagnostics: toDiagnostics(file, '', [{ at: 0, ...finding }]) };
}

/** The text of an agent file, with its byte order mark and line ends. */
export interface AgentText extends AgentOrigin {
  readonly text: string;
  /** Changes the keys of the file before they are interpreted. It can supply a name, so the file then needs no keys. */
  readonly adapt?: ((fields: Fields) => Fields) | undefined;
}

export interface LintResult {
  /** Undefined when the file has an error or is not an agent. */
  readonly definition: AgentDefinition | undefined;
  readonly diagnostics: readonly Diagnostic[];
}

/** Reads one agent file and reports its problems. Never throws, and takes bounded time for any text. */
export function lintAgent(file: AgentText): LintResult {
  const text = withoutCrLineEnds(file.text);
  const { definition, findings } = read({ ...file, text });
  const converted = text === file.text || definition === undefined ? [] : [CR_LINE_ENDS];
  return {
    definition: isRefusedFor(findings) ? undefined : definition,
    diagnostics: toDiagnostics(file.path, text, [...converted, ...findings]),
  };
}

const CR_LINE_ENDS: Finding = {
  at: 0,
  code: 'cr-line-ends',
  message: 'the lines end in CR without LF; other tools may not find the frontmatter',
  hint: 'save the file with LF line endings',
};

function read({ adapt, path, sha256, text }: AgentText) {
  const found = splitFrontmatter(text);
  const isBare = found.kind === 'not-an-agent' && adapt !== undefined;
  const split = isBare ? ({ kind: 'split', frontmatter: mapText(''), body: text, findings: [] } as const) : found;
  if (split.kind !== 'split') return { definition: undefined, findings: split.findings };

  const frontmatter = readFrontmatter(split.frontmatter);
  const { root } = frontmatter.document;
  const findings = [...split.findings, ...frontmatter.findings];
  if (isRefusedFor(findings)) return { definition: undefined, findings };
  const keyless = root.kind === 'scalar' ? [withoutKeys(split.frontmatter)] : [];
  if (adapt === undefined ? keyless.length > 0 : isRefusedFor(keyless))
    return { definition: undefined, findings: keyless };
  if (root.kind === 'list') return { definition: undefined, findings: [...findings, notAMap(frontmatter, root.at)] };

  const entries = root.kind === 'map' ? root.entries : new Map();
  const fields = toFields(frontmatter, entries, (finding) => void findings.push(finding));
  return { definition: defineAgent(adapt?.(fields) ?? fields, split.body, { path, sha256 }), fields, findings };
}

function notAMap({ source }: ReadFrontmatter, at: number): Finding {
  return {
    at: source.origin(at),
    code: 'not-a-map',
    message: 'expected `key: value` lines in the frontmatter, got a list',
    hint: 'start with `name: …`',
  };
}

/** The finding for frontmatter without keys: prose between two thematic breaks, or keys followed by an odd space. */
function withoutKeys({ origin, text }: MappedText): Finding {
  const space = /^(?:name|description):/m.test(text) ? oddSpace(text) : undefined;
  if (space !== undefined) {
    const { at, hint, message } = space;
    return { at: origin(at), code: 'odd-space', message, hint };
  }
  return {
    at: origin(0),
    code: 'no-frontmatter',
    message: 'not an agent: the text between the first two `---` lines has no keys',
    hint: 'if this file should be an agent, add `key: value` lines there',
  };
}
