import { SwarmError } from '#base/errors/errors.ts';
import { appendFileSync } from '#base/shell/files.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { releaseLeases } from '#runs/act/leases.ts';
import { forgetSession, listSubagents, noteSeen, readSeen, type Subagent } from '#swarm/data-dir/claude-session.ts';
import { runFolders } from '#swarm/data-dir/discovery.ts';
import { hasLostHost, keyOfRun } from '#swarm/data-dir/run-folder.ts';
import { interruptionLine } from '#views/interruption.ts';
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
import { allNames, briefFor, ownNames, READ_TIMEOUT, type Session } from '../session.ts';

/** Tells a new or resumed session its name, what it holds, what changed since, and which runs have lost their host. */
export async function onSessionStart(input: HookInput, session: Session): Promise<Answer> {
  nameShells(session);
  // Subagents end with the process that ran them, but continue while a conversation is compacted.
  if (textOf(input.fields, 'source') !== 'compact') forgetSession(session.folder);
  const interruptions = runFolders(session.project)
    .filter(hasLostHost)
    .map((folder) => `Tell the user: ${interruptionLine({ id: keyOfRun(folder) })}.`);
  const lines = await swarmLines(session).catch((error: unknown) => {
    // After a reboot the swarm is down too.
    if (interruptions.length > 0 && error instanceof SwarmError && error.code !== 'DATA_FOREIGN') return [];
    throw error;
  });
  return { kind: 'context', event: 'SessionStart', text: [...lines, ...interruptions].join('\n') };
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

/** Releases everything that the session and its subagents hold. */
export async function onSessionEnd(_input: HookInput, session: Session): Promise<Answer> {
  const names = allNames(session);
  const subagents = listSubagents(session.folder);
  forgetSession(session.folder);
  const index = await session.withNode(END_TIMEOUT, async (node) => {
    await retireUnhosted(node, session, subagents);
    return releaseLeases(node, { holders: names, reason: 'its session ended' });
  });
  noteSeen(session.folder, index);
  return NOTHING;
}

/** Removes subagents from the swarm's members. Does nothing if a process hosts the swarm, as that removes them. */
export async function retireUnhosted(
  node: NodeLink,
  { folder }: Session,
  subagents: readonly Subagent[],
): Promise<void> {
  if (holderOf(folder.root) !== undefined) return;
  const ids = subagents.flatMap(({ memberId }) => memberId ?? []);
  await Promise.all(ids.map((memberId) => node.execute({ kind: 'retire', memberId })));
}
