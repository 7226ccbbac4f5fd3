/**
 * A team around a followed pull request. The follower, its repair runs and git are real, and all in the test's process. A
 * history says what happens, and at which moment of the follower's work.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { externalError } from '#base/errors/errors.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import type { Comment } from '#integrations/forge.ts';
import { splitBlocks } from '#prompts/blocks.ts';
import { followPullRequest } from '#runs/follow/start.ts';
import type { RunEvent } from '#runs/record/events.ts';
import type { Assignment, WorkResult } from '#surfaces/api/work.ts';
import { HostedProject, task } from '../runs/hosted-project.ts';
import { read, TestRepository } from '../worktree/repository.ts';
import { type Files, MemoryForge, RACE } from './memory-forge.ts';

/**
 * In the order of a round. `round`: it is recorded. `push`: between the last fetch of its run and the push. `idle`: nothing is
 * under way. Events with the same moment happen together, and one whose moment does not come happens at `idle`.
 */
export const MOMENTS = [
  ...['after read', 'after rerun', 'before report', 'round', 'launched', 'agent'],
  ...['stopping', 'push', 'before reply', 'after reply', 'idle'],
] as const;
type Moment = (typeof MOMENTS)[number];

const [ANN, BOT] = [
  { login: 'ann', kind: 'user' },
  { login: 'helper', kind: 'bot' },
] as const;

/** More than an approval, which would get no reply. */
export const THANKS = 'thanks for the explanation';

/** `n` numbers the event. The agent acts on the words of a comment: see `Team.#answer`. */
export const EVENTS = {
  'the base moves': (it, n) => it.push('main', { [`main-${n}`]: '' }),
  'the base conflicts': (it, n) => it.push('main', { a: `main ${n}` }),
  'the base breaks the merge': (it, n) => it.push('main', { [`api-${n}`]: '' }) ?? it.forge.rebuild(),
  'the base fails': (it) => it.push('main', { broken: '' }) ?? it.forge.rebuild(),
  'someone pushes': (it, n) => it.push(it.forge.branch, { [`other-${n}`]: '' }),
  'someone pushes to the same file': (it, n) => it.push(it.forge.branch, { a: `other ${n}` }),
  'someone pushes a bug': (it, n) => it.push(it.forge.branch, { [`bug-${n}`]: '' }),
  'someone rewrites the branch': (it) => it.forge.rewrite(),
  'a job is flaky': (it) => it.begin('flaky') ?? it.forge.rebuild(),
  'a check stays red': (it) => it.begin('preview') ?? it.forge.rebuild(),
  'a person asks for a change': (it, n) => it.comment(ANN, `change ${n}`, `T${n}`),
  'a person asks a question': (it, n) => it.comment(ANN, `question ${n}`),
  'a person asks for what is invalid': (it, n) => it.comment(ANN, `invalid ${n}`),
  'a person edits': (it, n) => {
    const { id } = it.forge.comments.find(({ author }) => author === ANN) ?? it.comment(ANN, `question ${n}`);
    it.forge.edit(id, `change ${n}`);
  },
  'a stranger comments': (it, n) => it.comment({ login: 'eve', kind: 'user' }, `stranger ${n}`),
  'the user starts a review': (it) => Object.assign(it.forge, { hasDraftReview: true }),
  'a bot asks for a change': (it, n) => it.comment(BOT, `change ${n}`, `T${n}`),
  'a bot edits its summary for ever': (it, n) => it.comment(BOT, `summary ${n}`),
  'a bot argues for ever': (it, n) => it.comment(BOT, THANKS, `T${n}`),
  'a bot thanks for ever': (it) => it.comment(BOT, THANKS),
  'the pull request is closed': (it) => Object.assign(it.forge, { state: 'closed' }),
  'a request fails': (it) => it.begin('outage'),
  'the follower is killed': (it) => it.begin('kill'),
} as const satisfies Readonly<Record<string, (it: Team, n: number) => unknown>>;

export type History = readonly (readonly [Moment, keyof typeof EVENTS])[];

/** The readings in a row without any other activity after which the follower is idle: with nothing under way, and at all. */
const IDLE_READINGS = { settled: 3, any: 40 } as const;
/** Far more than any history needs. */
const MAX_AGENT_CALLS = 60;

/** No SwarmError, so the follower writes nothing more. */
class Killed extends Error {}

export class Team {
  readonly forge: MemoryForge;
  readonly repository: TestRepository;
  /** What has happened, for the message of a failure. */
  readonly trace: string[] = [];
  /** The checks and comments that each finished call of the agent was sent, by its run. */
  readonly sent: { readonly run: string; readonly item: string }[] = [];
  /** The files that others have added to the branch. */
  readonly pushed: string[] = [];
  /** The latest one with nothing left to happen. */
  status!: FollowStatus;
  readonly #project: HostedProject;
  readonly #conditions = new Set<'flaky' | 'preview' | 'outage' | 'kill'>();
  #history: History[number][] = [];
  #isRacing = false;
  #kill = new AbortController();
  #quiet = 0;
  #calls = 0;
  #run = '';

  private constructor(repository: TestRepository, project: HostedProject) {
    [this.repository, this.#project, this.forge] = [repository, project, new MemoryForge(repository)];
    this.forge.ci = (files, attempt) => this.#ci(files, attempt);
    this.forge.onRequest = (moment) => this.#onRequest(moment);
    project.otherwise = (assignment) => this.#work(assignment);
  }

  /** Opens a pull request, and follows it until the history is over and nothing is under way. */
  static async play(history: History): Promise<Team> {
    const repository = TestRepository.withFiles({ base: '' });
    vi.stubEnv('RAFT_MANAGER_POLL_INTERVAL', '1ms');
    const project = await HostedProject.open(repository);
    const team = new Team(repository, project);
    onTestFinished(() => team.#kill.abort());
    // A repair has the `verify` of the last task, so only its landing finds what is invalid. Others spare that time.
    const verified = [
      { ...task('a'), verify: 'test ! -e invalid' },
      { ...task('b', 'a'), verify: 'true' },
    ];
    const tasks = history.some(([, event]) => event.endsWith('invalid')) ? verified : [task('a')];
    const plan = project.writePlan({ workspace: 'worktree', tasks });
    const { run } = await project.run(plan, { pr: true });
    [team.forge.branch, team.#history] = [run.branch ?? '', [...history]];
    do team.status = await team.#follow(run.key);
    while (team.#conditions.delete('kill'));
    return team;
  }

  async #follow(key: string): Promise<FollowStatus> {
    this.#kill = new AbortController();
    const { signal } = this.#kill;
    const onStatus = (status: FollowStatus): void => {
      const { checks, comments, mergeability, reason } = status;
      if (!signal.aborted) this.status = status;
      this.trace.push(`  ${mergeability} ${JSON.stringify([checks.counts, comments.counts])} ${reason}`);
      if ((checks.counts.repairing ?? comments.counts.repairing) === undefined || this.#run !== '') return;
      this.#reach('round');
      if (this.#conditions.has('kill')) throw new Killed();
    };
    const host = { forge: this.forge, signal, haltSignal: signal, onEvent: this.#onEvent, onStatus };
    const run = await this.#project.services.run(key);
    const last = await followPullRequest(run, { followBots: [BOT.login], isUnattended: true }, host).catch((error) => {
      if (!this.#conditions.has('kill')) throw error;
      return this.status;
    });
    return last.state === 'stopped' ? this.status : last;
  }

  readonly #onEvent = (event: RunEvent): void => {
    if (event.type === 'warning') this.trace.push(`  warning: ${event.text}`);
    if (event.type === 'started') this.#run = event.runId;
    if (event.type === 'launched' || event.type === 'stopping') this.#reach(event.type);
    if (event.type === 'stopping') this.#reach('push');
    if (this.#conditions.has('kill')) this.#kill.abort();
  };

  #onRequest(moment: string): void {
    if (moment === 'before read') this.#beforeReading();
    else if (moment === 'after reply') this.#answerReply();
    this.#reach(moment);
    if (this.#conditions.has('kill')) throw new Killed();
    if (this.#conditions.delete('outage')) throw externalError('unavailable', 'cannot connect');
  }

  #beforeReading(): void {
    const { forge } = this;
    this.#run = '';
    this.#finishRace();
    const { checks, comments, head, mergeability } = this.status ?? {};
    const states = Object.keys({ ...checks?.counts, ...comments?.counts }).join();
    const isSettled = head === forge.head && mergeability === 'mergeable' && !/failed|ing\b/.test(states);
    this.#quiet += 1;
    // A reply may wait for the draft.
    const isDraftDue = forge.hasDraftReview && this.status?.reason.includes('your review');
    if (!isDraftDue && this.#quiet <= (isSettled ? IDLE_READINGS.settled : IDLE_READINGS.any)) return;
    this.#quiet = 0;
    if (isDraftDue) forge.hasDraftReview = false;
    else if (this.#history.length > 0) this.#reach(this.#history[0]?.[0] ?? '');
    else if (forge.filesOf(forge.base).has('broken')) forge.push('main', { broken: null });
    else this.#kill.abort();
  }

  /** Lets the next events happen if this is their moment. */
  #reach(moment: string): void {
    if (!moment.endsWith('read')) this.#quiet = 0;
    const position = (one: string): number => MOMENTS.indexOf(one as Moment);
    // Not every round has each moment, such as a rerun.
    const isDue = (one: Moment): boolean => one === moment || (position(one) < position(moment) && moment === 'round');
    for (let next = this.#history[0]; next !== undefined && isDue(next[0]); next = this.#history[0]) {
      this.#history.shift();
      this.#quiet = 0;
      this.trace.push(`${moment}: ${next[1]}`);
      this.#finishRace();
      this.#isRacing = moment === 'push';
      EVENTS[next[1]](this, this.trace.length);
    }
  }

  /** For a repair that had nothing to push. */
  #finishRace(): void {
    const race = join(this.forge.bare, RACE);
    if (!existsSync(race)) return;
    this.forge.git(['fast-import', '--quiet'], read(race));
    rmSync(race);
  }

  /** The bot answers as soon as it has a reply. */
  #answerReply(): void {
    const { body, id = '', thread } = this.forge.comments.find((one) => one.id === this.forge.replies.at(-1)?.to) ?? {};
    if (body?.startsWith('summary')) this.forge.edit(id, body);
    if (body === THANKS) this.comment(BOT, body, thread?.id);
  }

  /** The rounds that were started again on the commits of others. */
  get redone(): number {
    return this.#project.warnings.filter((text) => text.includes(' done again ')).length;
  }

  begin(condition: 'flaky' | 'preview' | 'outage' | 'kill'): undefined {
    this.#conditions.add(condition);
  }

  push(branch: string, files: Readonly<Record<string, string>>): undefined {
    if (branch !== 'main') this.pushed.push(...Object.keys(files));
    this.forge.push(branch, files, { isRacing: this.#isRacing });
  }

  comment(author: Comment['author'], body: string, thread?: string): Comment {
    return this.forge.post({ author, body, ...(thread && { thread: { id: thread, path: 'a', line: 1, diff: '' } }) });
  }

  /** Only a pull request has the file `work`. */
  #ci(files: Files, attempt: number): Record<string, boolean> {
    const isPull = files.has('work');
    return {
      test: !isPull || (unfixed([...files.keys()]).length === 0 && !(this.#conditions.has('flaky') && attempt === 1)),
      lint: !files.has('broken'),
      ...(isPull && this.#conditions.has('preview') && { preview: false }),
    };
  }

  /** An agent that fixes what it can see, and keeps trying what it cannot fix. */
  async #work({ prompt = '', signal, taskId, worktree }: Assignment): Promise<WorkResult> {
    const path = worktree?.path ?? '';
    const write = (name: string, text = ''): void => writeFileSync(join(path, name), `${text}\n`);
    if (taskId === 'a') return [write('a', 'a'), write('work')].join();
    if (taskId === 'b') return [write('b')].join();
    this.#reach('agent');
    if (this.#conditions.has('kill') || ++this.#calls > MAX_AGENT_CALLS) this.#kill.abort();
    if (this.#kill.signal.aborted) {
      return new Promise((resolve) =>
        signal.aborted ? resolve('') : signal.addEventListener('abort', () => resolve('')),
      );
    }
    const hasConflict = read(path, 'a').includes('<<<<<<<');
    const lines = splitBlocks(prompt).flatMap(({ label = '', text }) => this.#answer(label, text, write, path));
    // Last, because a resolution that only repeats the agent's side is returned to it.
    if (hasConflict) write('a', `resolved ${this.#calls}`);
    this.trace.push(`  agent ${this.#run}/${taskId}${hasConflict ? ' (conflict)' : ''}: ${lines.join('; ')}`);
    const hasChanged = this.repository.in(path, 'status', '--porcelain') !== '';
    return [...lines, hasChanged ? 'DONE' : 'NO CHANGES: nothing to change'].join('\n');
  }

  #answer(label: string, text: string, write: (name: string, text?: string) => void, path: string): readonly string[] {
    const [, check] = (label === 'failed check' && /^check: (\w+)/m.exec(text)) || [];
    const [, number] = /^comment (\d+)$/.exec(label) ?? [];
    const item = check ?? (number && /^(.*):\n(.*)/m.exec(text)?.slice(1).join(': '));
    if (item === undefined) return [];
    this.sent.push({ run: this.#run, item });
    if (check === 'test') for (const name of unfixed(readdirSync(path))) write(`fix-${name}`);
    if (check === 'preview') write(`try-${this.#calls}`);
    if (check !== undefined) return [`looked at ${check}`];
    const [, kind, n] = /(change|invalid) (\d+)/.exec(item) ?? [];
    if (kind === 'invalid') write('invalid');
    if (kind !== 'change') return [`[${number}] answered: ${item}`];
    // After a rewrite the branch may have that file already.
    write(`change-${n}`, `${this.#calls}`);
    write('a', `change ${n}`);
    return [`[${number}] changed: ${item}`];
  }
}

/** The files that make `test` fail. */
function unfixed(names: readonly string[]): readonly string[] {
  return names.filter((name) => /^(?:bug|api)-/.test(name) && !names.includes(`fix-${name}`));
}
