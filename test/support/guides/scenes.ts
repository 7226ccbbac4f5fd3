/** For each guide, the repository and the agents that its examples assume. */
import { COPILOT, installAgent, playGoal } from '../../e2e/agent-clients/acp-agents.ts';
import { startModelApi } from '../../e2e/agent-clients/model-api.ts';
import type { GitHubModel } from '../forge/github-model.ts';
import { BACKLOG, LATER_ISSUE } from './backlog.ts';
import {
  CAST,
  type Cast,
  checkout,
  discount,
  done,
  type Files,
  PLAN,
  planOf,
  RECEIPT,
  ROUNDING,
  SHIPPING,
  SHOP,
} from './shop.ts';

/** What happens besides the reader's commands. */
export interface Stage {
  readonly github: GitHubModel;
  /** The reader's home directory. Its `bin` is at the start of `PATH`. */
  readonly home: string;
  /** Runs a script in the repository, whatever its exit code. */
  shell(script: string): Promise<unknown>;
  /** Repeats a script until its output matches. */
  until(script: string, output: RegExp): Promise<unknown>;
  /** Resolves once an agent waits. */
  waiting(): Promise<unknown>;
  openIssue(issue: object): void;
  /** Lets waiting agents continue. */
  release(): void;
}

export interface Scene extends Partial<Cast> {
  /** Committed, besides those of the shop. */
  readonly files?: Files;
  /** The open issues on GitHub. With them, a stand-in takes the place of `gh`, and keeps its state in `bin/github.json`. */
  readonly issues?: readonly object[];
  /** By command of the guide: what happens before it. */
  readonly before?: Readonly<Record<string, (stage: Stage) => unknown>>;
  /** The commands that exit with another code than 0, in order, without `raft-manager`. */
  readonly failing?: readonly string[];
  /** It runs only in the full tier. */
  readonly isFull?: true;
}

const PLANNED = { 'plan.yaml': PLAN };
const PRICING = { id: 'pricing', title: 'Add discount codes and free shipping', prompt: 'Do the whole goal.' };
const QUESTION = { result: { status: 'question', reason: 'Is the limit of 50 before or after the discount?' } };

const WORKSPACE = { ...JSON.parse(SHOP['package.json'] ?? ''), workspaces: ['packages/web'] };
const MONOREPO = {
  '.gitignore': 'node_modules\n',
  'package.json': JSON.stringify(WORKSPACE),
  'packages/web/package.json': '{ "name": "web" }',
  'package-lock.json': JSON.stringify({
    lockfileVersion: 3,
    packages: { '': WORKSPACE, 'node_modules/web': { resolved: 'packages/web', link: true }, 'packages/web': {} },
  }),
};

export const SCENES: Readonly<Record<string, Scene>> = {
  'board.md': {},
  'checks.md': {
    files: {
      'discount.yaml': planOf('discount', 'Add discount codes'),
      'rounding.yaml': planOf('rounding', 'Round prices'),
    },
    tasks: { discount: [discount(0.1), discount()], rounding: [ROUNDING] },
    failing: ['run rounding.yaml'],
    isFull: true,
  },
  'claude-code.md': {},
  'costs.md': { failing: ['run --budget-usd 0.50'], isFull: true },
  'goal.md': {
    tasks: { checkout: [checkout('due')], 'fix-shipping': [checkout('sum', 'Decide on shipping before the discount')] },
    plans: [{ tasks: [{ id: 'fix-shipping', prompt: 'Decide on shipping before the discount.' }] }],
    isFull: true,
  },
  'install.md': {
    files: { 'plan.yaml': planOf('shipping', 'Add free shipping') },
    tasks: { shipping: [{ ...SHIPPING, ...QUESTION }] },
    before: { 'raft-manager worktrees list': ({ shell }) => shell('raft-manager run') },
    isFull: true,
  },
  'issues.md': {
    ...BACKLOG,
    before: { 'raft-manager plan --label ready --out tuesday.yaml': ({ openIssue }) => openIssue(LATER_ISSUE) },
    failing: ['plan --label ready --run --yes --pr'],
  },
  'landing.md': {
    files: PLANNED,
    tasks: { 'discount-follow-up': [discount(0.9, 'code?.toUpperCase()')] },
    isFull: true,
  },
  'other-agents.md': {
    before: {
      'raft-manager trust raft-manager.yaml': async ({ home }) =>
        installAgent(COPILOT, await startModelApi('chat', playGoal(COPILOT)), home),
    },
    isFull: true,
  },
  'own-agents.md': { isFull: true },
  'planning.md': {
    files: { 'gift-wrap.md': 'Offer gift wrapping for 2.\n' },
    tasks: {
      pricing: [done(PRICING.title, 'Added both.', { ...discount().files, ...SHIPPING.files, ...checkout().files })],
    },
    plans: CAST.plans.with(0, { ...CAST.plans[0], tasks: [PRICING] }),
  },
  'project.md': { files: MONOREPO },
  'pull-requests.md': {
    files: PLANNED,
    tasks: {
      repair: [
        { files: { 'README.md': 'SAVE10 takes 10% off.\n' }, result: { summary: '[1] changed: It is in the README.' } },
      ],
    },
    before: {
      'raft-manager runs follow --detach': ({ github }) => {
        github.ci = () => [{ name: 'test', state: 'SUCCESS' }];
        github.thread('ann', 'discount.js:1', 'Please document this code.');
      },
      'raft-manager runs show': ({ until }) => until('raft-manager runs show', /checks +1 passed.*1 addressed/s),
    },
    isFull: true,
  },
  'runs.md': {
    files: PLANNED,
    tasks: { checkout: [{ ...checkout(), waits: true }, checkout()] },
    before: { 'raft-manager status': ({ waiting }) => waiting() },
    isFull: true,
  },
  'sandbox.md': { failing: ['run probe.yaml --sandbox strict'], isFull: true },
  'steering.md': {
    files: { ...PLANNED, 'receipt.yaml': planOf('receipt', 'Print a receipt'), 'deploy.sh': 'echo deployed\n' },
    tasks: {
      shipping: [QUESTION, SHIPPING],
      checkout: [
        { denied: 'docker compose up -d', result: { status: 'blocked', reason: 'I need the payment service.' } },
        checkout(),
      ],
      receipt: [{ ...RECEIPT, waits: true }],
    },
    before: {
      'raft-manager task tell receipt "Show the discount on its own line."': ({ waiting }) => waiting(),
      'raft-manager runs watch': ({ release }) => release(),
    },
    failing: ['run', 'task answer shipping "Before the discount."', 'runs watch'],
    isFull: true,
  },
  'task-files.md': { failing: ['run typo.yaml'] },
  'unattended.md': {
    files: PLANNED,
    tasks: { checkout: [{ isLimited: true }, checkout()] },
    before: { 'raft-manager status': ({ until }) => until('raft-manager status', /paused until/) },
    isFull: true,
  },
};
