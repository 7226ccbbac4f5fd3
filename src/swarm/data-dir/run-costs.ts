/** The cost files of runs. They outlive the record of a run in the log. */
import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { SwarmError } from '#base/errors/errors.ts';
import { rmSync } from '#base/shell/files.ts';
import type { ProjectPlace, SwarmFolder } from '#base/state/state-layout.ts';
import type { Spending } from '#domain/run/spending.ts';
import { soundJson } from './checked-json.ts';
import { readIfThere, writeWhole } from './files.ts';

export interface RunCosts {
  readonly run: string;
  readonly spending: readonly Spending[];
}

/** Several years of daily runs. The oldest files are removed first. */
const MAX_COST_FILES = 2_000;

export function saveRunCosts({ root }: SwarmFolder, spending: readonly Spending[]): void {
  if (spending.length === 0) return;
  saveCostFile(join(dirname(dirname(root)), 'costs', `${basename(root)}.json`), spending);
}

/** Writes a cost file, and removes the oldest ones beside it if there are too many. */
export function saveCostFile(path: string, spending: readonly Spending[]): void {
  const folder = dirname(path);
  writeWhole(path, JSON.stringify({ format: 1, spending }), 0o600);
  for (const name of costFiles(folder).slice(0, -MAX_COST_FILES)) rmSync(join(folder, name), { force: true });
}

/** The costs in all files except those of the runs with these keys, oldest first. @throws SwarmError DATA_FOREIGN, DATA_DAMAGED */
export function storedRunCosts(
  { costs }: Pick<ProjectPlace, 'costs'>,
  except: ReadonlySet<string>,
): readonly RunCosts[] {
  const keys = costFiles(costs).map((name) => basename(name, '.json'));
  return keys
    .filter((run) => !except.has(run))
    .map((run) => ({ run, spending: readCosts(join(costs, `${run}.json`)) }));
}

/** The names of the cost files in a folder. They are oldest first, because each starts with a time. */
export function costFiles(folder: string): readonly string[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names.filter((name) => name.endsWith('.json')).sort();
}

/** A `Usage` in stored JSON. */
export const storedUsage = z.object({
  turns: z.number(),
  inputTokens: z.number(),
  outputTokens: z.number(),
  cacheReadTokens: z.number(),
  cacheWriteTokens: z.number(),
  costMicros: z.number(),
  partialCalls: z.exactOptional(z.number()),
  unpricedTokens: z.exactOptional(z.number()),
  model: z.exactOptional(z.string()),
});

const costsSchema = z.object({
  spending: z.array(
    z.object({
      task: z.nullable(z.string()),
      agent: z.nullable(z.string()),
      model: z.nullable(z.string()),
      at: z.nullable(z.number()),
      usage: storedUsage,
    }),
  ),
});

export function readCosts(path: string): readonly Spending[] {
  const found = soundJson(readIfThere(path) ?? '', costsSchema, path);
  if (found === undefined) throw new SwarmError('DATA_DAMAGED', `${path} is corrupt; delete it`);
  return found.spending;
}
