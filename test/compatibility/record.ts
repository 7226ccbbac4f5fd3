import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { recordBacklogRuns } from './backlog-runs.ts';
import { recordBusySwarm } from './busy-swarm.ts';
import { recordCrashedSwarm } from './crashed-swarm.ts';
import { recordEtcdSwarm } from './etcd-swarm.ts';
import { recordKilledEtcdRun, recordKilledRun } from './killed-run.ts';
import { recordProjectRuns } from './project-runs.ts';
import { pack, RECORDED_IN } from './recording.ts';
import { recordRefusedSessions } from './refused-sessions.ts';
import { buildRelease, openRelease } from './release.ts';
import { recordSurface } from './surface.ts';
import { recordUnattendedRuns } from './unattended-runs.ts';
import { recordUnfinishedRuns } from './unfinished-runs.ts';

/**
 * Records the files that a release writes, for the tests in this folder:
 * `node --import tsx test/compatibility/record.ts COMMIT [SUBJECT]...`. It builds the commit in a temporary folder, runs
 * its commands and its library, and packs the results with facts about them into `recordings/COMMIT/`. Needs etcd and gh.
 */

const ROOT = resolve(import.meta.dirname, '../..');

/** The surface is last, because its commands run on the recordings of the busy swarm and of the runs. */
const SUBJECTS = {
  'busy-swarm': recordBusySwarm,
  'refused-sessions': recordRefusedSessions,
  'crashed-swarm': recordCrashedSwarm,
  'etcd-swarm': recordEtcdSwarm,
  'project-runs': recordProjectRuns,
  'killed-run': recordKilledRun,
  'killed-etcd-run': recordKilledEtcdRun,
  'unattended-runs': recordUnattendedRuns,
  'backlog-runs': recordBacklogRuns,
  'unfinished-runs': recordUnfinishedRuns,
  surface: recordSurface,
};

/** The table of stored formats in the manual: versions by name. */
function formatsIn(docs: string): Readonly<Record<string, number>> {
  const rows = docs.slice(docs.indexOf('## Stored formats')).matchAll(/^\| ([^|]+) \| (\d+) \|/gm);
  return Object.fromEntries([...rows].map(([, file = '', version]) => [file.replaceAll('`', ''), Number(version)]));
}

const [wanted, ...subjects] = process.argv.slice(2);
if (wanted === undefined || !subjects.every((subject) => subject in SUBJECTS))
  throw new Error(`usage: record.ts COMMIT [${Object.keys(SUBJECTS).join('|')}]...`);
const name = execFileSync('git', ['rev-parse', '--short=8', wanted], { cwd: ROOT, encoding: 'utf8' }).trim();
// Fails when another recording is in progress.
mkdirSync(RECORDED_IN);
const work = mkdtempSync(join(tmpdir(), 'raft-manager-recording-'));
try {
  const checkout = join(work, 'release');
  buildRelease(name, { repository: ROOT, to: checkout });
  const release = await openRelease({ name, folder: checkout });
  const target = join(import.meta.dirname, 'recordings', name);
  mkdirSync(target, { recursive: true });
  const formats = formatsIn(readFileSync(join(checkout, 'docs/internals/storage.md'), 'utf8'));
  writeFileSync(join(target, 'formats.json'), `${JSON.stringify(formats)}\n`);
  // Paths that exist only on this machine.
  const local = [ROOT, work, `${homedir()}/`];
  for (const [subject, record] of Object.entries(SUBJECTS)) {
    if (subjects.length > 0 && !subjects.includes(subject)) continue;
    const folder = join(RECORDED_IN, subject);
    mkdirSync(folder);
    // The library of the release runs in this process, and checks the marks of state folders.
    process.env.RAFT_MANAGER_TRUST_DIR = join(folder, 'trust');
    const facts = await record(release, folder);
    writeFileSync(join(target, `${subject}.json`), `${JSON.stringify(facts)}\n`);
    writeFileSync(join(target, `${subject}.tar.br`), pack(folder, local));
    // While the original exists, an unpacked state folder counts as a copy and becomes a separate swarm.
    rmSync(folder, { recursive: true });
  }
} finally {
  for (const folder of [work, RECORDED_IN]) rmSync(folder, { recursive: true, force: true });
}
