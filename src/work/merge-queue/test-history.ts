/** Keeps the outcomes and test results of a run's recent trees in the git directory, where all processes of this machine find them. */

import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { hasCode, ifMissing, ifSwarmError, isSystemError } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, rm, writeAtomically } from '#base/shell/files.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { REJECTION_CODES } from '#domain/commands/queue-command.ts';
import { confinementKey } from '#domain/queue/check-key.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import { hidesTestOutput } from '../checks/weakened/find.ts';
import { excludingOmitted } from '../git/omitted-paths.ts';
import { gitAt, type RunPlace, treeOf } from '../git/place.ts';
import { isTestFile } from '../worktree/files/test-files.ts';
import { recordFolder } from '../worktree/record/record.ts';
import { taskEnvironment } from '../worktree/steps/task-environment.ts';
import type { Checked, CheckOutcome, TestHistory, VerifyRun } from './port.ts';
import { mayDependOnTasks } from './test-references.ts';
import { withheldVariables } from './withheld-variables.ts';

/** The most files that are kept for one queue. Each has the runs of one tree with the same commands and variables. */
const MAX_FILES = 32;
const MAX_RUNS = 3;

const count = z.int().nonnegative();
const names = z.array(z.string());
/** Complete `TestResults`, as they are stored. */
const storedResults = z.object({
  counts: z.object({ passed: count, failed: count, skipped: count, packages: z.int().positive().exactOptional() }),
  runners: names,
  names: z.object({ passed: names, failed: names, skipped: names }).exactOptional(),
  scopes: names.exactOptional(),
  isNamed: z.boolean(),
});
const outcomeFields = { tests: storedResults.exactOptional(), isSetupReused: z.boolean().exactOptional() };
/** A `CheckOutcome` with complete test results, as it is stored. */
export const storedOutcome = z.union([
  z.object({
    ...outcomeFields,
    kind: z.literal('passed').default('passed'),
    durationMs: count.exactOptional(),
    notice: z.string().exactOptional(),
    output: z.string().default(''),
  }),
  z.object({
    ...outcomeFields,
    kind: z.literal('failed'),
    failure: z.object({
      code: z.enum(REJECTION_CODES),
      reason: z.string(),
      output: z.string(),
      ignored: names.exactOptional(),
      isTimeout: z.literal(true).exactOptional(),
      hasHeldPort: z.literal(true).exactOptional(),
    }),
  }),
]);
const fileSchema = z.object({
  outcome: storedOutcome.optional(),
  runs: z.array(
    z.object({
      hasPassed: z.boolean(),
      subject: z.string(),
      suites: z.object({ counted: names, uncounted: names }).exactOptional(),
      tests: storedResults.exactOptional(),
    }),
  ),
});

/** What is known of one tree with the same commands and variables. */
interface TreeRecord {
  readonly runs: readonly VerifyRun[];
  /** The outcome that can replace the next run. */
  readonly outcome?: CheckOutcome | undefined;
}

/** Matches a command that runs tests: a runner, or a tool with the argument `test`. The shell's `test` has no word before it. */
const TEST_COMMAND =
  /\b(?:vitest|jest|mocha|pytest|unittest|rspec|phpunit|nextest|tox)\b|\bnode\b.* --test\b|\b(?:npm|pnpm|yarn|bun|deno|go|cargo|make|just|mvnw?|gradlew?|dotnet|mix|rake) (?:[^\s;&|]+ ){0,4}test/;

/** Files that configure tests without being named like them. */
const TEST_SETTINGS = /(?:^|\/)(?:(?:vitest|vite|jest|playwright)\.config\.\w+|\.mocharc\.\w+|pytest\.ini|tox\.ini)$/;

/** A test history in files. It is a cache: a file that cannot be read or written costs a run of `verify`, and is no error. */
export class StoredTestHistory implements TestHistory {
  readonly #place: () => Promise<RunPlace>;
  readonly #environment: Environment;

  /** `environment` is the environment of this process. */
  constructor(place: () => Promise<RunPlace>, environment: Environment) {
    this.#place = place;
    this.#environment = environment;
  }

  async read(checked: Checked): Promise<readonly VerifyRun[]> {
    return (await readRecord(await this.#fileOf(checked)).catch(ifUnusable))?.runs ?? [];
  }

  add(checked: Checked, run: VerifyRun): Promise<void> {
    return this.#update(checked, (record) => ({ ...record, runs: [...record.runs, run].slice(-MAX_RUNS) }));
  }

  /** Keeps an outcome for `takeOutcome`, in place of the one before. Undefined only removes that. */
  async keepOutcome(checked: Checked, outcome: CheckOutcome | undefined): Promise<void> {
    if (mayDependOnTasks(checked.task)) return;
    await this.#update(checked, (record) => ({ ...record, outcome: outcome?.tests?.isPartial ? undefined : outcome }));
  }

  /** The outcome that is kept for the same files and checks. A failure is returned only once, so that it is still confirmed. */
  async takeOutcome(checked: Checked): Promise<CheckOutcome | undefined> {
    if (mayDependOnTasks(checked.task)) return undefined;
    const { outcome } = (await readRecord(await this.#fileOf(checked)).catch(ifUnusable)) ?? {};
    if (outcome?.kind === 'failed') await this.keepOutcome(checked, undefined);
    return outcome && { ...outcome, isKnown: true };
  }

  async #update(checked: Checked, change: (record: TreeRecord) => TreeRecord): Promise<void> {
    const [folder, file] = [await this.#folder(checked), await this.#fileOf(checked)];
    const write = async (): Promise<void> => {
      const record = change(await readRecord(file));
      if (record.runs.length === 0 && record.outcome === undefined) return rm(file, { force: true });
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeAtomically(file, JSON.stringify({ format: 1, ...record }), { mode: 0o600 });
      await removeOldest(folder);
    };
    await write().catch(ifUnusable);
  }

  async mayRunTests({ commit, task }: Checked, signal: AbortSignal): Promise<boolean> {
    const { testReport, verify = '' } = task.worktree;
    if (testReport !== undefined) return true;
    const folder = await this.#folder({});
    const files = ((await readdir(folder).catch(ifUnusable)) ?? []).filter((name) => name.startsWith(commandKey(task)));
    let isPlain = false;
    for (const name of files) {
      const runs = (await readRecord(join(folder, name)).catch(ifUnusable))?.runs ?? [];
      if (runs.some(({ tests }) => tests !== undefined)) return true;
      isPlain ||= runs.some(({ hasPassed }) => hasPassed);
    }
    if (isPlain || !TEST_COMMAND.test(verify)) return false;
    const { stdout } = await gitAt(await this.#place(), ['ls-tree', '-r', '-z', '--name-only', commit], { signal });
    return stdout.split('\0').some(isTestFile);
  }

  async mayHideOutput({ commit, task }: Checked): Promise<boolean> {
    return hidesTestOutput(await this.#place(), commit, task.worktree);
  }

  async withheld(
    { commit, task }: Checked,
    { output, signal }: Parameters<TestHistory['withheld']>[1],
  ): Promise<readonly string[] | undefined> {
    const user = this.#environment;
    const filtered = withheldVariables({ user, check: taskEnvironment(task, user, undefined) });
    if (filtered.length === 0) return undefined;
    const args = ['grep', '--no-color', '-I', '-z', '-o', '-w', '-F', ...filtered.flatMap((name) => ['-e', name])];
    const settings = ['grep.lineNumber=false', 'grep.column=false'];
    const options = { exitCodes: [1], settings, signal };
    const place = await this.#place();
    const pathspecs = await excludingOmitted(place.repository);
    const found = await gitAt(place, [...args, commit, '--', ...pathspecs], options).catch(ifSwarmError);
    const named = new Set(output.split(/\W+/));
    for (const line of found?.stdout.split('\n') ?? []) {
      const [path = '', name = ''] = line.slice(commit.length + 1).split('\0');
      if (isTestFile(path) || TEST_SETTINGS.test(path)) named.add(name);
    }
    return filtered.filter((name) => named.has(name));
  }

  /**
   * The folder of the files. It is in the record of the queue's first checkout, so it is removed with that checkout. Detailed
   * runs have their own, because they name tests differently, and are so many that they would displace the others.
   */
  async #folder({ isDetailed }: Pick<Checked, 'isDetailed'>): Promise<string> {
    return join(recordFolder(await this.#place(), 'merge+'), isDetailed ? 'detailed-tests' : 'tests');
  }

  async #fileOf(checked: Checked): Promise<string> {
    const { commit, task } = checked;
    const tree = await treeOf(await this.#place(), commit);
    const variables = hashOf([Object.entries(task.env).sort(), [...(task.envFrom ?? [])].sort(), confinementKey(task)]);
    return join(await this.#folder(checked), `${commandKey(task)}-${variables}-${tree}.json`);
  }
}

function commandKey({ worktree: { directory, setup, testReport, verify } }: CheckedTask): string {
  return hashOf([setup, verify, directory, testReport]);
}

function hashOf(value: unknown): string {
  return sha256Of(JSON.stringify(value)).slice(0, 16);
}

/**
 * Reads the record in a file; empty if it is missing or corrupt.
 *
 * @throws SwarmError DATA_FOREIGN if a later release wrote the file.
 */
async function readRecord(file: string): Promise<TreeRecord> {
  const text = await readFile(file, 'utf8').catch(ifMissing);
  return (text === undefined ? undefined : fileSchema.safeParse(parseJson(text, file)).data) ?? { runs: [] };
}

async function removeOldest(folder: string): Promise<void> {
  const paths = (await readdir(folder)).map((name) => join(folder, name));
  if (paths.length <= MAX_FILES) return;
  const files = await Promise.all(paths.map(async (path) => ({ path, at: (await stat(path)).mtimeMs })));
  for (const { path } of files.sort((a, b) => b.at - a.at).slice(MAX_FILES)) await rm(path, { force: true });
}

/** Ignores an error in reading or writing a cache, and rethrows any other. */
export function ifUnusable(error: unknown): undefined {
  if (!isSystemError(error) && !hasCode(error, 'DATA_FOREIGN')) throw error;
  return undefined;
}
