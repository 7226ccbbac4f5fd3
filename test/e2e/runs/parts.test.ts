import { expect, test } from 'vitest';
import { GoalProject } from '../../support/runs/goal.ts';

const CODER = 'echo x > "$TASK_ID.txt"; [ "$TASK_ID" = easy ] || seq 1000 > large; echo DONE';
const TESTER = `const items = fs.readFileSync(process.argv[1], "utf8").match(/(?<=^item: ).*/gm).map((line) => JSON.parse(line));
  const criteria = items.map(({ id }) => ({ id, status: "met", evidence: "ran ls", outcome: { is: "done" } }));
  fs.appendFileSync(process.argv[2], items.map(({ id }) => id) + "\\n");
  console.log("VERDICT " + process.env.RAFT_REVIEW_ID + ": " + JSON.stringify({ criteria }))`;

test('the finished part of a backlog lands, and the rest does after an approval, on the amended part', async () => {
  const goal = new GoalProject();
  const { project, repository } = goal;
  const executor = (name: string, script: string) => `exec: bash ${project.write(name, script)} {promptFile}`;
  const ids = ['easy', 'held'];
  const file = goal.writePlan({
    unfinished: 'skip',
    maxFileSize: '1kB',
    criteria: ids.map((id) => ({ id: `item-${id}`, text: id, item: true, coveredBy: [id] })),
    tasks: ids.map((id) => ({ id, prompt: id })),
    executor: executor('code.sh', CODER),
    tester: { executor: executor('test.sh', `node -e '${TESTER}' "$1" '${project.folder}/judged'`) },
  });
  const { exitCode, stderr, stdout } = await goal.command('run', file);
  expect([exitCode, goal.filesOnMain()], stdout + stderr).toEqual([1, ['base.txt', 'easy.txt']]);
  expect((await goal.show()).run).toMatchObject({ state: 'needs-review', landedPart: { into: 'main' } });

  await goal.command('worktrees', 'clean');
  repository.git('mv', 'easy.txt', 'renamed.txt');
  repository.git('commit', '--quiet', '--amend', '--no-edit');
  await goal.command('task', 'approve', 'held');
  const watched = await goal.command('runs', 'watch');
  expect(watched.exitCode, watched.stdout + watched.stderr).toBe(0);
  expect(goal.filesOnMain()).toEqual(['base.txt', 'held.txt', 'large', 'renamed.txt']);
  expect([project.read('judged'), repository.git('branch', '--list', 'raft/*')]).toEqual([
    'item-easy\nitem-held\n',
    '',
  ]);
});

const DAMAGING_CODER = `case $TASK_ID in
  repair-*) echo "BLOCKED: It cannot be helped." ;;
  *) echo x > "$(grep -q '^items: .*item-save' "$1" && echo save || echo sort).txt"; echo DONE ;;
esac`;
const FINDING_TESTER = TESTER.replace(
  '{ criteria }',
  `{ criteria, findings: fs.existsSync("save.txt") ? [{ summary: "Invoices are lost.", evidence: "saved two", kind: "regression", severity: "high", items: ["item-save"] }] : [] }`,
);

test('an item that does damage gets a repair, is taken out, and lands only when the user accepts the damage', async () => {
  const goal = new GoalProject();
  const { project } = goal;
  const executor = (name: string, script: string) => `exec: bash ${project.write(name, script)} {promptFile}`;
  const ids = ['sort', 'save'];
  const file = goal.writePlan({
    unfinished: 'skip',
    criteria: ids.map((id) => ({ id: `item-${id}`, text: id, item: true, coveredBy: [id] })),
    tasks: ids.map((id) => ({ id, prompt: id })),
    executor: executor('code.sh', DAMAGING_CODER),
    tester: { executor: executor('test.sh', `node -e '${FINDING_TESTER}' "$1" '${project.folder}/judged'`) },
    planner: { executor: executor('plan.sh', `echo '{"tasks": []}'`) },
  });
  const { exitCode, stderr, stdout } = await goal.command('run', file);
  const said = stdout + stderr;
  expect([exitCode, goal.filesOnMain()], said).toEqual([1, ['base.txt', 'sort.txt']]);
  expect(said).toMatch(/repair-damage.*was taken out: Regression: Invoices are lost\./s);

  const [, acceptance = ''] = /what was found: raft-manager (.*)/.exec(said) ?? [];
  const answers = [
    { args: acceptance.replace(/accept$/, 'Repair.'), files: ['base.txt', 'sort.txt'] },
    { args: acceptance, files: ['base.txt', 'save.txt', 'sort.txt'] },
  ];
  for (const { args, files } of answers) {
    await goal.command(...args.split(' '));
    const watched = await goal.command('runs', 'watch');
    expect(goal.filesOnMain(), watched.stdout + watched.stderr).toEqual(files);
  }
});
