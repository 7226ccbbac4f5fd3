import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Measurement, measure } from './plan/measure.ts';
import { Project, type Workload } from './plan/project.ts';
import { runRaftManager } from './plan/raft-manager.ts';
import { runSerialQueue } from './plan/serial-queue.ts';
import {
  backlogPlan,
  countsOnlyPlan,
  hostilePlan,
  type IndependentTasks,
  independentTasks,
  longBacklogPlan,
  shortPlan,
  typicalPlan,
} from './plan/workloads.ts';

/**
 * `npm run bench plan [-- --baseline PATH] [SECTION...]`: the time from `run` to verified work, against its ideal, a plain
 * serial queue and another built checkout. All sections take about 35 minutes without a baseline.
 */

const USUAL: IndependentTasks = { tasks: 24, agents: 8, work: 10, setup: 1, verify: 5 };
const CHECKOUT = resolve(import.meta.dirname, '..');

interface Section {
  readonly workload: Workload;
  /** Other ways to run the workload, by name. */
  readonly others?: Readonly<Record<string, (project: Project) => Promise<string>>>;
}

const SERIAL = { 'serial queue': runSerialQueue };
const SECTIONS: Readonly<Record<string, Section>> = {
  short: { workload: shortPlan(), others: SERIAL },
  hostile: { workload: hostilePlan(), others: SERIAL },
  typical: { workload: typicalPlan(), others: SERIAL },
  backlog: { workload: backlogPlan() },
  long: { workload: longBacklogPlan() },
  counts: { workload: countsOnlyPlan(), others: SERIAL },
  usual: { workload: independentTasks(USUAL), others: SERIAL },
  few: { workload: independentTasks({ ...USUAL, failEvery: 8 }) },
  half: {
    workload: independentTasks({ ...USUAL, failEvery: 2 }),
    others: { 'batch: 1': (project) => runRaftManager(project, CHECKOUT, { batch: 1 }) },
  },
  large: { workload: independentTasks({ ...USUAL, tasks: 240, agents: 20 }) },
};

const COLUMNS = [
  { key: 'seconds', title: 'seconds', digits: 1 },
  { key: 'firstAgentSeconds', title: 'first agent', digits: 2 },
  { key: 'cpuSeconds', title: 'CPU seconds', digits: 1 },
  { key: 'megabytes', title: 'MB', digits: 0 },
  { key: 'setupRuns', title: 'setup runs', digits: 0 },
  { key: 'verifyRuns', title: 'verify runs', digits: 0 },
] as const;

const { values, positionals } = parseArgs({ allowPositionals: true, options: { baseline: { type: 'string' } } });
const baseline = values.baseline === undefined ? undefined : resolve(values.baseline);
const names = positionals.length > 0 ? positionals : Object.keys(SECTIONS);
if (!names.every((name) => name in SECTIONS) || (baseline !== undefined && !existsSync(join(baseline, 'dist/bin')))) {
  console.error(`usage: npm run bench plan -- [--baseline BUILT_CHECKOUT] [${Object.keys(SECTIONS).join(' | ')} ...]`);
  process.exit(2);
}

const top = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
try {
  // The first run of a build writes its code cache.
  for (const checkout of baseline === undefined ? [CHECKOUT] : [CHECKOUT, baseline]) {
    await runRaftManager(new Project(top, shortPlan({ work: 0, slowWork: 0, verify: 0 })), checkout);
  }
  print('', [...COLUMNS.map(({ title }) => title), 'x ideal', 'branch']);
  for (const [name, section] of Object.entries(SECTIONS)) if (names.includes(name)) await runSection(name, section);
} finally {
  rmSync(top, { recursive: true, force: true });
}

async function runSection(name: string, { others = {}, workload }: Section): Promise<void> {
  const row = async (title: string, run: (project: Project) => Promise<string>): Promise<Measurement> => {
    const result = await measure(new Project(top, workload), run);
    const cells = COLUMNS.map(({ digits, key }) => (result[key] === 0 ? '-' : result[key].toFixed(digits)));
    print(title, [...cells, (result.seconds / workload.idealSeconds).toFixed(2), result.isGreen ? 'green' : 'red']);
    return result;
  };
  const current = await row(name, (project) => runRaftManager(project, CHECKOUT));
  if (baseline !== undefined) {
    const before = await row('  baseline', (project) => runRaftManager(project, baseline));
    const ratios = COLUMNS.map(({ key }) => (before[key] === 0 ? '-' : (current[key] / before[key]).toFixed(2)));
    print('  ratio', ratios);
  }
  for (const [title, run] of Object.entries(others)) await row(`  ${title}`, run);
}

function print(name: string, cells: readonly string[]): void {
  console.log(name.padEnd(16) + cells.map((cell) => cell.padStart(13)).join(''));
}
