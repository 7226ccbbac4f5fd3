import { createInterface } from 'node:readline/promises';
import type { Command } from 'commander';
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import type { Change, Plan } from '../../integrations/init/plan.ts';
import { placeIn, textOf, topOf } from '../../integrations/init/repository.ts';
import { callsFrom, changeRepository, faultOf, type InitOptions, ignoredFiles } from '../../integrations/init/setup.ts';
import { type Extent, extentIn, wishForClaudeCode } from '../../integrations/init/wish.ts';
import { jsonOption } from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printJson, printLine } from '../reach.ts';

/** For a repository in which Claude Code works. */
export function defineInit(command: Command): void {
  command
    .option('--all', 'every agent and tool, without a question')
    .option('--yes', 'one agent, and the tools for work, without a question')
    .option('--dry-run', 'show what would be written as a diff, and write nothing')
    .option('--undo', 'take out what was written; what you have changed since stays')
    .option('--force', 'write over what you have changed, too; --undo brings that back')
    .option('--pre-commit', 'let git refuse commits of files that another one has reserved')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
It writes .claude/agents/*.md, .mcp.json and .claude/settings.json. Whatever else is in them stays as it is, and a second
run changes nothing. On a terminal it asks first; elsewhere it writes everything.

Example:
  raft-manager init --dry-run`,
    )
    .action(executeInit);
}

const DIFF = { headerOptions: FILE_HEADERS_ONLY };

const NEXT = (command: string): string => `
Next: start Claude Code here anew and let it use the MCP server "raft-manager"; then ask it for the status of the swarm.
The swarm itself starts with the first session, or with "${command} up". Hooks of these agents are allowed already;
those of your own agents run after "${command} hooks allow FILE".`;
const MORE = (command: string): string => `Later, "${command} init --all" adds four specialists and every tool.`;

async function executeInit(options: InitOptions): Promise<void> {
  const calls = callsFrom(topOf(process.cwd()));
  const extent = await extentFor(options);
  if (extent === undefined) return printLine('nothing was written');
  const { top, plan, changes } = changeRepository(process.cwd(), { ...options, extent }, calls);
  const warnings = options.undo || options.dryRun ? [] : [...ignoredFiles(top), ...(await faultOf(calls, top))];
  if (options.json) {
    const files = changes.map((change) => ({ path: change.path, action: actionOf(change) }));
    printJson({ root: top, dryRun: options.dryRun ?? false, changes: files, kept: plan.kept, warnings });
  } else if (options.dryRun) printDiff(changes, plan);
  else printOutcome(changes, plan, { ...options, extent, warnings });
}

/** Undefined when the user wants nothing. */
async function extentFor({ all, dryRun, json, undo, yes }: InitOptions): Promise<Extent | undefined> {
  if (all || undo) return 'all';
  const top = topOf(process.cwd());
  const known = extentIn(wishForClaudeCode(), (path) => textOf(placeIn(top, path)));
  if (known !== undefined) return known;
  if (yes) return 'some';
  if (json || !isAttended(process)) return 'all';
  return dryRun ? 'some' : askExtent(process);
}

function printDiff(changes: readonly Change[], { kept }: Plan): void {
  for (const { path, before, after } of changes) {
    const [from, to] = [
      before === undefined ? '/dev/null' : `a/${path}`,
      after === undefined ? '/dev/null' : `b/${path}`,
    ];
    process.stdout.write(createTwoFilesPatch(from, to, before ?? '', after ?? '', undefined, undefined, DIFF));
  }
  for (const { path, why } of kept) process.stderr.write(`kept ${path}: ${why}\n`);
  if (changes.length === 0) process.stderr.write('nothing to change\n');
}

function printOutcome(
  changes: readonly Change[],
  { kept }: Plan,
  { extent, undo, warnings }: InitOptions & { readonly extent: Extent; readonly warnings: readonly string[] },
): void {
  for (const change of changes) printLine(`${actionOf(change).padEnd(8)} ${change.path}`);
  for (const { path, why } of kept) printLine(`${'kept'.padEnd(8)} ${path}: ${why}`);
  if (changes.length === 0) printLine('nothing to change');
  else if (!undo) printLine([NEXT, ...(extent === 'all' ? [] : [MORE])].map((text) => text(ownCommand())).join('\n'));
  // Without a change, scripts expect one line on standard output.
  const stream = changes.length === 0 ? process.stderr : process.stdout;
  for (const warning of warnings) stream.write(`${'warning'.padEnd(8)} ${warning}\n`);
}

function actionOf({ before, after }: Change): 'created' | 'changed' | 'removed' {
  if (before === undefined) return 'created';
  return after === undefined ? 'removed' : 'changed';
}

/** A person can answer. Terminals of CI have none. */
export function isAttended({ stdin, stdout, env }: Pick<NodeJS.Process, 'stdin' | 'stdout' | 'env'>): boolean {
  return stdin.isTTY === true && stdout.isTTY === true && !env.CI;
}

const OFFER = `This lets Claude Code in this repository work in a swarm. It adds
  .claude/agents/raft-manager.md   an agent that coordinates the others
  .mcp.json                        tools for tasks, files and the status of the swarm
  .claude/settings.json            hooks: sessions learn of each other, and do not overwrite each other's files

Everything else stays as it is, and "raft-manager init --undo" takes it out again.
Add it? [Y]es / [a]ll, with four specialists and every tool / [n]o: `;

/** Asks the user; undefined: nothing is to be written. */
export async function askExtent({
  stdin: input,
  stdout: output,
}: {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: NodeJS.WritableStream;
}): Promise<Extent | undefined> {
  const dialogue = createInterface({ input, output });
  const closed = new Promise<string>((resolve) => dialogue.once('close', () => resolve('no')));
  try {
    for (;;) {
      const answer = (await Promise.race([dialogue.question(OFFER), closed])).trim().toLowerCase();
      if (answer === '' || answer === 'y' || answer === 'yes') return 'some';
      if (answer === 'a' || answer === 'all') return 'all';
      if (answer === 'n' || answer === 'no') return undefined;
    }
  } finally {
    dialogue.close();
  }
}
