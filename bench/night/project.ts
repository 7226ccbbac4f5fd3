/** The repository of `npm run bench night`, whose `setup` and `verify` use the CPU and record each of their runs. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { Project } from '../plan/project.ts';
import { AGENTS, type Backlog, idealSeconds } from './backlog.ts';

export const SETUP = 'npm ci';
export const VERIFY = 'npm test';

/** Defines `work(seconds)`, which counts CPU time, so that it takes longer when it shares a core. */
const WORK = `function work(seconds) {
  const start = process.cpuUsage();
  const used = ({ system, user } = process.cpuUsage(start)) => (system + user) / 1e6;
  while (used() < seconds) require('node:crypto').pbkdf2Sync('', '', 5000, 32, 'sha256');
}`;

/** A new repository with a function and a test for each issue, and with the agent beside it. */
export function createNightProject(parent: string, backlog: Backlog): Project {
  const project = new Project(parent, {
    ...{ agents: AGENTS, idealSeconds: idealSeconds(backlog), setup: SETUP, tasks: [], verify: VERIFY },
    scripts: { agent: `exec '${process.execPath}' "\${0%/*}/agent.mts" "$1"` },
    writeBase: (empty) => writeBase(empty, backlog),
  });
  project.write('../backlog.json', JSON.stringify(backlog));
  copyFileSync(join(import.meta.dirname, 'agent.ts'), join(project.folder, 'agent.mts'));
  return project;
}

function writeBase(project: Project, backlog: Backlog): void {
  writeDependency(project, backlog);
  const scripts = { test: 'node --test --test-isolation=none' };
  const manifest = { name: 'app', private: true, scripts, dependencies: { slow: 'file:slow.tgz' } };
  project.write('package.json', JSON.stringify(manifest));
  // These are the defaults of a plan for a client. A program gets a second pass only on request.
  project.write('raft-manager.yaml', 'secondPass: true\nreview:\n  when: findings\n');
  project.write('.npmrc', 'audit=false\nfund=false\nupdate-notifier=false\n');
  project.write('.gitignore', 'node_modules\n');
  project.run('npm', ['install', '--package-lock-only', '--ignore-scripts', '--offline']);
  for (const number of backlog.tasks.flatMap(({ items }) => items)) {
    project.write(`src/f${number}.js`, 'module.exports = (x) => x;\n');
    project.write(
      `test/f${number}.test.js`,
      `const assert = require('node:assert');
const { test } = require('node:test');
const slow = require('slow');
const f = require('../src/f${number}.js');

test('f${number} keeps a positive number', () => {
  slow();
  assert.equal(f(1), 1);
});
`,
    );
  }
}

/**
 * Writes the package `slow`. Its install script does the work of `setup`, and its function one test's share of the work of
 * `verify`. When a runner loads it, it records the files of the checkout and whether the runner was given only some of them.
 */
function writeDependency(project: Project, { seconds, tasks }: Backlog): void {
  const record = (name: string, value: string): string =>
    `fs.appendFileSync(${JSON.stringify(join(project.folder, '.cache', name))}, JSON.stringify(${value}) + '\\n');`;
  const prelude = `const fs = require('node:fs');\n${WORK}`;
  const files = {
    'package.json': JSON.stringify({ name: 'slow', version: '1.0.0', scripts: { install: 'node install.js' } }),
    'install.js': `${prelude}\n${record('setups', '{ at: Date.now() }')}\nwork(${seconds.setup});\n`,
    'index.js': `${prelude}
const files = Object.fromEntries(fs.globSync('{src,test}/*').sort().map((path) => [path, fs.readFileSync(path, 'utf8')]));
${record('verified', '{ at: Date.now(), files, isNarrow: process.argv.length > 1 }')}
module.exports = () => work(${seconds.verify / tasks.flatMap(({ items }) => items).length});
`,
  };
  for (const [name, text] of Object.entries(files)) project.write(`../package/${name}`, text);
  project.run('tar', ['czf', 'slow.tgz', '-C', '..', 'package']);
}
