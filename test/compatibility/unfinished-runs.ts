import { join } from 'node:path';
import { stateOf } from '#base/state/state-layout.ts';
import type { Answers } from '#index.ts';
import { copyLog } from './busy-swarm.ts';
import { type HashFact, hashOf, hideAddresses, tasksOf, withSwarm } from './driver.ts';
import { createRepository } from './git-repository.ts';
import { placeOfRun } from './project-runs.ts';
import type { Release } from './release.ts';

export interface UnfinishedRunsFacts {
  /** The only run, its tasks and the hash of the log, just before the swarm was stopped. */
  readonly run: Answers['runs'][number];
  readonly tasks: readonly Answers['task'][];
  readonly last: HashFact;
}

/** The tasks that do `item-1`, `item-2` and `item-3`. Each writes a file of its name. */
const TASKS = ['manual', 'cover', 'logo'];

const PLAN = {
  criteria: TASKS.map((id, at) => ({ id: `item-${at + 1}`, text: `A ${id}`, item: true, coveredBy: [id] })),
  tasks: TASKS.map((id) => ({ id, title: `Add the ${id}`, prompt: `Write ${id}.txt.` })),
};

const FILES = {
  'agent.sh': `prompt=$(cat)
case "$TASK_ID $prompt" in
  logo*Purple*) echo purple >> logo.txt ;;
  logo*) echo round > logo.txt; echo 'QUESTION: Which colour?'; exit ;;
  *) echo "$TASK_ID" > "$TASK_ID.txt" ;;
esac
echo DONE
`,
  // Judges only the items that it is asked about.
  'tester.sh': `verdicts=
for id in $(sed -n 's/^item: {"id":"\\([^"]*\\)".*/\\1/p'); do
  if [ "$id" = item-2 ]; then said='"status":"unmet","outcome":{"is":"partial"}'; else said='"status":"met","outcome":{"is":"done"}'; fi
  verdicts="$verdicts\${verdicts:+,}{\\"id\\":\\"$id\\",\\"evidence\\":\\"ran ls\\",$said}"
done
echo "VERDICT $RAFT_REVIEW_ID: {\\"criteria\\":[$verdicts]}"
`,
  // Has no proposal for the unmet item.
  'planner.sh': `cat >/dev/null
if [ -e "$HOME/planned" ]; then echo '{"tasks":[]}'; else touch "$HOME/planned"; echo '${JSON.stringify(PLAN)}'; fi
`,
  'failing-planner.sh': 'until ls "$HOME"/repository/.git/raft-manager/passes/*.json; do sleep 0.1; done; exit 1\n',
  'coder.md': '---\nname: coder\ndescription: Codes\n---\nCode.\n',
  'raft-manager.yaml': `verify: test -e coder.md
executor: 'exec: sh agent.sh'
tester: { executor: 'exec: sh tester.sh' }
secondPass: false
review: false
`,
};

/** The `verify` of the plan that never ran. */
export const TRIED_VERIFY = 'test -e manual.txt';

const WORKERS = ['--agents', '1', '--agent-file', 'coder.md'];

/**
 * A project in the morning after `plan --run` with `unfinished: skip`. One item has landed as a part, one stayed unmet and was
 * taken out, and the task of the third waits for an answer. A second `plan` has failed, and left the pass of its trial.
 * `whole-log` has the log from its first entry.
 */
export async function recordUnfinishedRuns(release: Release, folder: string): Promise<UnfinishedRunsFacts> {
  const place = placeOfRun(folder);
  createRepository(place.cwd, FILES);
  await release.run(['trust', 'raft-manager.yaml'], place);
  const planWith = (script: string, ...options: readonly string[]) =>
    release.start(
      ['plan', 'Wishes', '--run', '--yes', '--planner', `exec: sh ${script}`, ...WORKERS, ...options],
      place,
    ).ended;
  // A swarm that the run had started would compact its log when the run stops.
  await release.run(['up', ...WORKERS], place);
  try {
    const { stderr, stdout } = await planWith('planner.sh');
    await planWith('failing-planner.sh', '--verify', TRIED_VERIFY);
    const state = stateOf(place.cwd);
    return await withSwarm(release, state, async (swarm) => {
      await hideAddresses(swarm);
      const [run] = await swarm.query({ kind: 'runs' });
      if (run?.landedPart === undefined) throw new Error(`no part has landed: ${stdout}${stderr}`);
      const facts = { run, tasks: await tasksOf(swarm), last: await hashOf(swarm) };
      copyLog(join(state, 'swarm/nodes/coder-1/wal'), join(folder, 'whole-log'));
      return facts;
    });
  } finally {
    await release.run(['down'], place);
  }
}
