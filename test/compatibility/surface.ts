import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import ts from '@typescript/typescript6';
import { holdBacklogSession, unpackBacklogRuns } from './backlog-session.ts';
import type { BusySwarmFacts } from './busy-swarm.ts';
import type { CommandTree } from './command-tree.ts';
import { placeIn } from './driver.ts';
import { type ProjectRunsFacts, placeOfRun } from './project-runs.ts';
import { unpack } from './recording.ts';
import { type Release, sourceOf } from './release.ts';
import { holdRunsSession, RUN_LINES } from './runs-session.ts';
import { type Answered, holdSession, LINES } from './session.ts';
import { readTools, type ToolList } from './tool-schema.ts';
import type { UnattendedRunsFacts } from './unattended-runs.ts';
import { holdUnattendedSession, UNATTENDED_LINES } from './unattended-session.ts';
import type { UnfinishedRunsFacts } from './unfinished-runs.ts';
import { holdUnfinishedSession } from './unfinished-session.ts';

/** Everything that programs and scripts rely on, but for the types of the library, which are separate files. */
export interface SurfaceFacts {
  readonly commands: CommandTree;
  readonly tools: ToolList;
  /** Environment variables that users can set. */
  readonly variables: readonly string[];
  readonly session: readonly Answered[];
  /** The commands that finish the runs of the recording `project-runs`. */
  readonly resumedRun: readonly Answered[];
  /** The commands on the recording `unattended-runs`. */
  readonly unattendedRuns: readonly Answered[];
  /** The commands on the recording `backlog-runs`. */
  readonly backlogRuns: readonly Answered[];
  /** The commands on the recording `unfinished-runs`. */
  readonly unfinishedRuns: readonly Answered[];
}

const VARIABLE = /\b(?:RAFT_MANAGER|CLAUDE|ANTHROPIC)_[A-Z_]*[A-Z]\b/g;

export async function recordSurface(release: Release, folder: string): Promise<SurfaceFacts> {
  const commands = commandsOf(release);
  const tried = [...LINES, ...RUN_LINES, ...UNATTENDED_LINES].filter((line) => line.includes('--json'));
  const untried = printingJson(commands).filter((name) => !tried.some((line) => line.startsWith(`${name} `)));
  if (untried.length > 0) throw new Error(`give session.ts a line for each of: ${untried.join(', ')}`);
  copyTypes(join(release.folder, 'dist'), join(folder, 'dist'));
  const filter = (path: string): boolean => !/\.\w+$/.test(path) || path.endsWith('.ts');
  cpSync(join(release.folder, 'examples'), join(folder, 'examples'), { recursive: true, filter });
  return {
    commands,
    tools: readTools(await release.run(['mcp', '--print-tools'])),
    variables: variablesIn(join(release.folder, 'src')),
    session: await inTemporaryFolder((to) => recordSession(release, to)),
    resumedRun: await inTemporaryFolder((to) => recordResumedRun(release, to)),
    unattendedRuns: await inTemporaryFolder((to) => recordUnattendedSession(release, to)),
    backlogRuns: await inTemporaryFolder((to) => recordBacklogSession(release, to)),
    unfinishedRuns: await inTemporaryFolder((to) => recordUnfinishedSession(release, to)),
  };
}

/** Reads them in a process of the release's checkout. In this one, tsx would resolve their imports of `#…` to our sources. */
function commandsOf({ folder }: Release): CommandTree {
  const script = `const [{ createProgram }, { treeOf }] = await Promise.all(process.argv.slice(1).map((path) => import(path)));
console.log(JSON.stringify(treeOf(await createProgram())));`;
  const modules = [
    sourceOf(folder, ['surfaces/cli/program.ts', 'cli/program.ts']),
    join(import.meta.dirname, 'command-tree.ts'),
  ];
  const args = ['--import', 'tsx', '--input-type=module', '--eval', script, ...modules];
  return JSON.parse(execFileSync(process.execPath, args, { cwd: folder, encoding: 'utf8' }));
}

function printingJson({ commands, options }: CommandTree, path = ''): readonly string[] {
  const own = options.some(({ flags }) => flags.includes('--json')) ? [path] : [];
  return [...own, ...commands.flatMap((command) => printingJson(command, `${path} ${command.names[0]}`.trim()))];
}

/** Copies the declarations that `index.d.ts` needs, without their comments. */
function copyTypes(dist: string, to: string): void {
  const options = { module: ts.ModuleKind.NodeNext, skipLibCheck: true, types: [] };
  const printer = ts.createPrinter({ removeComments: true });
  for (const file of ts.createProgram([join(dist, 'index.d.ts')], options).getSourceFiles()) {
    const place = relative(dist, file.fileName);
    if (place.startsWith('..')) continue;
    mkdirSync(dirname(join(to, place)), { recursive: true });
    writeFileSync(join(to, place), printer.printFile(file));
  }
}

/** Runs the session on the swarm that was just recorded with this release. */
function recordSession(release: Release, folder: string): Promise<readonly Answered[]> {
  const { voters } = unpack<BusySwarmFacts>(release.name, 'busy-swarm', folder);
  const third = voters.find((id) => id.startsWith('builder-3.')) ?? '';
  return holdSession(folder, { third, start: (args) => release.start(args, placeIn(folder)) });
}

/** Finishes the runs that were just recorded with this release. */
function recordResumedRun(release: Release, folder: string): Promise<readonly Answered[]> {
  const { ids } = unpack<ProjectRunsFacts>(release.name, 'project-runs', folder);
  return holdRunsSession(folder, { ids, start: (args) => release.start(args, placeOfRun(folder)) });
}

function recordUnattendedSession(release: Release, folder: string): Promise<readonly Answered[]> {
  const { ids } = unpack<UnattendedRunsFacts>(release.name, 'unattended-runs', folder);
  const start = (args: readonly string[], cwd: string) => release.start(args, { ...placeOfRun(folder), cwd });
  return holdUnattendedSession(folder, { ids, start });
}

function recordBacklogSession(release: Release, folder: string): Promise<readonly Answered[]> {
  const { ids } = unpackBacklogRuns(release.name, folder);
  return holdBacklogSession(folder, { ids, start: (args) => release.start(args, placeOfRun(folder)) });
}

function recordUnfinishedSession(release: Release, folder: string): Promise<readonly Answered[]> {
  const { run } = unpack<UnfinishedRunsFacts>(release.name, 'unfinished-runs', folder);
  return holdUnfinishedSession(run.id, (args) => release.start(args, placeOfRun(folder)));
}

async function inTemporaryFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-session-'));
  try {
    return await use(folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export function variablesIn(folder: string): readonly string[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => /\.[jt]s$/.test(name));
  const found = files.flatMap((name) => readFileSync(join(folder, name), 'utf8').match(VARIABLE) ?? []);
  return [...new Set(found)].sort();
}
