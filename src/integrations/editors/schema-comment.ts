/** The comment that tells an editor where the JSON Schema of a task file is. */
import { existsSync, lstatSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isSystemError, orElse, SwarmError } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import { foldersAround } from '#base/state/state-layout.ts';
import { SCHEMA_NAME, schemaText } from '#definitions/task-file/json-schema.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { type ProjectFolder, prepareStateFolder } from '#swarm/data-dir/state-folder.ts';

/** Both forms that yaml-language-server reads. */
const COMMENT = /^#[ \t]+(?:yaml-language-server[ \t]*:.*?\$schema=|\$schema:[ \t]*)(\S+).*$/m;

/** The comments and blank lines before the content. Only a comment there counts: a later one may be part of a prompt. */
function headerOf(text: string): string {
  const content = text.search(/^[ \t]*[^#\s]/m);
  return content < 0 ? text : text.slice(0, content);
}

export function hasSchemaComment(text: string): boolean {
  return COMMENT.test(headerOf(text));
}

export interface SchemaTarget {
  /** The absolute path at which the task file will be written. */
  readonly file: string;
  /** Undefined if its state directory cannot be used. */
  readonly project: Pick<ProjectFolder, 'state'> | undefined;
}

/**
 * `text` with a comment that points to the schema of the package in the project's `node_modules`, or else to a copy in the
 * state directory. The running package is no candidate: it may be in a cache of npx or in a versioned plugin directory.
 *
 * An existing comment or `$schema` key stays, unless the comment names our schema at a path where it is missing. If no copy
 * can be written, `text` is returned unchanged: a task file does not need a schema.
 */
export function withSchemaComment(text: string, { file, project }: SchemaTarget): string {
  if (/^["']?\$schema["']?[ \t]*:/m.test(text)) return text;
  const directory = realPathOf(dirname(file));
  const [comment, location] = COMMENT.exec(headerOf(text)) ?? [];
  if (location !== undefined) {
    const path = pathOf(location, directory);
    if (project !== undefined) refreshAt(path, project.state);
    if (path === undefined || basename(path) !== SCHEMA_NAME || existsSync(path)) return text;
  }
  const schema = installedSchema(directory) ?? (project && writeCopy(project.state));
  if (schema === undefined) return text;
  const line = `# yaml-language-server: $schema=${locationOf(schema, directory)}`;
  return comment === undefined ? `${line}\n${text}` : text.replace(comment, () => line);
}

/** Writes the copy in the state directory if the task file points to it. A new clone lacks it, and an upgrade outdates it. */
export function refreshSchemaCopy(file: string, { state }: Pick<ProjectFolder, 'state'>): void {
  // A pipe has been read already.
  const text = orElse(() => (statSync(file).isFile() ? readFileSync(file, 'utf8') : ''), ifUnavailable) ?? '';
  const [, location] = COMMENT.exec(headerOf(text)) ?? [];
  if (location !== undefined) refreshAt(pathOf(location, realPathOf(dirname(file))), state);
}

function refreshAt(path: string | undefined, state: string): void {
  if (path === copyIn(state)) writeCopy(state);
}

function copyIn(state: string): string {
  return join(realPathOf(state), SCHEMA_NAME);
}

/** Returns its path; undefined if it cannot be written. */
function writeCopy(state: string): string | undefined {
  const [copy, text] = [copyIn(state), schemaText()];
  return orElse(() => {
    const found = lstatSync(copy, { throwIfNoEntry: false });
    const mayBeCurrent = found?.isFile() === true && found.size === Buffer.byteLength(text);
    if (mayBeCurrent && readFileSync(copy, 'utf8') === text) return copy;
    prepareStateFolder(state);
    writeWhole(copy, text, 0o600);
    return copy;
  }, ifUnavailable);
}

function ifUnavailable(error: unknown): undefined {
  if (error instanceof SwarmError || isSystemError(error)) return undefined;
  throw error;
}

/** Searches up to the top of the repository. Links stay in the path, because pnpm's targets contain the version. */
function installedSchema(directory: string): string | undefined {
  for (const folder of foldersAround(directory)) {
    const schema = join(folder, 'node_modules/raft-manager/docs/reference', SCHEMA_NAME);
    if (existsSync(schema)) return schema;
    if (existsSync(join(folder, '.git'))) break;
  }
  return undefined;
}

/** yaml-language-server ends a path at whitespace or `#`, and decodes escapes only in a URL. */
function locationOf(schema: string, directory: string): string {
  const path = relative(directory, schema);
  if (/[\s#\p{Cc}]/u.test(path)) return pathToFileURL(schema).href;
  return path.startsWith('../') ? path : `./${path}`;
}

/** Undefined unless `location` is a local file. */
function pathOf(location: string, directory: string): string | undefined {
  if (!/^[a-z]+:/i.test(location)) return resolve(directory, location);
  try {
    return fileURLToPath(location);
  } catch (error) {
    // Another scheme, or a malformed URL.
    if (error instanceof TypeError || error instanceof URIError) return undefined;
    throw error;
  }
}
