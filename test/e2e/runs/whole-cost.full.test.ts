import { expect, test } from 'vitest';
import type { WholeCost } from '#views/whole-cost.ts';
import { says } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { json, ok } from '../../support/process/harness.ts';
import { openRepositoryProject } from '../../support/runs/repository-project.ts';

interface Priced {
  readonly wholeCost: WholeCost;
}

test('all planning for a goal counts for its first run, and for no run after that', async () => {
  const plan = says(JSON.stringify({ tasks: [{ id: 'price', title: 'Set a price', prompt: 'Set it.' }] }));
  // Each response is one turn. The first three are rejected, so that the first plan fails.
  const api = await startClaudeApi([says('No.'), says('No.'), says('No.'), plan]);
  const project = openRepositoryProject({ ANTHROPIC_API_KEY: 'made-up', ANTHROPIC_BASE_URL: api.url });
  const planning = ['plan', 'Sell roses', '--executor', 'claude', '--out', '../plan.yaml'];
  expect(await project.run(planning)).toMatchObject({ exitCode: 1 });
  await ok(project, planning);
  expect(await ok(project, ['cost'])).toMatch(/^planning: 4 turns, 60 tokens.*\ntotal: 4 turns, 60 tokens/);

  // The user has replaced the tasks, in another file.
  const tasks = [{ id: 'price', run: 'echo 12 > price.txt' }];
  const run = ['run', project.plan({ goal: 'Sell roses', into: 'main', tasks }), '--agents', '1'];
  const planned = { planning: { usage: { turns: 4 } }, total: { usage: { turns: 4 } } };
  expect(await json(project, run)).toMatchObject({ usage: { turns: 0 }, wholeCost: planned });
  await ok(project, ['task', 'revert', 'price']);
  await ok(project, run);

  const runs = await json<readonly Priced[]>(project, ['runs', 'list']);
  expect(runs.map(({ wholeCost }) => wholeCost.planning.usage.turns)).toEqual([0, 0, 4]);
  expect(await json(project, ['cost'])).toMatchObject({ total: { usage: { turns: 0 } }, wholeCost: planned });
});
