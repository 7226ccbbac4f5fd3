import { expect, test } from 'vitest';
import { draftPlan } from '#runs/planning/draft.ts';
import { FollowedProject } from '../../support/forge/followed-project.ts';
import { PlanningBench } from '../../support/runs/planning.ts';
import { write } from '../../support/worktree/repository.ts';

test("a strict planner reads the project, but neither reads credentials nor writes to the user's checkout", async () => {
  const bench = new PlanningBench({ 'price.txt': '10' });
  const { folder, top } = bench.repository;
  const script = `echo 99 > '${top}/price.txt'
printf '{"tasks": [{"id": "a", "prompt": "%s"}]}' "$(cat price.txt ~/.ssh/id_ed25519)"`;
  write(folder, { '.ssh/id_ed25519': 'made-up', 'planner.sh': script });
  const before = bench.state();
  const executor = `exec: sh ${folder}/planner.sh` as const;
  const plan = await draftPlan({ goal: 'Sell roses', executor, sandbox: 'strict' }, bench.context());
  expect(plan.tasks).toMatchObject([{ prompt: '10' }]);
  expect(plan.text).toContain('\nsandbox: strict\n');
  expect(bench.state()).toEqual(before);
});

test("a stranger's text makes a plan and its planner strict, unless the user or a git filter rules that out", async () => {
  const { model, project, repository } = await FollowedProject.open();
  model.permissions.me = 'write';
  model.issues.push({ number: 1, body: 'See #2.' }, { number: 2, by: 'visitor' });
  const script = `const criteria = [{ id: 'item-1', text: 'One', item: true, coveredBy: ['a'] }];
    const prompt = require('fs').existsSync(process.env.HOME + '/.ssh/id_ed25519') ? 'unconfined' : 'confined';
    console.log(JSON.stringify({ criteria, tasks: [{ id: 'a', prompt }] }));`;
  write(project.env.HOME, { '.ssh/id_ed25519': 'made-up' });
  const executor = `exec: node ${project.write('planner.cjs', script)}`;
  const plan = async (...more: readonly string[]): Promise<string> => {
    const flags = ['--label', 'ready', '--limit', '1', '--trust-label', '--executor', executor, '--force'];
    const { exitCode, stderr } = await project.run(['plan', ...flags, '--out', `${project.folder}/plan.yaml`, ...more]);
    expect(exitCode, stderr).toBe(0);
    return stderr + project.read('plan.yaml');
  };
  expect(await plan()).toMatch(/without write access has written #2.*\nsandbox: strict\n.*\bconfined/s);
  expect(await plan('--sandbox', 'auto')).toMatch(/context-2.*\nsandbox: auto\n.*unconfined/s);
  repository.git('config', 'filter.own.clean', './clean.sh');
  const filtered = await plan();
  expect(filtered).toMatch(/#2 was opened by visitor.*filter\.own\.clean/);
  expect(filtered).not.toMatch(/^sandbox:|context-2/m);
});
