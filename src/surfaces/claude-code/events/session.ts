import { SwarmError } from '#base/errors/errors.ts';
import { appendFileSync } from '#base/shell/files.ts';
import { tolerate } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { releaseLeases } from '#runs/act/leases.ts';
import {
  forgetSession,
  hostedFolder,
  linkToHost,
  listSubagents,
  noteSeen,
  noteSubagent,
  readHost,
  readSeen,
} from '#swarm/data-dir/claude-session.ts';
import { runFolders } from '#swarm/data-dir/discovery.ts';
import { hasLostHost, keyOfRun } from '#swarm/data-dir/run-folder.ts';
import { interruptionLine } from '#views/interruption.ts';
import { WORK_VARIABLE } from '#work/executors/port.ts';
import {
  changesLine,
  coordinatorLine,
  countsLine,
  DATA_NOTICE,
  heldLine,
  readyLine,
  reservedLine,
} from '../context-text.ts';
import { type Answer, type HookInput, NOTHING, textOf } from '../hook-format.ts';
import type { LinkTimeout, NodeLink } from '../node-link.ts';
import { briefFor, claimantIn, ownNames, READ_TIMEOUT, type Session } from '../session.ts';
import { setHolders } from '../task-list.ts';
import { endLostSubagents, endSubagents } from './subagent.ts';

/** Tells a new or resumed session its name, what it holds, what changed since, and which runs have lost their host. */
export async function onSessionStart(input: HookInput, started: Session): Promise<Answer> {
  const { environment, project } = started;
  if (environment.CLAUDE_PID !== undefined) linkToHost(project.state, input.sessionId, Number(environment.CLAUDE_PID));
  const session = { ...started, folder: hostedFolder(project.state, input.sessionId) };
  nameShells(session);
  // Subagents end with the process that ran them, but continue while a conversation is compacted or cleared.
  if (input.fields.source === 'compact' || input.fields.source === 'clear') {
    const moved = present({ sessionTranscript: textOf(input.fields, 'transcript_path') });
    for (const subagent of listSubagents(session.folder)) noteSubagent(session.folder, { ...subagent, ...moved });
  } else {
    forgetSession(session.folder);
    await tolerate(() => holdOwnEntries(input, session, claimantIn(session, input)));
  }
  // An agent that a worker has started in a worktree claims no tasks, reserves no files, and has no user to tell.
  if (environment[WORK_VARIABLE] !== undefined && environment.RAFT_SLOT !== undefined) return NOTHING;
  const notices = runFolders(session.project)
    .filter(hasLostHost)
    .map((folder) => `Tell the user: ${interruptionLine({ id: keyOfRun(folder) })}.`);
  const lines = await swarmLines(session).catch((error: unknown) => {
    // After a reboot the swarm is down too.
    if (notices.length > 0 && error instanceof SwarmError && error.code !== 'DATA_FOREIGN') return [];
    throw error;
  });
  return { kind: 'context', event: 'SessionStart', text: [...lines, ...notices].join('\n') };
}

/** Sets the holder of the entries that the session has started or given an owner. */
function holdOwnEntries(input: HookInput, session: Session, holder: string | undefined): Promise<void> {
  return setHolders(input, session, (entry) => (entry.session === session.holder ? holder : entry.holder));
}

async function swarmLines(session: Session): Promise<readonly string[]> {
  const names = ownNames(session);
  const since = readSeen(session.folder);
  const [swarm, brief] = await session.withNode(READ_TIMEOUT, async (node) => [
    node.swarm,
    await briefFor(node, names, since ?? null),
  ]);
  noteSeen(session.folder, brief.appliedIndex);
  const lines = [
    coordinatorLine(swarm, brief),
    `Your name in the swarm is ${session.holder}.`,
    DATA_NOTICE,
    heldLine(brief),
    countsLine(brief),
    readyLine(brief),
    reservedLine(brief, names),
    changesLine(brief),
  ];
  return lines.filter((line) => line !== undefined);
}

/** Shells of the session claim and reserve under its name. */
function nameShells({ environment, holder }: Session): void {
  const { CLAUDE_ENV_FILE: file } = environment;
  if (file !== undefined && file !== '') appendFileSync(file, `export RAFT_MANAGER_AGENT=${holder}\n`);
}

/** Claude Code gives all hooks of this event 1.5 s together. */
const END_TIMEOUT: LinkTimeout = { forMs: 1_000, retry: false };

/** Releases everything that the session holds, and ends its subagents. */
export async function onSessionEnd(input: HookInput, session: Session): Promise<Answer> {
  // Background subagents outlive `/clear`, and the next session finds them through the MCP server.
  const continues = input.fields.reason === 'clear' && readHost(session.folder)?.client !== undefined;
  const release = async (node: NodeLink): Promise<void> =>
    noteSeen(session.folder, await releaseLeases(node, { holders: ownNames(session), reason: 'its session ended' }));
  await Promise.all([
    tolerate(() => session.withNode(END_TIMEOUT, release)),
    tolerate(() => holdOwnEntries(input, session, undefined)),
    continues ? endLostSubagents(input, session) : endSubagents(input, session, () => true),
  ]);
  if (!continues) forgetSession(session.folder);
  return NOTHING;
}
