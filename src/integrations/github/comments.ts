/** Interprets the three kinds of feedback on GitHub, and writes and recognizes our replies. */
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import type { Answer, Author, Comment, OwnReply, Reply, RoundNote, Thread } from '../forge.ts';
import { markdownText, replyText } from '../pull-request/text.ts';
import { asksNothing } from '../remarks.ts';
import type { CommentNode, DismissalNode, ThreadNode } from './queries.ts';

/** A comment or review as GitHub returns it, with the state of the review or review comment. */
export interface Posted extends CommentNode {
  readonly state?: string;
  readonly authorCanPushToRepository?: boolean;
  readonly thread?: Thread;
  readonly isResolved?: boolean;
}

/** `diff`: the hunk of its first comment. */
export function threadOf(node: ThreadNode, diff: string): Thread {
  const { diffSide, id, line, originalLine, originalStartLine, path, startDiffSide, startLine } = node;
  const [first, last] = line === null ? [originalStartLine, originalLine] : [startLine, line];
  // The two sides of a diff count their lines separately.
  const isRange = first !== null && last !== null && first < last && (startDiffSide ?? diffSide) === diffSide;
  const lineCount = isRange ? last - first + 1 : undefined;
  return { id, path, diff, ...present({ line: diffSide === 'RIGHT' ? (line ?? undefined) : undefined, lineCount }) };
}

/**
 * Whether GitHub has dismissed an approval because of a push, to the branch or to its base. Its text then still applies. A person
 * who dismisses a review must give a message.
 */
export function isStaleApproval({ dismissalMessage, previousReviewState, pullRequestCommit }: DismissalNode): boolean {
  if (pullRequestCommit != null) return true;
  return previousReviewState === 'APPROVED' && /^$|^The merge-base changed after approval/.test(dismissalMessage ?? '');
}

/** Replies appear under the user's name, so each answer in them starts with this. `replyText` cannot produce it. */
const MARKER = /^<!-- raft-manager reply to=(\S+) revision=(\S+) outcome=(addressed|answered|needs-decision) -->/gm;

/** A quotation of a reply does not start with the marker. */
function isReply({ body }: Posted): boolean {
  return body.startsWith('<!-- raft-manager reply ');
}

/** The logins of the other people who have posted what looks like our reply. */
export function listRepliers(posted: readonly Posted[]): readonly string[] {
  const others = posted.filter((one) => isReply(one) && !one.viewerDidAuthor);
  return [...new Set(others.flatMap(({ author }) => (author?.__typename === 'User' ? author.login : [])))];
}

/**
 * Our replies and notes. Anyone can write a marker, and nights may use different accounts. So, as with a pull request, the author
 * must be the user, an app, or one of the `repliers` who have write access.
 */
function listReplies(posted: readonly Posted[], repliers: readonly string[]): readonly Posted[] {
  const isTrusted = ({ author, viewerDidAuthor }: Posted): boolean =>
    viewerDidAuthor ||
    author?.__typename === 'Bot' ||
    (author?.__typename === 'User' && repliers.includes(author.login));
  return posted.filter((one) => isReply(one) && isTrusted(one));
}

/** A note starts like a reply, so that no release takes it for feedback. Its data is encoded, because it must not end the marker. */
const NOTE = /^<!-- raft-manager reply note=([0-9a-f]+) -->/;

export function noteBody({ data, text }: RoundNote): string {
  return `<!-- raft-manager reply note=${Buffer.from(data).toString('hex')} -->\n**raft-manager** (automated): ${replyText(text)}`;
}

/** The data of our latest note. */
export function findNote(posted: readonly Posted[], repliers: readonly string[]): string | undefined {
  const encoded = listReplies(posted, repliers)
    .flatMap(({ body }) => NOTE.exec(body)?.[1] ?? [])
    .at(-1);
  return encoded && Buffer.from(encoded, 'hex').toString();
}

/** The feedback, oldest first. `repliers`: those of `listRepliers` who have write access. */
export function commentsOf(posted: readonly Posted[], repliers: readonly string[] = []): readonly Comment[] {
  const feedback = posted
    .filter((one) => !isReply(one) && one.state !== 'PENDING' && one.body.trim() !== '')
    .toSorted((a, b) => Date.parse(a.createdAt) - Date.parse(b.createdAt));
  const bots = posted.flatMap(({ author }) => (author?.__typename === 'Bot' ? author.login : []));
  // What reaches no agent decides nothing.
  const responses = feedback.filter(({ body, viewerDidAuthor }) => viewerDidAuthor && !asksNothing(body, bots));
  const usersLatest = new Map(responses.map((one) => [one.thread?.id, one]));
  const replies = new Map<string, OwnReply>();
  for (const reply of listReplies(posted, repliers)) {
    const { body, createdAt, id, lastEditedAt, thread, viewerDidAuthor } = reply;
    const markers = [...body.matchAll(MARKER)];
    const answers = markers.map(([, , revision, outcome]) => ({ revision, outcome }) as Answer);
    const hasResponse =
      Date.parse(usersLatest.get(thread?.id)?.createdAt ?? '') > Date.parse(lastEditedAt ?? createdAt);
    replies.set(markers[0]?.[1] ?? '', {
      id,
      body,
      answers,
      hasResponse,
      ...(!viewerDidAuthor && { isForeign: true }),
    });
  }
  const byWriters = posted.filter((one) => one.authorCanPushToRepository && one.author?.__typename === 'User');
  const writers = new Set(byWriters.map(({ author }) => author?.login));
  return feedback.map((one) => ({
    id: one.id,
    revision: one.lastEditedAt ?? one.createdAt,
    author: authorOf(one, writers),
    body: one.body.replace(/\r\n/g, '\n'),
    url: one.url,
    isResolved: one.isResolved === true || one.isMinimized || one.state === 'DISMISSED',
    ...present({ thread: one.thread, reply: replies.get(one.id) }),
  }));
}

/** An app and a user may have the same login. */
function authorOf({ author, viewerDidAuthor }: Posted, writers: ReadonlySet<string | undefined>): Author {
  if (author === null) return { login: 'ghost', kind: 'other' };
  const { __typename: type, login } = author;
  if (type === 'Bot') return { login, kind: 'bot' };
  if (type === 'Mannequin') return { login, kind: 'other' };
  return { login, kind: viewerDidAuthor ? 'viewer' : writers.has(login) ? 'writer' : 'user' };
}

export function hasAnswer({ reply }: Comment, { outcome, revision }: Answer): boolean {
  const last = reply?.answers.at(-1);
  return last?.revision === revision && last.outcome === outcome;
}

const MAX_QUOTED_CHARS = 120;
/** GitHub accepts 65,536. Beyond this, a new answer replaces the earlier ones. */
const MAX_KEPT_CHARS = 40_000;

/** The whole text of the reply to `comment`, which ends with this answer. Outside a thread, it quotes the comment. */
export function replyBody(comment: Comment, { commit, outcome, revision, text }: Reply): string {
  const { author, body, id, reply, thread } = comment;
  const earlier = reply !== undefined && reply.body.length <= MAX_KEPT_CHARS ? reply.body : undefined;
  const quotation = `> ${markdownText(author.login)}: ${replyText(shortened(body, MAX_QUOTED_CHARS))}\n`;
  const heading = {
    addressed: `addressed in ${commit}`,
    answered: 'no change',
    'needs-decision': 'a maintainer must decide',
  }[outcome];
  return [
    ...(earlier === undefined ? [] : [`${earlier}\n`]),
    `<!-- raft-manager reply to=${id} revision=${revision} outcome=${outcome} -->`,
    ...(thread === undefined && earlier === undefined ? [quotation] : []),
    `**raft-manager** (automated): ${heading}. ${replyText(text)}`.trimEnd(),
  ].join('\n');
}
