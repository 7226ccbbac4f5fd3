import { expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import type {
  BaseRefusal,
  Delivery,
  LandingFacts,
  LandingOutcome,
  Observation,
  Refusal,
} from '#views/landing-outcome.ts';
import { landingLines, notLandedText } from '#views/landing-text.ts';

const RESULT = 'raft/r1/result';
const LAND = 'raft-manager land r1';
const FOLLOW = 'raft-manager runs follow r1 --detach';
const MERGED = `merged 2 of 3 tasks into ${RESULT}`;
const COMMIT = '0123456789abcdef';
const URL = 'https://example.test/pull/1';
const MERGE_REQUEST = 'https://example.test/a/-/merge_requests/1';
const AS_PULL_REQUEST = { target: { pullRequest: { base: 'main' } }, follow: FOLLOW };
const CONFLICT = { kind: 'conflict', into: 'main', target: COMMIT, files: ['a.txt'] } as const;
const MISMATCHED = { kind: 'mismatched', operation: 'branch', mismatch: CONFLICT, merge: 'MERGE' } as const;
const CONFLICTS = `${MERGED}, but main was not updated: its new commits conflict with the result in a.txt`;
const TO_MERGE = 'to merge the result: MERGE';
const DISK_FULL = { kind: 'error', reason: 'disk full' } as const;
const BASE: BaseRefusal = {
  kind: 'base-needed',
  commits: '1 commit',
  cause: { kind: 'entangled' },
  isDiscarded: false,
  otherBranch: undefined,
  cherryPick: undefined,
};
const BASE_CHOICES = [
  `to land the work on another branch: ${LAND} --into BRANCH --no-with-base`,
  `to land it with these commits: ${LAND} --into main --with-base`,
];

function outcomeOf(given: (Delivery | Observation) & Partial<LandingFacts>): LandingOutcome {
  const tally = { merged: 2, reverted: 0, total: 3 };
  const run = { id: 'r1', into: 'main' };
  return { by: 'host', run, result: RESULT, target: { into: 'main' }, follow: undefined, notices: [], tally, ...given };
}

const blocked = (refusal: Refusal) => ({ kind: 'blocked', operation: 'branch', refusal }) as const;
const recorded = (record: object | null) =>
  ({ kind: 'recorded', record: record as never, hasEnded: true, isFollowed: false }) as const;

test.each<{ why: string; outcome: Parameters<typeof outcomeOf>[0]; lines: readonly string[] }>([
  {
    why: 'notices precede a landing, and its setup follows',
    outcome: { kind: 'landed', into: 'main', setup: 'npm ci', notices: ['created branch main'] },
    lines: [
      'created branch main',
      'merged 2 of 3 tasks into main',
      'dependency files changed; run setup at the top of your checkout of main:',
      '  npm ci',
    ],
  },
  {
    why: 'a host follows its pull request itself',
    outcome: { kind: 'proposed', url: URL, change: 'opened', ...AS_PULL_REQUEST },
    lines: [MERGED, `opened pull request ${URL}`],
  },
  {
    why: 'a user must start the follower',
    outcome: { kind: 'proposed', url: URL, change: 'updated', by: 'user', ...AS_PULL_REQUEST },
    lines: [MERGED, `updated pull request ${URL}`, `to follow it: ${FOLLOW}`],
  },
  {
    why: 'an update on GitLab leaves the description',
    outcome: { kind: 'proposed', url: MERGE_REQUEST, change: 'updated' },
    lines: [MERGED, `updated merge request ${MERGE_REQUEST} (its description does not list the new work)`],
  },
  {
    why: 'a request that needs no push may be outdated or closed',
    outcome: { kind: 'proposed', url: MERGE_REQUEST, change: 'found' },
    lines: [MERGED, `found merge request ${MERGE_REQUEST} (its description is unchanged; reopen it if it is closed)`],
  },
  {
    why: 'a failure on GitLab has no address yet',
    outcome: { ...blocked(DISK_FULL), operation: 'open', target: { pullRequest: { forge: 'gitlab', base: 'main' } } },
    lines: [MERGED, 'failed to open a merge request: disk full', `to try again: ${LAND} --pr --into main`],
  },
  {
    why: 'the advice repeats the options that the run does not store',
    outcome: { ...blocked(DISK_FULL), target: { into: 'a;b', withBase: false } },
    lines: [`${MERGED}, but a;b was not updated: disk full`, `to try again: ${LAND} --into 'a;b' --no-with-base`],
  },
  {
    why: 'the advice for a new pull request keeps following',
    outcome: { ...blocked(DISK_FULL), operation: 'open', ...AS_PULL_REQUEST },
    lines: [MERGED, 'failed to open a pull request: disk full', `to try again: ${LAND} --pr --into main && ${FOLLOW}`],
  },
  {
    why: 'an addition to a pull request needs no flags',
    outcome: { ...blocked(DISK_FULL), operation: 'add', target: { pullRequest: { base: 'main', branch: 'topic' } } },
    lines: [MERGED, 'failed to update the pull request: disk full', `to try again: ${LAND}`],
  },
  {
    why: 'an interrupted push keeps its error, and a user repeats the command',
    outcome: { ...blocked({ kind: 'interrupted', reason: 'push was stopped' }), operation: 'push', by: 'user' },
    lines: [MERGED, 'push was stopped', `to continue: ${LAND}`],
  },
  {
    why: 'a host offers an agent',
    outcome: MISMATCHED,
    lines: [CONFLICTS, `to let an agent fix this: ${LAND}`, TO_MERGE],
  },
  {
    why: 'a host says why it has no agent',
    outcome: { ...MISMATCHED, agent: { kind: 'unavailable', reason: 'no budget' } },
    lines: [CONFLICTS, 'no agent can fix this: no budget', TO_MERGE],
  },
  {
    why: 'a returning machine offers an agent last',
    outcome: { ...MISMATCHED, by: 'returned' },
    lines: [CONFLICTS, TO_MERGE, `to let an agent fix this: ${LAND}`],
  },
  { why: '`land` does not advise itself', outcome: { ...MISMATCHED, by: 'user' }, lines: [CONFLICTS, TO_MERGE] },
  {
    why: 'the run of an agent has failed',
    outcome: { ...MISMATCHED, by: 'user', agent: { kind: 'failed', run: 'r2' } },
    lines: [CONFLICTS, TO_MERGE, 'run r2 was started to fix this, and did not land; see "raft-manager runs show r2"'],
  },
  {
    why: 'the run of an agent has landed',
    outcome: {
      ...{ kind: 'already-landed', into: 'main', isRecorded: false },
      reconciled: { run: 'r2', into: 'main', isGoalUnchecked: true, setup: 'make' },
    },
    lines: [
      'warning: the goal was not checked in the reconciled result',
      'run r2 reconciled the result with main',
      'already merged into main',
      'dependency files changed; run setup at the top of your checkout of main:',
      '  make',
    ],
  },
  {
    why: 'the run has no target',
    outcome: { kind: 'kept', isComplete: true, merge: 'MERGE', lacked: '1 commit', target: {} },
    lines: [
      MERGED,
      `to land it on the current branch and clean up: ${LAND}`,
      'warning: git merge would also bring 1 commit',
      TO_MERGE,
    ],
  },
  {
    why: 'a stopped run must be cancelled before it can land',
    outcome: { kind: 'stopped', isCancelled: false },
    lines: [
      `${MERGED}, but main was not updated: the run lands when it finishes`,
      `to land only the merged work: raft-manager runs cancel r1 && ${LAND}`,
    ],
  },
  {
    why: 'the advice names a repair that may yet be removed',
    outcome: { kind: 'stopped', isCancelled: false, hasOpenRepair: true },
    lines: [
      `${MERGED}, but main was not updated: the run lands when it finishes`,
      `to land only the merged work, with a repair that has not passed a goal check: raft-manager runs cancel r1 && ${LAND}`,
    ],
  },
  {
    why: 'a cancelled run can land',
    outcome: { kind: 'stopped', isCancelled: true, ...AS_PULL_REQUEST },
    lines: [
      `${MERGED}, but no pull request was opened or updated: the run was cancelled`,
      `to land the merged work: ${LAND} && ${FOLLOW}`,
    ],
  },
  { why: 'no task is merged', outcome: { kind: 'empty' }, lines: ['nothing was merged'] },
  {
    why: 'another branch has the result',
    outcome: { kind: 'on-other-branch', branch: 'dev' },
    lines: ['it has landed on dev; to merge that branch: git merge dev'],
  },
  { why: 'the result was discarded', outcome: { kind: 'deleted' }, lines: [`${RESULT} no longer exists`] },
  {
    why: 'the target has lost the result',
    outcome: { kind: 'deleted', landedOn: 'main' },
    lines: ['it landed on main, which no longer has its commits, and git has deleted its result'],
  },
  { why: 'a stand-in has proposed it', outcome: recorded({ pullRequest: URL }), lines: [`opened pull request ${URL}`] },
  {
    why: 'another machine has landed it',
    outcome: recorded({ into: 'dev', machine: 'beta' }),
    lines: ['merged into dev on beta'],
  },
  {
    why: 'another host has left it',
    outcome: recorded(null),
    lines: [`the merged work is on ${RESULT}`, `to land it as it is: ${LAND}`],
  },
])('the lines of a landing: $why', ({ lines, outcome }) => {
  expect(landingLines(outcomeOf(outcome))).toEqual(lines);
});

test.each<{ why: string; refusal: Refusal; text: readonly [reason: string, ...advice: string[]] }>([
  {
    why: 'a host is resumed',
    refusal: { kind: 'interrupted' },
    text: ['interrupted', 'to continue: raft-manager runs resume r1'],
  },
  {
    why: 'the checkout has changes',
    refusal: { kind: 'files-in-the-way', reason: 'R' },
    text: ['R', `commit, stash (with -u) or move these files, then run: ${LAND}`],
  },
  {
    why: 'a rebase is in progress',
    refusal: { kind: 'target-busy', reason: 'R' },
    text: ['R', `finish or abort it, then run: ${LAND}`],
  },
  {
    why: 'a stand-in has another login',
    refusal: { kind: 'other-login', reason: 'R' },
    text: ['R', `to do it from any clone: ${LAND}`],
  },
  {
    why: 'the result fails',
    refusal: { kind: 'result-fails', reason: 'R' },
    text: ['R', `fix the failure on ${RESULT}, then run: ${LAND}`],
  },
  {
    why: 'the goal is open',
    refusal: { kind: 'goal-open', goal: undefined },
    text: ['the goal was not checked', `to land it as it is: ${LAND}`],
  },
  {
    why: 'the goal was met in another commit',
    refusal: { kind: 'goal-outdated', checked: COMMIT },
    text: [
      'the goal was met in 0123456789ab, but the target or the result has changed since',
      `to land it without checking the goal again: ${LAND}`,
    ],
  },
  {
    why: 'a stand-in moves no branch',
    refusal: { kind: 'left-to-starter', starter: 'alpha' },
    text: ['alpha lands it when it returns', `to land it now from any clone: ${LAND}`],
  },
  {
    why: 'the task that reconciles is unfinished',
    refusal: { kind: 'task-open', task: 'land', state: 'parked', merge: 'MERGE' },
    text: ['it has new commits, and task land is parked', TO_MERGE, 'after that merge: raft-manager task drop r1/land'],
  },
  {
    why: 'the target fails by itself',
    refusal: { kind: 'target-fails', into: 'main', reason: 'R', merge: 'MERGE' },
    text: [
      'it fails without the work of this run: R',
      `fix main, then run: ${LAND}`,
      'to merge the result without verifying it: MERGE',
    ],
  },
  {
    why: 'the target is gone',
    refusal: { kind: 'target-deleted', into: 'main', current: 'dev' },
    text: [
      'it has been deleted since the run started',
      `to land on dev: ${LAND} --into dev`,
      `to create main again: ${LAND} --into main`,
    ],
  },
  {
    why: 'the target keeps moving',
    refusal: { kind: 'kept-moving', rounds: 5 },
    text: ['it moved 5 times while the result was being verified', `to try again: ${LAND}`],
  },
  {
    why: 'the user has rewritten the result',
    refusal: { kind: 'result-rewritten', head: COMMIT },
    text: [
      `${RESULT} was rewritten after the run ended, and no longer contains its result`,
      `to take the branch as it is: git merge ${RESULT}`,
      `to restore the result: git branch --force ${RESULT} ${COMMIT}`,
    ],
  },
  {
    why: 'the branch of the pull request is gone',
    refusal: { kind: 'pull-branch-lost', branch: 'topic', remote: 'origin', how: 'deleted' },
    text: ['topic was deleted in origin', `the work stays on ${RESULT}`, `to open another pull request: ${LAND} --pr`],
  },
  {
    why: 'others have pushed to the pull request',
    refusal: {
      kind: 'pull-branch-moved',
      mismatch: { kind: 'incompatible', into: 'topic', target: COMMIT, check: {} as TaskSpec, reason: 'R', output: '' },
    },
    text: ['topic has moved: with its new commits, R', `merge them into ${RESULT}, then run: ${LAND}`],
  },
  {
    why: 'unfinished tasks build on a discarded commit',
    refusal: { kind: 'base-discarded', commits: '1 commit' },
    text: [
      'the result builds on 1 commit, which only --with-base publishes',
      'they are left out when the run finishes',
    ],
  },
  {
    why: '--with-base comes too late',
    refusal: { kind: 'base-removed', base: COMMIT },
    text: [
      'an earlier landing has removed the base from the result',
      'to land the base, merge it into the target first: git merge 0123456789ab',
    ],
  },
  {
    why: 'another branch has the work without its discarded base',
    refusal: { kind: 'landed-without-base', branch: 'dev' },
    text: ['dev already has the work, and the result builds on commits that it lacks', 'use dev instead'],
  },
  {
    why: 'the work is entangled with its base',
    refusal: BASE,
    text: ['the result builds on 1 commit, and its work cannot be separated from them', ...BASE_CHOICES],
  },
  {
    why: 'the work fails without its base',
    refusal: { ...BASE, cause: { kind: 'failed', reason: 'R' } },
    text: ['the result builds on 1 commit, and without them, R', ...BASE_CHOICES],
  },
  {
    why: 'the work conflicts without its base, in more files than are named',
    refusal: { ...BASE, cause: { kind: 'conflict', files: [...'abcdefg'] } },
    text: [
      'the result builds on 1 commit, and without them its work conflicts in a, b, c, d, e and 2 more files',
      ...BASE_CHOICES,
    ],
  },
  {
    why: 'the approval of the base is outdated',
    refusal: { ...BASE, cause: { kind: 'history-changed' }, isDiscarded: true, otherBranch: 'dev', cherryPick: 'PICK' },
    text: [
      'the result builds on 1 commit, and your history has changed since --with-base was given',
      `to land only the work: ${LAND} --into main --no-with-base`,
      `to land the work on another branch: ${LAND} --into dev --no-with-base`,
      `to land it with these commits, including what you have amended or dropped: ${LAND} --into main --with-base`,
      'to apply it by hand, unverified: PICK',
    ],
  },
])('a refusal has a reason and advice: $why', ({ refusal, text: [reason, ...advice] }) => {
  expect(landingLines(outcomeOf(blocked(refusal)))).toEqual([
    `${MERGED}, but main was not updated: ${reason}`,
    ...advice,
  ]);
});

test('the error of `land` starts with the outcome, and does not end with a command', () => {
  expect(notLandedText(outcomeOf({ ...MISMATCHED, by: 'user', notices: ['a notice'] })).split('\n')).toEqual([
    `run r1 did not land: ${CONFLICTS}`,
    TO_MERGE,
    'a notice',
    `the work stays on ${RESULT}`,
  ]);
});
