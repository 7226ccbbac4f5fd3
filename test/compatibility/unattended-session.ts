import { join } from 'node:path';
import { cloneRepository } from './git-repository.ts';
import { type Answered, answerTo, type Running } from './session.ts';
import type { UnattendedRunsFacts } from './unattended-runs.ts';

const WORKERS = '--agents 1 --agent-file coder.md --executor command --host 127.0.0.1 --port 0';
const INVITE = 'invite --host 127.0.0.1 --port 0 --json';

/** Reads the runs of `unattended-runs.ts`, and finishes the shared one; `$NAME` is the id of a run. */
const IN_REPOSITORY = [
  'runs list --json',
  'runs show $checked --json',
  'runs show $followed --json',
  'runs show $shared --json',
  'runs watch $checked --json',
  'task diff $checked/library --json',
  'config ../checked.yaml --json',
  'land $checked --json',
  // Without a pull request, so it needs no gh.
  'runs follow $checked --json',
  'runs resume $shared --json',
  INVITE,
];
const IN_NEW_CLONE = [`join $url $token ${WORKERS} --json`, 'down'];
const STOP = 'stop --all --json';

/** Recorded lines must not change. */
export const UNATTENDED_LINES: readonly string[] = [...IN_REPOSITORY, ...IN_NEW_CLONE, STOP];

interface UnattendedSessionOptions extends Pick<UnattendedRunsFacts, 'ids'> {
  start(args: readonly string[], cwd: string): Running;
}

/** Runs `UNATTENDED_LINES` on the recording that is unpacked in `folder`. */
export async function holdUnattendedSession(
  folder: string,
  { ids, start }: UnattendedSessionOptions,
): Promise<readonly Answered[]> {
  const clone = join(folder, 'newcomer');
  cloneRepository(join(folder, 'origin.git'), clone);
  const variables: Record<string, string> = { ...ids };
  const expand = (word: string): string => word.replace(/^\$(\w+)/, (text, name) => variables[name] ?? text);
  const answers: Answered[] = [];
  for (const line of UNATTENDED_LINES) {
    const running = start(
      line.split(' ').map(expand),
      IN_NEW_CLONE.includes(line) ? clone : join(folder, 'repository'),
    );
    answers.push(await answerTo(line, () => running));
    if (line === INVITE) Object.assign(variables, JSON.parse((await running.ended).stdout));
  }
  return answers;
}
