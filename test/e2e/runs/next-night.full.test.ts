import { expect, test } from 'vitest';
import { BacklogProject } from '../../support/runs/backlog.ts';

const NUMBERS = [1, 2, 3, 4];
const PLAN = {
  criteria: NUMBERS.map((at) => ({ id: `item-${at}`, text: 'A title', item: true, coveredBy: [`t${at}`] })),
  tasks: NUMBERS.map((at) => ({ id: `t${at}`, prompt: 'Do it.' })),
};

const TESTER = `const ids = fs.readFileSync(process.argv[1], "utf8").match(/(?<=^item: ."id":")[^"]*/gm);
  const criteria = ids.map((id) => ({ id, status: fs.readFileSync(id, "utf8").includes("right") ? "met" : "unmet", evidence: "read " + id }));
  console.log("VERDICT " + process.env.RAFT_REVIEW_ID + ": " + JSON.stringify({ criteria }))`;

/** Gets item-2 and item-3 wrong, and asks about item-4. A follow-up applies the earlier work, and corrects it. */
const AGENT = `: \${TASK_ID:=plan}; cp "$1" "$here/prompt-$TASK_ID"
  case $TASK_ID in
    plan) echo '${JSON.stringify(PLAN)}' ;;
    replan*) echo '{"summary": "No idea.", "tasks": []}' ;;
    check*) node -e '${TESTER}' "$1" ;;
    t1) echo right >item-1; echo DONE ;;
    t4) echo half >item-4; git add item-4; git commit -qm Half; echo 'QUESTION: Which one?' ;;
    t*) echo wrong >"item-\${TASK_ID#t}"; echo DONE ;;
    *) until [ -e "$here/go" ]; do sleep 0.05; done
      $(grep -oE 'git (show|diff) [-a-z0-9 ]*' "$1" | grep -E '[0-9a-f]{40}' | head -1) | git apply
      echo right >>"\${TASK_ID%-follow-up}"; echo DONE ;;
  esac`;

test('a night with a coder that hangs ends within its time limit, proposes what is finished, and leaves the rest', async () => {
  const backlog = new BacklogProject(NUMBERS.map((number) => ({ number, title: `Wish ${number}` })));
  const agent = backlog.agent(`[ "$TASK_ID" != t2 ] || sleep 600\n${AGENT}`);
  const plan = ['plan', '--label', 'ready', '--executor', agent, '--verify', 'true', '--no-review', '--force'];
  const startedAt = Date.now();
  const night = await backlog.command(...plan, '--run', '--yes', '--agents', '1', '--pr', '--time-limit', '80s');
  expect(Date.now() - startedAt).toBeLessThan(80_000);
  expect(night.stdout, night.stderr).toContain('#2, #3 and #4 are left for the next night');
  expect([(await backlog.show()).run.state, backlog.github.pull.body.match(/Closes #\d+/g)]).toEqual([
    'finished',
    ['Closes #1'],
  ]);
  await backlog.command(...plan);
  expect(backlog.project.read('prompt-plan').match(/(?<=## )item-\d+/g)).toEqual(['item-2', 'item-3', 'item-4']);
}, 180_000);

test('a run without items stops before its time limit, and is resumed without one', async () => {
  const backlog = new BacklogProject([]);
  const go = `${backlog.project.folder}/go`;
  const file = backlog.project.write('tasks.yaml', `tasks: [{ id: a, run: "test -e ${go} || sleep 600" }]`);
  const { stdout } = await backlog.command('run', file, '--agents', '1', '--time-limit', '20s');
  expect(stdout).toContain('is interrupted: reached the time limit of 20 s');
  backlog.project.write('go', '');
  expect((await backlog.command('runs', 'resume')).exitCode).toBe(0);
});

test('the next night skips the issues of a waiting run, and skipped items get another try after a squash', async () => {
  const backlog = new BacklogProject(NUMBERS.map((number) => ({ number, title: `Wish ${number}` })));
  const { bare, project, repository } = backlog;
  const plan = ['plan', '--label', 'ready', '--executor', backlog.agent(AGENT), '--verify', 'true', '--no-review'];
  const night = await backlog.command(...plan, '--run', '--yes', '--agents', '1', '--pr');
  expect(night.stdout + night.stderr).toContain('finished issues land, even if others fail or need you');
  const { run } = await backlog.show();
  expect(run).toMatchObject({ state: 'needs-review', goal: { unfinished: 'skip' } });

  repository.commit({ 'raft-manager.yaml': 'unfinished: wait\n' });
  await backlog.command('trust', 'raft-manager.yaml');
  expect((await backlog.command('config')).stdout).toMatch(/^unfinished +raft-manager.yaml +wait$/m);
  const next = await backlog.command(...plan, '--issue', '4', '--out', `${project.folder}/next.yaml`);
  expect(next.stderr.match(/#\d is in the unfinished run.*/g).sort()).toEqual(
    [1, 4].map((at) => expect.stringMatching(`#${at} .*: raft-manager review --run ${run.id}`)),
  );
  expect(project.read('next.yaml')).not.toContain('unfinished: skip');

  await backlog.command('task', 'drop', `${run.id}/t4`);
  await backlog.command('runs', 'watch', run.id);
  const { headRefName } = backlog.github.pull;
  const squash = repository.in(bare, 'commit-tree', '-m', 'Squash', '-p', 'main', `${headRefName}^{tree}`);
  repository.in(bare, 'update-ref', 'refs/pull/1/head', headRefName);
  repository.in(bare, 'update-ref', 'refs/heads/main', squash);
  repository.in(bare, 'branch', '-D', headRefName);
  backlog.changeGithub((github) => Object.assign(github, { pull: undefined }));

  const retry = async (id: string) =>
    JSON.parse((await backlog.command('task', 'follow-up', `${run.id}/${id}`, 'Again.', '--json')).stdout);
  const { runId } = await retry('item-2');
  expect(await retry('item-4')).toMatchObject({ runId, isNewRun: false });
  project.write('go', '');
  await backlog.command('runs', 'watch', runId);
  const proposed = (file: string) => repository.in(bare, 'show', `${backlog.github.pull.headRefName}:${file}`);
  expect(['item-2', 'item-4'].map(proposed)).toEqual(['wrong\nright', 'half\nright']);
  expect(project.read('prompt-item-2-follow-up')).toContain('read item-2');
  const { goal } = JSON.parse((await backlog.command('runs', 'show', run.id, '--json')).stdout).run;
  expect(goal.items.map(({ state }) => state)).toEqual(['done', 'done', 'unmet', 'done']);
});
