import { type FollowResult, followAndWrite } from '../integrations/import/follow.ts';
import type { Selection } from '../integrations/import/github.ts';
import { importToFile, importToSwarm } from '../integrations/import/import-work.ts';
import { beadsSource, githubSource, markdownSource, type Source } from '../integrations/import/sources.ts';
import { SwarmError } from '../protocol/errors.ts';
import { EXIT, Interrupts, warn } from './exit.ts';
import type { ReachOptions } from './options.ts';
import { identityOf, printJson, printLine, printResult, tableOptions } from './reach.ts';
import { followWarnings, importJson, planLines, summaryLines } from './view/import.ts';

// The actions of `task import`. Separate from its options, so that other `task` commands do not load the parsers.

export interface ImportOptions extends ReachOptions {
  readonly to?: string;
  readonly print?: true;
  readonly dryRun?: true;
  readonly prune?: true;
  readonly writeBack?: true;
}

export interface MarkdownOptions extends ImportOptions {
  readonly parallelStories?: true;
}

export function importGithub(options: ImportOptions & Selection): Promise<void> {
  return importFrom(githubSource(process.cwd(), options), options);
}

export function importMarkdown(file: string, options: MarkdownOptions): Promise<void> {
  if (file === '-') {
    throw new SwarmError(
      'BAD_INPUT',
      'cannot read a checklist from stdin: its path identifies its items; specify a file',
    );
  }
  const areStoriesParallel = options.parallelStories === true;
  return importFrom(markdownSource({ cwd: process.cwd(), file, areStoriesParallel }), options);
}

export function importBeads(file: string, options: ImportOptions): Promise<void> {
  return importFrom(
    beadsSource({ cwd: process.cwd(), file, ...(file === '-' ? { input: process.stdin } : {}) }),
    options,
  );
}

function importFrom(source: Source, options: ImportOptions): Promise<void> {
  const { print, prune, to, writeBack } = options;
  if (to === undefined && !print) return submit(source, options);
  if (writeBack || prune) {
    throw new SwarmError(
      'BAD_INPUT',
      '--write-back and --prune require a swarm; they cannot be used with --to or --print',
    );
  }
  return writeTaskFile(source, options);
}

async function writeTaskFile(source: Source, options: ImportOptions): Promise<void> {
  const { dryRun, print, to: path = 'plan.yaml' } = options;
  const mode = print ? 'preview' : dryRun ? 'dry-run' : 'write';
  const result = await importToFile(source, { cwd: process.cwd(), path, mode });
  warnAll(result.warnings);
  if (print && !dryRun) {
    process.stdout.write(result.text);
    return;
  }
  printResult(options, importJson(result), () => [
    ...(dryRun ? planLines(result.plan, tableOptions()) : []),
    ...summaryLines(result),
    ...(result.exists && !dryRun ? [`To run the tasks: raft-manager run ${path} --executor claude-code`] : []),
  ]);
}

async function submit(source: Source, options: ImportOptions): Promise<void> {
  const { dir, dryRun = false, json, prune = false, writeBack: willFollow = false } = options;
  const client = identityOf(options);
  const result = await importToSwarm(source, { where: { cwd: process.cwd(), dir }, client, dryRun, prune, willFollow });
  const { folder, plan, parsed } = result;
  warnAll(result.warnings);
  if (folder === undefined || !willFollow) {
    const lines = () => [...(dryRun ? planLines(plan, tableOptions()) : []), ...summaryLines(result)];
    return printResult(options, importJson(result), lines);
  }
  // Completed tasks are reported below, when their items are marked.
  if (!json) for (const line of summaryLines({ ...result, plan: { ...plan, completed: [] } })) printLine(line);
  const onWritten = json ? () => undefined : printLine;
  const followed = await untilInterrupted((signal) =>
    followAndWrite({ client: { ...client, folder }, parsed, writeBack: source.writeBack, signal, onWritten }),
  );
  warnAll(followWarnings(followed));
  if (followed.unwritten.length + followed.unfinished.length > 0) process.exitCode = EXIT.failed;
  if (json) printJson(importJson(result, followed));
}

/** Runs `work` with a signal that Ctrl-C aborts. */
async function untilInterrupted(work: (signal: AbortSignal) => Promise<FollowResult>): Promise<FollowResult> {
  const interrupts = new Interrupts();
  try {
    return await work(interrupts.signal);
  } finally {
    interrupts.close();
  }
}

function warnAll(messages: readonly string[]): void {
  for (const message of messages) warn(message);
}
