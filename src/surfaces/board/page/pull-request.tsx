/** The checks and comments of the pull request that a run follows. */
import type { JSX } from 'preact';
import type { CheckState, CommentState, FollowItems, FollowStatus } from '#domain/run/follow.ts';
import { followNeedsUser, followSummary, ITEM_TEXTS, itemCountsText } from '#views/follow.ts';
import { Fold } from './fold.tsx';
import { capitalized, visible } from './format.ts';
import { opened } from './state.ts';
import type { StatusKind } from './status.ts';
import { StatusLabel } from './status-label.tsx';

const KINDS: Readonly<Record<CheckState | CommentState, StatusKind>> = {
  'needs-decision': 'review',
  'needs-approval': 'review',
  'fails-on-base': 'failed',
  failed: 'failed',
  cancelled: 'stopped',
  untrusted: 'stopped',
  repairing: 'running',
  rerunning: 'waiting',
  pending: 'waiting',
  waiting: 'waiting',
  passed: 'done',
  answered: 'done',
  addressed: 'done',
  resolved: 'done',
};

export function FollowedPullRequest({ status }: { status: FollowStatus }): JSX.Element {
  // An open task needs the height.
  const isOpen = opened.value === undefined;
  return (
    <Fold
      key={isOpen}
      name="Pull request"
      detail={followSummary(status)}
      isOpen={isOpen}
      isError={followNeedsUser(status)}
    >
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it must be scrollable with the keyboard */}
      <section class="goal" aria-label="Pull request" tabIndex={0}>
        {status.reason !== '' && <p class="text">{visible(capitalized(status.reason))}</p>}
        <Items heading={`Checks: ${itemCountsText(status.checks) || 'none yet'}`} {...status.checks} />
        <Items heading={`Comments: ${itemCountsText(status.comments) || 'none'}`} {...status.comments} />
      </section>
    </Fold>
  );
}

function Items({ heading, items }: { heading: string } & FollowItems<CheckState | CommentState>): JSX.Element {
  return (
    <section class="goal-list">
      <h3>{heading}</h3>
      <ul>
        {items.map(({ name, state, url }, index) => (
          <li key={index}>
            <StatusLabel status={{ kind: KINDS[state], label: capitalized(ITEM_TEXTS[state]) }} />{' '}
            {/^https?:\/\//.test(url) ? (
              <a href={url} target="_blank" rel="noopener noreferrer">
                <bdi>{visible(name)}</bdi>
              </a>
            ) : (
              <bdi>{visible(name)}</bdi>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
