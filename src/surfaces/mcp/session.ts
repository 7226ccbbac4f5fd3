import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { isId, type Millis, type NodeId } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import type { ClaimContext } from '#runs/act/claim-worktree.ts';
import { releaseLeases } from '#runs/act/leases.ts';
import type { SubmitRequest } from '#runs/act/submit.ts';
import type { WorkerChoice } from '#runs/delegate/delegated-plan.ts';
import type { DelegatedRuns } from '#runs/delegate/delegation.ts';
import { Project } from '#runs/project/project.ts';
import type { Run } from '#runs/project/run.ts';
import type { RunContext } from '#runs/record/context.ts';
import { isInsideTask } from '#runs/record/own-work.ts';
import type { AddResult } from '#runs/submit/add.ts';
import type { TaskWithAttachments } from '#runs/submit/attachments.ts';
import { holdLines } from '#swarm/client/account-holds.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import {
  listClaimants,
  listSubagents,
  type SessionFolder,
  sessionFolder,
  sessionHolder,
} from '#swarm/data-dir/claude-session.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { Answers, ExecuteOptions, Query, Swarm } from '#swarm/port.ts';
import { compareNodes, type Verdict } from '#swarm/server/auditor.ts';
import type { LinkedSwarm, SwarmEvent, SwarmLink } from './swarm-link.ts';

/** The client that started this server. */
export interface Caller {
  /** Undefined: this process is a session of its own. */
  readonly sessionId: string | undefined;
  /** The directory that it works in. */
  readonly cwd: string;
  readonly environment: NodeJS.ProcessEnv;
  /** The workers for the runs that the client starts. */
  readonly workers: WorkerChoice;
}

/** The project's runs, for one tool call. */
interface RunAccess {
  readonly project: Project;
  readonly delegated: DelegatedRuns;
  /** Collected during the call. */
  readonly warnings: readonly string[];
}

interface SessionOptions {
  readonly caller: Caller;
  readonly link: SwarmLink;
  readonly membership: { readonly current: string | undefined; holder(): Promise<string> };
  readonly capabilities: readonly string[];
  readonly version: string;
}

/**
 * The lease of all claims and reservations. The session's node renews it; if that node is killed, others wait no longer
 * than this.
 */
export const LEASE_MS: Millis = 30_000;

const STATUS_TIMEOUT_MS: Millis = 2_000;
/** A new swarm elects a leader within this time. */
const SETTLING_MS: Millis = 5_000;
const PAUSE_MS: Millis = 100;
const VERIFY_TIMEOUT_MS: Millis = 10_000;

/** The operations available to tools and resources, all through the project's swarm. */
export class Session {
  readonly capabilities: readonly string[];
  readonly #options: SessionOptions;
  readonly #runByLink = new WeakMap<LinkedSwarm, Run>();

  constructor(options: SessionOptions) {
    this.#options = options;
    this.capabilities = options.capabilities;
  }

  /** The session's member id; undefined while it is not a member. */
  get name(): string | undefined {
    return this.#options.membership.current;
  }

  /** The folder that this server shares with the session's hooks; undefined if the client has named no session. */
  get folder(): SessionFolder | undefined {
    const { caller, link } = this.#options;
    return caller.sessionId === undefined ? undefined : sessionFolder(link.project().state, caller.sessionId);
  }

  /** Whether the client is the agent of a task. */
  get isWorker(): boolean {
    return isInsideTask(this.#options.caller.environment);
  }

  /** Waits for the member id. @throws SwarmError NOT_RUNNING, NO_QUORUM */
  holder(): Promise<string> {
    return this.#options.membership.holder();
  }

  /**
   * Applies a command exactly once.
   *
   * @throws SwarmError BAD_INPUT if it is invalid; the state machine's code if it is refused; NOT_RUNNING, NO_QUORUM,
   * OUTCOME_UNKNOWN
   */
  async execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]> {
    return (await this.#run()).execute(command, options);
  }

  async query<Q extends Query>(query: Q): Promise<Answers[Q['kind']]> {
    return (await this.#run()).query(query);
  }

  /** The run of the calling task, or else the default run, which also accepts the full ids of other runs. */
  async #run(): Promise<Run> {
    const linked = await this.#options.link.linked();
    const known = this.#runByLink.get(linked);
    if (known !== undefined) return known;
    const project = this.#projectOf(linked);
    const { runId } = linked.client;
    const run = await (runId === undefined ? project.defaultRun() : project.run(runId));
    this.#runByLink.set(linked, run);
    return run;
  }

  #projectOf({ client: { runId, unscoped }, folder }: LinkedSwarm): Project {
    const scope = runId === undefined ? {} : { scope: { runId, candidates: [] } };
    return new Project(this.#context(), { client: unscoped, folder, ...scope });
  }

  /** Adds tasks; see `submitTasks`. A worker adds them only to its own run, whose budget it must not leave. */
  async submit(
    request: Omit<SubmitRequest, 'tasks'> & { readonly tasks: readonly TaskWithAttachments[] },
  ): Promise<AddResult> {
    const [{ attachmentContext, checkAgentVariables }, { attachToTasks }, { submitTasks }] = await Promise.all([
      import('#runs/delegate/delegated-plan.ts'),
      import('#runs/submit/attachments.ts'),
      import('#runs/act/submit.ts'),
    ]);
    checkAgentVariables(request.tasks);
    const { RAFT_MANAGER_RUN: ownRun } = this.#options.caller.environment;
    if (this.isWorker && request.run !== undefined && request.run !== ownRun) {
      throw new SwarmError('BAD_INPUT', 'run: a task can add tasks only to its own run; omit run');
    }
    // This server does not know the sandbox and the tool rules of the calling agent.
    if (this.isWorker && request.tasks.some(({ attachments = [] }) => attachments.length > 0)) {
      throw new SwarmError('BAD_INPUT', 'attachments: a task cannot attach files; put the text into the prompt');
    }
    const project = this.#projectOf(await this.#options.link.linked());
    const tasks = await attachToTasks(request.tasks, attachmentContext(this.#context(), this.#options.caller.workers));
    return submitTasks(project, { ...request, tasks, isDelegated: true });
  }

  /** The run that calls without one are about: the caller's own, or that of a separate swarm. */
  async currentRun(): Promise<Run> {
    return (await this.#projectOf(await this.#options.link.linked()).current()).run;
  }

  /** See `Project.interruptedRuns`. */
  interruptedRuns(tasks?: readonly TaskJson[]): Promise<readonly RunJson[]> {
    return new Project(this.#context()).interruptedRuns(tasks);
  }

  /** Runs can be read after an operator has stopped the swarm. */
  async runs(): Promise<RunAccess> {
    const { caller, link } = this.#options;
    await link.linked().catch(ifCode('NOT_RUNNING'));
    const delegation = await import('#runs/delegate/delegation.ts');
    const warnings: string[] = [];
    const context: RunContext = {
      ...this.#context(),
      warn: (text) => void (warnings.includes(text) || warnings.push(text)),
    };
    const delegate = { swarm: this, names: this.#names(context.project), workers: caller.workers };
    return {
      project: new Project(context),
      delegated: new delegation.DelegatedRuns(context, delegate),
      warnings,
    };
  }

  /** One line for each account of an agent that waits for a login or the end of a usage limit. */
  async accountWarnings(): Promise<readonly string[]> {
    return holdLines((await this.query({ kind: 'overview' }).catch(ifSwarmError))?.holds, Date.now());
  }

  #context(): RunContext {
    const { caller, link } = this.#options;
    return {
      project: link.project(),
      cwd: caller.cwd,
      environment: caller.environment,
      identity: link.identity,
      warn: () => undefined,
      removeLog: async (roster) => (await import('#compose/log.ts')).removeLog(roster),
    };
  }

  /** The names under which the session claims: through this server, from its shells, and as its subagents. */
  #names({ state }: ProjectFolder): readonly [string, ...string[]] {
    const { caller, link } = this.#options;
    const own = [link.identity.name, ...(this.name === undefined ? [] : [this.name])] as const;
    if (caller.sessionId === undefined) return own;
    const folder = sessionFolder(state, caller.sessionId);
    const subagents = listSubagents(folder).map(({ name }) => name);
    return [...own, sessionHolder(caller.sessionId), ...subagents, ...listClaimants(folder)];
  }

  /** What the siblings' clients need: the swarm, its folder, and the author of changes. */
  async siblings(): Promise<{ readonly by: string; readonly swarm: Swarm; readonly folder: SwarmFolder }> {
    const { client, folder } = await this.#options.link.linked();
    return { by: this.name ?? 'mcp', swarm: client, folder };
  }

  /** What opening and completing a claim needs. */
  async claimContext(): Promise<ClaimContext> {
    const { folder } = await this.#options.link.linked();
    return { swarm: this, folder, environment: process.env };
  }

  /** Asks every node for its state, which works without a quorum. */
  async clusterStatus(): Promise<ClusterStatus> {
    const { folder, since } = await this.#options.link.linked();
    for (;;) {
      const clusterStatus = await fetchClusterStatus(folder, this.#options.version, STATUS_TIMEOUT_MS);
      if (clusterStatus.quorum || performance.now() - since > SETTLING_MS) return clusterStatus;
      await delay(PAUSE_MS);
    }
  }

  /** Writes a checkpoint to the log, and compares the state of all nodes there. */
  async verify({ full }: { readonly full: boolean }): Promise<{
    readonly index: number;
    readonly verdicts: readonly Verdict[];
  }> {
    const { version } = this.#options;
    const { index } = await this.execute({ kind: 'checkpoint', full });
    const { folder } = await this.#options.link.linked();
    const { nodes } = await this.clusterStatus();
    const asked = { folder, nodes, version, timeoutMs: VERIFY_TIMEOUT_MS };
    return { index, verdicts: await compareNodes(asked, { index, full }) };
  }

  listen(listener: (event: SwarmEvent) => void): () => void {
    return this.#options.link.listen(listener);
  }

  /** Releases everything that this session holds. */
  async giveBack(timeoutMs: Millis): Promise<void> {
    const holder = this.name;
    if (holder === undefined) return;
    const run = await this.#projectOf(await this.#options.link.linked()).defaultRun();
    await releaseLeases(run, { holders: [holder], reason: `${holder} ended its session` }, { timeoutMs });
  }
}

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-/i;

/** The swarm appends a log index to the name, and the result must be an id. */
const MAX_NAME_CHARS = 40;

/** The session's name in the swarm. Of a UUID it has the first eight characters. */
export function sessionName(sessionId: string): NodeId {
  const plain = UUID.test(sessionId) ? sessionId.slice(0, 8) : sessionId.replace(/[^A-Za-z0-9._-]+/g, '-');
  const name = `mcp-${plain}`.slice(0, MAX_NAME_CHARS);
  return (isId(name) ? name : 'mcp') as NodeId;
}
