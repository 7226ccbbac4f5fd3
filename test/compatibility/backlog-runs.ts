import { cpSync, existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stateOf } from '#base/state/state-layout.ts';
import type { Answers } from '#index.ts';
import { eventually, type HashFact, hashOf, hideAddresses, withSwarm } from './driver.ts';
import { createRepository } from './git-repository.ts';
import { placeOfRun } from './project-runs.ts';
import type { Release } from './release.ts';

export interface BacklogRunsFacts {
  /** The ids of the runs, by the names of their task files. */
  readonly ids: Readonly<Record<keyof typeof PLANS, string>>;
  /** Those runs and the hash of the log, just before the interruption. */
  readonly runs: Answers['runs'];
  readonly last: HashFact;
}

/** The text of `CLAUDE.md` in the base of the run `passing`, and after the work of its task. */
export const INSTRUCTIONS = { base: 'Be brief.\n', own: 'Be exact.\n' };

const COMMITS = [1, 2].map((number) => ({ message: `Add ${number}`, items: [`item-${number}`], lines: `${number}` }));
const VERDICTS = [
  ...['item-1', 'item-2'].map((id) => ({ id, status: 'met', evidence: 'ran ls' })),
  { id: 'item-3', status: 'unmet', evidence: 'found no logo', outcome: { is: 'open' } },
];

const FILES = {
  'agent.sh': `prompt=$(cat)
case "$AGENT_NAME $TASK_ID $prompt" in
  divider*) echo "VERDICT $RAFT_REVIEW_ID:" '${JSON.stringify({ commits: COMMITS })}'; exit ;;
  *'# Second pass'*) [ -e "$HOME/passing" ] || { touch "$HOME/passing"; exec sleep 600; } ;;
  "$AGENT_NAME rules"*) echo '${INSTRUCTIONS.own.trim()}' > CLAUDE.md ;;
  "$AGENT_NAME wishes"*) echo 1 > 1.txt; echo 2 > 2.txt ;;
esac
echo DONE
`,
  'tester.sh': `echo "VERDICT $RAFT_REVIEW_ID:" '${JSON.stringify({ criteria: VERDICTS })}'\n`,
  'coder.md': '---\nname: coder\ndescription: Codes\n---\nCode.\n',
  'CLAUDE.md': INSTRUCTIONS.base,
};

const WORKERS = ['--agents', '1', '--agent-file', 'coder.md', '--executor', 'exec: sh agent.sh'];
const IN_WORKTREES = 'workspace: worktree\nverify: test -e CLAUDE.md\ninto: main';

/** Task files, by the name of their run. */
const PLANS = {
  backlog: `${IN_WORKTREES}
history: items
goal: Work through the wishes.
criteria:
  - { id: item-1, text: The first, coveredBy: [wishes], item: { source: 'acme/app#1' } }
  - { id: item-2, text: The second, coveredBy: [wishes], item: true }
  - { id: item-3, text: A logo, item: { outcome: { is: open, reason: Which file is the logo? } } }
tester: { executor: 'exec: sh tester.sh' }
tasks: [{ id: wishes, prompt: Write 1.txt and 2.txt. }]`,
  passing: `${IN_WORKTREES}
secondPass: true
tasks: [{ id: rules, prompt: Change CLAUDE.md. }]`,
};

/**
 * A project with a backlog that has landed as one commit for each item, except for an open one. The worktree of a second run
 * is as after a crash in a second pass, with substituted instructions. In the recordings up to 0.11.0, `git clean` has also
 * deleted the state directory, so only the saved state is left.
 */
export async function recordBacklogRuns(release: Release, folder: string): Promise<BacklogRunsFacts> {
  const place = placeOfRun(folder);
  createRepository(place.cwd, FILES);
  const start = (name: keyof typeof PLANS) => {
    writeFileSync(join(folder, `${name}.yaml`), PLANS[name]);
    return release.start(['run', `../${name}.yaml`, ...WORKERS], place);
  };
  await start('backlog').ended;
  const [running, image] = [start('passing'), `${folder}.image`];
  // Tests must not dial the recorded ports.
  const copy = { recursive: true, filter: (path: string) => !path.endsWith('/endpoint.json') };
  try {
    await eventually('the second pass', async () => existsSync(join(folder, 'passing')));
    const facts = await withSwarm(release, stateOf(place.cwd), async (swarm) => {
      await hideAddresses(swarm);
      const runs = await swarm.query({ kind: 'runs' });
      return { ids: Object.fromEntries(runs.map(({ id }) => [id.split('-')[0], id])), runs, last: await hashOf(swarm) };
    });
    cpSync(folder, image, copy);
    running.signal('SIGINT');
    await running.ended;
    rmSync(folder, { recursive: true });
    renameSync(image, folder);
    return facts;
  } finally {
    running.signal('SIGINT');
    await running.ended;
  }
}
