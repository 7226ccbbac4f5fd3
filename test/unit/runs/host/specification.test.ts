import { expect, test } from 'vitest';
import { MAX_GOAL_CHARS, MAX_SPECIFICATION_CHARS } from '#base/limits/tasks.ts';
import { levelOf } from '#consensus/tasks/commands/level.ts';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { withSupportedSpecification } from '#runs/host/specification.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { Swarm } from '#swarm/port.ts';

/** The plan that a log at `level` gets for the longest goal and specification, which quoting makes longer still. */
async function planAt(level: number, more = {}, length = MAX_SPECIFICATION_CHARS) {
  const specification = 'The end.'.padStart(length, '@a ');
  const goal = { text: 'a'.repeat(MAX_GOAL_CHARS), specification, criteria: [], assumptions: [] };
  const log = { query: async () => ({ level }) } as unknown as Swarm;
  const warnings: string[] = [];
  const options = { waitMs: 0, warn: (text: string) => warnings.push(text) };
  const plan = await withSupportedSpecification(log, { goal, ...more } as unknown as PlannedRun, options);
  return { plan, warnings };
}

const levelOfStart = (plan: object) =>
  levelOf(parseCommand({ kind: 'start-run', key: 'k', name: 'r', taken: [], plan: { settings: '{}', ...plan } }));

test('a specification needs log level 10', async () => {
  const { plan, warnings } = await planAt(10);
  expect([levelOfStart(plan), plan.attachments, warnings]).toEqual([10, undefined, []]);
});

test('below that it follows the attachments, with a warning', async () => {
  const { plan, warnings } = await planAt(9, { attachments: 'A file.' });
  expect(levelOfStart(plan)).toBe(7);
  expect(plan.attachments).toMatch(/^A file\..*The end\./s);
  expect(warnings).toEqual([expect.stringContaining('will not be checked')]);
});

test('a resumed run leaves its attachments in the log', async () => {
  expect((await planAt(9, { resumedIn: '/swarm' })).plan.attachments).toBeUndefined();
});

test('a longer one needs log level 13, and is refused below it', async () => {
  expect(levelOfStart((await planAt(13, {}, MAX_SPECIFICATION_CHARS + 1)).plan)).toBe(13);
  await expect(planAt(12, {}, MAX_SPECIFICATION_CHARS + 1)).rejects.toThrow(/level 13.*--limit/);
});

test('a task file whose specification would not fit a command is rejected, unless level 12 accepts it', () => {
  const parse = (length: number) =>
    parseTaskFile(
      'plan.yaml',
      JSON.stringify({ specification: '検'.repeat(length), tasks: [{ id: 'a', prompt: 'Do it.' }] }),
    );
  expect(parse(MAX_SPECIFICATION_CHARS).runGoal.specification).toHaveLength(MAX_SPECIFICATION_CHARS);
  expect(() => parse(MAX_SPECIFICATION_CHARS + 1)).toThrow('more than 800 KiB');
});
