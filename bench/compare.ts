import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * `npm run bench:start`: how long a command takes from start to end, and how much processor time, beside a bare start
 * of Node in the same run. Other processes of the machine disturb the processor time least.
 */

const RUNS = Number(process.env.RUNS ?? 20);
const MAIN = fileURLToPath(new URL('../bin/raft-manager', import.meta.url));

const folder = mkdtempSync(join(tmpdir(), 'raft-manager-bench-'));
const env = { PATH: process.env.PATH, HOME: folder };

interface Cost {
  readonly wallMs: number;
  readonly processorMs: number;
}

try {
  compare({ '--help': [MAIN, '--help'], 'status, no swarm': [MAIN, 'status'] });
  run([MAIN, 'up', '--agents', '3']);
  compare({ 'status of three instances': [MAIN, 'status'] });
} finally {
  run([MAIN, 'down']);
  rmSync(folder, { recursive: true, force: true });
}

/** Prints the least of all runs. The commands take turns. */
function compare(commands: Readonly<Record<string, readonly string[]>>): void {
  const rows = Object.entries({ 'node -e 0': ['-e', '0'], ...commands }).map(([name, args]) => ({
    name,
    args,
    costs: [] as Cost[],
  }));
  for (let turn = 0; turn < RUNS; turn++) for (const { args, costs } of rows) costs.push(run(args));
  const [bare] = rows;
  for (const { name, costs } of rows) {
    const columns = (['wallMs', 'processorMs'] as const).map((key) => {
      const [ms, bareMs] = [costs, bare?.costs ?? []].map((all) => Math.min(...all.map((cost) => cost[key])));
      return `${ms?.toFixed(0).padStart(7)} ms ${((ms ?? 0) / (bareMs ?? 0)).toFixed(2).padStart(5)} ×`;
    });
    console.log(`${name.padEnd(28)}${columns.join('   processor')}`);
  }
}

/** Runs Node in a shell, whose `times` prints the processor time of its children in the second line. */
function run(args: readonly string[]): Cost {
  const begun = performance.now();
  const script = '"$@" >/dev/null 2>&1; times';
  const { stdout } = spawnSync('bash', ['-c', script, 'bash', process.execPath, ...args], {
    cwd: folder,
    env,
    encoding: 'utf8',
  });
  const wallMs = performance.now() - begun;
  const [, children = ''] = stdout.split('\n');
  const seconds = [...children.matchAll(/(\d+)m([\d.]+)s/g)].map(([, m, s]) => Number(m) * 60 + Number(s));
  return { wallMs, processorMs: 1_000 * seconds.reduce((sum, one) => sum + one, 0) };
}
