import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { toJson } from '#domain/task/task-json.ts';
import { allGone, openProject, type Project, ROOT } from '../../support/process/harness.ts';
import { expectEachCompletedOnce, readHistory } from '../../support/process/history.ts';
import { waitFor } from '../../support/waits.ts';

/** Plays the story as its first lines say, but for the package runner. */
async function play(project: Project) {
  const { PATH, HOME } = process.env;
  const child = spawn(process.execPath, ['--import', 'tsx', 'examples/five-machines.ts', project.folder], {
    cwd: ROOT,
    env: { PATH, HOME },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  const [stdout, stderr] = await waitFor(
    () => 'the exit of examples/five-machines.ts',
    Promise.all([buffer(child.stdout), buffer(child.stderr)]),
  );
  return { exitCode: await ended, stdout: stdout.toString('utf8'), stderr: stderr.toString('utf8') };
}

/** What the tasks wrote, on whichever machine. */
function ledger(project: Project): readonly string[] {
  const files = readdirSync(project.folder, { recursive: true, encoding: 'utf8' });
  return files
    .filter((file) => /^[a-e]\/ledger$/.test(file))
    .flatMap((file) => readFileSync(join(project.folder, file), 'utf8').trim().split('\n'));
}

/** Five processes, some sixty commands and 150 tasks: no bound of the story, but of its patience. */
const PATIENCE = { timeout: 300_000 };

test(
  'one of five is lost for good, two are cut off, certificates change: no task is lost or recorded twice',
  PATIENCE,
  async () => {
    const project = openProject();
    const { exitCode, stdout, stderr } = await play(project);
    expect({ exitCode, stderr }, stdout).toEqual({ exitCode: 0, stderr: '' });
    const told = [
      /bootstrapped a swarm at wss:/,
      /b, c, d and e have joined/,
      /three voters/,
      /was killed permanently/,
      /it was replaced as a voter/,
      /certificate was revoked/,
      /are partitioned from the rest/,
      /is the coordinator in term \d+, and announces a new certificate authority/,
      /the minority cannot commit \(exit code 3\)/,
      /\d\d more tasks were completed/,
      /all notes reached every machine/,
      /all certificates were reissued by authority [0-9a-f]{12}…/,
      /all 4 instances have the same state/,
      /tasks: none lost, none recorded twice/,
    ];
    let at = 0;
    for (const line of told) {
      const found = stdout.slice(at).search(line);
      expect(found, `${line} in ${stdout}`).not.toBe(-1);
      at += found;
    }
    // The story counted what the swarm said; this is what the disks say.
    const history = await readHistory(swarmFolder(join(project.folder, 'a/.raft-manager/swarm')));
    const tasks = [...history.machine.tasks.values()].map((record) => toJson(record));
    const ids = tasks.map(({ id }) => id);
    expect(ids.length).toBeGreaterThan(20);
    expectEachCompletedOnce(history, ids);
    const lines = ledger(project);
    expect(lines.every((line) => ids.some((id) => line.startsWith(`${id} `)))).toBe(true);
    const recorded = tasks.map(({ id, fence }) => `${id} ${fence}`);
    expect(lines.filter((line) => recorded.includes(line)).sort()).toEqual(recorded.sort());
    // `down` returns when the supervisor has released its lock, which is before it exits.
    await allGone(project);
  },
);
