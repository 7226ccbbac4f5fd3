/** Tells what has happened to a GitHub issue since a planner has read it. GitHub's times are compared only with each other. */

/** What people have done to an issue. All times are GitHub's, in ms. */
export interface IssueActivity {
  /** A digest of its title and body. */
  readonly text: string;
  /** When each comment of a person with write access was written or last edited. */
  readonly comments: readonly number[];
  /** When labels were set, and whether each is one that selects the issue. */
  readonly labels: readonly { readonly at: number; readonly isSelecting: boolean }[];
  readonly reopenedAt?: number | undefined;
  /** When it was closed. Present only if it is closed as completed. */
  readonly completedAt?: number | undefined;
  /** The sources of its blockers and sub-issues. */
  readonly needs: readonly string[];
}

/** What a planner has read of an issue. */
export interface IssueMark {
  /** The time of the latest event, on the issue or on our pull requests. */
  readonly at: number;
  /** The number of comments, since several can have the same time. */
  readonly comments: number;
  readonly text: string;
}

export type IssueEvent = 'comment' | 'edit' | 'label' | 'reopening';

/** The mark of an issue as it is now. `answers`: the times of the comments on pull requests that concern the issue. */
export function markIssue(
  { comments, labels, reopenedAt, text }: IssueActivity,
  answers: readonly number[],
): IssueMark {
  const times = [...comments, ...answers, ...labels.map(({ at }) => at), reopenedAt ?? 0];
  return { at: Math.max(0, ...times.filter(Number.isFinite)), comments: comments.length, text };
}

/** The kinds of events that `mark` lacks. If it has only a time, an edit goes unnoticed. */
export function listEventsSince(
  mark: Partial<IssueMark> & Pick<IssueMark, 'at'>,
  { comments, labels, reopenedAt = 0, text }: IssueActivity,
  answers: readonly number[],
): readonly IssueEvent[] {
  const hasComment = [...comments, ...answers].some((at) => at > mark.at);
  const events: readonly (IssueEvent | false)[] = [
    (hasComment || comments.length > (mark.comments ?? comments.length)) && 'comment',
    text !== (mark.text ?? text) && 'edit',
    labels.some(({ at, isSelecting }) => isSelecting && at > mark.at) && 'label',
    reopenedAt > mark.at && 'reopening',
  ];
  return events.filter((event) => event !== false);
}
