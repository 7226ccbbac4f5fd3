/**
 * Declares the keys of the task file, with the other `*-keys.ts` files. The reader, the JSON Schema, the
 * reference, the flags, the schemas of the other surfaces and the stored defaults of a run are derived from these rows.
 */

import {
  DEFAULT_ATTEMPTS,
  DEFAULT_MAX_FILE_BYTES,
  DEFAULT_STALL_MS,
  MAX_ATTEMPTS,
  MAX_CAPABILITIES,
  MAX_DEPENDENCIES,
  MAX_GOAL_CHARS,
  MAX_USAGE,
} from '#base/limits/tasks.ts';
import { PRIORITIES } from '#domain/commands/command.ts';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import { SANDBOX_MODES } from '#domain/task/sandbox.ts';
import * as agentTypes from './agent-value-types.ts';
import { EXECUTION } from './execution-keys.ts';
import type { Keys } from './key.ts';
import { REVIEWER } from './reviewer-keys.ts';
import * as types from './value-types.ts';

/** Keys of a task that the top level can set for all tasks. */
export const SHARED = {
  goal: {
    type: types.text(MAX_GOAL_CHARS),
    description: 'What the tasks achieve together. Every agent receives it with its prompt.',
    isFreeText: true,
    surfaces: ['api', 'mcpRun'],
    hint: 'given to every agent',
  },
  retries: {
    type: types.integer(0, MAX_ATTEMPTS - 1),
    default: String(DEFAULT_ATTEMPTS - 1),
    description: 'Additional attempts after a failure. Use 0 for work that must not be repeated, such as a deployment.',
    aliases: ['attempts'],
    flag: [
      '--retries <n>',
      `number of retries after a failure, unless the task sets its own; use 0 for tasks that must not run twice (default: ${DEFAULT_ATTEMPTS - 1})`,
    ],
    surfaces: ['api', 'board', 'mcpTask'],
    forms: { board: { kind: 'integer', min: 0 }, mcpTask: { kind: 'integer', min: 0 } },
  },
  workspace: {
    type: types.choice(['shared', 'worktree']),
    default: '`shared`',
    description:
      '`shared` works in the directory where the run starts. `worktree` works in a separate git worktree, whose changes are committed, verified and merged.',
    page: 'reference/worktrees.md',
    aliases: ['worktree'],
    flag: ['--workspace <kind>', 'run tasks in the shared project directory (the default), or each in a git worktree'],
    surfaces: ['api', 'board', 'mcpRun', 'mcpTask'],
  },
  directory: {
    type: types.DIRECTORY,
    default: 'where the run starts',
    description: 'Where the task, `setup` and `verify` run, from the top of the repository. `/` is the top.',
    page: 'reference/worktrees.md#monorepos',
    worktree: 'setting',
    aliases: ['cwd', 'dir', 'working-directory'],
    isFreeText: true,
    surfaces: ['api', 'mcpTask'],
    hint: 'from repository top',
  },
  setup: {
    type: types.WORK,
    description: 'A shell command that prepares each new worktree, such as `npm ci`.',
    worktree: 'setting',
    aliases: ['prepare', 'install'],
    isFreeText: true,
    flag: ['--setup <command>', 'command that prepares each new worktree, e.g. "npm ci"'],
    surfaces: ['api', 'board', 'boardPlan', 'mcpRun', 'mcpTask', 'plan'],
    hint: 'command to prepare a worktree',
  },
  setupInputs: {
    type: types.PATTERNS_OR_OFF,
    default: 'inferred for plain install commands',
    description:
      'All files that `setup` reads, from the top of the repository. Its output is reused while they are unchanged, and never with `false`.',
    page: 'reference/setup.md',
    worktree: 'setting',
    isFreeText: true,
    surfaces: ['api'],
  },
  verify: {
    type: types.WORK,
    description: 'A shell command that must pass in a clean checkout before the work is merged, such as `npm test`.',
    page: 'reference/checks.md',
    worktree: 'setting',
    aliases: ['test', 'tests', 'check'],
    isFreeText: true,
    flag: ['--verify <command>', 'command that must pass for each task and for its merge, e.g. "npm test"'],
    surfaces: ['api', 'board', 'boardPlan', 'mcpRun', 'mcpTask', 'plan'],
    hint: 'command that must pass to merge',
  },
  testReport: {
    type: types.REPORT_PATH,
    default: '`false`',
    description:
      "The JUnit XML or TAP files that `verify` writes, from the task's directory. With `false`, tests are counted from its output.",
    page: 'reference/checks.md#test-counts',
    worktree: 'check',
    aliases: ['junit', 'report'],
    isFreeText: true,
    flag: ['--test-report <glob>', 'JUnit XML or TAP files that --verify writes, to count tests from'],
    surfaces: ['api', 'mcpTask'],
  },
  testChanges: {
    type: types.WAIVER,
    default: '`hold`',
    description:
      '`allow` merges work without approval that skips or removes tests, or fails the earlier versions of tests that it edited.',
    page: 'reference/checks.md#earlier-tests',
    worktree: 'check',
    flag: ['--test-changes <policy>', 'allow or hold (the default) work that weakens or removes tests'],
    surfaces: ['api', 'mcpTask'],
  },
  checkChanges: {
    type: types.WAIVER,
    default: '`hold`',
    description:
      '`allow` merges work without approval that loosens the settings or scripts that `verify` uses, suppresses checks, or changes the hooks or deny rules of a client.',
    page: 'reference/checks.md#weakened-checks',
    worktree: 'check',
    flag: ['--check-changes <policy>', 'allow or hold (the default) work that loosens other checks or changes guards'],
    surfaces: ['api', 'mcpTask'],
  },
  review: {
    type: agentTypes.agentSwitch<ReviewSpec>('reviewer', REVIEWER),
    default: '`false`',
    description:
      'Whether a reviewer agent must approve the work before it is merged. A map also chooses the reviewer, and when it is called.',
    page: 'reference/checks.md#the-reviewer',
    worktree: 'check',
    aliases: ['reviewer'],
    flag: ['--review', 'have a reviewer agent approve the work of each task before it is merged'],
    negatedFlag: ['--no-review', 'use no reviewer agent, even if the task file asks for one'],
    surfaces: ['api', 'board', 'mcpRun', 'mcpTask', 'plan'],
    hint: 'reviewer agent',
  },
  secondPass: {
    type: types.BOOLEAN,
    default: '`false`',
    description:
      "Whether a new conversation of the task's coder runs the change beside its start and repairs it, before any check.",
    page: 'reference/second-pass.md',
    worktree: 'check',
    surfaces: ['api', 'mcpRun', 'mcpTask'],
  },
  maxFileSize: {
    type: types.FILE_SIZE,
    default: `\`${DEFAULT_MAX_FILE_BYTES / 2 ** 20}MiB\``,
    description: 'A larger file that the task adds needs approval.',
    page: 'reference/checks.md#held-back-content',
    field: 'maxFileBytes',
    worktree: 'setting',
    surfaces: ['api'],
  },
  sandbox: {
    type: types.choice(SANDBOX_MODES),
    default: '`auto` for `setup` and `verify`; for the agent that of its file, otherwise `off`',
    description:
      "`auto` confines `setup`, `verify` and the agent's commands that no rule allows. `strict` confines everything that the task executes.",
    page: 'reference/sandbox-policy.md',
    flag: ['--sandbox <mode>', 'how the commands of every task are confined; overrides the task file'],
    surfaces: ['api', 'boardPlan', 'mcpRun', 'plan'],
    forms: { mcpRun: { kind: 'choice', choices: ['strict'] } },
    hint: 'confine everything',
  },
  sandboxHosts: {
    type: types.HOSTS,
    description:
      'Hosts that confined commands may connect to besides the package registries, such as `api.example.com`, `*.example.com` or `127.0.0.1:5000`.',
    aliases: ['hosts', 'allowedDomains'],
    flag: ['--sandbox-host <host>', 'host that confined commands may connect to (repeatable)'],
    surfaces: ['api', 'plan'],
  },
  sandboxPaths: {
    type: types.SANDBOX_PATHS,
    description:
      'Further paths that confined commands may read and write: absolute, starting with `~/`, or from the top of your checkout.',
    page: 'reference/sandbox-policy.md#further-paths',
    aliases: ['allowWrite'],
    surfaces: ['api', 'plan'],
  },
  stall: {
    type: types.DURATION_OR_OFF,
    default: `\`${DEFAULT_STALL_MS / 60_000}m\`; \`off\` for \`exec:\` and scripts`,
    description:
      'An agent or reviewer without progress for this long is interrupted, and continues. A script without output fails.',
    page: 'reference/outages.md#stalls',
    field: 'stallMs',
    surfaces: ['api', 'mcpTask'],
  },
  ...EXECUTION,
} satisfies Keys;

/** Keys that only a task has. */
export const TASK_ONLY = {
  id: {
    type: types.ID,
    required: true,
    description: 'The name of the task in commands and in `dependsOn`. It must be unique in its run.',
    aliases: ['name'],
    surfaces: ['mcpTask', 'planner'],
    plannerHint: 'Unique and short, such as "parse-dates": 1 to 64 of A-Z a-z 0-9 . _ -',
  },
  title: {
    type: types.LINE,
    default: 'the id',
    description: 'A short description for lists and the board.',
    isFreeText: true,
    flag: ['--title <text>', 'task title'],
    surfaces: ['mcpTask', 'planner'],
    plannerHint: 'One line in the imperative.',
  },
  prompt: {
    type: types.WORK,
    description: 'Instructions for an agent. A task needs `prompt` or `run`.',
    isFreeText: true,
    flag: ['--prompt <text>', 'prompt for a model; "-" reads standard input'],
    surfaces: ['mcpTask', 'planner'],
    plannerHint: 'Instructions for the coding agent, which also receives the goal.',
  },
  run: {
    type: types.WORK,
    description: 'A bash script, run with `-eu -o pipefail`. It takes precedence over `prompt`.',
    page: 'reference/environment.md',
    aliases: ['command', 'cmd', 'script'],
    isFreeText: true,
    flag: ['--run <command>', 'shell command to run; "-" reads standard input'],
    surfaces: ['mcpTask'],
    hint: 'shell command',
  },
  agent: {
    type: types.NAME,
    default: "the worker's own",
    description:
      'A trusted agent whose instructions, model and hooks the task gets, within the permissions of its worker.',
    page: 'reference/agent-files.md#named-agents',
    field: 'agentName',
    flag: ['--agent <name>', 'give the task the instructions, model and hooks of this trusted agent'],
    surfaces: ['mcpTask', 'planner'],
    plannerHint: 'The name of one of the listed agents, or empty.',
  },
  acceptance: {
    type: types.SENTENCES,
    description: 'Criteria that the work must meet. They are appended to `prompt`, and count towards its limit.',
    aliases: ['acceptanceCriteria', 'acceptance_criteria', 'criteria'],
    isFreeText: true,
    surfaces: ['mcpTask', 'planner'],
    hint: 'criteria',
    plannerHint: 'What a reviewer must check besides the goal and its criteria. Usually empty.',
  },
  dependsOn: {
    type: types.list('task ids', MAX_DEPENDENCIES),
    description: 'Tasks that must be completed first. In a worktree, the task starts from their merged work.',
    aliases: ['needs', 'after'],
    flag: ['--depends-on <id>', 'run only after this task has completed; repeatable'],
    surfaces: ['mcpTask', 'planner'],
    hint: 'task ids',
    plannerHint: 'The ids of the tasks that must be merged first.',
  },
  files: {
    type: types.PATTERNS,
    description:
      'What the task expects to change, from the top of the repository. It only affects the order of assignment; the agent may change other files.',
    aliases: ['paths'],
    isFreeText: true,
    surfaces: ['mcpTask', 'planner'],
    hint: 'paths or globs to change',
    plannerHint: 'Paths or globs from the top of the repository that the task is expected to change.',
  },
  priority: {
    type: types.choice(PRIORITIES),
    default: '`normal`',
    description: 'Ready tasks with a higher priority are assigned first. `medium` equals `normal`.',
    flag: ['--priority <priority>', 'critical, high, medium, normal or low (default: normal)'],
    surfaces: ['mcpTask', 'planner'],
    forms: { flag: { kind: 'text' }, mcpTask: { kind: 'choice', choices: ['critical', 'high', 'normal', 'low'] } },
  },
  requires: {
    type: types.list('capabilities', MAX_CAPABILITIES),
    description: 'Only a worker with all of these capabilities gets the task.',
    page: 'reference/agent-files.md',
    aliases: ['capabilities'],
    flag: ['--requires <capability>', 'run only on instances with this capability; repeatable'],
    surfaces: ['mcpTask'],
    hint: 'worker capabilities',
  },
  maxTokens: {
    type: types.integer(1, MAX_USAGE),
    description: 'A budget in tokens for all attempts, including cached tokens. The task is parked when it is reached.',
    flag: ['--max-tokens <n>', 'park the task when its attempts have used this many tokens'],
    surfaces: ['mcpTask'],
    forms: { mcpTask: { kind: 'integer' } },
  },
  maxCostUsd: {
    type: types.DOLLARS,
    description: 'A budget in US dollars for all attempts. The task is parked when it is reached.',
    field: 'maxCostMicros',
    aliases: ['maxCost', 'maxCostMicros', 'budget'],
    flag: ['--max-cost-usd <amount>', 'park the task when its attempts have cost this amount'],
    surfaces: ['mcpTask'],
  },
  source: {
    type: types.LINE,
    description: 'The item that the task was imported from, such as `acme/app#12`. `task import` sets it.',
    page: 'reference/imports.md',
    isFreeText: true,
    surfaces: ['mcpTask'],
  },
} satisfies Keys;
