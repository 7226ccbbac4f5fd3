/**
 * Describes every key of the task file. `npm run docs` generates the reference and the JSON Schema from it.
 *
 * The parser does not import this file, so instances and the MCP server do not load the descriptions.
 */
import { EXECUTOR_NAMES } from '../../agents/executor-name.ts';
import * as limits from '../../protocol/limits.ts';
import { PRIORITIES } from '../../tasks/command.ts';
import { SANDBOX_MODES } from '../../tasks/sandbox.ts';
import { CHANGE_POLICIES, REVIEW_EXECUTORS, type REVIEW_KEYS } from './checks.ts';
import { type FILE_KEYS, HISTORIES, type TASK_KEYS, WORKSPACES } from './fields.ts';
import * as types from './value-types.ts';
import { MAX_NAME_CHARS } from './values.ts';

/** Texts are Markdown without links, because editors show them too. */
interface KeyDescription {
  readonly type: types.ValueType;
  readonly description: string;
  readonly default?: string;
  readonly required?: true;
  /** A page of the manual with details, relative to `docs/`. */
  readonly page?: string;
}

export type KeyDescriptions<Key extends string = string> = Readonly<Record<Key, KeyDescription>>;

type FileKey = (typeof FILE_KEYS)[number];
type TaskKey = (typeof TASK_KEYS)[number];

const NAME = types.text(MAX_NAME_CHARS);
const LINE = types.text(limits.MAX_LINE_CHARS);
const WORK = types.text(limits.MAX_WORK_CHARS);

/** Keys that only the top level has. */
export const FILE_ONLY: KeyDescriptions<Exclude<FileKey, TaskKey>> = {
  tasks: {
    type: {
      name: `list of 1 to ${types.grouped(limits.MAX_TASKS_PER_SUBMISSION)} tasks`,
      schema: {
        type: 'array',
        minItems: 1,
        maxItems: limits.MAX_TASKS_PER_SUBMISSION,
        items: { $ref: '#/definitions/task' },
      },
    },
    required: true,
    description: 'The tasks of the run. They run concurrently, unless `dependsOn` orders them.',
  },
  executor: {
    type: types.executor(EXECUTOR_NAMES),
    default: 'the installed client if the file has a `goal` and a prompt, otherwise `command`',
    description: 'The agent that works on prompts. `--executor` and the executor of an agent file take precedence.',
    page: 'guides/executors.md',
  },
  into: {
    type: LINE,
    default: 'the work stays on the result branch',
    description: 'The branch that the result is merged into when all tasks are completed.',
    page: 'guides/landing.md',
  },
  history: {
    type: types.choice(HISTORIES),
    default: '`linear`',
    description: "`linear` makes one commit per task. `merge` keeps each task's commits and adds a merge commit.",
    page: 'reference/commits.md',
  },
  batch: {
    type: types.integer(1, limits.MAX_MERGE_BATCH),
    default: String(limits.MAX_MERGE_BATCH),
    description: 'The most tasks that the merge queue verifies together. With 1, each task is verified by itself.',
    page: 'internals/merge-queue.md',
  },
  $schema: {
    type: types.text(limits.MAX_WORK_CHARS),
    description: 'The location of the JSON Schema, for editors. raft-manager does not read it.',
  },
};

/** Keys of a task that the top level can set for all tasks. */
export const SHARED: KeyDescriptions<FileKey & TaskKey> = {
  goal: {
    type: types.text(limits.MAX_GOAL_CHARS),
    description: 'What the tasks achieve together. Every agent receives it with its prompt.',
  },
  retries: {
    type: types.integer(0, limits.MAX_ATTEMPTS - 1),
    default: String(limits.DEFAULT_ATTEMPTS - 1),
    description: 'Additional attempts after a failure. Use 0 for work that must not be repeated, such as a deployment.',
  },
  workspace: {
    type: types.choice(WORKSPACES),
    default: '`shared`',
    description:
      '`shared` works in the directory where the run starts. `worktree` works in a separate git worktree, whose changes are committed, verified and merged.',
    page: 'guides/worktrees.md',
  },
  directory: {
    type: types.path(limits.MAX_WORK_CHARS),
    default: 'where the run starts',
    description: 'Where the task, `setup` and `verify` run, from the top of the repository. `/` is the top.',
    page: 'guides/repositories.md',
  },
  setup: {
    type: WORK,
    description: 'A shell command that prepares each new worktree, such as `npm ci`.',
  },
  verify: {
    type: WORK,
    description: 'A shell command that must pass in a clean checkout before the work is merged, such as `npm test`.',
    page: 'reference/proof.md',
  },
  testReport: {
    type: types.REPORT_PATH,
    default: '`false`',
    description:
      "The JUnit XML or TAP files that `verify` writes, from the task's directory. With `false`, tests are counted from its output.",
    page: 'reference/test-counts.md',
  },
  testChanges: {
    type: types.choice(CHANGE_POLICIES),
    default: '`hold`',
    description:
      '`allow` merges work without approval that skips or removes tests, or fails the earlier versions of tests that it edited.',
    page: 'reference/earlier-tests.md',
  },
  checkChanges: {
    type: types.choice(CHANGE_POLICIES),
    default: '`hold`',
    description:
      '`allow` merges work without approval that loosens the settings or scripts that `verify` uses, or suppresses checks.',
    page: 'reference/weakened-checks.md',
  },
  review: {
    type: {
      name: '`true`, `false` or a map',
      schema: { anyOf: [{ type: 'boolean' }, { $ref: '#/definitions/reviewer' }] },
    },
    default: '`false`',
    description: 'Whether a reviewer agent must approve the work before it is merged. A map also chooses the reviewer.',
    page: 'guides/reviewer.md',
  },
  maxFileSize: {
    type: types.FILE_SIZE,
    default: `\`${limits.DEFAULT_MAX_FILE_BYTES / 2 ** 20}MiB\``,
    description: 'A larger file that the task adds needs approval.',
    page: 'reference/held-back.md',
  },
  sandbox: {
    type: types.choice(SANDBOX_MODES),
    default: 'that of the agent file, otherwise `off`',
    description:
      "`auto` confines the agent's commands that no rule allows. `strict` confines everything that the task executes.",
    page: 'guides/sandbox.md',
  },
  sandboxHosts: {
    type: types.HOSTS,
    description:
      'Hosts that confined commands may connect to besides the package registries, such as `api.example.com`, `*.example.com` or `127.0.0.1:5000`.',
  },
};

/** Keys that only a task has. */
export const TASK_ONLY: KeyDescriptions<Exclude<TaskKey, FileKey>> = {
  id: {
    type: types.ID,
    required: true,
    description: 'The name of the task in commands and in `dependsOn`. It must be unique in its run.',
  },
  title: { type: LINE, default: 'the id', description: 'A short description for lists and the board.' },
  prompt: { type: WORK, description: 'Instructions for an agent. A task needs `prompt` or `run`.' },
  run: {
    type: WORK,
    description: 'A bash script, run with `-eu -o pipefail`. It takes precedence over `prompt`.',
    page: 'reference/environment.md',
  },
  acceptance: {
    type: types.SENTENCES,
    description: 'Criteria that the work must meet. They are appended to `prompt`, and count towards its limit.',
  },
  dependsOn: {
    type: types.list('task ids', limits.MAX_DEPENDENCIES, NAME),
    description: 'Tasks that must be completed first. In a worktree, the task starts from their merged work.',
  },
  files: {
    type: types.list('paths or globs', limits.MAX_TASK_FILES, types.path(limits.MAX_PATTERN_CHARS)),
    description:
      'What the task expects to change, from the top of the repository. It only affects the order of assignment; the agent may change other files.',
  },
  priority: {
    type: types.choice(PRIORITIES),
    default: '`normal`',
    description: 'Ready tasks with a higher priority are assigned first. `medium` equals `normal`.',
  },
  requires: {
    type: types.list('capabilities', limits.MAX_CAPABILITIES, NAME),
    description: 'Only a worker with all of these capabilities gets the task.',
    page: 'reference/agent-files.md',
  },
  timeout: {
    type: types.DURATION,
    default: `\`${limits.DEFAULT_TASK_TIMEOUT_MS / 3_600_000}h\``,
    description:
      'The time limit for the script, or for each call of the agent. It does not cover `setup` and `verify`.',
  },
  env: {
    type: types.VARIABLES,
    description: "Variables for the task's commands. They are stored in the log, so use `envFrom` for secrets.",
    page: 'reference/environment.md',
  },
  envFrom: {
    type: types.list('variable names', limits.MAX_ENV_VARIABLES, types.VARIABLE_NAME),
    description: "Variables to take from the worker's environment. The log stores only their names.",
  },
  model: {
    type: NAME,
    default: '`--model`, otherwise that of the agent file or the executor',
    description: 'The model for the prompt: an alias such as `sonnet`, or a full id.',
  },
  maxTurns: {
    type: types.integer(1, limits.MAX_TURNS),
    default: '`--max-turns`, otherwise that of the executor',
    description: 'The most exchanges with the model in one attempt.',
  },
  maxTokens: {
    type: types.integer(1, limits.MAX_USAGE),
    description: 'A budget in tokens for all attempts, including cached tokens. The task is parked when it is reached.',
  },
  maxCostUsd: {
    type: types.DOLLARS,
    description: 'A budget in US dollars for all attempts. The task is parked when it is reached.',
  },
  source: {
    type: LINE,
    description: 'The item that the task was imported from, such as `acme/app#12`. `task import` sets it.',
    page: 'guides/import.md',
  },
};

/** The keys of `review` if it is a map. */
export const REVIEWER: KeyDescriptions<(typeof REVIEW_KEYS)[number]> = {
  agent: {
    type: NAME,
    default: "the project's agent named `reviewer`, otherwise the packaged one",
    description: "The name of an agent in the project's or your own `.claude/agents`.",
  },
  executor: {
    type: types.executor(REVIEW_EXECUTORS),
    default: "that of the task's worker",
    description: 'The executor that runs the reviewer.',
  },
  model: {
    type: NAME,
    default: "that of the agent file, otherwise the worker's if the executor is the same",
    description: 'The model of the reviewer.',
  },
};
