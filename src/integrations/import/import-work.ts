import { existsSync, realpathSync } from 'node:fs';
import { dirname, relative, sep } from 'node:path';
import { EXIT, Interrupts } from '../../cli/exit.ts';
import type { ReachOptions } from '../../cli/options.ts';
import { printJson, printLine, printResult, reachableFolder, tableLines, withClient } from '../../cli/reach.ts';
import type { Column } from '../../cli/view/table.ts';
import { hasCode, ifSwarmError, orElse, SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { git } from '../../shell/git.ts';
import type { SwarmClient } from '../../swarm/client/client.ts';
import { writeWhole } from '../../swarm/data-dir/files.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { openProject } from '../../swarm/data-dir/state-folder.ts';
import { secretWarning } from '../../tasks/secrets.ts';
import { isFinished, PROMPT_WORK } from '../../tasks/task.ts';
import { applyImport, type Ended, endGone, planAgainst } from './apply.ts';
import { itemsOfBeads } from './beads.ts';
import { itemsOfChecklist } from './checklist-items.ts';
import { type Followed, followAndWrite } from './follow.ts';
import { readGithub, type Selection } from './github.ts';
import { type ImportPlan, ownTasks, planImport } from './plan.ts';
import { type Reading, readSource, refuseProblems, sourceOf } from './source.ts';
import { intoTaskFile } from './task-file.ts';
import { toolNamed } from './tool.ts';
import { beadCloser, issueCloser, ticker, type WriteBack } from './write-back.ts';

export interface ImportOptions extends ReachOptions {
  readonly to?: string;
  readonly print?: true;
  readonly dryRun?: true;
  readonly prune?: true;
  readonly writeBack?: true;
}

/** Where work is kept, and how it is marked as done there. */
interface Source {
  /** `knownIn`: keys of the items of an origin that have unfinished tasks. */
  read(knownIn: (origin: string) => readonly string[]): Promise<Reading>;
  readonly writeBack: WriteBack;
}

/** What an import has done, or would do. */
interface Summary {
  readonly plan: ImportPlan;
  readonly reading: Reading;
  /** Absent for a task file, from which such tasks are removed. */
  readonly ended?: Ended;
  readonly target?: 'file' | 'swarm';
}

/** @throws SwarmError when numbers and filters are given, and as `readGithub` does */
export async function importGithub(options: ImportOptions & Selection): Promise<void> {
  const { assignee, label, limit, milestone, numbers, repo, state } = options;
  const filters = present({ assignee, label, limit, milestone, state });
  if (numbers.length > 0 && Object.keys(filters).length > 0) {
    throw new SwarmError('BAD_INPUT', `give numbers or --${Object.keys(filters)[0]}, not both`);
  }
  const gh = toolNamed('gh');
  await importFrom(options, {
    read: (knownIn) => readGithub(gh, { numbers, ...filters, ...present({ repo }) }, knownIn),
    writeBack: issueCloser(gh, repo),
  });
}

export interface MarkdownOptions extends ImportOptions {
  readonly parallelStories?: true;
}

export async function importMarkdown(file: string, options: MarkdownOptions): Promise<void> {
  if (file === '-') {
    throw new SwarmError('BAD_INPUT', 'name the file: its path tells its items from those of other lists');
  }
  await importFrom(options, {
    async read() {
      const { text } = await readSource(file);
      const { problems, ...reading } = itemsOfChecklist(text, {
        origin: placeInRepository(file),
        areStoriesParallel: options.parallelStories === true,
      });
      refuseProblems(file, text, problems);
      return reading;
    },
    writeBack: ticker(file),
  });
}

export async function importBeads(file: string, options: ImportOptions): Promise<void> {
  await importFrom(options, {
    async read() {
      const { text } = await readSource(file);
      const { problems, ...reading } = itemsOfBeads(text, Date.now());
      refuseProblems(file, text, problems);
      return reading;
    },
    writeBack: beadCloser(toolNamed('bd')),
  });
}

/** The path of a file as all working trees of its repository have it. */
function placeInRepository(file: string): string {
  const cwd = process.cwd();
  const root = orElse(() => git(['rev-parse', '--show-toplevel'], { cwd }).trim(), ifSwarmError) ?? cwd;
  return relative(realpathSync(root), realpathSync(file)).split(sep).join('/');
}

/** Worktrees begin at a commit. */
function hasCommits(): boolean {
  return orElse(() => git(['rev-parse', '--verify', '--quiet', 'HEAD']), ifSwarmError) !== undefined;
}

async function importFrom(options: ImportOptions, source: Source): Promise<void> {
  const { dryRun, print, prune, to, writeBack } = options;
  const isFile = to !== undefined || print === true;
  if (isFile && (writeBack || prune)) {
    throw new SwarmError('BAD_INPUT', '--write-back and --prune are for the tasks of a swarm, not for a task file');
  }
  if (isFile) return writeTaskFile(options, await source.read(() => []));
  const folder = await swarmFolder(options);
  if (folder === undefined) {
    const reading = await source.read(() => []);
    return report(options, { reading, plan: planImport(reading, [], new Map()) });
  }
  const isRun = dirname(folder.root) === openProject({ dir: options.dir }).runs;
  if (isRun && !writeBack && !dryRun) {
    const message = 'the swarm of a run ends with the tasks of its file; start one that stays with "raft-manager up"';
    throw new SwarmError('BAD_INPUT', message);
  }
  await withClient({ folder, timeoutMs: options.timeout }, async (client) => {
    const tasks = await client.query({ kind: 'tasks' });
    const reading = await source.read((origin) =>
      [...ownTasks(origin, tasks)].flatMap(([key, { state }]) => (isFinished(state) ? [] : key)),
    );
    if (dryRun) return report(options, { reading, plan: await planAgainst(client, reading) });
    const summary = isRun ? await lookOnly(client, reading) : await importInto(client, reading, options);
    const shown = writeBack ? { ...summary, plan: { ...summary.plan, completed: [] } } : summary;
    if (!options.json) for (const line of summaryLines(shown)) printLine(line);
    const followed = writeBack ? await follow(options, { folder, reading, writeBack: source.writeBack }) : undefined;
    if (options.json) printJson(importJson({ ...summary, ...present({ followed }) }));
  });
}

/** Changes nothing: the tasks of a run are those of its file. */
async function lookOnly(client: SwarmClient, reading: Reading): Promise<Summary> {
  return { reading, plan: { ...(await planAgainst(client, reading)), added: [], changed: [] } };
}

async function importInto(client: SwarmClient, reading: Reading, { prune }: ImportOptions): Promise<Summary> {
  const plan = await applyImport(client, reading);
  warn(secretWarning([...plan.added, ...plan.changed]));
  if (plan.added.length > 0) await warnWithoutWorkers(client);
  return { plan, reading, ...(prune ? { ended: await endGone(client, plan) } : {}) };
}

/** The swarm that gets the tasks; undefined where none is up and none is needed. */
async function swarmFolder(options: ImportOptions): Promise<SwarmFolder | undefined> {
  try {
    return await reachableFolder(options);
  } catch (error) {
    if (!hasCode(error, 'NOT_RUNNING')) throw error;
    if (options.dryRun) return undefined;
    const way = 'add --to plan.yaml, and then "raft-manager run plan.yaml --executor claude-code"';
    throw new SwarmError('NOT_RUNNING', `${error.message}. Or do without: ${way}`);
  }
}

function report(options: ImportOptions, summary: Summary): void {
  printResult(options, importJson(summary), () => [...planLines(summary.plan), ...summaryLines(summary)]);
}

async function writeTaskFile(options: ImportOptions, reading: Reading): Promise<void> {
  const { dryRun, print, to = 'plan.yaml' } = options;
  const before = !print && existsSync(to) ? (await readSource(to)).text : undefined;
  const { plan, text } = intoTaskFile(reading, { before, name: to, inWorktrees: hasCommits() });
  warn(secretWarning(plan.added));
  const summary: Summary = { plan, reading, target: 'file' };
  if (dryRun) return report(options, summary);
  if (print) {
    process.stdout.write(text);
    return;
  }
  // A new file would have no tasks.
  if (before === undefined && plan.added.length === 0) {
    return printResult(options, importJson(summary), () => summaryLines(summary));
  }
  if (text !== before) writeWhole(to, text, 0o644);
  printResult(options, importJson(summary), () => [
    ...summaryLines(summary),
    `Work through ${to}: raft-manager run ${to} --executor claude-code`,
  ]);
}

interface Follow {
  readonly folder: SwarmFolder;
  readonly reading: Reading;
  readonly writeBack: WriteBack;
}

async function follow(options: ImportOptions, { folder, reading, writeBack }: Follow) {
  const { items, leftOut, origin, others } = reading;
  const interrupts = new Interrupts();
  try {
    const followed = await followAndWrite({
      folder,
      origin,
      writeBack,
      timeoutMs: options.timeout,
      interrupted: interrupts.first,
      open: new Set([...[...items, ...leftOut].map(({ key }) => key), ...others]),
      onWritten(words) {
        if (!options.json) printLine(words);
      },
    });
    const { unfinished } = followed;
    for (const { id, why } of followed.unwritten) warn(`${id} is completed, but not marked at its source: ${why}`);
    if (followed.isInterrupted) warn(`interrupted with ${unfinished.length} tasks open; the same command continues`);
    else for (const { id, reason, state } of unfinished) warn(`${id} is ${state}${reason && `: ${reason}`}`);
    if (followed.unwritten.length + unfinished.length > 0) process.exitCode = EXIT.failed;
    return followed;
  } finally {
    interrupts.close();
  }
}

async function warnWithoutWorkers(client: SwarmClient): Promise<void> {
  const { instances } = await client.query({ kind: 'overview' });
  if (instances.some(({ capabilities }) => capabilities.includes(PROMPT_WORK))) return;
  const remedy = 'start the swarm with "raft-manager up --executor claude-code"';
  warn(`no instance takes prompts, so the tasks wait until an agent claims them; or ${remedy}`);
}

function warn(message: string | undefined): void {
  if (message !== undefined) process.stderr.write(`raft-manager: ${message}\n`);
}

const NOTHING_ENDED: Ended = { completed: [], cancelled: [], kept: [] };

/** The answer to an import for people. */
function summaryLines({ ended, plan, reading, target = 'swarm' }: Summary): readonly string[] {
  const { added, changed, completed, gone, reordered } = plan;
  const counts = {
    added: added.length,
    changed: changed.length,
    unchanged: unchangedIn(plan).length,
    'done before': reading.done.size,
  };
  const some = Object.entries(counts).filter(([, count]) => count > 0);
  const { cancelled, kept, ...rest } = ended ?? NOTHING_ENDED;
  const endedIds = new Set([...cancelled, ...kept, ...rest.completed]);
  return [
    `${reading.origin}: ${some.length === 0 ? 'nothing to import' : some.map(([name, count]) => `${count} ${name}`).join(', ')}`,
    ...reading.warnings,
    ...idsLine(
      target === 'file' ? [] : reordered,
      'should wait for new tasks now, but a submitted task keeps its dependencies',
    ),
    ...idsLine(completed, 'completed before, but open at the source; --write-back marks that'),
    ...gone
      .filter(({ id }) => !endedIds.has(id))
      .map(({ id, why }) => `${id} ${why}; ${target === 'file' ? 'removed from the file' : '--prune ends its task'}`),
    ...idsLine(cancelled, 'cancelled'),
    ...idsLine(rest.completed, 'completed without an agent, so that the tasks behind it go on'),
    ...idsLine(kept, 'still at work or waiting, and others depend on it; import again later, or cancel it'),
    ...leftOutLines(plan, reading),
  ];
}

function unchangedIn({ changed, current }: ImportPlan): readonly string[] {
  const ids = new Set(changed.map(({ id }) => id));
  return current.map(({ id }) => id).filter((id) => !ids.has(id));
}

/** Ids in one line, and lines about what was left out. */
const MAX_TOLD = 20;

function idsLine(ids: readonly string[], what: string): readonly string[] {
  if (ids.length === 0) return [];
  const more = ids.length > MAX_TOLD ? ` and ${ids.length - MAX_TOLD} more` : '';
  return [`${ids.slice(0, MAX_TOLD).join(', ')}${more}: ${what}`];
}

function leftOutLines({ leftOut }: ImportPlan, { origin }: Reading): readonly string[] {
  const lines = leftOut.slice(0, MAX_TOLD).map(({ key, why }) => `left out: ${sourceOf(origin, key)} ${why}`);
  if (leftOut.length > MAX_TOLD) lines.push(`left out: ${leftOut.length - MAX_TOLD} more; --json lists them`);
  const remedies = new Set(leftOut.flatMap(({ remedy }) => remedy ?? []));
  return [...lines, ...[...remedies].slice(0, MAX_TOLD).map((remedy) => `to import what was left out: ${remedy}`)];
}

interface PlannedTask {
  readonly id: string;
  readonly change: string;
  readonly dependsOn: readonly string[];
  readonly title: string;
}

const COLUMNS: readonly Column<PlannedTask>[] = [
  { title: 'TASK', value: ({ id }) => id, least: 12 },
  { title: 'CHANGE', value: ({ change }) => change },
  { title: 'DEPENDS ON', value: ({ dependsOn }) => dependsOn.join(' ') || '-', least: 10 },
  { title: 'TITLE', value: ({ title }) => title, least: 10 },
];

/** The tasks of a dry run as a table. */
function planLines(plan: ImportPlan): readonly string[] {
  const changed = new Set(plan.changed.map(({ id }) => id));
  const rows = [
    ...plan.added.map((task) => ({ ...task, change: 'new' })),
    ...plan.current.map((task) => ({ ...task, change: changed.has(task.id) ? 'changed' : '-' })),
  ];
  return rows.length === 0 ? [] : tableLines(rows, COLUMNS);
}

/** The answer to an import for scripts. */
function importJson({ ended, followed, plan, reading }: Summary & { readonly followed?: Followed }): unknown {
  const idsOf = (tasks: readonly { readonly id: string }[]): readonly string[] => tasks.map(({ id }) => id);
  return {
    source: reading.origin,
    added: idsOf(plan.added),
    changed: idsOf(plan.changed),
    unchanged: unchangedIn(plan),
    completed: plan.completed,
    done: [...reading.done],
    gone: plan.gone,
    leftOut: plan.leftOut.map((one) => ({ ...one, source: sourceOf(reading.origin, one.key) })),
    warnings: reading.warnings,
    ...(ended === undefined ? {} : { ended }),
    ...(followed === undefined
      ? {}
      : { written: followed.written, unwritten: followed.unwritten, unfinished: idsOf(followed.unfinished) }),
  };
}
