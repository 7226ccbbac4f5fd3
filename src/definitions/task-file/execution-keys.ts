import { DEFAULT_TASK_TIMEOUT_MS, MAX_TURNS } from '#base/limits/tasks.ts';
import type { Keys } from './key.ts';
import * as types from './value-types.ts';

/** The keys of `SHARED` whose flags are only those of `task add`, for a single task. */
export const EXECUTION = {
  timeout: {
    type: types.DURATION,
    default: `\`${DEFAULT_TASK_TIMEOUT_MS / 3_600_000}h\``,
    description:
      'The time limit for the script, or for each call of the agent. It does not cover `setup` and `verify`. Without the key, a coder that keeps changing its worktree continues for up to 8 hours.',
    page: 'reference/timeouts.md',
    field: 'timeoutMs',
    flag: ['--task-timeout <time>', 'time limit for the command, or for each call of the agent (default: 1h)'],
    surfaces: ['mcpTask'],
    hint: 'such as 5m',
  },
  env: {
    type: types.VARIABLES,
    description:
      "Variables for the task's commands. They are stored in the log, so use `envFrom` for secrets. A task adds to those of the top level.",
    page: 'reference/environment.md',
    aliases: ['environment'],
    isFreeText: true,
    flag: [
      '--env <name=value>',
      'set an environment variable; stored in the log as plain text, so do not use it for secrets; repeatable',
    ],
    surfaces: ['mcpTask'],
  },
  envFrom: {
    type: types.VARIABLE_NAMES,
    description:
      "Variables to take from the worker's environment. The log stores only their names. A task adds to those of the top level.",
    flag: [
      '--env-from <name>',
      "pass a variable from the worker's environment; only its name is stored in the log; repeatable",
    ],
    surfaces: ['mcpTask'],
    hint: "names of the worker's variables",
  },
  model: {
    type: types.NAME,
    default: 'that of the agent file or the executor',
    description:
      'The model for the prompt: an alias such as `sonnet`, or a full id. `--model` replaces that of the top level.',
    flag: ['--model <model>', 'model alias or id for the prompt'],
    surfaces: ['mcpTask'],
  },
  maxTurns: {
    type: types.integer(1, MAX_TURNS),
    default: 'that of the executor',
    description: 'The most exchanges with the model in one attempt. `--max-turns` replaces that of the top level.',
    flag: ['--max-turns <n>', 'maximum number of model turns per attempt'],
    surfaces: ['mcpTask'],
    forms: { mcpTask: { kind: 'integer' } },
  },
} satisfies Keys;
