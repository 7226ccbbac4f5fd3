/** Declares the keys that only the top level of a task file has. */

import { DEFAULT_OUTAGE_LIMIT_MS } from '#base/errors/outage.ts';
import { DEFAULT_INSTANCES, MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import { MAX_CAPABILITIES, MAX_MERGE_BATCH, MAX_USAGE } from '#base/limits/tasks.ts';
import * as agentTypes from './agent-value-types.ts';
import type { Keys } from './key.ts';
import * as types from './value-types.ts';

export const FORGES = ['github', 'gitlab'] as const;

export const FILE_ONLY = {
  tasks: {
    type: types.TASKS,
    required: true,
    description: 'The tasks of the run. They run concurrently, unless `dependsOn` orders them.',
  },
  executor: {
    type: agentTypes.EXECUTOR,
    default: 'the installed client for prompts if there is a `goal` or a project file, otherwise `command`',
    description: 'The agent that works on prompts. `--executor` and the executor of an agent file take precedence.',
    page: 'reference/executors.md',
  },
  into: {
    type: types.LINE,
    default: 'the work stays on the result branch',
    description: 'The branch that the result is merged into when all tasks are completed.',
    page: 'reference/landing.md',
    worktree: 'setting',
    aliases: ['branch'],
    flag: ['--into <branch>', 'merge the result into this branch (default: leave it on the result branch)'],
    surfaces: ['api', 'board', 'boardPlan', 'mcpRun', 'plan'],
    forms: { api: { kind: 'text' }, plan: { kind: 'text' } },
    hint: 'branch to land on at the end',
  },
  remote: {
    type: types.LINE,
    default: 'the run stays on this machine',
    description:
      'The git remote through which members on other machines work for the run. Its branches are pushed there.',
    page: 'operations/several-machines.md',
    worktree: 'setting',
    flag: [
      '--remote <name>',
      'let members on other machines work for the run, and share its branches through this git remote',
    ],
    surfaces: ['api'],
    forms: { api: { kind: 'text' } },
  },
  pushUnfinished: {
    type: types.BOOLEAN,
    default: '`true`; `false` with a `pre-commit` hook',
    description:
      "Whether a run with a `remote` pushes its agents' unfinished work, so that another machine can continue it.",
    page: 'operations/unfinished-work.md',
  },
  trustLabel: {
    type: types.BOOLEAN,
    default: '`false`',
    description:
      "Whether `plan --label` takes anyone's issue that a person with write access has labelled. A plan with such an issue is strict, and has this key.",
    page: 'reference/issues.md#whose-text-is-trusted',
  },
  history: {
    type: types.choice(['linear', 'items', 'merge']),
    default: '`linear`',
    description:
      "`linear` makes one commit per task, and `items` one per item of a backlog. `merge` keeps each task's commits and adds a merge commit.",
    page: 'reference/git.md#what-is-committed',
    worktree: 'setting',
    flag: [
      '--history <style>',
      'one commit per task (linear, the default), one per item (items), or merge commits (merge)',
    ],
    surfaces: ['api', 'mcpRun'],
  },
  batch: {
    type: types.integer(1, MAX_MERGE_BATCH),
    default: 'adaptive, starting at 32',
    description: 'The most tasks that the merge queue verifies together. With 1, each task is verified by itself.',
    page: 'reference/checks.md#the-merge-queue',
    worktree: 'setting',
    flag: ['--batch <n>', 'maximum number of tasks to verify together; 1 verifies each task by itself'],
    surfaces: ['api', 'mcpRun'],
  },
  outageLimit: {
    type: types.DURATION,
    default: `\`${DEFAULT_OUTAGE_LIMIT_MS / 3_600_000}h\``,
    description:
      'How long the run waits for a model API, registry, remote or full disk. It then stops, and can be resumed.',
    page: 'reference/outages.md',
    field: 'outageLimitMs',
    flag: [
      '--outage-limit <time>',
      `stop the run, resumably, after an outage of this length (default: ${DEFAULT_OUTAGE_LIMIT_MS / 3_600_000}h)`,
    ],
    surfaces: ['api', 'mcpRun'],
  },
  pr: {
    type: types.BOOLEAN,
    default: '`false`',
    description: 'Whether the result is pushed and opened as a pull request, with `into` as its base.',
    page: 'reference/landing.md',
    worktree: 'setting',
    aliases: ['pullRequest'],
    flag: ['--pr', 'push the result and open or update a pull request on GitHub or GitLab; --into sets its base'],
    negatedFlag: ['--no-pr', 'open no pull request, even if a file asks for one'],
    surfaces: ['api', 'board', 'mcpRun'],
  },
  prPerItem: {
    type: types.BOOLEAN,
    default: '`false`',
    description: 'Whether each item of a backlog gets a pull request of its own. It implies `pr`, and needs GitHub.',
    page: 'reference/item-pull-requests.md',
    worktree: 'setting',
    flag: ['--pr-per-item', 'open a pull request on GitHub for each item of a backlog; implies --pr'],
  },
  forge: {
    type: types.choice(FORGES),
    default:
      '`gitlab` if the host of the remote has the label `gitlab` and `gh` is not logged in there, otherwise `github`',
    description: 'The service on which `pr` opens its pull request.',
    page: 'reference/landing.md#merge-requests-on-gitlab',
  },
  branchPrefix: {
    type: types.BRANCH_PREFIX,
    default: '`raft/`',
    description: 'What replaces `raft/` in the name of a branch that is pushed for a pull request.',
    page: 'reference/landing.md#where-the-branch-goes',
  },
  follow: {
    type: types.BOOLEAN,
    default: '`false`',
    description: 'Whether the pull request is repaired and answered until it is merged or closed. It requires `pr`.',
    page: 'reference/following.md',
    worktree: 'setting',
    flag: ['--follow', 'with --pr: repair the pull request and answer its comments until it is merged or closed'],
    negatedFlag: ['--no-follow', 'do not follow the pull request, even if a file asks for that'],
    surfaces: ['api', 'board', 'mcpRun'],
    hint: 'repair the pr until merged',
  },
  followBots: {
    type: types.list('logins', MAX_CAPABILITIES),
    description: 'The GitHub apps whose comments on a followed pull request reach an agent, such as `coderabbitai`.',
    page: 'reference/following.md#whose-feedback-counts',
    flag: ['--follow-bot <login>', 'GitHub app whose comments on a followed pull request reach an agent; repeatable'],
    surfaces: ['api', 'board'],
  },
  notify: {
    type: types.NOTIFY_TARGET,
    default: '`false`',
    description: 'Where notifications go. The URL of a webhook is a secret, so name a variable that has it.',
    page: 'reference/runs.md#notifications',
    aliases: ['notifications', 'webhook'],
  },
  keepAwake: {
    type: types.BOOLEAN,
    default: '`true`',
    description:
      'Whether a machine is kept from idle sleep while it hosts or helps the run, or follows its pull request.',
    page: 'reference/runs.md#sleep',
  },
  // The flags of the next four keys are declared with those that swarms have too.
  agents: {
    type: types.integer(1, MAX_LOCAL_INSTANCES),
    default: String(DEFAULT_INSTANCES),
    description: 'The number of agents that work concurrently.',
    aliases: ['workers', 'concurrency', 'jobs'],
  },
  budgetUsd: {
    type: types.DOLLARS,
    description: 'A budget in US dollars for the whole run, including its planning. Agents stop once it is reached.',
    aliases: ['budget', 'maxCostUsd'],
  },
  budgetTokens: {
    type: types.integer(1, MAX_USAGE),
    description: 'A budget in tokens for the whole run, including cached tokens.',
    aliases: ['maxTokens'],
  },
  hardBudget: {
    type: types.BOOLEAN,
    default: '`true` with a budget',
    description:
      'Whether the budget stops running agents and includes the planning. With `false`, it only keeps tasks from starting. `true` requires a budget.',
    page: 'reference/budgets.md',
    surfaces: ['api', 'board', 'mcpRun'],
  },
  $schema: {
    type: types.WORK,
    description: 'The location of the JSON Schema, for editors. raft-manager does not read it.',
  },
} satisfies Keys;
