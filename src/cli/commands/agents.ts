import { homedir } from 'node:os';
import { relative, resolve } from 'node:path';
import type { Command } from 'commander';
import type { Diagnostic } from '../../agents/diagnostic.ts';
import { ignoredTestsOnPath } from '../../agents/ignored-tests.ts';
import { type AgentPlace, standardPlaces } from '../../agents/places.ts';
import { type RegisteredAgent, scanAgents } from '../../agents/registry.ts';
import { plain } from '../../shell/plain-text.ts';
import { EXIT } from '../exit.ts';
import { jsonOption, type PlaceOptions, withExamples } from '../options.ts';
import { printResult, tableLines } from '../reach.ts';
import type { Column } from '../view/table.ts';

/** Lists and validates agent files. */
export function defineAgents(agents: Command): void {
  agents
    .command('list')
    .description('list agents with their type, capabilities, priority, hooks and source')
    .argument(
      '[paths...]',
      'files or directories (default: .claude/agents in this project and your home directory, and the built-in agents)',
    )
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager agents list .claude/agents')
    .action(listAgents);
  agents
    .command('lint')
    .description('validate agent files; exit with code 1 on errors')
    .argument('[paths...]', 'files or directories (default: the same as for "agents list")')
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager agents lint .claude/agents/builder.md')
    .action(lintAgents);
  withExamples(agents, 'raft-manager agents list');
}

const COLUMNS: readonly Column<RegisteredAgent>[] = [
  { title: 'NAME', value: ({ definition }) => definition.name, least: 12 },
  { title: 'TYPE', value: ({ definition }) => definition.type ?? '-', least: 8 },
  { title: 'CAPABILITIES', value: ({ definition }) => definition.capabilities.join(' ') || '-', least: 16 },
  { title: 'PRIORITY', value: ({ definition }) => definition.priority },
  { title: 'HOOKS', value: hooksOf },
  { title: 'SOURCE', value: ({ definition }) => shortPath(definition.source.path), least: 16 },
];

async function listAgents(paths: readonly string[], options: PlaceOptions): Promise<void> {
  const { agents, diagnostics } = await scanAgents(placesOf(paths));
  const listed = agents.map(({ definition, owner }) => ({ ...definition, body: undefined, owner }));
  printResult(options, listed, () => tableLines(agents, COLUMNS));
  const errors = diagnostics.filter(({ severity }) => severity === 'error').length;
  if (errors > 0 && !options.json) {
    process.stderr.write(
      `raft-manager: skipped files with ${errors} errors; run "raft-manager agents lint" for details\n`,
    );
  }
}

function hooksOf({ definition }: RegisteredAgent): string {
  const { pre, post } = definition.hooks;
  const kinds = [pre.length > 0 ? 'pre' : '', post.length > 0 ? 'post' : ''].filter((kind) => kind !== '');
  return kinds.join(' ') || '-';
}

function shortPath(path: string): string {
  const here = relative(process.cwd(), path);
  return here.startsWith('..') ? path : here;
}

async function lintAgents(paths: readonly string[], options: PlaceOptions): Promise<void> {
  const { agents, diagnostics: found, fileCount } = await scanAgents(placesOf(paths));
  const diagnostics = [...found, ...ignoredTestsOnPath(agents, process.env.PATH)];
  const count = (severity: string): number => diagnostics.filter((d) => d.severity === severity).length;
  if (count('error') > 0) process.exitCode = EXIT.failed;
  printResult(options, { files: fileCount, agents: agents.length, diagnostics }, () => [
    ...diagnostics.flatMap(diagnosticLines),
    `${fileCount} files, ${agents.length} agents, ${count('error')} errors, ${count('warning')} warnings`,
  ]);
}

function diagnosticLines({ file, line, column, severity, code, message, hint }: Diagnostic): readonly string[] {
  const what = `${plain(file)}:${line}:${column}: ${severity} ${code}: ${plain(message)}`;
  return hint === '' ? [what] : [what, `  hint: ${plain(hint)}`];
}

function placesOf(paths: readonly string[]): readonly AgentPlace[] {
  if (paths.length === 0)
    return standardPlaces({ project: process.cwd(), home: homedir(), config: process.env.CLAUDE_CONFIG_DIR });
  return paths.map((path) => ({ owner: 'argument', path: resolve(path) }));
}
