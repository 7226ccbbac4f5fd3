import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { GitHubServer } from '../test/support/forge/github-server.ts';
import { AGENTS, createBacklog, idealSeconds, type Role } from './night/backlog.ts';
import { createNightProject, SETUP, VERIFY } from './night/project.ts';
import { type NightRecords, readRecords, VERIFY_KINDS } from './night/records.ts';
import type { Project } from './plan/project.ts';

/**
 * `npm run bench night [-- OPTION... ITEMS]`: runs `plan --run --yes` on a scripted backlog with a slow `setup` and `verify`, and
 * prints how often each ran and the time against its ideal. It needs gh, and takes about three minutes for each build.
 */

const USAGE = 'usage: npm run bench night -- [--baseline BUILT_CHECKOUT] [--pr-per-item] [--scale FACTOR] [ITEMS]';
const CHECKOUT = resolve(import.meta.dirname, '..');
const ROLES: readonly Role[] = ['planner', 'coder', 'pass', 'divider', 'reviewer', 'tester', 'writer'];

interface Night extends NightRecords {
  /** Unix time in ms. */
  readonly startedAt: number;
  readonly seconds: number;
  readonly pullRequests: number;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    baseline: { type: 'string' },
    'pr-per-item': { type: 'boolean', default: false },
    // With 32 items, the ideal is then about 100 s.
    scale: { type: 'string', default: '0.06' },
  },
});
const [size, scale] = [Number(positionals[0] ?? 32), Number(values.scale)];
const builds = { 'this build': CHECKOUT, ...(values.baseline && { baseline: resolve(values.baseline) }) };
const areBuilt = Object.values(builds).every((checkout) => existsSync(join(checkout, 'dist/bin')));
if (!Number.isInteger(size) || size < 1 || !(scale > 0) || positionals.length > 1 || !areBuilt) {
  console.error(USAGE);
  process.exit(2);
}

const backlog = createBacklog({ scale, size });
const top = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
try {
  const nights = new Map<string, Night>();
  for (const [name, checkout] of Object.entries(builds)) nights.set(name, await runNight(checkout));
  print(nights);
} finally {
  rmSync(top, { recursive: true, force: true });
}

/** Runs a night in a fresh clone with the build in `checkout`. @throws unless all items are delivered. */
async function runNight(checkout: string): Promise<Night> {
  const project = createNightProject(top, backlog);
  const github = await hostProject(project);
  try {
    const program = join(checkout, 'bin/raft-manager');
    project.run(process.execPath, [program, 'trust', 'raft-manager.yaml']);
    const args = [
      ...[program, 'plan', '--label', 'ready', '--limit', String(size), '--run', '--yes'],
      ...['--agents', String(AGENTS), '--executor', `exec: ${project.command('agent')} {promptFile}`],
      ...['--setup', SETUP, '--verify', VERIFY, '--out', join(project.folder, 'plan.yaml')],
      ...(values['pr-per-item'] ? ['--pr-per-item'] : []),
    ];
    const { RAFT_MANAGER_NO_SANDBOX } = process.env;
    const env = { ...project.environment, ...github.environment, RAFT_MANAGER_NO_SANDBOX };
    const startedAt = Date.now();
    const child = spawn(process.execPath, args, { cwd: project.repository, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const [[status], ...output] = await Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)]);
    const seconds = (Date.now() - startedAt) / 1_000;
    const { pulls } = github.model;
    const delivered = countItems(
      project,
      values['pr-per-item'] ? pulls.map((pull) => github.model.headOf(pull)) : ['main'],
    );
    if (status !== 0 || delivered !== size)
      throw new Error(
        `${checkout} delivered ${delivered} of ${size} items, and exited with ${status}:\n${output.join('')}`,
      );
    return { ...readRecords(project, backlog), pullRequests: pulls.length, seconds, startedAt };
  } finally {
    github.close();
  }
}

/** Gives the project a remote, and a stand-in for GitHub that has the issues. */
async function hostProject(project: Project): Promise<GitHubServer> {
  const bare = join(project.folder, 'origin.git');
  project.git('clone', '--quiet', '--bare', '.', bare);
  project.git('remote', 'add', 'origin', bare);
  project.git('fetch', '--quiet', 'origin');
  const github = await GitHubServer.start(project.folder, bare);
  // gh finds the repository by this remote. Git never contacts it.
  project.git('remote', 'add', 'github', `https://${github.model.host}/acme/app.git`);
  for (let number = 1; number <= size; number += 1)
    github.model.issues.push({ number, title: `f${number} drops the sign` });
  return github;
}

/** The number of items whose source is changed in one of `commits`. */
function countItems(project: Project, commits: readonly string[]): number {
  const base = project.git('rev-parse', 'origin/main');
  const paths = commits.flatMap((commit) => project.git('diff', '--name-only', base, commit, '--', 'src').split('\n'));
  return new Set(paths.filter((path) => path !== '')).size;
}

function print(nights: ReadonlyMap<string, Night>): void {
  const ideal = idealSeconds(backlog);
  const line = (title: string, cells: readonly (number | string)[]): void =>
    console.log(title.padEnd(32) + cells.map((cell) => String(cell).padStart(12)).join(''));
  const row = (title: string, of: (night: Night) => number | string): void => line(title, [...nights.values()].map(of));
  const since = ({ startedAt }: Night, at = Number.NaN): string => ((at - startedAt) / 1_000).toFixed(1);
  line(`${size} items in ${backlog.tasks.length} tasks`, [...nights.keys()]);
  row('seconds', ({ seconds }) => seconds.toFixed(1));
  row(`x ideal of ${ideal.toFixed(1)} s`, ({ seconds }) => (seconds / ideal).toFixed(2));
  for (const role of ['coder', 'tester'])
    row(`first ${role} starts, s`, (night) => since(night, night.calls.find((call) => call.role === role)?.at));
  row('runs of setup', ({ setups }) => setups.length);
  row('runs of verify', ({ verifyRuns }) => verifyRuns.length);
  for (const kind of VERIFY_KINDS)
    row(`  ${kind}`, ({ verifyRuns }) => verifyRuns.filter((run) => run.kind === kind).length);
  row('  of a tree tested before', ({ verifyRuns }) => verifyRuns.filter(({ isRepeated }) => isRepeated).length);
  row('runs of selected tests', ({ narrowRuns }) => narrowRuns);
  for (const role of ROLES) row(`calls: ${role}`, ({ calls }) => calls.filter((call) => call.role === role).length);
  if (values['pr-per-item']) row('pull requests', ({ pullRequests }) => pullRequests);
  for (const [name, night] of nights) {
    const runs = night.verifyRuns.map(({ at, items, kind }) => `${since(night, at)} s ${kind} (${items})`);
    console.log(`\nverify in ${name}, with the number of built items: ${runs.join(', ')}`);
  }
}
