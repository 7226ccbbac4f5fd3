import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { recordPlanning, unclaimedPlanning } from '#runs/prepare/planning-cost.ts';
import { claimPlanningFiles, readPlanningCosts } from '#swarm/data-dir/planning-costs.ts';
import { storedRunCosts } from '#swarm/data-dir/run-costs.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

const micros = (costMicros: number): Usage => ({ ...NO_USAGE, turns: 1, inputTokens: 100, costMicros });

function openContext() {
  const warnings: string[] = [];
  const project = openProject({ dir: join(ownFolder(), 'state') });
  return { project, warnings, warn: (text: string) => void warnings.push(text) };
}

test('all planning for a goal counts for one run, and the project keeps that of every goal', () => {
  const context = openContext();
  const { project } = context;
  recordPlanning(context, micros(1), 'Sell roses');
  recordPlanning(context, micros(2), 'Sell roses\n');
  recordPlanning(context, micros(4), 'Sell tulips');
  recordPlanning(context, micros(8));
  recordPlanning(context, NO_USAGE, 'Sell lilies');
  for (const goal of [undefined, 'Sell lilies']) expect(unclaimedPlanning(context, goal)).toBeUndefined();

  const { files = [], usage } = unclaimedPlanning(context, 'Sell roses') ?? {};
  expect(usage).toMatchObject({ turns: 2, costMicros: 3 });
  // Two runs may have found the same files.
  for (const _run of [1, 2]) claimPlanningFiles(project, files);
  expect(unclaimedPlanning(context, 'Sell roses')).toBeUndefined();
  expect(unclaimedPlanning(context, 'Sell tulips')?.usage.costMicros).toBe(4);
  expect(
    readPlanningCosts(project)
      .map((one) => one.usage.costMicros)
      .sort(),
  ).toEqual([1, 2, 4, 8]);
  expect(storedRunCosts(project, new Set())).toEqual([]);
});

test('a cost that cannot be written or read stops neither the plan nor its run', () => {
  const context = openContext();
  const { planningCosts } = context.project;
  recordPlanning(context, micros(1), 'Sell roses');
  const file = join(planningCosts, readdirSync(planningCosts)[0] ?? '');
  writeFileSync(file, 'torn');
  expect(unclaimedPlanning(context, 'Sell roses')).toBeUndefined();
  recordPlanning({ ...context, project: { ...context.project, planningCosts: file } }, micros(1));
  expect(context.warnings).toEqual([
    `the cost of the run leaves out its planning: ${file} is corrupt; delete it`,
    expect.stringMatching(/^cannot record the cost of planning: /),
  ]);
});
