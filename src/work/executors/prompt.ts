/** Selects the prompts of an execution: those of a coder, or the question of a consultation. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ifMissing, orElse } from '#base/errors/errors.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import {
  type CoderBrief,
  coderRules,
  nextTaskNotice,
  type Reader,
  resumeMessage,
  taskMessage,
} from '#prompts/coder.ts';
import { CONTINUE_CALL, STRUCTURED_FORMAT, systemText } from '#prompts/passages.ts';
import { hasShell } from './permissions/denials.ts';
import type { Execution } from './port.ts';

/** The instructions that every executor gives its model: the rules of the role, followed by the body of the agent file. */
export function systemPrompt(execution: Execution, reader: Reader): string {
  return systemText(execution.consultation?.rules ?? coderRules(briefOf(execution), reader), execution.agent);
}

/** The first message of a session. */
export function taskPrompt(execution: Execution, reader: Reader): string {
  if (execution.consultation === undefined) return taskMessage(briefOf(execution), reader);
  const { message, textFormat } = execution.consultation;
  return textFormat === undefined ? message : `${message}\n\n${reader.isStructured ? STRUCTURED_FORMAT : textFormat}`;
}

/** The next message of a resumed session. */
export function resumePrompt(execution: Execution, reader: Reader): string {
  if (execution.consultation === undefined) return resumeMessage(briefOf(execution), reader);
  // A session may lack its first message if its client was killed, or is a custom one.
  const hasQuestion = execution.isRepeated && !reader.isProgram && !reader.needsMarker;
  return execution.followUp ?? (hasQuestion ? CONTINUE_CALL : `${CONTINUE_CALL}\n\n${taskPrompt(execution, reader)}`);
}

/** The first message of a task that continues the conversation of a finished one. */
export function nextTaskPrompt(execution: Execution, reader: Reader): string {
  return `${nextTaskNotice(execution)}\n\n${taskPrompt(execution, reader)}`;
}

function briefOf(execution: Execution): CoderBrief {
  const { agent, cwd, worktree } = execution;
  return { ...execution, branch: worktree && branchIn(worktree.root ?? cwd), hasShell: hasShell({ agent }) };
}

/** The branch that is checked out in the worktree `root`, read from its `HEAD` file. */
function branchIn(root: string): string | undefined {
  const directory = gitFolderOf(root);
  if (directory === undefined) return undefined;
  const head = orElse(() => readFileSync(join(directory, 'HEAD'), 'utf8'), ifMissing) ?? '';
  return /^ref: refs\/heads\/(.+)$/m.exec(head)?.[1];
}
