import { execFile } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { cpuMs } from './cpu-time.ts';
import { Project, type Workload } from './plan/project.ts';
import { runSerialQueue } from './plan/serial-queue.ts';
import { type IndependentTasks, independentTasks, typicalPlan } from './plan/workloads.ts';

/**
 * `npm run bench:plan [-- SECTION...]`: the time from `run` to verified work on `main`, against its ideal and a plain serial
 * queue. All sections take about 25 minutes.
 */

const USUAL: IndependentTasks = { tasks: 24, agents: 8, work: 10, setup: 1, verify: 5 };
const MAIN = resolve(import.meta.dirname, '../dist/bin/main.js');

interface Row {
  readonly name: string;
  readonly workload: Workload;
  run(project: Project): Promise<void>;
}

const SECTIONS: Readonly<Record<string, readonly Row[]>> = {
  typical: [
    { name: '12 tasks in 3 stages', workload: typicalPlan(), run: raftManager() },
    { name: '  plain serial queue', workload: typicalPlan(), run: runSerialQueue },
  ],
  usual: [
    { name: '24 tasks, 8 agents', workload: independentTasks(USUAL), run: raftManager() },
    { name: '  plain serial queue', workload: independentTasks(USUAL), run: runSerialQueue },
  ],
  few: [{ name: '3 of 24 fail once', workload: independentTasks({ ...USUAL, failEvery: 8 }), run: raftManager() }],
  half: [
    { name: '12 of 24 fail once', workload: independentTasks({ ...USUAL, failEvery: 2 }), run: raftManager() },
    { name: '  batch: 1', workload: independentTasks({ ...USUAL, failEvery: 2 }), run: raftManager({ batch: 1 }) },
  ],
  large: [
    {
      name: '240 tasks, 20 agents',
      workload: independentTasks({ ...USUAL, tasks: 240, agents: 20 }),
      run: raftManager(),
    },
  ],
};

function raftManager(keys: object = {}): Row['run'] {
  return async (project) => {
    const { environment: env, folder, repository: cwd, workload } = project;
    const { scripts, setup, verify } = workload;
    const review = scripts.reviewer && { executor: `exec: ${project.command('reviewer')}` };
    const tasks = workload.tasks.map((task) => ({ ...task, prompt: `Write ${task.id}` }));
    const plan = join(folder, 'plan.json');
    writeFileSync(plan, JSON.stringify({ workspace: 'worktree', into: 'main', setup, verify, review, ...keys, tasks }));
    const flags = ['--agents', String(workload.agents), '--executor', `exec: ${project.command('agent')} {promptFile}`];
    await promisify(execFile)(process.execPath, [MAIN, 'run', plan, ...flags], { cwd, env, maxBuffer: 2 ** 28 });
  };
}

function print(name: string, cells: readonly string[]): void {
  console.log(name.padEnd(24) + cells.map((cell) => cell.padStart(14)).join(''));
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(SECTIONS);
if (!names.every((name) => name in SECTIONS)) {
  console.error(`usage: npm run bench:plan [-- ${Object.keys(SECTIONS).join(' | ')} ...]`);
  process.exit(2);
}
const top = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
try {
  print('', ['seconds', 'x ideal', 'setup runs', 'verify runs', 'CPU ms/task']);
  for (const { name, run, workload } of names.flatMap((section) => SECTIONS[section] ?? [])) {
    const project = new Project(top, workload);
    const [startedAt, usedMs] = [performance.now(), cpuMs()];
    await run(project);
    const seconds = (performance.now() - startedAt) / 1000;
    const perTask = (cpuMs() - usedMs) / workload.tasks.length;
    const ratio = seconds / workload.idealSeconds;
    const { setup, verify } = project.checkResult();
    print(name, [seconds.toFixed(1), ratio.toFixed(2), String(setup), String(verify), perTask.toFixed(0)]);
  }
} finally {
  rmSync(top, { recursive: true, force: true });
}
