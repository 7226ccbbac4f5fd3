import { existsSync, type FSWatcher, readdirSync, statSync, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, messageOf, orElse } from '#base/errors/errors.ts';
import { isReplacedFile } from '#base/shell/file-identity.ts';
import { mkdirSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { type AgentPlace, PACKAGE_AGENTS, standardPlaces } from '#definitions/agents/places.ts';
import { scanAgents } from '#definitions/agents/registry.ts';
import {
  findSubagent,
  forgetSession,
  listSubagents,
  noteSubagent,
  publishHost,
  readHost,
  type SessionFolder,
  type Subagent,
  sessionFolder,
  sessionsOf,
  silenceOf,
} from '../data-dir/claude-session.ts';
import { hasSubagentEnded } from '../data-dir/claude-transcript.ts';
import { findSwarm, standingSwarm } from '../data-dir/discovery.ts';
import { adoptIdentity, memberIdOf } from '../data-dir/identity.ts';
import { wasReplaced } from '../data-dir/running-record.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { addressBeside, prepareJoinedFolder } from '../members/joined-folder.ts';
import { removeMembers } from '../members/membership.ts';

/** The part of a running instance that its host uses. */
interface SubagentInstance {
  readonly instance: { drain(): Promise<void> };
  /** Settles when it has become a member, or cannot. */
  readonly entered: Promise<void>;
  stop(manner: 'hand-over' | 'at-once'): Promise<void>;
}

/** Options of `startInstance` that the host sets. */
interface StartOptions {
  readonly folder: SwarmFolder;
  readonly id: NodeId;
  readonly version: string;
  /** It claims tasks by itself, and gets none assigned. */
  readonly capacity: 0;
  onTrouble(error: unknown): void;
  onRoleChanged(): void;
  onStopped(error: Error): void;
}

interface SubagentNodeOptions {
  readonly project: ProjectFolder;
  readonly session: SessionFolder;
  readonly version: string;
  start(options: StartOptions): Promise<SubagentInstance>;
  onTrouble(error: unknown): void;
}

export interface SubagentHostOptions extends Omit<SubagentNodeOptions, 'session'> {
  readonly sessionId: string;
  /** Names under which this process claims and reserves. The session's hooks treat them as its own. */
  readonly holders: readonly string[];
}

/** Interval of the checks that make up for missed file system events and for swarms that were down. */
const RECONCILE_EVERY_MS: Millis = 1_000;
/** Time for the hook of a subagent's start to get an id from the log. */
const ENROLMENT_MS: Millis = 2_000;
/** Interval between searches for sessions whose process died. */
const CLEAN_UP_EVERY_MS: Millis = 60_000;
/** The client that started this process waits no longer for its end. */
const CLOSING_MS: Millis = 4_000;

/**
 * Runs a node for every subagent of one Claude Code session while the subagent works.
 *
 * The session's hooks write a file for each working subagent, and the host starts and ends nodes accordingly. Neither
 * waits for the other, so that hooks work without a host, and a host without hooks.
 */
export class SubagentHost {
  readonly #options: SubagentHostOptions;
  readonly #session: ReturnType<typeof sessionFolder>;
  readonly #nodes = new Map<string, SubagentNode>();
  #unlock: (() => void) | undefined;
  #watcher: FSWatcher | undefined;
  #timers: NodeJS.Timeout[] = [];
  #reconciling: Promise<void> | undefined;
  #isDue = false;
  #isClosing = false;
  #lastError = '';

  constructor(options: SubagentHostOptions) {
    this.#options = options;
    this.#session = sessionFolder(options.project.state, options.sessionId);
  }

  /**
   * Starts to host. Returns false when another process already hosts this session.
   *
   * The project's state folder must exist.
   */
  open(): boolean {
    const { holders } = this.#options;
    mkdirSync(this.#session.agents, { recursive: true, mode: 0o700 });
    this.#unlock = tryLock(this.#session);
    if (this.#unlock === undefined) return false;
    publishHost(this.#session, { pid: process.pid, holders });
    this.#watcher = watch(this.#session.agents, () => this.#reconcile());
    // The folder may be deleted. The timer still checks it.
    this.#watcher.on('error', () => this.#watcher?.close());
    this.#timers = [
      setInterval(() => this.#reconcile(), RECONCILE_EVERY_MS),
      setInterval(() => this.#cleanUp(), CLEAN_UP_EVERY_MS),
    ];
    this.#cleanUp();
    this.#reconcile();
    return true;
  }

  /** Ends all nodes, and stops to host. */
  async close(): Promise<void> {
    if (this.#unlock === undefined) return;
    this.#isClosing = true;
    this.#watcher?.close();
    for (const timer of this.#timers) clearInterval(timer);
    await Promise.race([this.#endAll(), delay(CLOSING_MS, undefined, { ref: false })]);
    rmSync(this.#session.host, { force: true });
    this.#unlock();
    this.#unlock = undefined;
  }

  /** Starts and ends nodes, once at a time. A call during that has it repeated. */
  #reconcile(): void {
    if (this.#isClosing) return;
    this.#isDue = true;
    this.#reconciling ??= this.#reconcileAll().finally(() => {
      this.#reconciling = undefined;
    });
  }

  async #reconcileAll(): Promise<void> {
    // No node may open a restored log before the swarm's next start has compared it with the others.
    while (this.#isDue && !this.#isClosing && !wasReplaced(standingSwarm(this.#options.project))) {
      this.#isDue = false;
      const working = listSubagents(this.#session).filter((one) => !hasSubagentEnded(this.#session, one));
      // A subagent that has ended and was resumed since the last check has a new member id.
      const ids = new Set(working.map(({ memberId }) => memberId));
      const ended = [...this.#nodes].flatMap(([agentId, { memberId }]) => (ids.has(memberId) ? [] : agentId));
      const missing = working.filter((one) => !this.#nodes.has(one.agentId) && this.#isEnrolled(one));
      await Promise.all([
        ...ended.map((agentId) => this.#end(agentId)),
        ...missing.map((subagent) => this.#start(subagent)),
      ]);
    }
  }

  /** False while the hook may still get an id for the subagent, which must not have two. */
  #isEnrolled({ agentId, memberId }: Subagent): boolean {
    return memberId !== undefined || silenceOf(this.#session, agentId) > ENROLMENT_MS;
  }

  async #start(subagent: Subagent): Promise<void> {
    await this.#try(async () => {
      const node = await startSubagentNode(subagent, { ...this.#options, session: this.#session }, (error) => {
        // A later check starts it again from the files that are there then.
        if (isReplacedFile(error)) this.#nodes.delete(subagent.agentId);
        else this.#options.onTrouble(error);
      });
      this.#nodes.set(subagent.agentId, node);
      const { memberId } = node;
      const latest = findSubagent(this.#session, subagent.agentId);
      // The subagent has ended while its node started, and may have been resumed.
      if (latest === undefined || latest.memberId !== subagent.memberId) this.#isDue = true;
      else if (latest.memberId !== memberId) noteSubagent(this.#session, { ...latest, memberId });
    });
  }

  async #end(agentId: string): Promise<void> {
    const node = this.#nodes.get(agentId);
    this.#nodes.delete(agentId);
    // If the node cannot be removed now, a later search for dead sessions removes it.
    await this.#try(async () => node?.end());
  }

  async #endAll(): Promise<void> {
    await this.#reconciling;
    await Promise.all([...this.#nodes.keys()].map((agentId) => this.#end(agentId)));
  }

  #cleanUp(): void {
    const { project, version } = this.#options;
    void this.#try(() => removeDeadSessions({ project, version, own: this.#session }));
  }

  /** Reports an error once: `work` is repeated with every check while the swarm is down. */
  async #try(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      const message = messageOf(error);
      if (message !== this.#lastError) this.#options.onTrouble(error);
      this.#lastError = message;
    }
  }
}

interface CleanUpOptions {
  readonly project: ProjectFolder;
  readonly version: string;
  /** The session of the caller, which is not dead. */
  readonly own?: SessionFolder;
}

/** A session that is resumed within this time still learns what happened meanwhile. */
const FORGET_AFTER_MS: Millis = 7 * 24 * 60 * 60 * 1000;

/**
 * Removes the nodes of sessions whose process died without doing so. A process that hosts a session holds the lock on
 * its folder. What fails now is repeated with the next call.
 */
async function removeDeadSessions({ project, version, own }: CleanUpOptions): Promise<void> {
  const sessions = sessionsOf(project.state);
  if (!existsSync(sessions)) return;
  for (const id of readdirSync(sessions)) {
    const session = sessionFolder(project.state, id);
    if (session.root === own?.root) continue;
    const unlock = tryLock(session);
    if (unlock === undefined) continue;
    try {
      await removeNodes(session, { project, version });
    } finally {
      unlock();
    }
    if (isForgotten(session)) rmSync(session.root, { recursive: true, force: true });
  }
}

async function removeNodes(session: SessionFolder, { project, version }: CleanUpOptions): Promise<void> {
  for (const name of nodesOf(session)) await removeNode({ project, session, version }, name);
  // A session that was never hosted may be alive. Its hooks remove its subagents.
  if (readHost(session) === undefined) return;
  for (const { memberId, name } of listSubagents(session)) {
    if (memberId === undefined) continue;
    const asker = { folder: findSwarm(project), name: name as NodeId, version };
    await removeMembers(asker, [memberId as NodeId], END_TIMEOUT_MS);
  }
  forgetSession(session);
  rmSync(session.host, { force: true });
}

function nodesOf({ nodes }: SessionFolder): readonly NodeId[] {
  if (!existsSync(nodes)) return [];
  const folders = readdirSync(nodes, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  // A folder without a roster is incomplete, and its node was never a member.
  for (const { name } of folders) {
    if (!existsSync(join(nodes, name, 'swarm.json'))) rmSync(join(nodes, name), { recursive: true, force: true });
  }
  return folders.filter(({ name }) => existsSync(join(nodes, name))).map(({ name }) => name as NodeId);
}

function tryLock({ root }: SessionFolder): (() => void) | undefined {
  return orElse(() => lockFolder(root), ifCode('DATA_LOCKED'));
}

function isForgotten({ seen, nodes, root }: SessionFolder): boolean {
  if (existsSync(nodes) && readdirSync(nodes).length > 0) return false;
  const touched = statSync(seen, { throwIfNoEntry: false }) ?? statSync(root);
  return Date.now() - touched.mtimeMs > FORGET_AFTER_MS;
}

interface SubagentNode {
  readonly memberId: NodeId;
  /** Hands its tasks back, removes the node from the swarm, and deletes its folder. */
  end(): Promise<void>;
}

/** Time allowed for a step of removing a node. It is short, as the client may kill this process soon. */
const END_TIMEOUT_MS: Millis = 3_000;

/** Starts a learner for one subagent in this process, with its own folder, log and port. */
async function startSubagentNode(
  subagent: Subagent,
  options: SubagentNodeOptions,
  onStopped: StartOptions['onStopped'],
): Promise<SubagentNode> {
  const name = subagent.name as NodeId;
  const folder = await prepareFolder(subagent, options);
  const running = await options.start({ ...startOptions(folder, name, options), onStopped });
  return {
    memberId: memberIdOf(folder, name),
    async end() {
      await Promise.race([Promise.allSettled([running.entered]), delay(END_TIMEOUT_MS, undefined, { ref: false })]);
      await running.instance.drain();
      await running.stop('at-once');
      await removeNode(options, name);
    },
  };
}

/** Creates the folder of a learner within that of its session. */
export function prepareLearner(
  { project, session }: Pick<SubagentNodeOptions, 'project' | 'session'>,
  name: NodeId,
  definition: AgentDefinition,
): Promise<SwarmFolder> {
  const place = { ...project, joined: session.nodes };
  const plan = { name, seeds: [], voter: false, requireHooks: false, ...addressBeside(findSwarm(project)) };
  return prepareJoinedFolder({ ...plan, definition, project: place });
}

/** The start options for a node of a Claude Code session, whose process does nothing when its role changes. */
export function startOptions(
  folder: SwarmFolder,
  id: NodeId,
  { version, onTrouble }: Pick<StartOptions, 'version' | 'onTrouble'>,
): StartOptions {
  return { folder, id, version, capacity: 0, onTrouble, onRoleChanged: () => undefined, onStopped: onTrouble };
}

/** Removes a stopped node from the swarm, and then its folder. */
export async function removeNode(
  { project, session, version }: Pick<SubagentNodeOptions, 'project' | 'session' | 'version'>,
  name: NodeId,
): Promise<void> {
  const folder = swarmFolder(join(session.nodes, name));
  const memberId = memberIdOf(folder, name);
  await removeMembers({ folder: findSwarm(project), name, version }, [memberId], END_TIMEOUT_MS);
  rmSync(folder.root, { recursive: true, force: true });
  rmSync(definitionPath(session, name), { force: true });
}

async function prepareFolder(
  { agentType, memberId, name }: Subagent,
  { project, session }: SubagentNodeOptions,
): Promise<SwarmFolder> {
  mkdirSync(session.nodes, { recursive: true, mode: 0o700 });
  const isNew = !existsSync(swarmFolder(join(session.nodes, name)).roster);
  const definition = (await findDefinition(agentType, project)) ?? (await builtInDefinition(session, name, agentType));
  const folder = await prepareLearner({ project, session }, name as NodeId, definition);
  // The hook of the subagent's start may have got an id from the log already.
  if (isNew && memberId !== undefined) {
    adoptIdentity(folder, name as NodeId, { memberId: memberId as NodeId, former: undefined });
  }
  return folder;
}

/**
 * Finds the agent file as Claude Code does: `raft-manager:NAME` in this package, other names in the standard
 * places.
 */
async function findDefinition(agentType: string, project: ProjectFolder): Promise<AgentDefinition | undefined> {
  const at = agentType.indexOf(':');
  const name = agentType.slice(at + 1);
  const own: readonly AgentPlace[] = [{ owner: 'package', path: PACKAGE_AGENTS }];
  const theirs = standardPlaces({
    project: process.env.CLAUDE_PROJECT_DIR ?? project.project,
    home: process.env.HOME ?? project.project,
    config: process.env.CLAUDE_CONFIG_DIR,
    managed: process.env.CLAUDE_CODE_MANAGED_SETTINGS_PATH,
  });
  const { agents } = await scanAgents(at === -1 ? theirs : own);
  return agents.find(({ definition }) => definition.name === name)?.definition;
}

/** Writes a definition for an agent that is built into Claude Code and has no file. */
function builtInDefinition(session: SessionFolder, name: string, agentType: string): Promise<AgentDefinition> {
  const path = definitionPath(session, name);
  const description = 'A built-in Claude Code agent with no definition file.';
  const text = `---\nname: ${JSON.stringify(agentType)}\ndescription: ${description}\n---\n`;
  writeFileSync(path, text, { mode: 0o600 });
  return loadAgentFile(path);
}

function definitionPath(session: SessionFolder, name: string): string {
  return join(session.nodes, `${name}.md`);
}
