import { expect, test } from 'vitest';
import { draftPlan } from '#runs/planning/draft.ts';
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
