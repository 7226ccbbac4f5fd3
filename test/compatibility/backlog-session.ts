import { existsSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import type { BacklogRunsFacts } from './backlog-runs.ts';
import { RECORDED_IN, unpack } from './recording.ts';
import { type Answered, answerTo, type Running } from './session.ts';

/** Restores the state of `backlog-runs.ts`, and acts on its items; `$NAME` is the id of a run. Recorded lines must not change. */
const BACKLOG_LINES: readonly string[] = [
  'runs resume $passing --json',
  'runs show $backlog --json',
  'task show $backlog/wishes --json',
  'task diff $backlog/item-1 --json',
  'task revert $backlog/item-2 --json',
  'runs list --json',
  'plan wishes --planner $planner --out ../planned.yaml --json',
  'task follow-up $backlog/item-3 logo.svg --json',
  // Without JSON, whose fields depend on how far the follow-up has come.
  'stop --all',
];

const PLAN = {
  criteria: [
    { id: 'item-1', text: 'A greeting', item: true, coveredBy: ['greet'] },
    { id: 'item-2', text: 'A logo', item: true, coveredBy: [], outcome: { is: 'open', reason: 'Which file is it?' } },
  ],
  tasks: [{ id: 'greet', title: 'Greet', prompt: 'Write a greeting.' }],
};

/** Unpacks the recording. The record of a lost swarm, if it has one, is named after a path, so it is renamed. */
export function unpackBacklogRuns(release: string, folder: string): BacklogRunsFacts {
  const facts = unpack<BacklogRunsFacts>(release, 'backlog-runs', folder);
  const recordFor = (top: string): string =>
    join(folder, 'trust/running', sha256Of(join(top, 'repository/.raft-manager/swarm')));
  const recorded = recordFor(join(RECORDED_IN, 'backlog-runs'));
  if (existsSync(recorded)) renameSync(recorded, recordFor(realpathSync(folder)));
  return facts;
}

interface BacklogSessionOptions extends Pick<BacklogRunsFacts, 'ids'> {
  /** Starts a command in the repository. */
  start(args: readonly string[]): Running;
}

/** Runs `BACKLOG_LINES` on the recording that is unpacked in `folder`. */
export async function holdBacklogSession(
  folder: string,
  { ids, start }: BacklogSessionOptions,
): Promise<readonly Answered[]> {
  const planner = join(folder, 'planner');
  writeFileSync(planner, `cat >/dev/null; echo '${JSON.stringify(PLAN)}'\n`);
  const variables: Readonly<Record<string, string>> = { ...ids, planner: `exec: sh '${planner}'` };
  const expand = (word: string): string => word.replace(/^\$(\w+)/, (text, name) => variables[name] ?? text);
  const answers: Answered[] = [];
  for (const line of BACKLOG_LINES) answers.push(await answerTo(line, (args) => start(args.map(expand))));
  return answers;
}
