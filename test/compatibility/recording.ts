import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { present } from '#base/values/present.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { GoalJson } from '#domain/goal/goal.ts';
import { markParked } from '#domain/task/attempt-outcome.ts';
import type { TaskDetail } from '#domain/task/task.ts';

const RECORDINGS = join(import.meta.dirname, 'recordings');

/** Commits of the recorded releases, oldest first. */
export const RELEASES: readonly string[] = [
  '4b2187c',
  'e84d1b42',
  'c80cb853',
  '1b5be141',
  '93847ef0',
  '077b648a',
  '747eaaad',
  '30b80064',
  '8e3e4ab7',
  '5de160d5',
  'cf112258',
];

/** The only release whose interface and output are recorded, as `surface`. */
export const LATEST_RELEASE = RELEASES.at(-1) ?? '';

/** The newest recording, whose stories with processes run in the gate. Those of the others run with `--full`. */
export const PREVIOUS_RELEASE = RELEASES.slice(-1);
export const OLDER_RELEASES = RELEASES.slice(0, -1);

/** The releases that have a recording of `subject`. `interrupted-run` became `project-runs` with log level 6. */
export function releasesWith(subject: string, releases = RELEASES): readonly string[] {
  return releases.filter((release) => existsSync(join(RECORDINGS, release, `${subject}.json`)));
}

/** The release `first` and all later ones. */
export function releasesSince(first: string): readonly string[] {
  return RELEASES.slice(RELEASES.indexOf(first));
}

/** Whether the level of a release is below the latest, so that opening its data ends their claims. */
export function needsRaise(release: string): boolean {
  return readFacts<{ overview: { level: number } }>(release, 'busy-swarm').overview.level < LATEST_LEVEL;
}

/** Original path of the recorded folders. */
export const RECORDED_IN = '/tmp/raft-manager-recorded';

/**
 * Files of raft-manager and git with absolute paths. Not `mark.json`: its path is signed, and a state folder at another
 * path is accepted as one that was moved.
 */
const WITH_PATHS =
  /\/((swarm|run|worktree|trust|assignment|history)\.json|slot-\d+|gitdir|commondir|\.git|\.git\/config|setup\/\w+\.json)$/;

/** Packs a folder without its log files for people. Throws if a file contains one of the `forbidden` texts. */
export function pack(folder: string, forbidden: readonly string[]): Buffer {
  const options = [
    '--sort=name',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '--exclude=node.log',
    '--exclude=supervisor.log',
  ];
  const archive = execFileSync('tar', [...options, '-c', '-C', folder, '.'], { maxBuffer: 2 ** 30 });
  const found = forbidden.find((text) => archive.includes(text));
  if (found !== undefined) throw new Error(`a file in ${folder} contains ${found}`);
  // Three nodes have almost equal logs: a compression window over all of them stores the content once.
  const params = { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS };
  return brotliCompressSync(archive, { params });
}

/** Unpacks a recorded folder, replaces its original path by `folder`, and returns the facts that its release reported. */
export function unpack<Facts>(release: string, subject: string, folder: string): Facts {
  const recording = join(RECORDINGS, release, subject);
  const archive = brotliDecompressSync(readFileSync(`${recording}.tar.br`));
  execFileSync('tar', ['-x', '-p', '-C', folder], { input: archive });
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && WITH_PATHS.test(path))
      writeFileSync(path, readFileSync(path, 'utf8').replaceAll(join(RECORDED_IN, subject), folder));
  }
  return readFacts(release, subject);
}

export function readFacts<Facts>(release: string, subject: string): Facts {
  return JSON.parse(readFileSync(join(RECORDINGS, release, `${subject}.json`), 'utf8'), asShownToday) as Facts;
}

/** Applies the intended changes of JSON to a field of the recorded facts. Releases up to 0.11.0 showed a parked attempt as failed. */
function asShownToday(key: string, value: GoalJson['check']): unknown {
  if (key === 'history' && Array.isArray(value)) return value.map(markParked);
  return withoutOtherTitles(withoutCheckLists(key, value));
}

/** Leaves out `otherTasks` from a task of a backlog. That list is derived for prompts, and no longer names unrelated work. */
function withoutOtherTitles(value: Partial<TaskDetail> | null): unknown {
  if (value?.otherTasks === undefined || (value.items ?? value.quotedItems) === undefined) return value;
  const { otherTasks: _derived, ...task } = value;
  return task;
}

/** Reads `goal.check` of a run as it is shown today. Its former lists remain in the results of the testers. */
function withoutCheckLists(key: string, value: GoalJson['check']): unknown {
  if (key !== 'check' || value?.task === undefined) return value;
  const { commit, defects, task, tree } = value;
  return {
    task,
    commit,
    tree,
    ...present({ defects: defects?.map(({ evidence, summary }) => ({ summary, evidence })) }),
  };
}

/** Recorded tasks as the state machine has them: without `session`, which a running instance adds. */
export function asStored(tasks: readonly (TaskDetail | null)[]): readonly TaskDetail[] {
  return tasks.filter((task) => task !== null).map(({ session: _session, ...stored }) => stored);
}
