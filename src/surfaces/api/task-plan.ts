/** The task file, as an object. */

import type { FileKey, TaskKey, Written } from '#definitions/task-file/fields.ts';
import type { Priority } from '#domain/commands/command.ts';
import type { AgentChoice, WrittenCriterion } from '#domain/goal/goal.ts';
import type { ReviewSpec } from '#domain/task/evidence.ts';
import type { SandboxSpec } from '#domain/task/sandbox.ts';

/** Where and with what a task works, and how its changes are checked. */
interface WorkspaceKeys extends SandboxSpec {
  /** `worktree`: in a separate git worktree, whose changes are committed, verified and merged. Default: `shared`. */
  readonly workspace?: 'shared' | 'worktree';
  /**
   * Where the agent, `setup` and `verify` run, from the top of the repository: `packages/web`, or `/` for the top. Default:
   * where the run was started.
   */
  readonly directory?: string;
  /** A larger file that the task adds needs approval: bytes, or a size such as `40MiB`. Default: 10 MiB. */
  readonly maxFileSize?: number | string;
  /** A shell command that prepares a new worktree, such as `npm ci`. */
  readonly setup?: string;
  /**
   * All files that `setup` reads: paths or globs from the top of the repository. Its output is reused while they are
   * unchanged, and never with `false`. Default: inferred for plain install commands.
   */
  readonly setupInputs?: readonly string[] | false;
  /** A shell command that must succeed before the changes are merged, such as `npm test`. */
  readonly verify?: string;
  /** The JUnit XML or TAP files that `verify` writes: a path or glob from `directory`. Default: `false`, read its output. */
  readonly testReport?: string | false;
  /** `allow`: merge work that fails the earlier versions of its tests, or skips or removes tests. Default: `hold`. */
  readonly testChanges?: 'allow' | 'hold';
  /** `allow`: merge work that loosens what `verify` uses, suppresses checks, or changes a client's guards. Default: `hold`. */
  readonly checkChanges?: 'allow' | 'hold';
  /** Whether a reviewer agent must approve the changes before they are merged, which one, and when. Default: `false`. */
  readonly review?: boolean | ReviewSpec;
  /** Whether a new conversation of the coder runs and repairs the changes before they are checked. Default: `false`. */
  readonly secondPass?: boolean;
  /**
   * An agent without progress for this long is interrupted, and continues: seconds, a duration such as `5m`, or `off`.
   * Default: `10m`; `off` for `exec:`, functions and scripts.
   */
  readonly stall?: number | string;
  /** The time limit for the script, or for each call of the agent: seconds, or a duration such as `5m`. Default: one hour. */
  readonly timeout?: number | string;
  /** Stored in the log. Use `envFrom` for secrets. A task adds to the variables of its plan. */
  readonly env?: Readonly<Record<string, string>>;
  /** Names of variables to take from the worker's environment. */
  readonly envFrom?: readonly string[];
  /** The model for prompts: an alias such as `sonnet`, or a full id. */
  readonly model?: string;
  /** The most exchanges with the model in one attempt. */
  readonly maxTurns?: number;
}

/** A task with the keys of the task file. It requires `prompt` or `run`. */
export interface PlanTask extends WorkspaceKeys {
  /** 1 to 64 letters, digits, dots, underscores or dashes; unique in its run. */
  readonly id: string;
  readonly title?: string;
  /** The item that it was imported from. */
  readonly source?: string;
  /** Instructions for a model. */
  readonly prompt?: string;
  /** The name of a trusted agent file. The task gets its instructions, model and hooks, within the worker's permissions. */
  readonly agent?: string;
  /** Criteria that the work must meet. They are appended to `prompt`. */
  readonly acceptance?: readonly string[];
  /**
   * The files that the task expects to change: up to 64 paths or globs, from the top of the repository. Only a hint for
   * scheduling.
   */
  readonly files?: readonly string[];
  /** A shell command. */
  readonly run?: string;
  /** Capabilities that its worker must have. */
  readonly requires?: readonly string[];
  readonly priority?: Priority;
  /** Ids of tasks in the same run that must be completed first. */
  readonly dependsOn?: readonly string[];
  /** Additional attempts after a failure. Default: 2. */
  readonly retries?: number;
  readonly maxTokens?: number;
  readonly maxCostUsd?: number;
}

/** The content of a task file. The keys that a task can also have apply to tasks without their own. */
export interface TaskPlan extends WorkspaceKeys {
  /** What the tasks achieve together, in at most 16,000 characters. Every agent receives it. */
  readonly goal?: string;
  /** The requirements in full, if they are too long for `goal`. Every agent receives both. */
  readonly specification?: string;
  /** A short name for the run. */
  readonly title?: string;
  /** What can be observed once the goal is reached; at most 50, and 100 items. The default ids are `c1`, `c2` and so on. Each `area` has its own tester. */
  readonly criteria?: readonly WrittenCriterion[];
  /** What the plan takes for granted, for the report. */
  readonly assumptions?: readonly string[];
  /** The agent that checks `criteria` before the result lands, which requires worktrees. Default: `true`. */
  readonly tester?: boolean | AgentChoice;
  /** The agent that revises a plan with `criteria` if they are unmet or a task fails. Default: `true`. */
  readonly planner?: boolean | AgentChoice;
  /** With `skip`, the finished items of a backlog land without the others. Default: `wait`. */
  readonly unfinished?: 'wait' | 'skip';
  readonly tasks: readonly PlanTask[];
  readonly retries?: number;
  /** The branch to merge the result into when all tasks are completed. */
  readonly into?: string;
  /**
   * The commits of the result. `linear`: one per task. `items`: one per item of a backlog. `merge`: each task's commits and a
   * merge commit. Default: `linear`.
   */
  readonly history?: 'linear' | 'items' | 'merge';
  /** Maximum number of tasks that are verified together, 1 to 100. With 1, the result is verified after each task. */
  readonly batch?: number;
  /** The run stops, resumably, after an outage of this length: seconds, or a duration such as `30m`. Default: `8h`. */
  readonly outageLimit?: number | string;
  /** The git remote through which members on other machines work for the run. Its branches are pushed there. */
  readonly remote?: string;
  /**
   * Whether a run with a `remote` pushes its agents' unfinished work, so that another machine can continue it.
   * Default: true, unless the repository has a `pre-commit` hook.
   */
  readonly pushUnfinished?: boolean;
  /** Opens a pull request against `into` instead of updating that branch. */
  readonly pr?: boolean;
  /** Opens a pull request on GitHub for each item of a backlog. Implies `pr`. */
  readonly prPerItem?: boolean;
  /** The service on which `pr` opens its pull request. Default: `gitlab` for a host such as `gitlab.example.com`, otherwise `github`. */
  readonly forge?: 'github' | 'gitlab';
  /** What replaces `raft/` in the name of a branch that is pushed for a pull request. Default: `raft/`. */
  readonly branchPrefix?: string;
  /** Repairs and answers the pull request of `pr` until it is merged or closed; see `Run.follow`. */
  readonly follow?: boolean;
  /** The logins of the GitHub apps whose comments on a followed pull request reach an agent. */
  readonly followBots?: readonly string[];
  /** Where notifications go: `desktop`, the URL of a webhook, or `$NAME` for a variable that has it. */
  readonly notify?: string | false;
  /** Whether a machine is kept from idle sleep while it hosts or helps the run, or follows its pull request. Default: `true`. */
  readonly keepAwake?: boolean;
  /** The number of workers, 1 to 64. Default: 3. */
  readonly agents?: number;
  /** The run stops once it has cost this many US dollars, including its planning. */
  readonly budgetUsd?: number;
  /** Whether a label may have vouched for the issues of strangers. The run then warns unless it is strict. Default: `false`. */
  readonly trustLabel?: boolean;
  /** The run stops once it has used this many tokens, including cached ones and those of its planning. */
  readonly budgetTokens?: number;
  /** Whether the budget stops running agents and includes the planning. `true` requires a budget. Default: `true` with a budget. */
  readonly hardBudget?: boolean;
}

/** The keys that only one of two types has, or whose values differ. */
type Mismatch<A, B> = {
  [Key in keyof A | keyof B]: Key extends keyof A & keyof B
    ? [A[Key], B[Key]] extends [B[Key], A[Key]]
      ? never
      : Key
    : Key;
}[keyof A | keyof B];

// The interfaces are written out for their docstrings. The compiler names each key that differs from its declaration.
({}) satisfies Record<Mismatch<Partial<PlanTask>, Written<Exclude<TaskKey, 'goal'>>>, never>;
({}) satisfies Record<
  Mismatch<Omit<TaskPlan, 'tasks'>, Written<Exclude<FileKey, '$schema' | 'executor' | 'tasks'>>>,
  never
>;
