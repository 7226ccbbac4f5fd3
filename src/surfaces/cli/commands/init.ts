import type { Command } from 'commander';
import type { Extent } from '#integrations/init/desired-state.ts';
import { currentExtent, initRepository } from '#integrations/init/setup.ts';
import { askExtent } from '../init-prompt.ts';
import { jsonOption } from '../options.ts';
import { ownCommand, packageVersion } from '../own-package.ts';
import { printJson, printLine } from '../reach.ts';
import { diffOf, initJson, keptLines, nextSteps, outcomeLines, remainsLines, warningLines } from '../view/init.ts';

/** Sets up a repository for Claude Code. */
export function defineInit(command: Command): void {
  command
    .option('--all', 'install all agents and tools without prompting')
    .option('--yes', 'install the raft-manager agent and the basic tools without prompting')
    .option('--dry-run', 'print the changes as a diff without writing them')
    .option('--undo', 'remove what init installed, except what you modified, and list what else remains')
    .option('--force', 'overwrite existing and modified files and entries; --undo restores them')
    .option('--pre-commit', 'install a git hook that rejects commits of files reserved by others')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
Writes .claude/agents/*.md, .claude/skills, .mcp.json and .claude/settings.json,
and preserves their other content. Running it again changes nothing. Prompts for
confirmation in a terminal; otherwise installs all agents and tools.

Example:
  raft-manager init --dry-run`,
    )
    .action(executeInit);
}

interface InitOptions {
  readonly all?: true;
  readonly yes?: true;
  readonly dryRun?: true;
  readonly undo?: true;
  readonly force?: true;
  readonly preCommit?: true;
  readonly json?: true;
}

async function executeInit(options: InitOptions): Promise<void> {
  const { dryRun = false, force = false, json, preCommit = false, undo = false } = options;
  const extent = await extentFor(options);
  if (extent === undefined) return printLine('nothing was written');
  const installation = { version: packageVersion(), executable: process.argv[1] ?? '' };
  const result = await initRepository(process.cwd(), { ...installation, dryRun, extent, force, preCommit, undo });
  if (json) return printJson(initJson(result, { dryRun }));
  const isUnchanged = result.changes.length === 0;
  if (dryRun) {
    process.stdout.write(diffOf(result));
    return writeLines(process.stderr, [...keptLines(result), ...(isUnchanged ? ['nothing to change'] : [])]);
  }
  writeLines(process.stdout, outcomeLines(result));
  if (isUnchanged) printLine('nothing to change');
  else if (!undo) writeLines(process.stdout, nextSteps(ownCommand(), extent));
  // Without a change, scripts expect one line on standard output.
  writeLines(isUnchanged ? process.stderr : process.stdout, [...warningLines(result), ...remainsLines(result)]);
}

/** Undefined if the user declines. */
async function extentFor({ all, dryRun, json, undo, yes }: InitOptions): Promise<Extent | undefined> {
  if (all || undo) return 'all';
  const current = currentExtent(process.cwd());
  if (current !== undefined) return current;
  if (yes) return 'some';
  // A terminal in CI has nobody to answer.
  if (json || !process.stdin.isTTY || !process.stdout.isTTY || process.env.CI) return 'all';
  return dryRun ? 'some' : askExtent({ input: process.stdin, output: process.stdout });
}

function writeLines(stream: NodeJS.WritableStream, lines: readonly string[]): void {
  for (const line of lines) stream.write(`${line}\n`);
}
