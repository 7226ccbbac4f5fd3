import { join } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { quoted } from '#definitions/task-file/problems.ts';
import { repositoryRoot } from '../init/repository.ts';
import { readSettings } from './tracker-settings.ts';

const CATEGORIES = ['active', 'wip', 'done', 'frozen'] as const;

/** The category of each custom status that has one. Only `active` issues are ready. */
export type CustomStatuses = ReadonlyMap<string, (typeof CATEGORIES)[number]>;

const listSchema = z.union([z.string(), z.array(z.string()).transform((names) => names.join(','))]);
const configSchema = z.object({
  'status.custom': listSchema.nullish(),
  status: z.object({ custom: listSchema.nullish() }).nullish(),
});

/**
 * An export lacks the categories, so they come from `statuses`, which is a value of the beads setting `status.custom`
 * (`triaged:active,qa:wip`), or else from `.beads/config.yaml`.
 *
 * @throws SwarmError BAD_INPUT when the list or the file is invalid.
 */
export function customStatusesOf(request: {
  readonly cwd: string;
  readonly statuses?: string | undefined;
}): CustomStatuses {
  const { cwd, statuses } = request;
  if (statuses !== undefined) return parseStatuses(statuses, '--statuses');
  const path = join(repositoryRoot(cwd), '.beads', 'config.yaml');
  const settings = readSettings(path, (text) => parse(text, { logLevel: 'error', uniqueKeys: false }), '--statuses');
  const config = configSchema.safeParse(settings).data;
  return parseStatuses(config?.status?.custom ?? config?.['status.custom'] ?? '', path);
}

function parseStatuses(list: string, where: string): CustomStatuses {
  const entries = list.split(',').filter((entry) => entry.includes(':'));
  return new Map(
    entries.map((entry) => {
      const colon = entry.indexOf(':');
      const category = CATEGORIES.find((one) => one === entry.slice(colon + 1).trim());
      if (category !== undefined) return [entry.slice(0, colon).trim(), category];
      const expected = `expected NAME:CATEGORY with one of ${CATEGORIES.join(', ')}`;
      throw new SwarmError('BAD_INPUT', `${where}: invalid status ${quoted(entry)}; ${expected}`);
    }),
  );
}
