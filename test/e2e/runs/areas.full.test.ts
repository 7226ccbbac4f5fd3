import { expect, test } from 'vitest';
import { eventually } from '../../support/process/harness.ts';
import { GoalProject } from '../../support/runs/goal.ts';

const CRITERIA = [
  { id: 'library', text: 'library.txt exists.', area: 'Core API' },
  { id: 'connect', text: 'connect.txt exists.', area: 'wiring' },
];

const SERVER = 'setsid sleep 120 > /dev/null 2>&1 &\nsleep 0.1';

/** A project whose testers run `script`, and then look for the file that their criterion names. */
function withAreas(script: string, keys: object = {}): GoalProject {
  const goal = new GoalProject();
  const tester = goal.project.write(
    'area.sh',
    `here='${goal.project.folder}'
    id=$(sed -n 's/^- \\(.*\\): .*txt exists.$/\\1/p' "$1")
    ${script}
    [ -e "$id.txt" ] && status=met || status=unmet
    printf 'VERDICT %s: {"criteria": [{"id": "%s", "status": "%s", "evidence": "ran ls"}]}' "$RAFT_REVIEW_ID" "$id" $status`,
  );
  goal.writePlan({ agents: 2, criteria: CRITERIA, tester: { executor: `exec: bash ${tester} {promptFile}` }, ...keys });
  return goal;
}

test('the testers of all areas work at once on one commit, and again after the repair', async () => {
  const meet = `slots="$here/slots-$(git rev-parse HEAD)"; echo $RAFT_SLOT >> "$slots"
    until [ $(sort -u "$slots" | wc -l) = 2 ]; do sleep 0.05; done`;
  const goal = withAreas(meet, { setup: 'true' });
  goal.repository.commit({ 'README.md': 'Open http://localhost:3000.\n' });
  const { exitCode, stderr, stdout } = await goal.command('run', goal.file);
  expect(exitCode, stdout + stderr).toBe(0);
  expect((await goal.show()).tasks.map(({ id }) => id)).toEqual([
    ...['library', 'check-core-api', 'check-wiring'],
    ...['replan', 'connect', 'check-2-core-api', 'check-2-wiring'],
  ]);
  expect(goal.filesOnMain()).toContain('connect.txt');
});

test.each([
  { why: 'a database', keys: { env: { DATABASE_URL: 'shared' } } },
  // Daemons are found through /proc.
  ...(process.platform === 'linux' ? [{ why: 'a server of setup', keys: { setup: SERVER } }] : []),
])('testers that share $why take turns, and the user decides once for all areas', async ({ keys }) => {
  const useDatabase = `echo start >> "$here/turns"
    until [ -e "$here/go" ]; do sleep 0.05; done
    echo end >> "$here/turns"`;
  const goal = withAreas(useDatabase, { ...keys, planner: false });
  const running = goal.command('run', goal.file);
  await eventually('the first tester', () => goal.project.read('turns') !== '');
  await eventually('a waiting tester', async () =>
    (await goal.show()).tasks.some(({ reason }) => /its turn/.test(reason)),
  );
  goal.project.write('go', '');
  expect((await running).exitCode).not.toBe(0);
  expect(goal.project.read('turns')).toBe('start\nend\nstart\nend\n');
  const { stdout } = await goal.command('review');
  expect(stdout).toMatch(/library.txt exists.*connect.txt exists/s);
  expect(stdout.match(/review approve \S+/g)).toEqual([expect.stringMatching(/check-wiring$/)]);
  expect((await goal.command('review', 'approve', 'check-wiring')).exitCode).toBe(0);
  await eventually('the landing', () => goal.filesOnMain().includes('library.txt'));
});

test.each([
  { why: 'once, if that work is merged as it is', versions: 'good', tried: ['good'] },
  { why: 'again, if the merge queue rejects that work', versions: 'bad good', tried: ['bad', 'good'] },
])('a tester tries work while it is verified, and is asked $why', async ({ tried, versions }) => {
  const goal = new GoalProject();
  const script = (name: string, text: string) =>
    `bash ${goal.project.write(name, `here='${goal.project.folder}'\n${text}`)}`;
  const coder = `for version in ${versions}; do grep -qs $version "$here/tried" || break; done
    echo $version > library.txt; echo DONE`;
  const tester = `cat library.txt >> "$here/tried"
    printf 'VERDICT %s: {"criteria": [{"id": "c1", "status": "met", "evidence": "ran cat"}]}' "$RAFT_REVIEW_ID"`;
  // A `verify` that is slow on the base lets the tester start at once.
  const verify = `[ -e library.txt ] || exec sleep 2
    until [ -s "$here/tried" ]; do sleep 0.05; done
    grep good library.txt`;
  goal.writePlan({
    executor: `exec: ${script('write.sh', coder)}`,
    tester: { executor: `exec: ${script('try.sh', tester)}` },
    verify: script('verify.sh', verify),
  });
  const { exitCode, stderr, stdout } = await goal.command('run', goal.file);
  expect(exitCode, stdout + stderr).toBe(0);
  expect(goal.project.read('tried').trim().split('\n')).toEqual(tried);
  const { run, tasks } = await goal.show();
  expect(tasks.map(({ id }) => id)).toEqual(['library', 'check']);
  expect(run.goal).toMatchObject({ status: 'met', check: { commit: goal.repository.git('rev-parse', 'main') } });
});
