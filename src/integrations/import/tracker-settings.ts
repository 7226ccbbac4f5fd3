import { readFileSync, statSync } from 'node:fs';
import { isCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { MAX_TRACKER_SETTINGS_BYTES } from '#base/limits/imports.ts';
import { decodeSourceFile } from '#base/shell/text-file.ts';

/**
 * Reads a settings file of an issue tracker with `parse`. Returns undefined if it does not exist. `flag` is the option
 * that makes the file unnecessary.
 *
 * @throws SwarmError BAD_INPUT when it is unreadable, too large or invalid.
 */
export function readSettings(path: string, parse: (text: string) => unknown, flag: string): unknown {
  try {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > MAX_TRACKER_SETTINGS_BYTES) {
      throw new Error(`not a file of at most ${MAX_TRACKER_SETTINGS_BYTES} bytes`);
    }
    return parse(decodeSourceFile(path, readFileSync(path)));
  } catch (error) {
    if (isCode(error, 'ENOENT', 'ENOTDIR')) return undefined;
    const [cause] = messageOf(error).split('\n');
    throw new SwarmError('BAD_INPUT', `cannot read ${path}: ${cause}; correct it, or specify ${flag}`, { file: path });
  }
}
