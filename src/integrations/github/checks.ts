/** Interprets GitHub's check runs, commit statuses and job logs. */
import { present } from '#base/values/present.ts';
import { shortenOutput } from '#work/checks/failure-reader.ts';
import type { Check } from '../forge.ts';
import type { ContextNode, SuiteNode } from './queries.ts';

/**
 * Maps the conclusion of a check, its status while it has none, or the state of a commit status to a `Check` state. Any
 * other value counts as `pending`.
 */
const STATES: Readonly<Record<string, Check['state']>> = {
  SUCCESS: 'passed',
  NEUTRAL: 'passed',
  SKIPPED: 'passed',
  FAILURE: 'failed',
  ERROR: 'failed',
  TIMED_OUT: 'failed',
  STARTUP_FAILURE: 'failed',
  CANCELLED: 'cancelled',
  STALE: 'cancelled',
  ACTION_REQUIRED: 'needs-approval',
  // For the review of a deployment.
  WAITING: 'needs-approval',
};

interface Execution {
  readonly check: Check;
  /** Executions with the same key supersede each other. */
  readonly key: string;
  /** The id of its workflow run, and then its own. Both grow with time. */
  readonly order: readonly [number, number];
}

/** The latest check of each name, workflow and event, as `gh pr checks` has them, and the workflows that no job stands for. */
export function checksOf(contexts: readonly ContextNode[], suites: readonly SuiteNode[]): readonly Check[] {
  const jobs = latest(contexts.map(executionOf));
  const runsOf = (some: readonly Execution[]) => new Set(some.map(({ order: [run] }) => run));
  const [started, running] = [runsOf(jobs), runsOf(jobs.filter(({ check }) => check.state === 'pending'))];
  // A job that needs others appears only when they have finished.
  const workflows = latest(suites.flatMap(workflowOf)).filter(
    ({ check, order: [run] }) => !(check.state === 'pending' ? running : started).has(run),
  );
  return [...jobs, ...workflows].map(({ check }) => check);
}

/** Whether a push has started it. A scheduled or manual run of the same job may test other things. Other services do not tell. */
export function isOfPush(node: ContextNode | SuiteNode): boolean {
  const run = 'checkSuite' in node ? node.checkSuite.workflowRun : 'workflowRun' in node ? node.workflowRun : null;
  return run === null || run.event === 'push';
}

/** Actions reports a job that exceeds its `timeout-minutes` as `CANCELLED`, with this annotation. */
export const TIMEOUT_ANNOTATION = /has exceeded the maximum execution time/;

function latest(executions: readonly Execution[]): readonly Execution[] {
  const ascending = executions.toSorted(({ order: a }, { order: b }) => a[0] - b[0] || a[1] - b[1]);
  return [...new Map(ascending.map((one) => [one.key, one])).values()];
}

function executionOf(node: ContextNode): Execution {
  if (node.__typename === 'StatusContext') {
    const { context: name, id, state, targetUrl } = node;
    const check = { id, name, state: STATES[state] ?? 'pending', url: targetUrl ?? '' };
    return { check, key: JSON.stringify([name]), order: [0, 0] };
  }
  const { app, workflowRun: run } = node.checkSuite;
  const name = run === null ? node.name : `${run.workflow.name} / ${node.name}`;
  const rerunId = run === null ? undefined : String(run.databaseId);
  return {
    check: { id: node.id, name, state: stateOf(node), url: node.detailsUrl ?? '', ...present({ rerunId }) },
    key: JSON.stringify([name, app?.slug, run?.event]),
    order: [run?.databaseId ?? 0, node.databaseId],
  };
}

/**
 * A workflow has no jobs while it is queued or awaits approval, or if its file is invalid. The suites of other apps do not
 * count: GitHub creates one for every installed app, and it may stay queued for ever.
 */
function workflowOf(suite: SuiteNode): readonly Execution[] {
  if (suite.workflowRun === null) return [];
  const { databaseId, event, url, workflow } = suite.workflowRun;
  const check = { id: suite.id, name: workflow.name, state: stateOf(suite), url };
  return [{ check, key: JSON.stringify([workflow.name, event]), order: [databaseId, 0] }];
}

function stateOf({ conclusion, status }: Pick<SuiteNode, 'conclusion' | 'status'>): Check['state'] {
  return STATES[(status === 'COMPLETED' && conclusion) || status] ?? 'pending';
}

/** A job's log up to its last error, shortened and without timestamps. What follows that is the clean-up of the job. */
export function logExcerpt(log: string): Promise<string> {
  const errorAt = log.lastIndexOf('##[error]');
  const lineEnd = errorAt < 0 ? -1 : log.indexOf('\n', errorAt);
  const end = lineEnd < 0 ? log.length : lineEnd;
  return shortenOutput(log.slice(0, end).replace(/^\uFEFF?\d{4}-\d\d-\d\dT[\d:.]+Z /gm, ''));
}
