/** Copies groups of a result's commits onto their target and verifies them. The caller holds the merge queue. */

import { listText } from '#base/values/text.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import type { PullRequestPlan } from '#integrations/pull-request/port.ts';
import { namesSharedService } from '#work/attempt/worker/tester-turns.ts';
import { mergeBase } from '#work/git/place.ts';
import type { LogEntry } from '#work/worktree/record/task-commits.ts';
import { copyCommits, isolateSteps, readChain } from '#work/worktree/result/commit-copies.ts';
import type { NamedCommit } from '../result/landing-base.ts';
import { fetchPullBranch } from '../result/pull-branch.ts';
import type { HeldResult } from './held-result.ts';
import { type GroupTrial, nameGroups, type TrialPort } from './needed-groups.ts';
import { runSideBySide } from './side-by-side.ts';
import { hasCommit, type WorkGroup } from './work-groups.ts';

const MAX_NAMED_FILES = 5;

interface Setting {
  /** The commits of the result, oldest first. */
  readonly chain: readonly LogEntry[];
  readonly plan: PullRequestPlan;
  readonly pulls: readonly ItemPull[];
  readonly target: NamedCommit;
  readonly signal: AbortSignal;
}

/**
 * The trials of a result's groups. A branch starts at the tip of the target. If it does not work there, it starts where the run
 * did, so that the work is delivered, and can be updated like any pull request.
 */
export async function openTrials(
  held: HeldResult,
  { chain, plan, pulls, signal, target }: Setting,
): Promise<TrialPort> {
  const { place } = held;
  const [read, work] = [await readChain(place, chain), await held.work()];
  const copied = pulls.flatMap(({ commits }) => commits);
  const start = await mergeBase(place, [target.commit, chain.at(-1)?.id ?? target.commit]);
  const lines = new Map<string, readonly string[]>();
  const tryGroup = async (group: WorkGroup, from: string, beside?: AbortSignal): Promise<GroupTrial> => {
    const pull = group.pulls.length === 1 ? group.pulls[0] : undefined;
    const onto = pull ? await fetchPullBranch(place, { ...plan, ...pull }, signal) : { ...target, commit: from };
    if (onto === undefined) return { failure: `${plan.remote} has no branch ${pull?.branch}` };
    const commits = new Set(group.commits.filter((id) => !(pull && hasCommit(pull, id))));
    const made = await copyCommits(place, read, { commits, copied, onto: onto.commit });
    if ('conflicts' in made)
      return { failure: `it conflicts with ${onto.name} in ${listText(made.conflicts, MAX_NAMED_FILES)}` };
    const head = made.copies.at(-1)?.to ?? onto.commit;
    if (head === onto.commit && pull === undefined) return { failure: `${onto.name} has its changes already` };
    held.say(`verifying ${nameGroups([group])} on ${onto.name} (${onto.commit.slice(0, 8)})`);
    const reason = await findFailure(held, head, { beside, checks: work.checksOf(group.commits) });
    return reason === undefined ? made : { failure: `on ${onto.name}, ${reason}` };
  };
  return {
    starts: [...new Set([target.commit, start])],
    async withChangedLines(commits) {
      for (const id of commits.filter((one) => !lines.has(one)))
        lines.set(
          id,
          (await isolateSteps(read.steps, new Set([id]))).flatMap((step) => step.commits),
        );
      return commits.flatMap((id) => lines.get(id) ?? []);
    },
    tryGroup,
    async tryTogether(groups, onTrial) {
      if (held.trialJobs < 2 || groups.length < 2 || work.checks.some(namesSharedService)) return;
      await runSideBySide(groups, { jobs: held.trialJobs, place }, async (group, at, stop) =>
        onTrial(at, await tryGroup(group, target.commit, stop)),
      );
    },
  };
}

async function findFailure(
  held: HeldResult,
  commit: string,
  { beside, checks }: { readonly beside: AbortSignal | undefined; readonly checks: readonly TaskSpec[] },
): Promise<string | undefined> {
  for (const check of checks) {
    const verdict = await held.verify(commit, check, { purpose: 'trial', beside });
    if (verdict.kind === 'failed') return verdict.reason;
  }
  return undefined;
}
