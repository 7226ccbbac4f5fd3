import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { SHELLS } from './compare/build.ts';
import { sumOfTimes } from './cpu-time.ts';
import { generateIssues, type Issue } from './issues/backlog.ts';
import { type Prompt, startModel } from './issues/model.ts';
import { megabytesOf } from './plan/measure.ts';
import { Project, RECORD_CPU } from './plan/project.ts';

/**
 * `npm run bench issues [-- COUNT...]`: the prompts, CPU time and memory of `plan --label --run --pr` with four agents, for 10
 * and for 100 issues. Claude Code is real, and answered by a script. `RAFT_MANAGER_CLAUDE` names it, unless it is on the path.
 */

const CHECKOUT = resolve(import.meta.dirname, '..');
const SAMPLE_MS = 1_000;
const BAD_TICKETS = 3;

const counts = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [10, 100];
if (!counts.every((count) => Number.isInteger(count) && count >= 10 && count <= 100)) {
  console.error('usage: npm run bench issues -- [COUNT...], each from 10 to 100');
  process.exit(2);
}

const top = realpathSync(mkdtempSync(join(tmpdir(), 'raft-manager-bench-')));
try {
  for (const count of counts) await runNight(generateIssues(count));
} finally {
  rmSync(top, { recursive: true, force: true });
}

/** A repository with a remote, a stand-in for `gh` that has the `issues`, and a `claude` that records its CPU time. */
function openProject(issues: readonly Issue[]): Project {
  const project = new Project(top, { tasks: [], agents: 4, idealSeconds: 0, verify: 'true', scripts: { agent: '' } });
  const inFolder = (name: string): string => join(project.folder, name);
  project.git('clone', '--quiet', '--bare', '.', inFolder('origin.git'));
  project.git('remote', 'add', 'origin', inFolder('origin.git'));
  copyFileSync(join(CHECKOUT, 'test/support/runs/issue-tracker.mjs'), inFolder('gh.mjs'));
  writeFileSync(inFolder('github.json'), JSON.stringify({ issues }));
  const programs = {
    gh: `exec node '${inFolder('gh.mjs')}' "$@"`,
    'timed-claude': `${RECORD_CPU}\n'${process.env.RAFT_MANAGER_CLAUDE ?? 'claude'}' "$@"`,
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(inFolder(name), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
  return project;
}

async function runNight(issues: readonly Issue[]): Promise<void> {
  const project = openProject(issues);
  const { folder, repository: cwd } = project;
  const prompts: Prompt[] = [];
  const server = await startModel(prompts);
  const env = {
    ...project.environment,
    PATH: `${folder}:${process.env.PATH}`,
    RAFT_MANAGER_CLAUDE: join(folder, 'timed-claude'),
    ANTHROPIC_API_KEY: 'dummy',
    ANTHROPIC_BASE_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  };
  const plan = join(folder, 'plan.yaml');
  const flags = '--label ready --run --yes --pr --agents 4 --executor claude-code --verify true --review'.split(' ');
  const [shell, ...shellArgs] = SHELLS.tree;
  const command = [process.execPath, join(CHECKOUT, 'dist/bin/main.js'), 'plan', '--out', plan, ...flags];
  let megabytes = 0;
  const sampler = setInterval(() => (megabytes = Math.max(megabytes, megabytesOf(project))), SAMPLE_MS);
  const startedAt = Date.now();
  const [stdout, stderr] = await new Promise<readonly [string, string]>((end) =>
    execFile(shell, [...shellArgs, 'bash', ...command], { cwd, env, maxBuffer: Infinity }, (_, ...output) =>
      end(output),
    ),
  );
  clearInterval(sampler);
  server.close();
  const seconds = (Date.now() - startedAt) / 1_000;
  const description: string = JSON.parse(readFileSync(join(folder, 'github.json'), 'utf8')).pull?.body ?? '';
  const closed = description.match(/Closes #/g)?.length ?? 0;
  if (closed !== issues.length - BAD_TICKETS) throw new Error(`${closed} issues are closed: ${stdout}${stderr}`);
  const clientMs = sumOfTimes(readFileSync(join(folder, '.cache/times'), 'utf8'));
  const ownMs = sumOfTimes(stderr.split('\n').slice(-3).join()) - clientMs;
  const quoted = readFileSync(plan, 'utf8').match(/^ +(?:## item-|>).*\n/gm) ?? [];
  console.log(`\n${/^\d+ of \d+ issues .*/m.exec(stdout)?.[0]}; the description has ${description.length} characters`);
  console.log(
    `${seconds.toFixed(0)} s; CPU ${(ownMs / 1_000).toFixed(1)} s, and ${(clientMs / 1_000).toFixed(1)} s in Claude Code; ${megabytes.toFixed(0)} MB`,
  );
  printPrompts(prompts, Buffer.byteLength(quoted.map((line) => line.trimStart()).join('')));
}

function printPrompts(prompts: readonly Prompt[], backlogBytes: number): void {
  const kilobytes = (bytes: number): string => (bytes / 1_000).toFixed(0);
  const print = (name: string, ...cells: readonly string[]): void =>
    console.log(name.padEnd(16) + cells.map((cell) => cell.padStart(13)).join(''));
  print(`backlog ${kilobytes(backlogBytes)} kB`, 'calls', 'largest kB', 'sum kB', 'x backlog');
  for (const name of [...new Set(prompts.map(({ role }) => role)), 'all']) {
    const sizes = prompts.filter(({ role }) => name === 'all' || role === name).map(({ bytes }) => bytes);
    const sum = sizes.reduce((total, bytes) => total + bytes, 0);
    print(name, String(sizes.length), kilobytes(Math.max(...sizes)), kilobytes(sum), (sum / backlogBytes).toFixed(2));
  }
}
