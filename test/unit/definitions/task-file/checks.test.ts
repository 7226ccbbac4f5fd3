import { expect, test } from 'vitest';
import type { KeySources } from '#definitions/task-file/admit.ts';
import { withRunChecks } from '#definitions/task-file/checks.ts';
import { inWorktrees, parseTaskFile } from '#definitions/task-file/task-file.ts';
import { readInlineTasks } from './task-files.ts';

const PLACE = { run: 'r', base: 'a'.repeat(40) };
const CODEX = { executor: 'codex' };
const FINDINGS = { when: 'findings' } as const;
const BOTH = { ...CODEX, ...FINDINGS };

function checksOf(plan: object, task: object, besides?: KeySources): object {
  const text = JSON.stringify({ workspace: 'worktree', ...plan, tasks: [{ id: 'a', run: 'x', ...task }] });
  const [spec] = inWorktrees(parseTaskFile('plan.json', text, besides), PLACE).tasks;
  const { base: _base, run: _run, ...checks } = spec?.worktree ?? PLACE;
  return checks;
}

const ALL = { testChanges: 'allow', checkChanges: 'allow', testReport: 'out/*.xml', review: CODEX } as const;
const STRICT = { testChanges: 'hold', checkChanges: 'hold', testReport: false, review: false };

test.each([
  { why: 'nothing is waived or reviewed by default', plan: {}, task: {}, expected: {} },
  { why: 'a task has the keys of its plan', plan: ALL, task: {}, expected: ALL },
  { why: 'a task restores the defaults', plan: ALL, task: STRICT, expected: {} },
  { why: 'a task overrides a strict plan', plan: STRICT, task: ALL, expected: ALL },
  {
    why: "true keeps the plan's reviewer",
    plan: { review: CODEX },
    task: { review: true },
    expected: { review: CODEX },
  },
  {
    why: "a map replaces the plan's reviewer",
    plan: { review: CODEX },
    task: { review: { model: 'opus' } },
    expected: { review: { model: 'opus' } },
  },
])('$why', ({ expected, plan, task }) => {
  expect(checksOf(plan, task)).toEqual(expected);
});

test.each([
  { why: '--review overrides the plan', flag: true, plan: { review: false }, task: {}, review: {} },
  { why: "--review keeps the plan's reviewer", flag: true, plan: { review: CODEX }, task: {}, review: CODEX },
  { why: '--review leaves an exempt task exempt', flag: true, plan: {}, task: { review: false }, review: undefined },
  { why: '--review-when keeps the reviewer', flag: FINDINGS, plan: { review: CODEX }, task: {}, review: BOTH },
  { why: '--review reviews every task', flag: true, plan: { review: BOTH }, task: {}, review: CODEX },
  { why: 'a task may ask for a full review', flag: FINDINGS, plan: {}, task: { review: true }, review: {} },
  { why: 'the log omits "always"', flag: true, plan: {}, task: { review: { when: 'always' } }, review: {} },
  { why: '--no-review overrides the plan', flag: false, plan: { review: CODEX }, task: {}, review: undefined },
  { why: '--no-review overrides a task', flag: false, plan: {}, task: { review: CODEX }, review: undefined },
])('$why', ({ flag, plan, review, task }) => {
  expect(checksOf(plan, task, { given: { review: flag } })).toEqual({ review });
});

test.each([
  ['testChanges: true', '2:14: unknown testChanges `true`; valid choices: `allow`, `hold`'],
  ['checkChanges: alow', '2:15: unknown checkChanges `alow`; did you mean `allow`?'],
  ['testReport: true', '2:13: invalid `testReport`: expected one path or glob'],
  ['testReport: [a.xml]', '2:13: invalid `testReport`: expected one path or glob'],
  ['testReport: ../out.xml', "2:13: invalid `testReport`: expected a path from the task's directory"],
  ['testReport: /tmp/out.xml', "2:13: invalid `testReport`: expected a path from the task's directory"],
  ['review: codex', '2:9: `review` must be `true`, `false` or a map'],
  ['review:', '`review` must be `true`, `false` or a map'],
  ['review: {modle: x}', '2:10: unknown key `modle` in `review`; did you mean `model`?'],
  ['review: {when: finding}', '2:16: unknown when `finding`; did you mean `findings`?'],
  ['review: {executor: codx}', '2:20: `codx` cannot run a reviewer; did you mean `codex`?'],
  ['review: {executor: command}', '2:20: `command` cannot run a reviewer'],
  ['review: {model: --yolo}', '2:17: invalid model `--yolo`'],
  ['review: {agent: " "}', '2:10: `agent` must be a string'],
  ['reviewer: true', '2:1: unknown key `reviewer` in a task file; did you mean `review`?'],
])('rejects %s', (line, message) => {
  expect(() => parseTaskFile('plan.yaml', `workspace: worktree\n${line}\ntasks: [{id: a, run: x}]`)).toThrow(message);
});

test.each(Object.entries(ALL))('%s requires a worktree, and cannot amend a complete one', (key, value) => {
  const [keys, message] = [{ [key]: value }, `\`${key}\` applies only to tasks that run in a worktree`];
  expect(() => checksOf({ workspace: 'shared', ...keys }, {})).toThrow(message);
  expect(() => checksOf({}, { workspace: 'shared', ...keys })).toThrow(message);
  expect(() => readInlineTasks([{ run: 'x', worktree: PLACE, ...keys }], { workspace: 'worktree' })).toThrow(
    `\`${key}\` and \`worktree\` cannot be used together`,
  );
});

test("work that copies another task's commands has the run's waivers, and keeps a reviewer", () => {
  expect(withRunChecks(PLACE, { secondPass: true })).toEqual({ ...PLACE, secondPass: true });
  const other = { ...PLACE, ...ALL };
  expect(withRunChecks(other, { review: false })).toEqual({ ...PLACE, testReport: ALL.testReport, review: CODEX });
  expect(withRunChecks(PLACE, { testChanges: 'allow', review: true })).toEqual({
    ...PLACE,
    testChanges: 'allow',
    review: {},
  });
});
