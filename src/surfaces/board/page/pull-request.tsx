/** The link to a pull request, and the checks and comments of the one that a run follows. */
import type { ComponentChildren, JSX } from 'preact';
import type { CheckState, CommentState, FollowItems, FollowStatus } from '#domain/run/follow.ts';
import { followNeedsUser, followSummary, ITEM_TEXTS, itemCountsText } from '#views/follow.ts';
import { isMergeRequest } from '#views/request-name.ts';
import { Fold } from './fold.tsx';
import { capitalized, visible } from './format.ts';
import { hasRoom } from './state.ts';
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
  const isOpen = hasRoom.value;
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
            <WebLink url={url}>{visible(name)}</WebLink>
          </li>
        ))}
      </ul>
    </section>
  );
}

export function PullRequestLink({ url }: { url: string }): JSX.Element {
  const [name, sign] = isMergeRequest(url) ? ['Merge request', '!'] : ['Pull request', '#'];
  const number = /\/(\d+)$/.exec(url)?.[0].replace('/', sign);
  if (!isWebUrl(url)) return <span>{visible(url)}</span>;
  return (
    <WebLink url={url}>
      {number ? <span class="request-kind">{name} </span> : name}
      {number}
    </WebLink>
  );
}

/** The URL comes from the forge, and is a link only if it is that of a web page. */
export function WebLink({ children, url = '' }: { url: string | undefined; children: ComponentChildren }): JSX.Element {
  if (!isWebUrl(url)) return <bdi>{children}</bdi>;
  return (
    <a href={url} title={visible(url)} target="_blank" rel="noopener noreferrer">
      <bdi>{children}</bdi>
    </a>
  );
}

function isWebUrl(url: string): boolean {
  return /^https?:\/\//.test(url);
}
