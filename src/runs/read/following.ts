/** What the record of a run says about following its pull request. A part that cannot be read counts as absent. */
import * as z from 'zod/mini';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import type { RunJson } from '#domain/run/run.ts';
import { isMergeRequest } from '#views/request-name.ts';
import { journalOf } from '../record/follow-journal.ts';

const withFollow = z.object({ follow: z.literal(true) });

/** The member machine that follows the pull request, or did so last. Undefined for a run that is not shared. */
export function followerMachineOf(run: RunJson): string | undefined {
  return orElse(() => journalOf(run), ifSwarmError)?.machine;
}

/** Whether the run was asked to follow its pull request. */
export function isAskedToFollow({ id, settings }: Pick<RunJson, 'id' | 'settings'>): boolean {
  return withFollow.safeParse(orElse(() => parseJson(settings, `the settings of run ${id}`), ifSwarmError)).success;
}

/** Whether the run has delivered a pull request that can be followed. */
export function isFollowable({ result }: Pick<RunJson, 'result'>): boolean {
  return result?.pullRequest != null && !isMergeRequest(result.pullRequest);
}

/** The command that starts following, if the run was asked to follow and has not begun. `command` invokes this program. */
export function followCommandOf(run: RunJson, command = 'raft-manager'): string | undefined {
  return run.follow === undefined && isAskedToFollow(run) ? `${command} runs follow ${run.id} --detach` : undefined;
}

/** Extends `land`, a command that opens the pull request of the run, so that it also follows if the run was asked to. */
export function thenFollow(land: string, run: RunJson, command?: string): string {
  const follow = followCommandOf(run, command);
  return follow === undefined ? land : `${land} && ${follow}`;
}
