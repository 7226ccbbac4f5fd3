import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { stateOf, swarmFolder } from '#base/state/state-layout.ts';
import { withClient } from '#swarm/client/client.ts';
import { addPastRuns } from './runs/past-runs.ts';

/**
 * `npm run bench runs -- --baseline DIR [--rounds N] [--few N] [--many N]`: the time from `run` to its first task in this
 * checkout and another built one, and that time and `runs list` with few and many past runs. The projects take turns, so
 * that changing load affects all alike.
 */

const ROOT = resolve(import.meta.dirname, '..');
const { values } = parseArgs({
  options: {
    baseline: { type: 'string' },
    rounds: { type: 'string', default: '7' },
    few: { type: 'string', default: '100' },
    many: { type: 'string', default: '1000' },
  },
});
const [ROUNDS, FEW, MANY] = [Number(values.rounds), Number(values.few), Number(values.many)];
const areCounts = [ROUNDS, FEW, MANY].every((count) => Number.isInteger(count) && count >= 1);
if (values.baseline === undefined || !existsSync(join(values.baseline, 'dist/bin/main.js')) || !areCounts) {
  console.error('usage: npm run bench runs -- --baseline BUILT_CHECKOUT [--rounds N] [--few N] [--many N]');
  process.exit(2);
}

const PLANS = {
  'plan.json': ': > started',
  // Keeps the swarm running while its history is written.
  'hold.json': ': > holding; while [ -e holding ]; do sleep 0.1; done',
};

interface Project {
  readonly checkout: string;
  readonly folder: string;
  /** In ms. */
  readonly starts: number[];
  readonly lists: number[];
}

const top = mkdtempSync(join(tmpdir(), 'raft-manager-bench-'));
try {
  const [baseline, current] = [openProject(resolve(values.baseline)), openProject(ROOT)];
  const [baselineAgain, currentAgain] = [openProject(baseline.checkout), openProject(ROOT)];
  const [few, many] = [openProject(ROOT), openProject(ROOT)];
  for (const project of [baselineAgain, currentAgain]) succeed(project, ['run', 'plan.json']);
  await fill(few, FEW);
  await fill(many, MANY);
  for (let round = 0; round < ROUNDS; round++) {
    const inTurn = (projects: Project[]) => (round % 2 === 0 ? projects : projects.toReversed());
    for (const { folder } of [baseline, current]) rmSync(stateOf(folder), { recursive: true, force: true });
    for (const project of inTurn([few, many])) measureList(project);
    for (const project of inTurn([baseline, current, baselineAgain, currentAgain, few, many])) measureStart(project);
  }
  printRow('median, ms', ['baseline', 'current', 'ratio']);
  printRatio('first task, new project', baseline.starts, current.starts);
  printRatio('first task, later runs', baselineAgain.starts, currentAgain.starts);
  console.log();
  printRow('median, ms', [`${FEW} runs`, `${MANY} runs`, 'ratio']);
  printRatio('first task', few.starts, many.starts);
  printRatio('runs list', few.lists, many.lists);
} finally {
  rmSync(top, { recursive: true, force: true });
}

function openProject(checkout: string): Project {
  const folder = mkdtempSync(join(top, 'project-'));
  mkdirSync(join(folder, '.git'));
  for (const [name, run] of Object.entries(PLANS)) {
    writeFileSync(join(folder, name), JSON.stringify({ tasks: [{ id: 'first', run }] }));
  }
  return { checkout, folder, starts: [], lists: [] };
}

/** Gives the project `count` finished runs, the first of which hosts the swarm for the others. */
async function fill(project: Project, count: number): Promise<void> {
  const [holding, state] = [join(project.folder, 'holding'), stateOf(project.folder)];
  const host = spawn(process.execPath, argsOf(project, ['run', 'hold.json']), {
    ...optionsOf(project),
    stdio: 'ignore',
  });
  const exited = once(host, 'exit');
  try {
    while (!existsSync(holding)) {
      if (host.exitCode !== null) throw new Error(`"run hold.json" exited with code ${host.exitCode}`);
      await delay(50);
    }
    const options = { folder: swarmFolder(join(state, 'swarm')), name: 'bench', version: 'bench', timeoutMs: 60_000 };
    await withClient(options, (client) => addPastRuns(client, { count: count - 1, state }));
  } finally {
    rmSync(holding, { force: true });
    await exited;
  }
}

function measureStart(project: Project): void {
  const started = join(project.folder, 'started');
  rmSync(started, { force: true });
  const before = Date.now();
  succeed(project, ['run', 'plan.json']);
  project.starts.push(statSync(started).mtimeMs - before);
}

function measureList(project: Project): void {
  const before = performance.now();
  succeed(project, ['runs', 'list']);
  project.lists.push(performance.now() - before);
}

function succeed(project: Project, args: readonly string[]): void {
  const { status, stderr } = spawnSync(process.execPath, argsOf(project, args), optionsOf(project));
  if (status !== 0) throw new Error(`${project.checkout}: ${args.join(' ')} failed: ${stderr}`);
}

function argsOf({ checkout }: Project, args: readonly string[]): readonly string[] {
  return [join(checkout, 'bin/raft-manager'), ...args];
}

function optionsOf({ folder }: Project) {
  return { cwd: folder, env: { PATH: process.env.PATH, HOME: folder } };
}

function printRatio(name: string, first: readonly number[], second: readonly number[]): void {
  const median = (samples: readonly number[]) => samples.toSorted((a, b) => a - b)[samples.length >> 1] ?? Number.NaN;
  const [before, after] = [median(first), median(second)];
  printRow(name, [before.toFixed(0), after.toFixed(0), (after / before).toFixed(2)]);
}

function printRow(name: string, cells: readonly string[]): void {
  console.log(name.padEnd(28) + cells.map((cell) => cell.padStart(11)).join(''));
}
