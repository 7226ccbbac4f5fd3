/**
 * Reads the end of a subagent from Claude Code's own files. The client (2.1.358) sends no `SubagentStop` for one that is
 * stopped or interrupted, fails on an API error or reaches its turn limit, and after Escape no event at all.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '#base/protocol/stored-format.ts';
import { isTeammate, type SessionFolder, type Subagent } from './claude-session.ts';
import { modifiedAt, readIfThere, readTail, writeNew } from './files.ts';

/** How much is read of the end of a transcript. The line of an interruption has about 600 bytes. */
const TAIL_BYTES = 8_192;

interface TranscriptLine {
  readonly type?: string;
  readonly timestamp?: string;
  readonly message?: { readonly content?: readonly { readonly text?: unknown }[] };
}

/** Whether a subagent has ended since its latest start. False for a teammate, which outlives its turns. */
export function hasSubagentEnded(folder: SessionFolder, subagent: Subagent): boolean {
  // The answer is kept, because the client's files change when the subagent is resumed.
  const mark = join(folder.ended, `${subagent.name}-${subagent.startedAt}`);
  if (!existsSync(mark) && !isTeammate(folder, subagent.agentId) && isEndRecorded(subagent)) writeNew(mark, '');
  return existsSync(mark);
}

function isEndRecorded({ agentId, sessionTranscript, startedAt = 0 }: Subagent): boolean {
  if (sessionTranscript === undefined) return false;
  const stem = join(sessionTranscript.replace(/\.jsonl$/, ''), 'subagents', `agent-${agentId}`);
  const meta = parseJson(readIfThere(`${stem}.meta.json`) ?? '') as Readonly<Record<string, unknown>> | undefined;
  if ((meta?.finished || meta?.stoppedByUser) && modifiedAt(`${stem}.meta.json`) >= startedAt) return true;
  return endsInterrupted(`${stem}.jsonl`, startedAt);
}

/** Whether the last line of a transcript is an interruption, at or after the wall clock `since`. */
export function endsInterrupted(transcript: string, since = 0): boolean {
  const lines = readTail(transcript, TAIL_BYTES).trimEnd().split('\n');
  const { message, timestamp = '', type } = (parseJson(lines.at(-1) ?? '') ?? {}) as TranscriptLine;
  const isInterruption = String(message?.content?.[0]?.text).startsWith('[Request interrupted by user');
  return type === 'user' && isInterruption && Date.parse(timestamp) >= since;
}
