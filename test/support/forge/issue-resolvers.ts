/** The issues of the mock of GitHub. Times are days of January 2020, unless a test gives a whole date. */
import type { GitHubModel, Pull } from './github-model.ts';

type Time = number | string;

export interface MockIssue {
  number: number;
  title?: string;
  body?: string;
  bodyHTML?: string;
  /** Default: the viewer. A login that ends with `[bot]` is an app. */
  by?: string;
  state?: 'CLOSED' | 'OPEN';
  stateReason?: string;
  closedAt?: string;
  reopenedAt?: string;
  duplicateOf?: number;
  /** Who has set each label, and when. Default: the viewer has set `ready` on day 10. */
  labels?: Record<string, [by: string, at: Time]>;
  edits?: [by: string, at: Time][];
  comments?: [by: string, body: string, at?: Time, fields?: object][];
  assignees?: string[];
  parent?: number;
  mentionedBy?: readonly Pull[];
}

const dateOf = (at: Time) => (typeof at === 'string' ? at : new Date(Date.UTC(2020, 0, at)).toISOString());
export const actor = (login: string) => ({
  __typename: login.endsWith('[bot]') ? 'Bot' : 'User',
  login: login.replace('[bot]', ''),
});
const list = (nodes: readonly object[]) => ({ nodes, pageInfo: { hasNextPage: false } });

/** The fields that the issues add to the repository, and to the root. */
export function issueResolvers(model: GitHubModel, viewer: string) {
  const authored = (login: string) => ({ author: actor(login), viewerDidAuthor: login === viewer });
  const labelsOf = ({ labels = { ready: [viewer, 10] } }: MockIssue) => Object.entries(labels);
  const find = ({ number }: { number: number }): object => {
    const found = model.issues.find((one) => one.number === number);
    return found === undefined ? new Error('Could not resolve to an Issue') : issue(found);
  };
  const issue = (one: MockIssue): object => {
    const { assignees = [], by = viewer, comments = [], edits = [], number, parent } = one;
    const events = labelsOf(one).map(([name, [login, at]]) => ({
      ...{ __typename: 'LabeledEvent', label: { name } },
      ...{ actor: actor(login), createdAt: dateOf(at) },
    }));
    const reopenings = one.reopenedAt ? [{ __typename: 'ReopenedEvent', createdAt: one.reopenedAt }] : [];
    const mentions = one.mentionedBy?.map(({ branch: headRefName, number: pull }) => {
      const url = `https://${model.host}/acme/${model.name}/pull/${pull}`;
      const source = { __typename: 'PullRequest', number: pull, headRefName, url };
      return { __typename: 'CrossReferencedEvent', isCrossRepository: false, source };
    });
    const timeline: Record<string, readonly object[] | undefined> = {
      CROSS_REFERENCED_EVENT: mentions,
      LABELED_EVENT: events,
      REOPENED_EVENT: reopenings,
    };
    return {
      ...{ __typename: 'Issue', id: `I_${number}`, title: `Wish ${number}`, body: '', bodyHTML: '', state: 'OPEN' },
      ...{ ...one, ...authored(by), repository: { nameWithOwner: `acme/${model.name}` } },
      ...{ subIssues: list([]), blockedBy: list([]), parent: () => (parent ? find({ number: parent }) : null) },
      duplicateOf: () => (one.duplicateOf ? find({ number: one.duplicateOf }) : null),
      labels: list(events.map(({ label }) => label)),
      assignees: list(assignees.map((login) => ({ login, isViewer: login === viewer }))),
      timelineItems: ({ itemTypes }: { itemTypes: string[] }) =>
        list(itemTypes.flatMap((type) => timeline[type] ?? [])),
      lastEditedAt: edits.map(([, at]) => dateOf(at)).at(-1),
      userContentEdits: list(edits.map(([login, at]) => ({ editor: actor(login), editedAt: dateOf(at) }))),
      comments: list(
        comments.map(([login, body, at = 5, fields], index) => ({
          ...{ id: `IC_${number}_${index}`, body, bodyHTML: '', createdAt: dateOf(at), isMinimized: false },
          ...{ ...authored(login), ...fields },
        })),
      ),
    };
  };
  const search = ({ query }: { query: string }) => {
    const [, label] = /label:"?([\w-]+)/.exec(query) ?? [];
    const open = model.issues.filter((one) => one.state !== 'CLOSED' && labelsOf(one).some(([name]) => name === label));
    return { issueCount: open.length, ...list(open.map(issue)) };
  };
  const collaborators = ({ login }: { login: string }) => ({
    edges: login in model.permissions ? [{ permission: model.permissions[login]?.toUpperCase() }] : [],
  });
  /** Adds a comment to the issue with this id, or edits the comment with it. Undefined for the id of anything else. */
  const write = (id = '', body = ''): object | undefined => {
    const [, number, index] = /^IC?_(\d+)(?:_(\d+))?$/.exec(id) ?? [];
    const found = model.issues.find((one) => one.number === Number(number));
    if (found === undefined) return undefined;
    const edited = found.comments?.[Number(index)];
    if (edited === undefined) found.comments = [...(found.comments ?? []), [viewer, body, model.now]];
    else Object.assign(edited, { 1: body, 3: { ...edited[3], lastEditedAt: model.now } });
    return {};
  };
  // GitHub reports no permission of an app.
  const viewerPermission = viewer.endsWith('[bot]') ? null : (model.permissions[viewer] ?? 'write').toUpperCase();
  return {
    repository: { hasIssuesEnabled: true, issue: find, collaborators, viewerPermission },
    root: { search },
    write,
  };
}
