import type { Tool, ToolResult } from '#integrations/import/tool.ts';

/** An issue in the form of GitHub's GraphQL API. */
export interface RecordedIssue {
  readonly number: number;
  readonly state?: 'CLOSED' | 'OPEN';
  readonly title?: string;
  readonly body?: string;
  /** The author's login is the permission that GitHub reports for it. Default: `write`. */
  readonly by?: 'admin' | 'none' | 'read' | 'write';
  readonly isBot?: boolean;
  /** Written by the person who is logged in. */
  readonly isOwn?: boolean;
  readonly blockedBy?: readonly number[];
  readonly parts?: readonly number[];
  /** An open pull request that will close it. */
  readonly pullRequest?: number;
}

export const succeeded = (value: unknown): ToolResult => ({ exitCode: 0, stdout: JSON.stringify(value), stderr: '' });
export const failed = (stderr: string, exitCode = 1): ToolResult => ({ exitCode, stdout: '', stderr });

/** Answers as `gh` does for the repository acme/app. `calls` gets the arguments, with the query of GraphQL. */
export function ghWith(issues: readonly RecordedIssue[], calls: string[] = []): Tool {
  const stateOf = (number: number): string => issues.find((issue) => issue.number === number)?.state ?? 'OPEN';
  const relation = (numbers: readonly number[] = []) => ({
    nodes: numbers.map((number) => ({ number, state: stateOf(number), repository: { nameWithOwner: 'acme/app' } })),
  });
  const answer = ({
    blockedBy,
    body = '',
    by = 'write',
    isBot = false,
    isOwn = false,
    number,
    parts,
    pullRequest,
    state = 'OPEN',
    title,
  }: RecordedIssue) => ({
    number,
    title: title ?? `Issue ${number}`,
    body,
    state,
    viewerDidAuthor: isOwn,
    authorAssociation: 'MEMBER',
    author: { __typename: isBot ? 'Bot' : 'User', login: by },
    blockedBy: relation(blockedBy),
    subIssues: relation(parts),
    closedByPullRequestsReferences: {
      nodes: pullRequest === undefined ? [] : [{ number: pullRequest, state: 'OPEN' }],
    },
  });
  return async (args, input = '') => {
    const query = input === '' ? '' : String(JSON.parse(input).query);
    calls.push([...args, ...(query === '' ? [] : [query])].join(' '));
    if (args[0] === 'repo') return succeeded({ url: 'https://github.com/acme/app' });
    if (args[0] === 'issue') {
      return succeeded(issues.filter(({ state }) => state !== 'CLOSED').map(({ number }) => ({ number })));
    }
    const permission = /^repos\/acme\/app\/collaborators\/(\w+)\/permission$/.exec(args[1] ?? '')?.[1];
    if (permission !== undefined) return succeeded({ permission });
    const asked = [...query.matchAll(/\bi(\d+): issue/g)].map(([, number]) => Number(number));
    const repository = Object.fromEntries(
      asked
        .map((number) => [`i${number}`, issues.find((issue) => issue.number === number) ?? null] as const)
        .map(([name, issue]) => [name, issue && answer(issue)]),
    );
    const missing = Object.values(repository).includes(null);
    const errors = missing
      ? [{ type: 'NOT_FOUND', message: 'Could not resolve to an Issue with the number of 9.' }]
      : undefined;
    return { ...succeeded({ data: { repository }, errors }), exitCode: missing ? 1 : 0 };
  };
}

/** `gh` with retries that do not wait. `delays` receives the delays in ms, without jitter. */
export function withoutDelays(gh: Tool, delays: number[] = []): Tool {
  const wait = async (ms: number): Promise<void> => void delays.push(ms);
  return Object.assign((args: readonly string[], input?: string) => gh(args, input), {
    retry: { wait, random: () => 0 },
  });
}
