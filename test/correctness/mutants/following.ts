import type { Mutant } from './mutant.ts';

export const FOLLOWING_MUTANTS: readonly Mutant[] = [
  {
    id: 'reply-is-forgotten',
    bug: 'a comment that has its reply is answered again if the journal lacks it',
    file: 'runs/follow/policy.ts',
    find: 'recorded ?? reply?.answers.at(-1)',
    replace: 'recorded',
    killedBy: 'unit/runs/follow/policy.test.ts',
    test: 'only its reply is left',
  },
  {
    id: 'reply-before-push',
    bug: 'a reply names a commit that the pull request does not have',
    file: 'runs/follow/outcome.ts',
    find: ' || (task.merged && !isDelivered)',
    replace: '',
    killedBy: 'unit/runs/follow/answers.test.ts',
    test: 'work that is not pushed yet',
  },
  {
    id: 'untrusted-comment-is-quoted',
    bug: 'the comment of a user without write access reaches an agent as the context of a later one',
    file: 'runs/follow/policy.ts',
    find: '!isResolved && isTrusted(author, facts)',
    replace: '!isResolved',
    killedBy: 'unit/runs/follow/policy.test.ts',
    test: 'the context of a comment',
  },
  {
    id: 'later-commits-are-deleted',
    bug: 'the branch of a merged pull request is deleted with the commits that others have pushed since',
    file: 'runs/follow/clean-up.ts',
    find: 'from: head, to: undefined',
    replace: 'from: tip.commit, to: undefined',
    killedBy: 'unit/runs/follow/clean-up.test.ts',
    test: 'stays if someone has pushed',
  },
];
