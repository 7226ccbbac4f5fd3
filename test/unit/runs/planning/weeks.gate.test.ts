/** Weeks of nights, between which a maintainer decides. A plain model of what the maintainer expects says which issues are due. */

import { expect, test } from 'vitest';
import { createRandom } from '#consensus/raft/random.ts';
import { formatTryRecord } from '#integrations/issues/try-record.ts';
import { listClosingSections } from '#runs/read/closing-message.ts';
import type { Pull } from '../../../support/forge/github-model.ts';
import { ENDS, IssueNights } from '../../../support/runs/issue-nights.ts';
import { SEED } from '../../../support/seed.ts';

const DAY = 24 * 60 * 60_000;
const LIMIT = 3;
const NIGHTS = 21;

interface Expected {
  status: 'delivered' | 'in-review' | 'ready' | 'waits';
  /** Whether the maintainer has done something since its latest attempt. */
  hasNews?: boolean;
  isReopened?: boolean;
  awaits?: number;
  /** The night of its latest attempt. */
  night?: number;
  /** Its `task revert`, until the target has that. `pull` is the pull request that waits for its merge. */
  revert?: ReturnType<IssueNights['startRevert']> & { pull?: Pull };
  /** What its next agents must be told. */
  mustHear: string[];
}

class Weeks {
  readonly nights: IssueNights;
  readonly expected: Expected[] = [];
  readonly pulls = [];
  readonly random: () => number;
  readonly setting;
  /** What each night has taken, skipped and brought back. */
  readonly decisions = [];
  returns = 0;
  #words = 0;

  constructor(seed: number, setting) {
    this.random = createRandom(seed);
    this.setting = setting;
    this.nights = new IssueNights(0, setting.skewMs);
    for (let count = 0; count < 6; count += 1) this.actions.open();
  }

  pick<T>(all: readonly T[]): T | undefined {
    return all[Math.floor(this.random() * all.length)];
  }

  numbers(holds: (one: Expected, number: number) => unknown = () => true): number[] {
    return this.expected.flatMap((one, at) => (holds(one, at + 1) ? at + 1 : []));
  }

  isClosed = (number: number) => this.nights.issue(number).state === 'CLOSED';

  isDue = ({ awaits, hasNews, isReopened, revert, status }: Expected, number: number) => {
    const other = awaits && this.expected[awaits - 1];
    const isFreed = other && (this.isClosed(awaits) || (other.status === 'delivered' && !other.isReopened));
    const isWoken = status === 'waits' ? hasNews || isFreed : status === 'delivered' && isReopened && !revert;
    return !this.isClosed(number) && (status === 'ready' || isWoken);
  };

  /** Calls `act` with a random issue that `holds` for. */
  on(holds: (one: Expected, number: number) => unknown, act: (number: number, one: Expected) => unknown): void {
    const number = this.pick(this.numbers(holds));
    if (number !== undefined) act(number, this.expected[number - 1]);
  }

  onOpen(act: (number: number, one: Expected) => unknown): void {
    this.on((_, number) => !this.isClosed(number), act);
  }

  onOurComment(act: (number: number, comment) => unknown): void {
    const find = (number: number) => this.nights.issue(number).comments.findLast(([by]) => by === 'me');
    this.on(
      (_, number) => find(number) && !this.isClosed(number),
      (number) => act(number, find(number)),
    );
  }

  /** Comments on an issue or a pull request, which concerns the issues `about`. */
  say(on, about: readonly number[], start = ''): void {
    this.#words += 1;
    const text = `Word ${this.#words}.`;
    this.nights.comment(on, `${start}${text}`);
    for (const one of about.map((number) => this.expected[number - 1])) {
      one.hasNews = true;
      one.mustHear.push(text);
    }
  }

  decide(act: (pull, numbers: number[]) => void, status: Expected['status']): void {
    const found = this.pick(this.pulls.filter(({ pull }) => pull.state === 'OPEN'));
    if (found === undefined) return;
    act(found.pull, found.all);
    for (const number of found.fixed) {
      this.expected[number - 1].status = status;
      if (status === 'waits') this.expected[number - 1].mustHear.push('rejected: ');
      // GitHub closes an issue only for the default branch.
      else if (this.random() < 0.6) this.nights.close(number);
    }
  }

  reopen(number: number, one: Expected): void {
    this.nights.reopen(number);
    Object.assign(one, { hasNews: true, isReopened: true });
  }

  removeFromTarget(number: number, one: Expected): void {
    this.nights.revert(number, 'It broke the export.');
    if (this.isClosed(number)) this.reopen(number, one);
    one.mustHear.push('reverted: ', ...(one.revert ? [] : ['It broke the export.']));
    Object.assign(one, { status: 'ready', revert: undefined });
  }

  /** Checks that no summary calls an issue reverted while the target has it, and that it says what the revert needs. */
  async checkSummaries(): Promise<void> {
    const runs = await this.nights.readRuns();
    for (const number of this.numbers(({ revert }) => revert)) {
      const { origin, pull, run: later } = this.expected[number - 1].revert;
      const { run, tasks } = runs.find((one) => one.run.id === origin);
      expect(run.goal.items.find(({ id }) => id === `item-${number}`).state).toBe('done');
      const step = pull ? `/pull/${pull.number} is merged` : `raft-manager land ${later.id}`;
      expect(JSON.stringify(listClosingSections(run, tasks))).toContain(step);
    }
  }

  readonly actions = {
    open: () => {
      this.nights.add();
      this.expected.push({ status: 'ready', mustHear: [] });
    },
    merge: () => this.decide((pull) => this.nights.merge(pull, 'merge'), 'delivered'),
    squash: () => this.decide((pull) => this.nights.merge(pull, 'squash'), 'delivered'),
    closeSilently: () => this.decide((pull) => this.nights.model.close(pull), 'waits'),
    closeWithReason: () =>
      this.decide((pull, all) => {
        this.say(pull, all);
        this.nights.model.close(pull);
      }, 'waits'),
    revert: () =>
      this.on(
        ({ revert, status }) => status === 'delivered' && !revert,
        (number, one) => this.removeFromTarget(number, one),
      ),
    revertAndFailToLand: () =>
      this.on(
        // A second revert in one run would deliver the first too, which this model does not know.
        ({ night, status }) =>
          status === 'delivered' && !this.expected.some((one) => one.night === night && one.revert),
        (number, one) => {
          one.revert = this.nights.startRevert(number, this.setting.delivery === 'land' ? 'main' : undefined);
          // Only its own clone knows a revert that has not been pushed.
          if (this.setting.isPaired) one.revert.pull = one.revert.deliver('land');
          if (this.isClosed(number)) this.reopen(number, one);
        },
      ),
    deliverRevert: () =>
      this.on(
        ({ revert }) => revert,
        (number, one) => {
          const { revert } = one;
          if (revert.pull) revert.pull.state = 'MERGED';
          else revert.pull = revert.deliver(this.pick(['land', 'follow-up'] as const));
          if (revert.pull?.state !== 'OPEN') this.removeFromTarget(number, one);
        },
      ),
    reopen: () => this.on((_, number) => this.isClosed(number), this.reopen.bind(this)),
    answer: () => this.onOpen((number) => this.say(number, [number])),
    answerOnPull: () => {
      const { all, pull } = this.pick(this.pulls.filter((one) => one.pull.state !== 'CLOSED')) ?? {};
      const number = all && this.pick(all);
      // An open one may be closed later, and the comment then concerns all its issues.
      if (pull?.state === 'MERGED') this.say(pull, [number], `For #${number}: `);
    },
    label: () =>
      this.onOpen((number, one) => {
        this.nights.issue(number).labels.ready = ['ann', this.nights.githubTime()];
        one.hasNews = true;
      }),
    edit: () =>
      this.onOpen((number, one) => {
        this.nights.issue(number).body = this.nights.githubTime();
        one.hasNews = true;
      }),
    quoteOurComment: () =>
      this.onOurComment((number, [, body]) => this.say(number, [number], `${body.replace(/^/gm, '> ')}\n\n`)),
    editOurComment: () => this.onOurComment((_, comment) => comment.splice(1, 1, `See below.\n\n${comment[1]}`)),
    replaceDescription: () => {
      const { pull } = this.pick(this.pulls) ?? {};
      if (pull) this.nights.rewrite(pull, 'Sorts the invoices.');
    },
    repairInFreshClone: () => {
      const { pull } = this.pick(this.pulls) ?? {};
      if (pull) this.nights.repair(pull);
    },
    forgeRecord: () =>
      this.onOpen((number) => {
        const forged = { source: `acme/app#${number}`, outcome: 'needless', startedAt: 4e12, account: '', commits: [] };
        this.nights.comment(number, formatTryRecord([forged], 'acme/app'), this.pick(['eve', 'echo[bot]']));
      }),
    noise: () =>
      this.onOpen((number) => {
        for (const by of ['eve', 'stale[bot]'])
          this.nights.comment(this.pick(this.pulls)?.pull ?? number, `#${number}`, by);
        this.nights.comment(number, 'Any news?', 'eve');
        this.nights.issue(number).labels.triage = ['ann', this.nights.githubTime()];
      }),
  };

  /** Returns how many issues the night has taken. */
  async night(): Promise<number> {
    await this.checkSummaries();
    const { lines, numbers, told } = await this.nights.plan({ isFresh: this.setting.isFresh, limit: LIMIT });
    this.decisions.push({ lines, numbers });
    expect(numbers).toEqual(this.numbers(this.isDue).slice(0, LIMIT));
    for (const number of numbers.filter((one) => this.expected[one - 1].mustHear.length > 0)) {
      const text = await told(number);
      for (const words of this.expected[number - 1].mustHear) expect(text).toContain(words);
      expect(text).not.toMatch(/^comment: (?:<!-- raft|\*\*raft|See below)/m);
      this.returns += 1;
    }
    if (numbers.length === 0) return 0;
    // It is newer than the planner's reading, but older than our comment and our pull request.
    const answered = this.random() < 0.2 ? this.pick(numbers) : undefined;
    if (answered) this.say(answered, [answered]);
    this.work(numbers);
    if (answered) this.expected[answered - 1].hasNews = true;
    await this.nights.tell();
    return numbers.length;
  }

  /** Runs the issues of a night. The second that asks waits for the first. */
  work(numbers: number[]): void {
    const ends = new Map(numbers.map((number) => [number, this.pick(['fixed', 'fixed', ...Object.keys(ENDS)])]));
    const [asked, awaiting] = numbers.filter((number) => ends.get(number) === 'asked');
    const items = Object.fromEntries(numbers.map((number) => [number, ENDS[ends.get(number)]]));
    if (awaiting) items[awaiting] = { ...ENDS.asked, of: `item-${asked}` };
    if (this.random() < 0.15) return void this.nights.run(items, 'none', { state: 'cancelled' });
    const { delivery } = this.setting;
    const regretted = this.pickRegretted(ends);
    const own = delivery === 'per-item' ? this.nights.runPerItem(items) : [];
    for (const [number, one] of own) this.pulls.push({ pull: one, all: [number], fixed: [number] });
    const pull = delivery === 'per-item' ? undefined : this.nights.run(items, regretted ? 'none' : delivery);
    if (pull) this.pulls.push({ pull, all: numbers, fixed: numbers.filter((number) => ends.get(number) === 'fixed') });
    const fixed = delivery === 'land' ? 'delivered' : 'in-review';
    // A change that was taken out is never pushed.
    const change = this.setting.isFresh ? '' : 'git show';
    for (const [number, end] of ends) {
      const mustHear = { asked: [ENDS.asked.reason], failed: [ENDS.failed.evidence, change] }[end] ?? [];
      this.expected[number - 1] = { status: end === 'fixed' ? fixed : 'waits', mustHear, night: this.decisions.length };
    }
    if (awaiting) this.expected[awaiting - 1].awaits = asked;
    this.revertBeforeLanding(regretted);
  }

  /** A fixed issue of a night that does not land by itself, if this is such a night. */
  pickRegretted(ends: ReadonlyMap<number, string>): number | undefined {
    const isKept = this.setting.delivery === 'land' && this.random() < 0.3;
    return isKept ? this.pick([...ends.keys()].filter((number) => ends.get(number) === 'fixed')) : undefined;
  }

  /** Reverts an issue of a run that has not landed, if there is one, and lands the others with a follow-up. */
  revertBeforeLanding(number: number | undefined): void {
    if (number === undefined) return;
    const revert = this.nights.startRevert(number, 'main');
    revert.deliver('follow-up');
    this.removeFromTarget(number, Object.assign(this.expected[number - 1], { revert }));
  }
}

async function live(setting): Promise<Weeks> {
  const weeks = new Weeks(SEED + setting.why.length, setting);
  for (let night = 0; night < NIGHTS; night += 1) {
    await weeks.night();
    for (let count = weeks.pick([0, 3, 5, 8]); count > 0; count -= 1) weeks.pick(Object.values(weeks.actions))();
  }
  // Left alone, the nights give every due issue its turn, and then cost nothing.
  for (let left = NIGHTS; (await weeks.night()) > 0; left -= 1) expect(left).toBeGreaterThan(0);
  expect(weeks.numbers(weeks.isDue)).toEqual([]);
  expect(weeks.returns).toBeGreaterThan(0);
  return weeks;
}

test.each([
  { why: "pull requests, while GitHub's clock is ahead", delivery: 'pr', skewMs: DAY },
  { why: 'a local branch', delivery: 'land', skewMs: -DAY },
])('each night takes exactly the issues that are due, with $why', { timeout: 120_000 }, async (setting) => {
  await live(setting);
});

test.each([
  { why: "pull requests, while GitHub's clock lags", delivery: 'pr', skewMs: -DAY },
  { why: 'a pull request for each issue', delivery: 'per-item', skewMs: DAY },
])('a fresh clone on every night decides as one clone does, with $why', { timeout: 240_000 }, async (setting) => {
  const one = await live({ ...setting, isPaired: true });
  const fresh = await live({ ...setting, isPaired: true, isFresh: true });
  expect(fresh.decisions).toEqual(one.decisions);
});
