/** Brings a fix that the user has committed into a run whose base fails `setup` or `verify`. */

import type { TaskSpec } from '#domain/commands/command.ts';
import { canProgress } from '#domain/run/completion.ts';
import { isAncestor } from '#work/git/place.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunContext } from '../record/context.ts';
import { settingsOf } from '../record/settings.ts';
import type { HeldResult } from './held-result.ts';

interface BaseFix {
  /** The user's latest commit. */
  readonly commit: string;
  /** A task that is parked because the base fails, or whose `setup` has failed. Its commands verify the fix. */
  readonly task: TaskSpec;
}

/**
 * Finds a commit of the user that may fix a failing base. Returns undefined unless the run cannot progress because its
 * base fails, and the user has committed since.
 */
export async function findBaseFix({ project, warn }: RunContext, store: RunStore): Promise<BaseFix | undefined> {
  const run = await store.run();
  const { base, queue } = run;
  if (base === null || queue == null) return undefined;
  const tasks = await store.tasks();
  const stopped =
    queue.standby[0] ?? tasks.find(({ code, state }) => state === 'failed' && code === 'SETUP_FAILED')?.id;
  if (stopped === undefined || canProgress(tasks)) return undefined;
  const settings = settingsOf(project, run);
  const { joinRun } = await import('../submit/submit-base.ts');
  const { notes, place } = await joinRun({ ...run, base }, settings, { merging: {}, remote: undefined, dryRun: true });
  for (const note of notes) warn(note);
  const task = await store.spec(stopped);
  if (task === null || settings.worktrees === undefined) return undefined;
  const isKnown = await isAncestor(settings.worktrees, place.base, queue.head);
  return isKnown ? undefined : { commit: place.base, task };
}

/** Moves the head onto the fix if the two pass together. The log then returns the parked work to the queue. */
export async function adoptBaseFix(result: HeldResult, { commit: onto, task }: BaseFix): Promise<undefined> {
  const { head } = await result.read();
  const { history, remote, verify } = task.worktree ?? {};
  const update = await result.port.updateResult(result.place, { head, onto, history, remote });
  const intro = `the base fails, and your branch has new commits up to ${onto.slice(0, 12)}`;
  if (update.kind === 'conflict') return void result.say(`${intro}, but they conflict with the result`);
  result.say(`${intro}; verifying the result with them`);
  const verdict = await result.verify(update.commit, task);
  if (verdict.kind === 'failed') return void result.say(`they are left out, because ${verdict.reason}`);
  await result.decide({
    from: head,
    to: update.commit,
    rewritten: update.rewritten,
    verified: verify !== undefined,
    flaky: verdict.flaky,
  });
}
