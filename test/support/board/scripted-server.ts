import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type {
  Changes,
  CheckOutput,
  ConversationItem,
  Decision,
  OpenedTask,
  OutputLine,
  ReviewedChanges,
} from '#surfaces/board/task-wire.ts';
import type { BoardMessage, Card, Foot, NewTask, PageManifest, RunEntry } from '#surfaces/board/wire.ts';

const PAGE = fileURLToPath(new URL('../../../dist/board/', import.meta.url));
const TOKEN = 'scripted-token';
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** A running run; null is the default run. */
export function runEntry(id: string | null, changed: Partial<RunEntry> = {}): RunEntry {
  return {
    ...{ id, state: 'running', needsReview: 0, into: null, actions: [], goal: null, branch: null, result: null },
    ...{ createdAt: id === null ? null : Date.now() - 60_000, endedAt: null, total: 0, completed: 0 },
    title: changed.goal ?? null,
    ...{ costUsd: null, costIsPartial: false, tokens: 0 },
    ...changed,
  };
}

export const FOOT: Foot = {
  swarm: 'webshop',
  runId: null,
  runs: [runEntry(null)],
  coordinator: 'coder-1',
  members: ['coder-1', 'coder-2', 'coder-3'].map((id) => ({ id, state: 'up', lag: 0 })),
  paused: null,
  costUsd: 12.34,
  costIsPartial: false,
  budget: { costUsd: 12.34, costIsPartial: false, tokens: 0, maxCostUsd: null, maxTokens: null },
  holds: [],
  queues: [],
  isConnected: true,
  ended: null,
};

/** A task that waits for an agent. */
export function card(id: string, changed: Partial<Card> = {}): Card {
  return {
    id,
    title: id,
    column: 'ready',
    state: 'queued',
    phase: null,
    reason: '',
    code: null,
    activity: null,
    activityText: null,
    diffstat: null,
    agent: null,
    attempt: 0,
    priority: 'medium',
    dependsOn: [],
    waitsFor: [],
    waitsUntil: null,
    since: Date.now() - 60_000,
    startedAt: null,
    endedAt: null,
    costUsd: null,
    costIsPartial: false,
    tokens: 0,
    branch: null,
    choices: ['cancel'],
    changes: 0,
    ...changed,
  };
}

/** What `GET /api/tasks/ID` has besides the card. */
export type Rest = Partial<OpenedTask> & {
  readonly changed?: Changes & Partial<ReviewedChanges>;
  /** The base version of every changed file. */
  readonly baseLines?: readonly string[];
  readonly output?: readonly OutputLine[];
  readonly conversation?: readonly ConversationItem[];
  readonly checks?: readonly CheckOutput[];
};

/**
 * Speaks the contract of `src/surfaces/board/wire.ts` from memory, for tests of what a real swarm seldom does: thousands of tasks, odd
 * texts, refusals, lost connections.
 */
export async function startScriptedServer(cards: readonly Card[], rests: Readonly<Record<string, Rest>> = {}) {
  const all = new Map(cards.map((one) => [one.id, one]));
  let foot = FOOT;
  const boards = new Set<ServerResponse>();
  const outputs = new Map<string, Set<ServerResponse>>();
  const asked: { readonly path: string; readonly body: unknown }[] = [];

  const tell = (message: BoardMessage): void => {
    if (message.type === 'cards') for (const one of message.changed) all.set(one.id, one);
    if (message.type === 'cards') for (const id of message.removed) all.delete(id);
    if (message.type === 'foot') foot = message.foot;
    for (const stream of boards) stream.write(`${JSON.stringify(message)}\n`);
  };
  const put = (changed: Card): Card => {
    tell({ type: 'cards', changed: [changed], removed: [] });
    return changed;
  };

  const post = (path: string, body: object): object => {
    if (path === '/api/swarm') {
      const { paused } = body as { paused: boolean };
      tell({ type: 'foot', foot: { ...foot, paused: paused ? 'paused by you' : null } });
      return foot;
    }
    if (['/api/resume', '/api/follow', '/api/stop'].includes(path)) return { warnings: [] };
    if (path === '/api/tasks') {
      const { title, priority } = body as NewTask;
      return {
        ...put(card(`new-${all.size}`, { title, priority: priority ?? 'medium', since: Date.now() })),
        warnings: [],
      };
    }
    return postTask(path, body);
  };

  const postTask = (path: string, body: object): object => {
    const [, , , id = '', part] = path.split('/').map(decodeURIComponent);
    const known = all.get(id);
    if (known === undefined) return { error: `task ${id} does not exist`, code: 'UNKNOWN_TASK' };
    if (part === 'follow-up' || part === 'revert') return { error: 'no swarm is running', code: 'NOT_RUNNING' };
    if (part === 'revise') return put({ ...known, ...body });
    if (part === 'request-changes') return { ...put({ ...known, ...AFTER.answer }), arrival: 'They arrive soon.' };
    if (part === 'tell') return { ...put({ ...known, changes: known.changes + 1 }), arrival: 'It arrives soon.' };
    return put({ ...known, ...AFTER[(body as Decision).choice], since: Date.now(), endedAt: Date.now() });
  };

  const get = (url: URL, response: ServerResponse, run: string | undefined): object | undefined => {
    const [, , kind] = url.pathname.split('/');
    if (kind === 'task-defaults') return { workspace: 'shared', setup: null, verify: null };
    if (kind === 'board') {
      const named = foot.runs.find(({ id }) => id === run && id !== foot.runId);
      const shown = named === undefined ? foot : { ...foot, runId: named.id, goal: undefined };
      response.write(`${JSON.stringify({ type: 'board', cards: [...all.values()], foot: shown })}\n`);
      boards.add(response.on('close', () => boards.delete(response)));
      return undefined;
    }
    return getTask(url, response);
  };

  const getTask = (url: URL, response: ServerResponse): object | undefined => {
    const [, , , id = '', part] = url.pathname.split('/').map(decodeURIComponent);
    const known = all.get(id);
    const { baseLines = [], changed, checks = [], conversation = [], output = [], ...rest } = rests[id] ?? {};
    if (known === undefined) return { error: `task ${id} does not exist`, code: 'UNKNOWN_TASK' };
    const responses: Readonly<Record<string, object>> = {
      changes: { base: null, files: [], isCut: false, review: null, findings: [], ...changed },
      'base-file': { lines: baseLines },
      checks: { checks, hasOlder: false },
      conversation: pageOf(conversation, url.searchParams),
      'follow-up': PREVIEW,
      revert: PREVIEW,
    };
    if (part !== 'output') return responses[part ?? ''] ?? { ...NOTHING, ...rest, ...known };
    const before = url.searchParams.get('before');
    const lines = before === null ? output : output.filter(({ n }) => n < Number(before));
    const page = { lines: lines.slice(-500), hasOlder: lines.length > 500 };
    if (before !== null) return page;
    response.write(`${JSON.stringify(page)}\n`);
    const listening = outputs.get(id) ?? new Set();
    outputs.set(id, listening.add(response.on('close', () => listening.delete(response))));
    return undefined;
  };

  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const url = new URL(request.url ?? '', 'http://board');
    response.setHeader('content-security-policy', POLICY);
    if (!url.pathname.startsWith('/api/')) return sendFile(url.pathname, response);
    if (request.headers.authorization !== `Bearer ${TOKEN}`) {
      response.writeHead(401).end(JSON.stringify({ error: 'not the token of this board', code: 'UNAUTHORIZED' }));
      return;
    }
    const body = request.method === 'POST' ? (JSON.parse(await text(request)) as object) : undefined;
    if (body !== undefined) asked.push({ path: url.pathname, body });
    // The script has the same tasks in every run.
    const [, , , run] = url.pathname.split('/');
    url.pathname = url.pathname.replace(/^\/api\/runs\/[^/]+/, '/api');
    const result = body === undefined ? get(url, response, run) : post(url.pathname, body);
    if (result === undefined) return;
    response.writeHead('error' in result ? 409 : 200).end(JSON.stringify(result));
  };
  const server = createServer((request, response) => void answer(request, response));
  const listen = (at: number): Promise<void> => new Promise((resolve) => server.listen(at, '127.0.0.1', resolve));
  await listen(0);
  const { port } = server.address() as AddressInfo;
  const stop = async (): Promise<void> => {
    const closed = new Promise((resolve) => server.close(resolve));
    server.closeAllConnections();
    await closed;
  };
  return {
    url: `http://127.0.0.1:${port}/#${TOKEN}`,
    /** Changes that the page has asked for. */
    asked,
    tell,
    write(id: string, lines: readonly OutputLine[]): void {
      for (const stream of outputs.get(id) ?? []) stream.write(`${JSON.stringify({ lines, hasOlder: false })}\n`);
    },
    /** As if another person had removed it, and the page did not know yet. */
    forget: (id: string) => all.delete(id),
    stop,
    /** On the same port, as when `raft-manager board` could be reached again. */
    restart: () => listen(port),
  };
}

const AFTER = {
  approve: { column: 'merging', state: 'queued', reason: 'is verified and merged', choices: ['cancel'] },
  grant: { column: 'at-work', state: 'running', reason: '', choices: ['cancel'] },
  answer: { column: 'at-work', state: 'running', reason: '', choices: ['cancel'] },
  retry: { column: 'ready', state: 'queued', reason: '', choices: ['cancel'] },
  cancel: { column: 'done', state: 'cancelled', reason: 'cancelled by you', choices: ['retry'] },
} as const;

const PREVIEW = { runId: 'plan', placement: 'new', into: 'main', pullRequestBase: null, commit: 'abc', dependents: [] };

function pageOf(items: readonly ConversationItem[], query: URLSearchParams): object {
  const found = items.filter(({ n }) => n >= Number(query.get('from')) && n < Number(query.get('before') ?? Infinity));
  return { items: found.slice(-200), hasOlder: found.length > 200 };
}

const NOTHING = {
  denied: [],
  evidence: [],
  report: [],
  prompt: null,
  run: null,
  goal: null,
  files: [],
  messages: [],
  notes: [],
  history: [],
  result: null,
  continueCommand: null,
  folder: null,
  commit: null,
  takesComments: false,
  takesFollowUp: false,
  isMerged: false,
  revertedBy: null,
};

function sendFile(path: string, response: ServerResponse): void {
  const name = path === '/' ? 'index.html' : path.slice(1);
  const { files } = JSON.parse(readFileSync(`${PAGE}manifest.json`, 'utf8')) as PageManifest;
  const file = files.find((one) => one.path === name);
  if (file === undefined) response.writeHead(404).end();
  else response.writeHead(200, { 'content-type': file.type }).end(readFileSync(`${PAGE}${name}`));
}
