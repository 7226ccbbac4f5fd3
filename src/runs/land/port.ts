/**
 * The effects of a landing on a local branch: time, git and `verify`. The simulator replaces them with a model. What it has
 * no model of, such as a pull request or a base that the user has rewritten, uses git directly.
 */

import { machineName } from '#base/shell/machine-name.ts';
import { type Clock, systemClock } from '#base/time/clock.ts';
import { advanceBranch, haveSameFiles, mergeCommand, tipOf } from '#work/git/branches.ts';
import { operationOn } from '#work/git/operation.ts';
import { commitOf, isAncestor, isMergedInto, type RunPlace } from '#work/git/place.ts';
import { updateRefs } from '#work/git/refs.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { divideResult } from '#work/worktree/result/base-commits.ts';
import { findGoneWork } from '#work/worktree/result/gone-work.ts';
import {
  dropStaging,
  fetchCommits,
  followDecision,
  followHead,
  pinCandidate,
  readResultTip,
} from '#work/worktree/result/result-branch.ts';
import { findBranchEdit } from '#work/worktree/result/result-edit.ts';
import { type ResultUpdate, updateResult } from '#work/worktree/result/stack.ts';
import { verifyCommit } from '../result/verify-commit.ts';
import { findMissingRevert } from './missing-revert.ts';
import { neededSetup } from './needed-setup.ts';

export type LandingPort = Readonly<typeof SYSTEM_PORT>;

export const SYSTEM_PORT = {
  ...{ clock: systemClock as Clock, machineName, random: Math.random },
  ...{ commitOf, divideResult, haveSameFiles, isAncestor, isMergedInto, mergeCommand, neededSetup, operationOn, tipOf },
  ...{ dropStaging, fetchCommits, findBranchEdit, followDecision, followHead, pinCandidate, readResultTip },
  ...{ advanceBranch, findGoneWork, findMissingRevert, updateRefs, verifyCommit },
  /** Calls `updateResult` in a temporary checkout. */
  async updateResult(place: RunPlace, options: Parameters<typeof updateResult>[1]): Promise<ResultUpdate> {
    const checkout = await openCheckout(place);
    return updateResult(checkout, options).finally(() => checkout.release());
  },
};
