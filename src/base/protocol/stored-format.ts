import { hasCode, SwarmError } from '../errors/errors.ts';

/**
 * Every stored format has a version, a whole number from 1 on; data that name none have version 1. Data of a later version are
 * never taken for damaged ones, and never changed: the release that wrote them can read them. `docs/internals/storage.md` lists all formats.
 *
 * `what`: the file, or what is in it. `latest`: the latest version that this release reads.
 *
 * @throws SwarmError DATA_FOREIGN when `version` is later than that, or no version at all.
 */
export function checkFormat(what: string, version: unknown, latest = 1): void {
  if (typeof version !== 'number' || (version >= 1 && version <= latest)) return;
  if (version < 1) throw new SwarmError('DATA_FOREIGN', `${what} has invalid format version ${version}`);
  throw new SwarmError(
    'DATA_FOREIGN',
    `${what} was written by a newer release of raft-manager: its format version is ${version}, but this release supports up to ${latest}. Upgrade raft-manager on this machine`,
    { newerFormat: version },
  );
}

/**
 * Parses a stored JSON document, whose version is its field `format`. `latest`: as for `checkFormat`.
 *
 * @throws SyntaxError for what is no JSON; SwarmError as `checkFormat` does.
 */
export function parseStored(path: string, text: string, latest = 1): unknown {
  const value: unknown = JSON.parse(text);
  if (typeof value === 'object' && value !== null && 'format' in value) checkFormat(path, value.format, latest);
  return value;
}

/**
 * Parses JSON; undefined for any other text. `path`: of the stored file that it is from; `latest`: as for `checkFormat`.
 *
 * @throws SwarmError as `checkFormat` does.
 */
export function parseJson(text: string, path?: string, latest = 1): unknown {
  try {
    return path === undefined ? JSON.parse(text) : parseStored(path, text, latest);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** True when the data are sound, and need a newer release. */
export function isNewerFormat(error: unknown): error is SwarmError {
  return hasCode(error, 'DATA_FOREIGN') && error.details.newerFormat !== undefined;
}
