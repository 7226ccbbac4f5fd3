/** A run whose tasks are merged, in a real repository and the real state machine, but without a swarm of processes. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import type { CommandOf, RunFence, TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { RunGoal } from '#domain/goal/goal.ts';
import type { RunJson } from '#domain/run/run.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { type LandOptions, landEndedRun } from '#runs/act/land-ended.ts';
import { writeArchive } from '#runs/host/clean-up.ts';
import { closeOrStop, endingOf } from '#runs/host/conclusion.ts';
import { whyOtherLogin } from '#runs/host/stand-in.ts';
import { Lander } from '#runs/land/landing.ts';
import { isInterrupted, type Landing, landingOf } from '#runs/land/landing-outcome.ts';
import { Run } from '#runs/project/run.ts';
import { SwarmLog } from '#runs/read/log-reader.ts';
import { liveLog } from '#runs/read/run-log.ts';
import { logStore, type RunStore } from '#runs/read/run-store.ts';
import type { RunContext } from '#runs/record/context.ts';
import type { RunEvent } from '#runs/record/events.ts';
import { encodeSettings, type RunSettings, worktreesOf } from '#runs/record/settings.ts';
import { type Hosting, openHosting } from '#surfaces/api/run-hosting.ts';
import type { Work } from '#surfaces/api/work.ts';
import { clientOfRun, type TaskClient } from '#swarm/client/run-view.ts';
import { runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { openProject, prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { planSwarm } from '#swarm/hosting/plan-swarm.ts';
import { answerOf } from '#swarm/server/queries.ts';
import { headRef } from '#work/git/place.ts';
import { updateRefs } from '#work/git/refs.ts';
import { commitOn } from '../../../support/worktree/queue.ts';
import { type TestRepository, write } from '../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../../work/attempt/worktree-swarm.ts';

type Files = Readonly<Record<string, string>>;
type Place = Partial<NonNullable<RunSettings['worktrees']>>;

export const RESULT = 'raft/r1/result';

export interface MergedTask {
  readonly files: Files;
  /** Replaces that of the plan. Null: it has none. */
  readonly verify?: string | null;
  readonly directory?: string;
  readonly subject?: string;
  readonly dependsOn?: readonly string[];
}

export interface Plan {
  /** Default: `a` and then `b`, which have added `a.txt` and `b.txt`. */
  readonly tasks?: Readonly<Record<string, MergedTask>>;
  /** A shell script. */
  readonly verify?: string;
  /** Default: `main`. Null: the run has no target. */
  readonly into?: string | null;
  readonly goal?: RunGoal;
  /** Further settings of every task. */
  readonly worktree?: Pick<WorktreeSpec, 'commitPerItem' | 'history' | 'maxFileBytes' | 'setup'>;
  /** The run was asked to follow its pull request. */
  readonly follow?: true;
  /** Of the workers in the settings. Default: one that takes prompts. */
  readonly executor?: 'command';
  /** As for `WorktreeSwarm`, whose worker divides a task only if its executor has a real name. */
  readonly executors?: readonly string[];
  /** What the user does before the run starts at HEAD. May return further settings. */
  before?(repository: TestRepository): Place | undefined | Promise<Place>;
}

const TASKS = { a: { files: { 'a.txt': 'a\n' } }, b: { files: { 'b.txt': 'b\n' } } };

/** Starts the run `r1` on a repository whose `main` has `base.txt`, and merges its tasks. */
export async function mergedRun(plan: Plan = {}): Promise<MergedRun> {
  const { executors } = plan;
  const swarm = new WorktreeSwarm({ files: { 'base.txt': 'base\n' }, hasOwnRun: true, executors });
  const { place, top } = swarm.repository;
  const worktrees = { repository: top, root: place.root, branch: 'main', continues: [] };
  const roster = planSwarm({
    ...{ name: 'r1', instances: 1, port: 0, workspace: top, requireHooks: false, leaseMs: 300_000 },
    definitions: [await loadAgentFile(DEFAULT_AGENT)],
    work: { executor: plan.executor ?? 'exec: true {promptFile}' },
  });
  const besides = { given: {}, otherwise: {} };
  const settings = { roster, besides, worktrees: { ...worktrees, ...(await plan.before?.(swarm.repository)) } };
  const run = new MergedRun(swarm, { ...settings, ...present({ follow: plan.follow }) }, plan);
  for (const [id, task] of Object.entries(plan.tasks ?? TASKS)) await run.merge(id, task);
  return run;
}

/** The same for a run without a target, after its end. */
export async function endedRun(plan: Plan = {}): Promise<MergedRun> {
  const run = await mergedRun({ into: null, ...plan });
  run.finish();
  return run;
}

export class MergedRun {
  readonly swarm: WorktreeSwarm;
  readonly repository: TestRepository;
  readonly git: TestRepository['git'];
  readonly context: RunContext;
  readonly store: RunStore;
  readonly base: string;
  /** The name of the directory of each `verify` that landing has run; `.` for the top. */
  readonly verified: string[] = [];
  /** Called during each `verify` of a landing, with its number from 1. */
  onVerify: (count: number) => void = () => undefined;
  onOutage: (reason: string) => void = () => undefined;
  /** Called before each read of the log. */
  onQuery: () => void = () => undefined;
  readonly #plan: Plan;
  readonly #settings: RunSettings;
  #held: RunFence;

  constructor(swarm: WorktreeSwarm, settings: RunSettings, plan: Plan) {
    const { folder, git, top } = swarm.repository;
    this.swarm = swarm;
    this.repository = swarm.repository;
    this.git = git;
    this.base = git('rev-parse', 'HEAD');
    this.#plan = plan;
    this.#settings = settings;
    this.context = {
      project: openProject({ dir: join(folder, '.raft-manager'), cwd: top }),
      cwd: top,
      environment: swarm.environment,
      identity: { name: 'test', version: 'test' },
      warn: () => undefined,
      removeLog: async () => undefined,
    };
    this.store = logStore(this.#connect(), 'r1');
    this.#held = this.resume();
    swarm.log.ok({ kind: 'start-queue', queue: 'r1', head: this.base });
  }

  /** Sees only the run, as the client of its host does. */
  get client(): TaskClient {
    return clientOfRun(this.#connect(), 'r1');
  }

  /** Gives the run a new host. */
  resume(): RunFence {
    const { goal, into = 'main' } = this.#plan;
    const settings = encodeSettings(this.context.project, 'r1', this.#settings);
    const plan = { settings, base: this.base, ...present({ goal, into: into ?? undefined }) };
    this.#held = this.swarm.log.ok({ kind: 'start-run', key: 'r1', name: 'r1', plan });
    return this.#held;
  }

  worktree({ directory, verify = this.#plan.verify ?? 'true' }: Omit<MergedTask, 'files'> = {}): WorktreeSpec {
    const command = verify === null ? undefined : `echo "verifying ${directory ?? '.'}"; ${verify}`;
    const remote = this.#settings.worktrees?.remote;
    return { run: 'r1', base: this.base, ...this.#plan.worktree, ...present({ directory, remote, verify: command }) };
  }

  /** Leaves the commit, the refs and the log entries of a merged task, at a fraction of the cost of an attempt. */
  async merge(id: string, task: MergedTask): Promise<void> {
    const { log } = this.swarm;
    const [taskId, worktree] = [`r1/${id}`, this.worktree(task)];
    const from = log.machine.viewOfQueue('r1')?.head ?? '';
    const to = commitOn(this.repository, from, task.files, `${task.subject ?? `Add ${id}`}\n\nRaft-Task: ${taskId}`);
    log.submit({
      id: taskId,
      prompt: `Add ${id}`,
      worktree,
      dependsOn: task.dependsOn?.map((one) => `r1/${one}`) ?? [],
    });
    const lease = { taskId, fence: log.claim(taskId) };
    const work = { branch: `raft/r1/task/${id}`, commit: to, merged: false, verified: false };
    const requested = { commit: to, start: from };
    const { index } = log.ok({ kind: 'enqueue', ...lease, work, requested, commentsUpTo: log.index });
    const holder = { queue: 'r1', fence: log.ok({ kind: 'take-queue', queue: 'r1', holder: 'test' }).fence };
    const decision = { from, to, tasks: [{ taskId, index, commit: to }], rewritten: [] };
    log.ok({ kind: 'decide-merge', ...holder, ...decision, verified: worktree.verify !== undefined });
    log.ok({ kind: 'record-merge', ...holder, head: to });
    log.ok({ kind: 'release-queue', ...holder });
    log.ok({ kind: 'complete', ...lease });
    const refs = [`refs/heads/${RESULT}`, `refs/heads/${work.branch}`, headRef('r1')];
    await updateRefs(
      this.repository.place,
      refs.map((ref) => ({ ref, to })),
    );
  }

  /** Replaces the head with the commit `to`, as a fold or a restack does. Waits until no worker holds the merge queue. */
  async rewrite(decision: Pick<CommandOf<'decide-merge'>, 'folded' | 'rewritten' | 'to'>): Promise<void> {
    const { log } = this.swarm;
    await expect.poll(() => log.machine.viewOfQueue('r1')?.lease).toBeUndefined();
    const from = log.machine.viewOfQueue('r1')?.head ?? '';
    const holder = { queue: 'r1', fence: log.ok({ kind: 'take-queue', queue: 'r1', holder: 'test' }).fence };
    log.ok({ kind: 'decide-merge', ...holder, ...decision, from, tasks: [], verified: true });
    log.ok({ kind: 'record-merge', ...holder, head: decision.to });
    log.ok({ kind: 'release-queue', ...holder });
  }

  /** Lets a real worker do a task that has a bare id. */
  async work(spec: Pick<TaskSpec, 'id'> & Partial<TaskSpec>, script: Script): Promise<void> {
    await this.swarm.work({ [spec.id]: script }, { [spec.id]: { ...spec, id: `r1/${spec.id}`, prompt: spec.prompt } });
  }

  async lander({ crashAfter, isStandIn, signal = new AbortController().signal }: HostOptions = {}): Promise<Lander> {
    const { context } = this;
    const run = await this.store.run();
    const worktrees = worktreesOf(context.project, run);
    if (worktrees === undefined) throw new Error('the run has no worktrees');
    const store = logStore(this.#connect(crashAfter), 'r1');
    const shared = { ...run, sharing: { host: 'beta', standsInFor: 'alpha' } } as RunJson;
    const options = { context, onEvent: this.onEvent, signal, store, worktrees };
    if (!isStandIn) return new Lander({ ...options, by: { kind: 'host' }, run });
    const by = { kind: 'stand-in', whyOtherLogin: () => whyOtherLogin(this.#settings) } as const;
    return new Lander({ ...options, by, run: shared });
  }

  /** Does what a host does once its tasks have settled. */
  async host(options: HostOptions = {}): Promise<Landing> {
    const { agent, signal = new AbortController().signal } = options;
    const lander = await this.lander(options);
    for (let task = await lander.prepare(signal); task !== undefined; task = await lander.prepare(signal)) {
      if (agent === undefined) throw new Error(`unexpected task: ${task.title}`);
      await this.work(task, agent);
    }
    await options.beforeClose?.();
    const [client, held] = [this.#connect(), this.#held];
    const ending = endingOf({ isComplete: await closeOrStop(client, held), isHalted: false });
    const outcome = await lander.cleanUp(await lander.land(ending), ending);
    if (ending === 'complete')
      await client.execute({ kind: isInterrupted(outcome) ? 'stop-run' : 'finish-run', ...held });
    return landingOf(outcome);
  }

  /** Ends the run without landing. */
  finish(): void {
    for (const kind of ['close-run', 'finish-run'] as const) this.swarm.log.ok({ kind, ...this.#held });
  }

  /** `raft-manager land`. It throws instead of starting a further run, whose workers would be processes. */
  async land(options: LandOptions = {}): Promise<Landing> {
    const { context } = this;
    const log = new SwarmLog(context, swarmFolder(context.project.standing), { client: this.#connect() });
    const beforeAgent: LandOptions['beforeAgent'] = ({ tasks }) =>
      Promise.reject(new Error(`needs an agent: ${tasks[0]?.title}`));
    const run = new Run(context, log, await this.store.run());
    return landEndedRun(run, { beforeAgent, onEvent: this.onEvent, ...options });
  }

  /** Stores the run as the host of a private swarm does, so that a `Project` finds it. */
  async archive(): Promise<void> {
    const folder = runFolderOf(this.context.project, 'r1');
    prepareStateFolder(this.context.project.state);
    mkdirSync(folder.root, { recursive: true });
    await writeArchive(folder, await this.store.run(), liveLog(this.#connect()));
  }

  /** Archives the run, and hosts further runs in this process, with `agent` as their executor. */
  async hosting(agent: Work): Promise<Hosting> {
    await this.archive();
    const { cwd, project, warn } = this.context;
    const hosting = await openHosting({ cwd, dir: project.state, executor: agent, onWarning: warn });
    onTestFinished(() => hosting.idle());
    return hosting;
  }

  /** Commits as the user, on the branch that is checked out. The subject is `user`. */
  commit(files: Files): string {
    write(this.repository.top, files);
    this.git('add', '--', ...Object.keys(files));
    this.git('-c', 'maintenance.auto=false', 'commit', '--quiet', '--message', 'user');
    return this.git('rev-parse', 'HEAD');
  }

  /** Creates or removes a file in `$HOME`, for which a `verify` can test. */
  setFlag(name: string, state: 'on' | 'off'): void {
    const path = join(this.repository.folder, name);
    if (state === 'on') writeFileSync(path, '');
    else rmSync(path, { force: true });
  }

  files(ref = 'main'): readonly string[] {
    return this.git('ls-tree', '-r', '--name-only', ref).split('\n');
  }

  /** The commits of main after the first, oldest first: the task of each, or else its subject. */
  history(): readonly string[] {
    return this.git('log', '--reverse', '--topo-order', '--format=%x00%B', 'main')
      .split('\0')
      .slice(2)
      .map((message) => /^Raft-Task: .*\/(.+)$/m.exec(message)?.[1] ?? message.split('\n', 1).join());
  }

  refs(): readonly string[] {
    return this.git('for-each-ref', '--format=%(refname)').split('\n');
  }

  /** The commit of each task, according to the log. */
  async commits(): Promise<readonly (string | null)[]> {
    return (await this.store.tasks()).map(({ commit }) => commit);
  }

  readonly onEvent = (event: RunEvent): void => {
    if (event.type === 'outage' && event.reason !== undefined) this.onOutage(event.reason);
    if (event.type !== 'verify-output') return;
    const [, directory] = /^verifying (\S+)$/m.exec(event.text) ?? [];
    if (directory !== undefined) this.onVerify(this.verified.push(directory));
  };

  #connect(crashAfter?: TaskCommand['kind']): TaskClient {
    const { machine } = this.swarm.log;
    let hasCrashed = false;
    return {
      execute: async (command) => {
        const result = hasCrashed ? undefined : await this.swarm.execute(parseCommand(command));
        hasCrashed ||= command.kind === crashAfter;
        if (hasCrashed) throw new Error('crashed');
        return result as never;
      },
      query: async (query) => {
        this.onQuery();
        return (
          query.kind === 'tasks'
            ? machine.tasksOfRun('r1').map(toJson)
            : answerOf(query as never, { machine, node: undefined as never })
        ) as never;
      },
    };
  }
}

export interface HostOptions {
  /** Called when the result is up to date, where a host has the goal checked. */
  beforeClose?(): unknown;
  /** Does the tasks that landing asks for. */
  readonly agent?: Script;
  readonly signal?: AbortSignal;
  /** The host is `beta`, in place of `alpha`. */
  readonly isStandIn?: true;
  /** The host throws once the log has this command, and reaches the log no more. */
  readonly crashAfter?: TaskCommand['kind'];
}

/** For `Plan.before`: the run starts on the branch `feature`, which has `wip.txt`. */
export function onFeature(repository: TestRepository): Place {
  repository.git('switch', '--quiet', '--create', 'feature');
  repository.commit({ 'wip.txt': '' });
  return { branch: 'feature' };
}

/** For `Plan.before`: the run starts at a commit with `notes.txt` and `secret.txt`. */
export function commitSecret(repository: TestRepository): undefined {
  repository.commit({ 'notes.txt': 'notes\n', 'secret.txt': '' });
}

export function amendSecretAway({ git }: MergedRun): void {
  git('rm', '--quiet', 'secret.txt');
  git('commit', '--quiet', '--amend', '--message', 'amended');
}
