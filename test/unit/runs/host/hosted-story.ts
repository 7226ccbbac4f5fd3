/** Hosts one run against a real swarm in this process, and records what the host does, in order. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { assert, onTestFinished, vi } from 'vitest';
import type { SwarmError } from '#base/errors/errors.ts';
import { whenAborted } from '#base/time/abortable-wait.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { RunFence, TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { isActive } from '#domain/run/completion.ts';
import { UNATTENDED } from '#runs/host/detach.ts';
import { executeRun } from '#runs/host/lifecycle.ts';
import type { RunReport } from '#runs/host/report.ts';
import { Successor } from '#runs/machines/successor.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { encodeSettings } from '#runs/record/settings.ts';
import { ClusterClient } from '#swarm/client/client.ts';
import { clientOfRun, type TaskClient } from '#swarm/client/run-view.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { Host } from '#swarm/hosting/host.ts';
import type { EmbeddedLaunch } from '#swarm/hosting/launch.ts';
import { HostedProject, task } from '../../../support/runs/hosted-project.ts';
import { until } from '../../../support/swarm/instances.ts';
import { addRemote } from '../../../support/worktree/queue.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

export type Role = 'local' | 'shared' | 'stand-in';

/** Commands that belong to the merge queue. */
const UNRECORDED = /-(queue|merge|landing)$/;
const RECORDED_EVENTS = new Set(['launched', 'started', 'draining', 'halted', 'stopping', 'stopped']);
const RECORDED_WARNINGS = /^(stopping the run|connected to the swarm again)/;

/** A run with the tasks `a` and `b`, which depends on `a`. It lands on `main`. */
export class HostedStory {
  readonly interrupt = new AbortController();
  readonly project: HostedProject;
  readonly repository: TestRepository;
  /** The client of the user and of other machines. Its commands are not recorded. */
  readonly log: TaskClient;
  readonly #role: Role;
  #planned: PlannedRun;
  readonly #trace: string[] = [];
  readonly #hooks = new Map<string, () => unknown>();
  readonly #halt = new AbortController();
  readonly #halted = new AbortController();
  readonly #started = new AbortController();
  readonly #scripts: Promise<unknown>[] = [];
  #latestLeaseChange: Promise<unknown> = Promise.resolve();
  #workers: EmbeddedLaunch | undefined;

  static async open(role: Role): Promise<HostedStory> {
    onTestFinished(() => void vi.restoreAllMocks());
    // The story decides who takes over, so the member must not start a host process of its own.
    vi.spyOn(Successor.prototype, 'onApplied').mockReturnValue();
    const repository = TestRepository.withFiles({ 'base.txt': 'base\n' });
    if (role !== 'local') addRemote(repository);
    repository.git('worktree', 'add', '--quiet', '-b', 'side', checkoutOf(repository));
    const project = await HostedProject.open({ top: checkoutOf(repository) });
    const plan = { workspace: 'worktree', into: 'main', tasks: [task('a'), task('b', 'a')] };
    const planned = await project.plan(project.writePlan(plan), role === 'local' ? {} : { remote: 'origin' });
    // A run with embedded workers is never shared, but these workers only replace processes.
    const { isEmbedded: _isEmbedded, ...settings } = planned.settings;
    return new HostedStory(role, project, repository, { ...planned, settings });
  }

  private constructor(role: Role, project: HostedProject, repository: TestRepository, planned: PlannedRun) {
    this.#role = role;
    this.project = project;
    this.repository = repository;
    this.#planned = planned;
    const client = new ClusterClient({ ...project.context.identity, folder: standingSwarm(project.context.project) });
    onTestFinished(() => client.close());
    this.log = clientOfRun(client.unscoped, planned.name);
  }

  /** The linked worktree in which the user starts the run. */
  get checkout(): string {
    return checkoutOf(this.repository);
  }

  /** Makes the run stop at its first outage. */
  limitOutages(): this {
    this.#planned = { ...this.#planned, settings: { ...this.#planned.settings, outageLimitMs: { given: 1 } } };
    return this;
  }

  /** Calls `action` once, before the host first takes `step`. The step fails if `action` does. */
  before(step: string, action: () => unknown): void {
    this.#hooks.set(step, action);
  }

  /** Makes the first `step` fail without reaching the log. */
  fail(step: string, error: SwarmError): void {
    this.before(step, () => Promise.reject(error));
  }

  /** Calls `action` once the run has started, while the agent of `a` is at work. `finish` lets the agent succeed. */
  whileWorking(action: (finish: () => void) => unknown): void {
    const working = Promise.all([this.project.hold('a'), whenAborted(this.#started.signal)]);
    this.#scripts.push(working.then(([finish]) => action(finish)));
  }

  /** The lease of the attempt at `a`. */
  async attempt(): Promise<{ readonly taskId: string; readonly fence: number }> {
    const found = await this.log.query({ kind: 'task', id: 'a' });
    assert(found?.fence != null);
    return { taskId: 'a', fence: found.fence };
  }

  async held(): Promise<RunFence> {
    const [run] = await this.log.query({ kind: 'runs', runId: this.#planned.name });
    assert(run);
    return { runId: run.id, fence: run.fence };
  }

  /** Starts or resumes the run as a user on the machine `laptop` does. */
  startElsewhere(): Promise<RunFence> {
    const { base = '', key, name, settings } = this.#planned;
    const sharing = { host: 'laptop', helpers: 'joined' } as const;
    const plan = { settings: encodeSettings(this.project.context.project, key, settings), base, into: 'main', sharing };
    return this.log.execute({ kind: 'start-run', key, name, plan, taken: [] });
  }

  /** Lets the lease of the host expire, and takes the run over as a stand-in on the machine `server`. */
  standIn(): Promise<RunFence> {
    return this.#changeLease(async () => {
      const held = await this.#expire();
      return this.log.execute({ kind: 'take-run', ...held, host: 'server', helpers: 'joined', isStandIn: true });
    });
  }

  /** Kills the workers, as a second Ctrl-C does, and waits until they are gone. */
  halted(): Promise<void> {
    this.#halt.abort();
    return whenAborted(this.#halted.signal);
  }

  /** Reports that the workers of the host cannot be restarted. */
  loseWorkers(): void {
    assert(this.#workers);
    for (const { id } of loadRoster(this.#workers.folder).nodes)
      this.#workers.onEvent({ type: 'gave-up', id: id as NodeId, reason: 'it crashes' });
  }

  /** Hosts the run. Returns the steps of the host, its report or error, and what it has left behind. */
  async play(): Promise<{ readonly steps: string; readonly outcome: string; readonly left: string }> {
    await until(async () => (await this.log.query({ kind: 'overview' })).level === LATEST_LEVEL);
    const run = this.#role === 'stand-in' ? await this.#planTakeover() : this.#planned;
    this.#watch();
    const { context } = this.project;
    const embedWorkers: RunContext['embedWorkers'] = (launch) => {
      assert(context.embedWorkers);
      this.#workers = launch;
      return context.embedWorkers(launch);
    };
    const onEvent = (event: RunEvent): void => {
      if (RECORDED_EVENTS.has(event.type)) this.#trace.push(`<${event.type}>`);
      if (event.type === 'warning' && RECORDED_WARNINGS.test(event.text)) this.#trace.push('<warning>');
      if (event.type === 'started') this.#started.abort();
      if (event.type === 'halted') this.#halted.abort();
    };
    const host = { signal: this.interrupt.signal, haltSignal: this.#halt.signal, onEvent };
    const hosting = executeRun(run, UNATTENDED, host, { ...context, embedWorkers });
    const [outcome] = await Promise.all([
      hosting.then(describeReport, ({ code, message }: SwarmError) => `throws ${code}: ${message}`),
      ...this.#scripts,
    ]);
    const steps = this.#trace.join(' ');
    const [stored] = await this.log.query({ kind: 'runs', runId: this.#planned.name });
    const hasDirectory = existsSync(runFolderOf(context.project, run.key).root);
    return {
      steps,
      outcome: outcome.replaceAll(this.checkout, 'CHECKOUT').replaceAll(run.name, 'RUN'),
      left: stored?.state ?? (hasDirectory ? 'a directory' : 'nothing'),
    };
  }

  /** The host renews its lease on a timer. Renewals and takeovers take turns, so that none falls between an expiry and its takeover. */
  #changeLease<Result>(change: () => Promise<Result>): Promise<Result> {
    const changed = this.#latestLeaseChange.then(change);
    this.#latestLeaseChange = Promise.allSettled([changed]);
    return changed;
  }

  async #expire(): Promise<RunFence> {
    const held = await this.held();
    const { lines } = await this.log.query({ kind: 'log', from: held.fence, limit: 10_000 });
    const renewal = lines.findLast(({ command }) => (command as TaskCommand | null)?.kind === 'renew-run');
    await this.log.execute({ kind: 'expire-run', ...held, renewedAt: renewal?.index ?? held.fence });
    return held;
  }

  async #planTakeover(): Promise<PlannedRun> {
    await this.startElsewhere();
    await this.log.execute({ kind: 'submit', key: this.#planned.key, tasks: this.#planned.tasks });
    const { fence } = await this.#expire();
    const resumedIn = standingSwarm(this.project.context.project).root;
    return { ...this.#planned, tasks: [], duty: 'stand-in', resumedIn, staleFence: fence };
  }

  async #take(step: string): Promise<void> {
    this.#trace.push(step);
    const hook = this.#hooks.get(step);
    this.#hooks.delete(step);
    await hook?.();
  }

  /** Records the calls of the host's clients and workers, and passes them on. */
  #watch(): void {
    const take = (step: string): Promise<void> => this.#take(step);
    const changeLease = this.#changeLease.bind(this);
    const { close, execute, scopeTo } = ClusterClient.prototype;
    const clients = new Set<ClusterClient>();
    vi.spyOn(ClusterClient.prototype, 'scopeTo').mockImplementation(function (this: ClusterClient, runId) {
      clients.add(this);
      scopeTo.call(this, runId);
    });
    vi.spyOn(ClusterClient.prototype, 'execute').mockImplementation(async function (
      this: ClusterClient,
      command: TaskCommand,
      options,
    ) {
      if (command.kind === 'renew-run') return changeLease(() => execute.call(this, command, options));
      if (command.kind === 'start-run' || command.kind === 'take-run') clients.add(this);
      if (clients.has(this) && !UNRECORDED.test(command.kind)) await take(command.kind);
      return execute.call(this, command, options);
    });
    vi.spyOn(ClusterClient.prototype, 'close').mockImplementation(async function (this: ClusterClient) {
      if (clients.has(this)) await take('[disconnect]');
      return close.call(this);
    });
    const started = vi.spyOn(Host.prototype, 'start').mock.contexts;
    for (const name of ['drain', 'halt', 'stop'] as const) {
      const method: (...args: never[]) => Promise<void> = Host.prototype[name];
      vi.spyOn(Host.prototype, name).mockImplementation(async function (this: Host, ...args: unknown[]) {
        if (started.includes(this)) await take(`[${name}]`);
        return method.apply(this, args as never[]);
      });
    }
  }
}

function checkoutOf({ folder }: TestRepository): string {
  return join(folder, 'checkout');
}

function describeReport({ landing, run, tasks }: RunReport): string {
  const states = tasks
    .map(({ id, state }) => `${id} ${isActive(state) || state === 'queued' ? 'open' : state}`)
    .join(', ');
  return `${run.state}${run.reason ? ` (${run.reason})` : ''}; ${states}; into ${landing?.into}`;
}
