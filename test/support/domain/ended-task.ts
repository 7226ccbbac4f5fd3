import type { RunJson } from '#domain/run/run.ts';
import { noTasks, type TaskJson } from '#domain/task/task.ts';
import { NO_USAGE } from '#domain/task/usage.ts';

export const TASK: TaskJson = {
  id: 'pack',
  title: 'Pack it',
  source: null,
  state: 'completed',
  agent: 'n1',
  attempts: 1,
  failures: 0,
  losses: 0,
  fence: 7,
  exitCode: 0,
  startedAt: 10_000,
  endedAt: 11_500,
  output: 'packed\n',
  reason: '',
  notBefore: null,
  priority: 'normal',
  requires: [],
  dependsOn: [],
  hooks: [],
  notes: [],
  submittedIndex: 3,
  finishedIndex: 9,
  code: null,
  usage: null,
  turn: null,
  branch: null,
  commit: null,
  merged: false,
  verified: false,
};

export const HOOK = { exitCode: 0, durationMs: 5, stdout: '', stderr: '' } as const;

/** A finished run of `TASK`, without worktrees. */
export const RUN: RunJson = {
  id: 'release',
  key: '19700101T000010Z-1',
  file: '/plans/release.yaml',
  state: 'finished',
  counts: { ...noTasks(), completed: 1 },
  usage: NO_USAGE,
  budget: { maxTokens: null, maxCostUsd: null, exhausted: null },
  paused: null,
  base: null,
  branch: null,
  into: null,
  result: null,
  createdAt: 10_000,
  endedAt: 22_400,
  fence: 2,
  settledIndex: 9,
  settings: '{}',
};
