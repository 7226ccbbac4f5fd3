import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ifMissing, orElse } from '../protocol/errors.ts';
import { gitFolderOf } from '../shell/git.ts';
import { asData, asPath, clip } from '../tasks/text.ts';
import type { Execution } from './port.ts';

/** The task as one line of JSON for a model, because its text is untrusted. */
export function taskLine({ taskId, title, prompt = '' }: Pick<Execution, 'taskId' | 'title' | 'prompt'>): string {
  const isNamed = title !== prompt && title !== taskId;
  return `task: ${asData(isNamed ? { title, prompt } : { prompt })}`;
}

/** Maximum length of a follow-up, in UTF-16 code units. Of a longer one the beginning and the end are kept. */
const MAX_FOLLOW_UP_CHARS = 32 * 1024;
const FOLLOW_UP_BEGINNING = 4 * 1024;

/** What the agent is told now, as data; empty when there is nothing. */
export function followUpLine(text: string | undefined): readonly string[] {
  return text === undefined ? [] : [`follow-up: ${asData({ text: shortened(text) })}`];
}

/** Output of tests says at its beginning what was run, and at its end what failed. */
function shortened(text: string): string {
  const excess = text.length - MAX_FOLLOW_UP_CHARS;
  if (excess <= 0) return text;
  const end = text.slice(FOLLOW_UP_BEGINNING + excess).replace(/^[\udc00-\udfff]/, '');
  return `${clip(text, FOLLOW_UP_BEGINNING)}\n[${excess} characters are left out here]\n${end}`;
}

/** Notes of earlier attempts and other agents, with their authors; empty when there are none. */
export function notesLine(notes: Execution['notes']): readonly string[] {
  if (notes.length === 0) return [];
  return [`notes: ${asData(notes.map(({ agent, text }) => ({ by: agent, text })))}`];
}

/** What an agent must know that works in a git worktree of its task: lines for its instructions. */
export function worktreeRules(cwd: string, { verify }: NonNullable<Execution['worktree']>): string {
  const branch = branchIn(cwd);
  const where =
    branch === undefined ? '' : `, on the branch ${asPath(branch)}, which holds the work of this task alone`;
  const check =
    verify === undefined
      ? []
      : [
          `- After your last message this command decides whether the task is done. Run it yourself before, if you may: ${asData(verify)}`,
        ];
  return [
    `- You work alone in a git worktree, ${asPath(cwd)}${where}. Change nothing outside it: the user works in the main checkout.`,
    '- What you leave in the files is committed and merged for you. Commit yourself only if you can. Never use `git stash`, which all worktrees share, do not switch branches, and do not push.',
    ...check,
    '- Wait until every command that you have started has ended, also those in the background: they are ended with your last message.',
    '- If the task needs no change, end your last message with a line `NO CHANGES: reason`.',
  ].join('\n');
}

/** The branch that is checked out in a worktree, as its files say. */
function branchIn(top: string): string | undefined {
  const folder = gitFolderOf(top);
  if (folder === undefined) return undefined;
  const head = orElse(() => readFileSync(join(folder, 'HEAD'), 'utf8'), ifMissing) ?? '';
  return /^ref: refs\/heads\/(.+)$/m.exec(head)?.[1];
}
