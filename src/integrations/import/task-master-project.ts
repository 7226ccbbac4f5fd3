import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { repositoryRoot } from '../init/repository.ts';
import type { TagChoice } from './task-master-file.ts';
import { readSettings } from './tracker-settings.ts';

/** The current location of the file, and that of older releases. */
const LOCATIONS = ['.taskmaster/tasks/tasks.json', 'tasks/tasks.json'];

interface TaskMasterRequest {
  readonly cwd: string;
  /** Absolute, or relative to `cwd`. */
  readonly file?: string | undefined;
  readonly tag?: string | undefined;
}

/**
 * Fills in the default file and tag. The file is looked up in `cwd`, and then at the root of its repository.
 *
 * @throws SwarmError BAD_INPUT when there is no default file, or the settings of Task Master are invalid.
 */
export function locateTaskMaster(request: TaskMasterRequest): { readonly file: string; readonly choice: TagChoice } {
  const { cwd, tag, file = defaultFile(cwd) } = request;
  return { file, choice: tag === undefined ? present({ currentTag: currentTagOf(resolve(cwd, file)) }) : { tag } };
}

function defaultFile(cwd: string): string {
  const findIn = (directory: string): string | undefined =>
    LOCATIONS.map((one) => join(directory, one)).find(existsSync);
  const found = findIn(cwd) ?? findIn(repositoryRoot(cwd));
  if (found !== undefined) return relative(cwd, found);
  throw new SwarmError('BAD_INPUT', `found neither ${LOCATIONS.join(' nor ')}; specify the file`);
}

const stateSchema = z.object({ currentTag: z.string() });
const configSchema = z.object({ global: z.object({ defaultTag: z.string() }) });

/** Uses the precedence of Task Master, and the settings of the project that contains `path`. */
function currentTagOf(path: string): string | undefined {
  const above = dirname(dirname(path));
  const directory = basename(above) === '.taskmaster' ? above : join(above, '.taskmaster');
  const read = (name: string): unknown => readSettings(join(directory, name), JSON.parse, '--tag');
  return (
    process.env.TASKMASTER_TAG ||
    stateSchema.safeParse(read('state.json')).data?.currentTag ||
    configSchema.safeParse(read('config.json')).data?.global.defaultTag ||
    undefined
  );
}
