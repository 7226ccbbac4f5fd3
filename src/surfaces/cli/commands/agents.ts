import { resolve } from 'node:path';
import type { Command } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { listText } from '#base/values/text.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { Diagnostic } from '#definitions/agents/diagnostic.ts';
import { ignoredTestsOnPath } from '#definitions/agents/ignored-tests.ts';
import { lintKeys } from '#definitions/agents/key-lint.ts';
import type { AgentPlace } from '#definitions/agents/places.ts';
import { listSkippedFiles, type RegisteredAgent, scanAgents } from '#definitions/agents/registry.ts';
import { defaultAgentFiles, shortPath } from '#runs/config/agent-files.ts';
import { scriptPlace } from '#work/executors/agent-cli/checkout-scripts.ts';
import { guardProblem } from '#work/executors/agent-cli/claude-code/guard-scripts.ts';
import { searchPlaces } from '#work/executors/agent-files/agent-search.ts';
import { EXIT, warn } from '../exit.ts';
import { jsonOption, type PlaceOptions, withExamples } from '../options.ts';
import { printResult, tableLines } from '../reach.ts';
import type { Column } from '../view/table.ts';

/** Lists and validates agent files. */
export function defineAgents(agents: Command): void {
  agents
    .command('list')
    .description('list agents with their role, type, capabilities, priority, hooks and source')
    .argument(
      '[paths...]',
      'files or directories (default: the managed, project, user and plugin agents of Claude Code, and the built-in agents)',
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

interface ListedAgent extends RegisteredAgent {
  /** The role that this agent takes when the user names no agent for that role. */
  readonly role: string | null;
}

const MAX_NAMED_FILES = 10;

const SIBLING_LINE =
  'sibling: the engine is built in; the instructions and hooks of your file apply only where the agent is named';

const COLUMNS: readonly Column<ListedAgent>[] = [
  { title: 'NAME', value: ({ definition }) => definition.name, least: 12 },
  { title: 'ROLE', value: ({ role }) => role ?? '-' },
  { title: 'TYPE', value: ({ definition }) => definition.type ?? '-', least: 8 },
  { title: 'CAPABILITIES', value: ({ definition }) => definition.capabilities.join(' ') || '-', least: 16 },
  { title: 'PRIORITY', value: ({ definition }) => definition.priority },
  { title: 'HOOKS', value: hooksOf },
  { title: 'SOURCE', value: ({ definition }) => shortPath(definition.source.path, process.cwd()), least: 16 },
];

async function listAgents(paths: readonly string[], options: PlaceOptions): Promise<void> {
  const scan = await scanAgents(await placesOf(paths));
  const { files, notices, siblings, untrusted } = await defaultAgentFiles({
    cwd: process.cwd(),
    environment: process.env,
  });
  const roleOf = (path: string): string | null => {
    if (untrusted.includes(path)) return 'untrusted';
    return siblings.includes(path) ? 'sibling' : (files.find((file) => file.path === path)?.role ?? null);
  };
  const agents = scan.agents.map((agent) => ({ ...agent, role: roleOf(agent.definition.source.path) }));
  const listed = agents.map(({ definition, owner, role }) => ({ ...definition, body: undefined, owner, role }));
  const has = (role: string): boolean => agents.some((agent) => agent.role === role);
  const legend = [
    ...(has('untrusted') || paths.length === 0 ? notices.map(plain) : []),
    ...(has('sibling') ? [SIBLING_LINE] : []),
  ];
  const skipped = listSkippedFiles(scan);
  const unlisted = skipped.map(({ code, file, message }) => ({ source: { path: file }, skipped: { code, message } }));
  printResult(options, [...listed, ...unlisted], () => [
    ...tableLines(agents, COLUMNS),
    ...(legend.length > 0 ? ['', ...legend] : []),
  ]);
  const names = skipped.map(({ file }) => plain(shortPath(file, process.cwd())));
  const lint = ['raft-manager agents lint', ...paths.map(shellWord)].join(' ');
  if (names.length > 0) warn(`skipped ${listText(names, MAX_NAMED_FILES)}; for the reasons, run: ${lint}`);
}

function hooksOf({ definition }: RegisteredAgent): string {
  const { pre, post } = definition.hooks;
  const kinds = [pre.length > 0 ? 'pre' : '', post.length > 0 ? 'post' : ''].filter((kind) => kind !== '');
  return [...kinds, ...clientHooks(definition).keys()].join(' ') || '-';
}

async function lintAgents(paths: readonly string[], options: PlaceOptions): Promise<void> {
  const { agents, diagnostics: found, fileCount, files } = await scanAgents(await placesOf(paths));
  const diagnostics = [...found, ...ignoredTestsOnPath(agents, process.env.PATH)];
  const place = scriptPlace(process.cwd(), process.env);
  for (const agent of new Set(files.flatMap(({ definition }) => definition ?? [])))
    diagnostics.push(...(await lintKeys(agent, guardProblem(agent, place))));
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

async function placesOf(paths: readonly string[]): Promise<readonly AgentPlace[]> {
  if (paths.length === 0) return searchPlaces({ directory: process.cwd(), environment: process.env });
  return paths.map((path) => ({ owner: 'argument', path: resolve(path) }));
}
