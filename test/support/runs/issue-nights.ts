/** The nights of a backlog without processes: the selection of `plan`, a real repository, and GitHub's schema. */

import { type ItemPull, withPullRequests } from '#domain/item/pulls.ts';
import { markReverted, revertSourceOf } from '#domain/task/reverts.ts';
import { commentOnIssues } from '#integrations/github/issue-comments.ts';
import { readSelectedIssues } from '#integrations/import/github.ts';
import { repositoryAt } from '#integrations/import/github-repository.ts';
import { isWorthComment } from '#integrations/issues/outcome-comment.ts';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { describeChanges } from '#runs/planning/earlier-change.ts';
import { listCandidates } from '#runs/planning/issue-candidates.ts';
import { selectIssues } from '#runs/planning/issue-selection.ts';
import { describeReturns, describeSkips } from '#runs/planning/issue-skips.ts';
import { listRemarks, listToldTries } from '#runs/planning/issue-threads.ts';
import { readIssueRecords } from '#runs/read/issue-records.ts';
import { toCloneHistory } from '#runs/read/issue-tries.ts';
import { laterRevertsAmong } from '#runs/read/later-reverts.ts';
import { RUN, TASK } from '../domain/ended-task.ts';
import { GitHubModel, type Pull } from '../forge/github-model.ts';
import { ghOf } from '../forge/github-server.ts';
import type { MockIssue } from '../forge/issue-resolvers.ts';
import { TestRepository, write } from '../worktree/repository.ts';

const MINUTE = 60_000;

/** What a run makes of an issue: the fields of its item. */
export const ENDS = {
  fixed: { state: 'done', evidence: 'It works.' },
  asked: { state: 'open', reason: 'Red or `blue`?', evidence: 'It is not said.', tasks: [] },
  needless: { state: 'no-change', reason: 'It is there.', evidence: 'Saw it.', tasks: [] },
  failed: { state: 'unmet', delivery: 'skipped', takenOutBy: 'take-out', evidence: 'It is off by a cent.' },
};

export class IssueNights {
  readonly repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
  readonly model = new GitHubModel('github.com', () => this.#tip);
  /** The state directory. */
  readonly runs = [];
  readonly plannings = [];
  requests = 0;
  /** The runs that a fresh clone has before it plans. */
  readonly #repairs = [];
  #tip = this.repository.git('rev-parse', 'main');
  #now = Date.UTC(2026, 0, 1);
  readonly #skewMs: number;
  readonly #commits = new Map<Pull, readonly string[]>();

  /** `skewMs`: how far GitHub's clock is ahead of ours. */
  constructor(count: number, skewMs = 0) {
    this.#skewMs = skewMs;
    for (let number = 1; number <= count; number += 1) this.add();
  }

  #tick(): number {
    this.#now += MINUTE;
    return this.#now;
  }

  /** The time of a new event on GitHub. */
  githubTime(): string {
    return new Date(this.#tick() + this.#skewMs).toISOString();
  }

  add(): void {
    const labels = { ready: ['me', this.githubTime()] };
    this.model.issues.push({ number: this.model.issues.length + 1, comments: [], labels });
  }

  issue(number: number): MockIssue {
    return this.model.issues[number - 1];
  }

  comment(on: Pull | number, text: string, by = 'ann'): void {
    if (typeof on === 'number') this.issue(on).comments.push([by, text, this.githubTime()]);
    else Object.assign(this.model.post(on.comments, by, text), { createdAt: this.githubTime() });
  }

  /** Replaces a description, of which GitHub keeps the history. */
  rewrite(pull: Pull, body: string): void {
    const { nodes = [{ editedAt: pull.fields.createdAt, diff: pull.body }] } = pull.fields.userContentEdits ?? {};
    const lastEditedAt = this.githubTime();
    const userContentEdits = { nodes: [{ editedAt: lastEditedAt, diff: body }, ...nodes] };
    Object.assign(pull, { body, fields: { ...pull.fields, lastEditedAt, userContentEdits } });
  }

  /** Writes comments, by default those with which the latest run ends. */
  async tell(tries = this.#listTries(this.runs.at(-1)).filter(isWorthComment)): Promise<void> {
    const repository = repositoryAt('https://github.com/acme/app');
    const signal = new AbortController().signal;
    await Array.fromAsync(commentOnIssues(tries, { gh: ghOf(this.model), pauseMs: 0, repository, signal }));
  }

  #listTries(logged) {
    return toCloneHistory([logged], this.plannings).tries.filter(({ run }) => run);
  }

  close(number: number, stateReason = 'COMPLETED'): void {
    Object.assign(this.issue(number), { state: 'CLOSED', stateReason, closedAt: this.githubTime() });
  }

  reopen(number: number): void {
    Object.assign(this.issue(number), { state: 'OPEN', reopenedAt: this.githubTime() });
  }

  /** Commits of which each replaces one file never conflict, so the pull request's side is taken. */
  merge(pull: Pull, how: 'merge' | 'squash'): void {
    const commits = this.#commits.get(pull);
    if (commits.length > 0) {
      this.#git(
        'merge',
        '--strategy-option=theirs',
        '--no-commit',
        how === 'squash' ? '--squash' : '--no-ff',
        commits.at(-1),
      );
      this.#git('commit', '--allow-empty', '--message', 'Merged');
    }
    pull.state = 'MERGED';
  }

  revert(number: number, reason = ''): void {
    this.#git('rm', `item-${number}`);
    this.#git('commit', '--message', `Revert "Do #${number}"\n\n${reason}`);
  }

  /**
   * Records `task revert` for the latest fix of an issue, in a run whose landing fails. Returns that run, and a function that
   * delivers it by itself or with a follow-up. Without `into`, it opens a pull request.
   */
  startRevert(number: number, into?: string) {
    const [id, item] = [`revert-${this.runs.length}`, `item-${number}`];
    const { run: origin, tasks } = this.runs.findLast(({ run }) =>
      run.goal?.items.some((one) => one.id === item && one.state === 'done'),
    );
    const continues = origin.result === null ? [origin.id] : [];
    const task = {
      ...TASK,
      id: `${id}/revert`,
      runId: id,
      merged: true,
      source: revertSourceOf(tasks[0], ...(item ? [item] : [])),
    };
    const revert = this.#addLaterRun(id, { revertsIn: origin.key, worktrees: { continues } }, [task]);
    const deliver = (by: 'follow-up' | 'land'): Pull | undefined => {
      const settings = { worktrees: { continues: [...continues, id] } };
      const carrier = by === 'land' ? revert : this.#addLaterRun(`${id}-follow-up`, settings, []);
      const pull = into === undefined ? this.model.open(`raft/${carrier.id}/result`) : undefined;
      const tries = this.#listTries({ run: origin, tasks }).filter(({ source }) => source === `acme/app#${number}`);
      const work = { tasks: [task], tries: tries.map((one) => ({ ...one, pendingRevert: {} })), verify: [] };
      if (pull) pull.body = bodyOf(work, 'acme/app');
      const pullRequest = pull ? `https://github.com/acme/app/pull/${pull.number}` : null;
      carrier.result = { into: into ?? null, pullRequest, error: null };
      const unlanded = origin.result === null ? origin.goal.items.filter(({ state }) => state === 'done') : [];
      if (unlanded.length > 0) this.#git('merge', '--ff-only', unlanded.at(-1).commits[0].commit);
      return pull;
    };
    return { deliver, origin: origin.id, run: revert };
  }

  #addLaterRun(id: string, settings: object, tasks: readonly object[]) {
    const result = { into: null, pullRequest: null, error: 'a file is in the way' };
    const run = { ...RUN, id, key: id, createdAt: this.#tick(), result, settings: JSON.stringify(settings) };
    this.runs.push({ run, tasks });
    return run;
  }

  /** Records a repair of a pull request, which is all that the next fresh clone knows of it. */
  repair({ number }: Pull): void {
    const result = { into: null, pullRequest: `https://github.com/acme/app/pull/${number}`, error: null };
    this.#repairs.push({ run: { ...RUN, id: `repair-${number}`, createdAt: this.#tick(), result }, tasks: [] });
  }

  /** The runs as every reader gets them, with the reverts of later runs. */
  readRuns() {
    const logged = this.runs.map(({ run, tasks }) => ({ run, log: { tasks: async () => tasks } }));
    const withLaterReverts = laterRevertsAmong(logged.toReversed());
    return Promise.all(
      logged.map(async (one) => {
        const run = await withLaterReverts(one);
        return { run, tasks: markReverted(await one.log.tasks(), run.reverted?.tasks) };
      }),
    );
  }

  #git(...args: readonly string[]): void {
    this.repository.git(...args);
    this.#tip = this.repository.git('rev-parse', 'main');
  }

  /** Selects issues as `plan` does, and records that. With `isFresh`, it knows no earlier run or planning. */
  async plan({ goal = '', isFresh = false, limit = 100, named = [], top = this.repository.top } = {}) {
    const tool = ghOf(this.model);
    const gh = (...call) => {
      this.requests += 1;
      return tool(...call);
    };
    const read = await readSelectedIssues(gh, { numbers: named, label: ['ready'], fields: ['comments', 'events'] });
    const repairs = this.#repairs.splice(0);
    const history = isFresh ? toCloneHistory(repairs, []) : toCloneHistory(await this.readRuns(), this.plannings);
    const records = await readIssueRecords(read, { goal, history, repository: top });
    const { candidates, leftOut, source } = listCandidates(read, records);
    const sized = candidates.map((one) => ({ ...one, bytes: 0 }));
    const issues = selectIssues(sized, limit).map(({ issue }) => issue);
    const marks = issues.map(({ number }) => [`acme/app#${number}`, records.get(number).mark]);
    this.plannings.push({ at: this.#tick(), marks: Object.fromEntries(marks) });
    const told = async (number: number) => {
      const issue = issues.find((one) => one.number === number);
      const place = { agentFiles: [], cwd: top, environment: process.env, repository: top };
      const changes = await describeChanges(listToldTries(issue, records), place);
      const remarks = listRemarks(issue, { ...read, changes, records, trustedLabels: [] });
      return remarks.map(({ fate, kind, text }) => `${fate ?? kind}: ${text}`).join('\n');
    };
    const lines = [...describeSkips(leftOut, { records, source }).warnings, ...describeReturns(issues, records)];
    return { lines, numbers: issues.map(({ number }) => number), records, told };
  }

  /** Records a run with these items by number, which lands on `main` or opens a pull request. `fields` replace those of the run. */
  run(ends: Record<number, object>, delivery: 'land' | 'none' | 'pr', fields: object = {}): Pull | undefined {
    const id = `night-${this.plannings.length}-${this.runs.length}`;
    const createdAt = this.#tick();
    const items = Object.entries(ends).map(([number, end]) => ({
      ...{ id: `item-${number}`, title: `Wish ${number}`, source: `acme/app#${number}`, tasks: ['work'], ...end },
    }));
    const commits = this.#commit(id, items);
    if (delivery === 'land' && commits.length > 0) this.#git('merge', '--ff-only', commits.at(-1));
    const goal = { title: 'Issues', status: 'unmet', unfinished: 'skip', criteria: [], items };
    const tasks = [{ ...TASK, id: `${id}/work`, runId: id, merged: true }];
    const pull = delivery === 'pr' ? this.model.open(`raft/${id}/result`) : undefined;
    const pullRequest = pull ? `https://github.com/acme/app/pull/${pull.number}` : null;
    const result = delivery === 'none' ? null : { into: pull ? null : 'main', pullRequest, error: null };
    const run = { ...RUN, id, key: id, goal, result, createdAt, endedAt: this.#tick(), ...fields };
    this.runs.push({ run, tasks });
    if (pull === undefined) return undefined;
    this.#commits.set(pull, commits);
    const tries = this.#listTries({ run, tasks });
    const body = bodyOf({ goal, run, tasks, tries, verify: [] }, 'acme/app', 'A template. Closes #1');
    return Object.assign(pull, { body, fields: { createdAt: this.githubTime() } });
  }

  /** Records a run with `prPerItem`. Returns the pull request of each done item, by its number. */
  runPerItem(ends: Record<number, object>): ReadonlyMap<number, Pull> {
    const alone = Object.entries(ends).map(([number, end]) => {
      this.run({ [number]: end }, 'none');
      return this.runs.pop();
    });
    const [{ run: first, tasks }] = alone;
    const opened = new Map<number, Pull>();
    const pulls: ItemPull[] = [];
    const items = alone.flatMap(({ run }) => run.goal.items);
    const tries = this.#listTries({ run: { ...first, goal: { ...first.goal, items } }, tasks });
    for (const { commits, id } of items.filter(({ state }) => state === 'done')) {
      const [{ commit }] = commits;
      const pull = this.model.open(`raft/${first.id}/item/${id}`, { fields: { createdAt: this.githubTime() } });
      const url = `https://github.com/acme/app/pull/${pull.number}`;
      pulls.push({ branch: pull.branch, items: [id], commits: [{ from: commit, to: commit }], url });
      const described = { ...pulls.at(-1), messages: new Map([[commit, `Do ${id}`]]) };
      pull.body = bodyOf({ goal: { ...first.goal, items }, pull: described, tasks, tries, verify: [] }, 'acme/app');
      this.#commits.set(pull, [commit]);
      opened.set(Number(id.slice(5)), pull);
    }
    const result = pulls.length === 0 ? null : { into: null, pullRequest: pulls[0].url, error: null };
    const goal = { ...first.goal, items: withPullRequests(items, pulls) };
    this.runs.push({ run: { ...first, goal, result, ...(result && { pulls }) }, tasks });
    return opened;
  }

  /** Gives a commit to each item that was built, and returns those of the done ones, which are one branch. */
  #commit(id: string, items): readonly string[] {
    const { git, top } = this.repository;
    const built = [...items.filter(({ state }) => state === 'done'), ...items.filter(({ takenOutBy }) => takenOutBy)];
    if (built.length === 0) return [];
    git('checkout', '--detach');
    for (const item of built) {
      write(top, { [item.id]: `${item.id} of ${id} at ${this.#now}\n` });
      git('add', '--all');
      git('commit', '--message', `Do #${item.id.slice(5)}`);
      item.commits = [{ commit: git('rev-parse', 'HEAD'), task: 'work' }];
    }
    git('checkout', 'main');
    return built.flatMap(({ commits, state }) => (state === 'done' ? commits[0].commit : []));
  }
}
