/** The state of the mock of GitHub, and what reviewers and CI do to it. */
import type { MockIssue } from './issue-resolvers.ts';

export interface Job {
  readonly name: string;
  /** A conclusion, or the status of a job that has none. */
  state: string;
  readonly log?: string;
  readonly annotations?: readonly { readonly path: string; readonly line: number; readonly message: string }[];
}

export interface WorkflowRun {
  readonly id: number;
  readonly commit: string;
  readonly workflow: string;
  readonly event: string;
  attempt: number;
  /** Of a run without jobs, or one that has further jobs to come. */
  state?: string;
  /** Of all attempts. */
  readonly jobs: (Job & { readonly id: number })[];
}

export interface Posted {
  readonly id: string;
  /** `NAME[bot]` is an app. */
  readonly author: string;
  body: string;
  readonly createdAt: string;
  lastEditedAt: string | null;
  /** Of a review, or `PENDING` for a comment of an unsent review. */
  state: string;
  /** Of a dismissed review: the fields of its `ReviewDismissedEvent`. */
  dismissal?: Record<string, unknown>;
}

export interface Thread {
  readonly id: string;
  readonly path: string;
  readonly line: number | null;
  /** Further fields of GraphQL, such as `startLine`. */
  fields?: Record<string, unknown>;
  isResolved: boolean;
  readonly comments: Posted[];
}

export interface Pull {
  readonly number: number;
  readonly author: string;
  readonly branch: string;
  base: string;
  readonly title: string;
  body: string;
  state: 'OPEN' | 'MERGED' | 'CLOSED';
  /** Overrides the tip of the branch: once it is no longer open, or while the API lags. */
  head?: string | undefined;
  /** Overrides the fields of GraphQL. */
  fields: Record<string, unknown>;
  readonly comments: Posted[];
  readonly reviews: Posted[];
  readonly threads: Thread[];
}

const VIEWER = 'me';
const RUNNING = ['QUEUED', 'IN_PROGRESS', 'WAITING'];

export class GitHubModel {
  readonly host: string;
  /** In the bare repository. Undefined if it fails. */
  readonly git: (...args: readonly string[]) => string | undefined;
  name = 'app';
  readonly pulls: Pull[] = [];
  readonly issues: MockIssue[] = [];
  /** The template for the description of a pull request. */
  template: string | undefined;
  readonly runs: WorkflowRun[] = [];
  readonly statuses: { readonly commit: string; readonly context: string; state: string }[] = [];
  /** Default: `read`. */
  readonly permissions: Record<string, string> = { ann: 'write' };
  quota: { limit: number; remaining: number; resetAt: string } | null = null;
  /** Set for the token of an Actions job: the `permissions` of its workflow. */
  jobPermissions: Readonly<Record<string, string>> | undefined;
  /** The token may not read check runs. */
  isFineGrained = false;
  /** The jobs of the workflow `CI` for a commit. It runs when the commit is first looked at. */
  ci: (commit: string, attempt: number) => readonly Job[] = () => [];
  readonly #built = new Set<string>();
  #lastId = 0;
  /** Counts the changes that set `updatedAt`. */
  #seconds = 0;

  constructor(host: string, git: GitHubModel['git']) {
    this.host = host;
    this.git = git;
  }

  get now(): string {
    return new Date(Date.UTC(2026, 0, 1, 0, 0, this.#seconds)).toISOString().replace('.000', '');
  }

  /** The account of the token. */
  get viewer(): string {
    return this.jobPermissions === undefined ? VIEWER : 'github-actions[bot]';
  }

  /** Whether the token has this access, such as `write`, to a scope, such as `issues`. */
  allows(scope: string, access: 'read' | 'write'): boolean {
    return this.jobPermissions === undefined || [access, 'write'].includes(this.jobPermissions[scope] ?? '');
  }

  /** The first one. */
  get pull(): Pull {
    const [pull] = this.pulls;
    if (pull === undefined) throw new Error('no pull request was opened');
    return pull;
  }

  open(branch: string, fields: Partial<Pull> = {}): Pull {
    const lists = { comments: [], reviews: [], threads: [] };
    const number = this.pulls.length + 1;
    const pull: Pull = {
      number,
      author: this.viewer,
      branch,
      base: 'main',
      title: '',
      body: '',
      state: 'OPEN',
      fields: {},
      ...lists,
      ...fields,
    };
    this.pulls.push(pull);
    return pull;
  }

  tip(branch: string): string | undefined {
    return this.git('rev-parse', '--verify', '--quiet', `refs/heads/${branch}`);
  }

  headOf(pull = this.pull): string {
    return pull.head ?? this.tip(pull.branch) ?? '';
  }

  /** The content of a file in a commit. */
  read(commit: string, path: string): string | undefined {
    return this.git('show', `${commit}:${path}`);
  }

  /** The tree of the merge with the base; undefined if they conflict. */
  mergedTree(pull: Pull): string | undefined {
    return this.git('merge-tree', '--write-tree', pull.base, this.headOf(pull));
  }

  /** Squashes the pull request onto its base. A merge queue of another vendor leaves it `CLOSED`. */
  squash(pull = this.pull, state: Pull['state'] = 'MERGED'): void {
    const commit = this.git('commit-tree', '-p', pull.base, '-m', 'squash', this.mergedTree(pull) ?? '');
    if (commit === undefined) throw new Error('the pull request cannot be merged');
    this.git('update-ref', `refs/heads/${pull.base}`, commit);
    this.close(pull, state);
  }

  close(pull = this.pull, state: Pull['state'] = 'CLOSED'): void {
    Object.assign(pull, { head: this.headOf(pull), state });
    this.git('update-ref', `refs/pull/${pull.number}/head`, this.headOf(pull));
  }

  post(list: Posted[], author: string, body: string, state = 'SUBMITTED'): Posted {
    this.#seconds += 1;
    const posted = { id: `C_${++this.#lastId}`, author, body, createdAt: this.now, lastEditedAt: null, state };
    list.push(posted);
    return posted;
  }

  comment(author: string, body: string): Posted {
    return this.post(this.pull.comments, author, body);
  }

  review(author: string, body: string, state = 'CHANGES_REQUESTED'): Posted {
    return this.post(this.pull.reviews, author, body, state);
  }

  /** `place`: `PATH:LINE`, or `PATH` for an outdated thread. */
  thread(author: string, place: string, body: string): Thread {
    const [path = '', line] = place.split(':');
    const thread = {
      id: `T_${++this.#lastId}`,
      path,
      line: line ? Number(line) : null,
      isResolved: false,
      comments: [],
    };
    this.pull.threads.push(thread);
    this.post(thread.comments, author, body);
    return thread;
  }

  /** No count changes, and neither does `updatedAt`. */
  edit(posted: Posted, body: string): void {
    Object.assign(posted, { body, lastEditedAt: `2026-02-01T00:00:${String(++this.#lastId % 60).padStart(2, '0')}Z` });
  }

  get posted(): readonly Posted[] {
    return this.pulls.flatMap(({ comments, reviews, threads }) => [
      ...comments,
      ...reviews,
      ...threads.flatMap((thread) => thread.comments),
    ]);
  }

  /** The texts of the user's marked replies to a comment. */
  repliesTo({ id }: Posted): readonly string[] {
    return this.posted.flatMap(({ author, body }) =>
      author === this.viewer && body.includes(` to=${id} `) ? body : [],
    );
  }

  runsOf(commit: string): readonly WorkflowRun[] {
    const jobs = this.#built.has(commit) ? [] : this.ci(commit, 1);
    this.#built.add(commit);
    if (jobs.length > 0) this.addRun(commit, jobs, commit === this.tip('main') ? { event: 'push' } : {});
    return this.runs.filter((run) => run.commit === commit);
  }

  addRun(commit: string, jobs: readonly Job[], fields: Partial<WorkflowRun> = {}): WorkflowRun {
    const run = { id: ++this.#lastId, commit, workflow: 'CI', event: 'pull_request', attempt: 1, jobs: [], ...fields };
    this.runs.push(run);
    this.#addJobs(run, jobs);
    return run;
  }

  rerun(run: WorkflowRun): void {
    run.attempt += 1;
    this.#addJobs(run, this.ci(run.commit, run.attempt));
  }

  #addJobs(run: WorkflowRun, jobs: readonly Job[]): void {
    run.jobs.push(...jobs.map((job) => ({ ...job, id: ++this.#lastId })));
  }

  progressOf({ jobs, state }: WorkflowRun): ReturnType<typeof progress> {
    const states = [...new Map(jobs.map((job) => [job.name, job.state])).values()];
    return progress(
      state ?? states.find((one) => RUNNING.includes(one)) ?? states.find((one) => one !== 'SUCCESS') ?? 'SUCCESS',
    );
  }
}

export function progress(state: string): { readonly status: string; readonly conclusion: string | null } {
  return RUNNING.includes(state) ? { status: state, conclusion: null } : { status: 'COMPLETED', conclusion: state };
}
