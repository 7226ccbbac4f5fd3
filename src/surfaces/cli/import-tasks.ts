import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { keyOptionsOf } from '#definitions/task-file/fields.ts';
import type { Selection } from '#integrations/import/github.ts';
import type { ImportResult } from '#integrations/import/import-work.ts';
import {
  beadsSource,
  githubSource,
  markdownSource,
  type Source,
  taskMasterSource,
} from '#integrations/import/sources.ts';
import type { WorkspaceChoice } from '#integrations/import/task-file.ts';
import { loadProjectFile } from '#runs/config/project-file.ts';
import { importTasks, importToTaskFile } from '#runs/import/submit-import.ts';
import { EXIT, Interrupts, warn } from './exit.ts';
import type { ReachOptions } from './options.ts';
import { askToTrustProject } from './project-trust.ts';
import { printJson, printLine, printLines, printResult, tableOptions } from './reach.ts';
import { submitContext } from './task-requests.ts';
import { followWarnings, importJson, planLines, summaryLines } from './view/import.ts';

// The actions of `task import`. Separate from its options, so that other `task` commands do not load the parsers.

export interface ImportOptions extends ReachOptions, WorkspaceChoice {
  readonly run?: string;
  readonly to?: string;
  readonly print?: true;
  readonly dryRun?: true;
  readonly prune?: true;
  readonly writeBack?: true;
}

export interface MarkdownOptions extends ImportOptions {
  readonly parallelStories?: true;
  readonly includeOptional?: true;
}

export interface BeadsOptions extends ImportOptions {
  readonly statuses?: string;
}

export interface TaskMasterOptions extends ImportOptions {
  readonly tag?: string;
}

export function importGithub(options: ImportOptions & Selection): Promise<void> {
  const stop = new AbortController();
  return importFrom(githubSource(process.cwd(), options, { signal: stop.signal, onRetry: warn }), options, stop);
}

export function importMarkdown(file: string, options: MarkdownOptions): Promise<void> {
  rejectStdin(file);
  const areStoriesParallel = options.parallelStories === true;
  const includesOptional = options.includeOptional === true;
  return importFrom(markdownSource({ cwd: process.cwd(), file, areStoriesParallel, includesOptional }), options);
}

export function importBeads(file: string, options: BeadsOptions): Promise<void> {
  const input = file === '-' ? process.stdin : undefined;
  return importFrom(beadsSource({ cwd: process.cwd(), file, input, statuses: options.statuses }), options);
}

export function importTaskMaster(file: string | undefined, options: TaskMasterOptions): Promise<void> {
  rejectStdin(file);
  return importFrom(taskMasterSource({ cwd: process.cwd(), ...present({ file, tag: options.tag }) }), options);
}

function rejectStdin(file: string | undefined): void {
  if (file !== '-') return;
  throw new SwarmError('BAD_INPUT', 'cannot read this list from stdin: its path identifies its items; specify a file');
}

/** `stop` is aborted by Ctrl-C while items are written back. */
async function importFrom(source: Source, options: ImportOptions, stop = new AbortController()): Promise<void> {
  const { print, prune, run, to, writeBack } = options;
  if (run === undefined) await askToTrustProject();
  if (to === undefined && !print) return submit(source, options, stop);
  if (writeBack || prune || run !== undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      '--write-back, --prune and --run require a swarm; they cannot be used with --to or --print',
    );
  }
  return writeTaskFile(source, options);
}

async function writeTaskFile(source: Source, options: ImportOptions): Promise<void> {
  const { dryRun, print, to: path = 'plan.yaml' } = options;
  const mode = print ? 'preview' : dryRun ? 'dry-run' : 'write';
  const projectKeys = (await loadProjectFile({ cwd: process.cwd(), environment: process.env }))?.keys;
  const request = { cwd: process.cwd(), path, mode, projectKeys, defaults: keyOptionsOf(options) } as const;
  const result = await importToTaskFile(source, request, () => submitContext(options));
  warnAll(result.warnings);
  if (print && !dryRun) {
    process.stderr.write(`${summaryLines(result).join('\n')}\n`);
    process.stdout.write(result.text);
    return;
  }
  printResult(options, importJson(result), () => [
    ...(dryRun ? planLines(result.plan, tableOptions()) : []),
    ...summaryLines(result),
    ...(result.hasTasks && !dryRun ? [`To run the tasks: raft-manager run ${path} --executor claude-code`] : []),
  ]);
}

async function submit(source: Source, options: ImportOptions, stop: AbortController): Promise<void> {
  const { dryRun, json, prune, run } = options;
  const willFollow = options.writeBack === true && !dryRun;
  let interrupts: Interrupts | undefined;
  const onImported = (result: ImportResult): void => {
    warnAll(result.warnings);
    if (willFollow) {
      interrupts = new Interrupts();
      void interrupts.first.then(() => stop.abort());
    }
    if (json) return;
    printLines([...(dryRun ? planLines(result.plan, tableOptions()) : []), ...summaryLines(result, options)]);
  };
  const writeBack = willFollow ? { signal: stop.signal, onProgress: json ? () => undefined : printLine } : undefined;
  const request = { onImported, ...present({ dryRun, prune, run, writeBack }), ...keyOptionsOf(options) };
  const { followed, ...imported } = await importTasks(await submitContext(options), source, request).finally(() =>
    interrupts?.close(),
  );
  if (imported.ended !== undefined && imported.ended.kept.length > 0) process.exitCode = EXIT.failed;
  if (followed !== undefined) {
    warnAll(followWarnings(followed));
    if (followed.unwritten.length + followed.unfinished.length > 0) process.exitCode = EXIT.failed;
  }
  if (json) printJson(importJson(imported, followed));
}

function warnAll(messages: readonly string[]): void {
  for (const message of messages) warn(message);
}
