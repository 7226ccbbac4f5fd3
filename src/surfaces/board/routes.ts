/** The routes below `/api/`. `wire.ts` lists them. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { isId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { bareId, fullIdOf } from '#domain/task/task-id.ts';
import { readTiming } from '#runs/inspect/timing/timing.ts';
import { openTranscript, readTranscript } from '#runs/inspect/transcript.ts';
import { Project } from '#runs/project/project.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { relativeTo } from '#runs/read/relative-paths.ts';
import { atCommit } from '#work/worktree/diff/task-work.ts';
import {
  type Actor,
  addTask,
  checkWritable,
  comment,
  decide,
  pauseOrResume,
  revise,
  sendReview,
  taskDefaults,
  taskNameOf,
  tell,
} from './actions.ts';
import { streamOutput } from './board.ts';
import { readBaseFile, readReviewedChanges } from './changes.ts';
import { type ConversationSource, checksOf, conversationPage } from './conversation.ts';
import { followUpAction, type HistoryAction, previewAction, revertAction, startAction } from './history-actions.ts';
import { decoded, httpError, notAllowed, readBody, streamTo } from './http.ts';
import { openedTask } from './opened-task.ts';
import { readOutput, transcriptPage } from './output.ts';
import { checkPlan, goalRequestOf, streamPlan, type WaitingPlanners, waitingPlanner } from './plan-actions.ts';
import type { ShownRuns } from './project.ts';
import { cancelRun, followRun, landRun, previewLanding, resumeRun, startRun, stopRun } from './run-actions.ts';
import type { ShownRun } from './run-view.ts';
import type { OutputPage, ToldCard } from './task-wire.ts';
import type { AddedTask, Card } from './wire.ts';

export interface Services {
  readonly runs: ShownRuns;
  readonly actor: Actor;
  /** The planners in progress. The board waits for them when it closes, so that they remove their checkouts. */
  readonly planners: Set<Promise<void>>;
  readonly waiting: WaitingPlanners;
  /** The repository that contains the task worktrees, if there are any. */
  readonly repository: string | undefined;
}

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: URLSearchParams;
}

interface Call extends Exchange {
  /** The run in the path; undefined if there is none. */
  readonly name: string | undefined;
  /** The task id in the path; empty if there is none. */
  readonly id: string;
}

/** Resolves to the JSON body of the response; undefined if the handler has started a stream. */
type Handler = (call: Call, services: Services) => Promise<object | undefined>;
type Routes = Readonly<Record<string, Readonly<Record<string, Handler>>>>;

/** @throws SwarmError with an HTTP status for an unknown route or method, and the errors of the handler. */
export function dispatch(exchange: Exchange, path: string, services: Services): ReturnType<Handler> {
  const segments = path.replace(/\/$/, '').split('/').slice(2).map(decoded);
  const name = segments[0] === 'runs' ? segments[1] : undefined;
  const [resource = '', id = '', part = '', ...more] = name === undefined ? segments : segments.slice(2);
  const key = [resource, ...(id === '' ? [] : ['ID']), part].join('/');
  const routes = { ...TASK_ROUTES, ...(name === undefined ? PROJECT_ROUTES : RUN_ROUTES) };
  const route = more.length === 0 ? routes[key] : undefined;
  // Only an item can be named with a `#`.
  const isValid = id === '' || isId(id.replace(/^#/, ''));
  if (route === undefined || !isValid || (name !== undefined && !isId(name))) {
    throw httpError(404, 'not found');
  }
  const method = exchange.request.method ?? '';
  const handle = Object.hasOwn(route, method) ? route[method] : undefined;
  if (handle === undefined) throw notAllowed(Object.keys(route).join(', '));
  return handle({ ...exchange, id, name }, services);
}

const PROJECT_ROUTES: Routes = {
  'runs/': {
    GET: async (_call, { actor }) => (await new Project(actor.context).runs()).map(({ record }) => publicRun(record)),
    POST: runHandler((actor, _name, body) => startRun(actor, body)),
  },
  'plans/': {
    async POST({ request, response }, { actor, planners, waiting }) {
      const goal = goalRequestOf(await readBody(request));
      const planner = streamPlan({ actor, waiting }, goal, streamTo(response));
      planners.add(planner);
      await planner.finally(() => planners.delete(planner));
      return undefined;
    },
  },
  'plans/ID/answers': {
    async POST({ id, request, response }, { waiting }) {
      const body = await readBody(request);
      return void waitingPlanner(waiting, id).answer(body, () => streamTo(response));
    },
  },
  'plans/ID/cancel': {
    async POST({ id, request }, { waiting }) {
      await readBody(request);
      waiting.get(id)?.cancel();
      return {};
    },
  },
  'plan-checks/': { POST: async ({ request }, { actor }) => checkPlan(actor, await readBody(request)) },
};

const RUN_ROUTES: Routes = {
  '/': {
    async GET({ name = '' }, { actor }) {
      const { run, tasks } = await (await new Project(actor.context).run(name)).read();
      return { run: publicRun(run), tasks };
    },
  },
  'timing/': {
    async GET({ name = '' }, { actor }) {
      const run = await new Project(actor.context).run(name);
      return { timing: readTiming(run, await run.tasks()) };
    },
  },
  'resume/': { POST: runHandler(resumeRun) },
  'cancel/': { POST: runHandler(cancelRun) },
  'land/': { GET: ({ name = '' }, { actor }) => previewLanding(actor, name), POST: runHandler(landRun) },
  'follow/': { POST: runHandler(followRun) },
  'stop/': { POST: runHandler(stopRun) },
};

const TASK_ROUTES: Routes = {
  'board/': {
    async GET({ name, response }, { runs }) {
      const run = await runs.find(name);
      runs.open(streamTo(response), run, name);
      return undefined;
    },
  },
  'task-defaults/': { GET: async ({ name }, { actor, runs }) => taskDefaults(actor, await runs.find(name)) },
  'tasks/': {
    async POST(call, services): Promise<AddedTask> {
      const { body, run } = await readChange(call, services);
      const { runId, taskIds, warnings } = await addTask(services.actor, run, body);
      const target = runId === null ? run : await services.runs.find(runId);
      return { ...(await cardFor(target, bareId(taskIds[0] ?? ''))), warnings };
    },
  },
  'tasks/ID/': {
    async GET({ id, name }, { repository, runs }) {
      const run = await runs.find(name);
      const task = await run.detail(id);
      const opened = await openedTask(task, run.board.cards, repository);
      const revertedBy = opened.isMerged ? await run.revertedBy(id) : null;
      return { ...opened, revertedBy, takesComments: opened.takesComments && !run.board.cards.isOver };
    },
  },
  'tasks/ID/output': { GET: sendOutput },
  'tasks/ID/changes': {
    async GET({ id, name, query, response }, { repository, runs }) {
      const run = await runs.find(name);
      const task = atCommit(await run.detail(id), query.get('commit'));
      const { version } = run.board.cards.preview(task);
      return { ...(await readReviewedChanges(task, repository, closing(response))), ...present({ version }) };
    },
  },
  'tasks/ID/base-file': {
    async GET({ id, name, query, response }, { repository, runs }) {
      const file = { base: query.get('base') ?? '', path: query.get('path') ?? '' };
      const task = atCommit(await (await runs.find(name)).detail(id), query.get('commit'));
      return readBaseFile(task, file, { repository, signal: closing(response) });
    },
  },
  'tasks/ID/conversation': {
    async GET(call, services) {
      const range = present({ before: numberIn(call.query, 'before'), from: numberIn(call.query, 'from') });
      return conversationPage(await conversationOf(call, services), range);
    },
  },
  'tasks/ID/checks': { GET: async (call, services) => checksOf(await conversationOf(call, services)) },
  'tasks/ID/follow-up': historyRoute(followUpAction),
  'tasks/ID/revert': historyRoute(revertAction),
  'tasks/ID/decide': { POST: taskHandler(decide) },
  'tasks/ID/comment': { POST: taskHandler(comment) },
  'tasks/ID/tell': { POST: messageHandler(tell) },
  'tasks/ID/request-changes': { POST: messageHandler(sendReview) },
  'tasks/ID/revise': { POST: taskHandler(revise) },
  'swarm/': {
    async POST(call, services) {
      const { body, run } = await readChange(call, services);
      await pauseOrResume(services.actor, run, body);
      await run.board.refresh();
      return run.board.foot;
    },
  },
};

/** A signal that is aborted when the client disconnects. */
function closing(response: ServerResponse): AbortSignal {
  const aborter = new AbortController();
  response.once('close', () => aborter.abort());
  return aborter.signal;
}

async function sendOutput({ id, name, query, response }: Call, services: Services): Promise<OutputPage | undefined> {
  const run = await services.runs.find(name);
  const { finishedIndex, submittedIndex } = await run.detail(id);
  const part = { id, from: submittedIndex, to: finishedIndex ?? undefined };
  const read = async (before?: number): Promise<OutputPage> => {
    const { live } = run;
    if (live !== undefined) {
      const latest = await readOutput(live, part);
      // The log has dropped the output of a task that finished long ago.
      const isInLog = finishedIndex === null || latest.lines.length > 0;
      if (isInLog) return before === undefined ? latest : readOutput(live, { ...part, before });
    }
    return transcriptPage(readTranscript(await new Project(services.actor.context).task(fullIdOf(run, id))), before);
  };
  if (query.has('before')) return read(Number(query.get('before')) || 0);
  await streamOutput(run.board, { id, stream: streamTo(response), readStored: read });
  return undefined;
}

async function conversationOf({ id, name }: Call, { actor, repository, runs }: Services): Promise<ConversationSource> {
  const taskName = await taskNameOf(await runs.find(name), id);
  const { attempts, task } = openTranscript(await new Project(actor.context).task(taskName));
  const place = { repository, taskId: id, run: task.worktree?.run ?? '', mayShareCheckout: task.worktree === null };
  return { attempts, task, relative: relativeTo(place) };
}

function numberIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw httpError(400, `${name}: expected the number of an item`);
}

/** Creates a route that previews and starts a new task for a finished one or an item, also in a run that has ended. */
function historyRoute(action: HistoryAction): Routes[string] {
  return {
    async GET({ id, name, query }, { actor, runs }) {
      const task = await taskNameOf(await runs.find(name), id);
      return previewAction(actor, (project) => action.plan(project, task, query.get('text') || undefined));
    },
    async POST({ id, name, request }, { actor, runs }) {
      const { text, version } = action.parse(await readBody(request));
      const task = await taskNameOf(await runs.find(name), id);
      return startAction(actor, (project) => action.plan(project, task, text), version).finally(() => runs.refresh());
    },
  };
}

/** Creates a handler that changes a whole run. Pages are updated before the response, and also after a failure. */
function runHandler(change: (actor: Actor, name: string, body: unknown) => Promise<object>): Handler {
  return async ({ name = '', request }, { actor, runs }) =>
    change(actor, name, await readBody(request)).finally(() => runs.refresh());
}

/** Creates a handler that modifies the task in the path and responds with its card. */
function taskHandler(change: (actor: Actor, run: ShownRun, id: string, body: unknown) => Promise<void>): Handler {
  return async (call, services) => {
    const { body, run } = await readChange(call, services);
    await change(services.actor, run, call.id, body);
    return cardFor(run, call.id);
  };
}

/** Creates a handler that writes to the agent of the task in the path, and responds with its card and the time of arrival. */
function messageHandler(send: (actor: Actor, run: ShownRun, id: string, body: unknown) => Promise<string>): Handler {
  return async (call, services): Promise<ToldCard> => {
    const { body, run } = await readChange(call, services);
    const arrival = await send(services.actor, run, call.id, body);
    return { ...(await cardFor(run, call.id)), arrival };
  };
}

async function readChange({ name, request }: Call, { runs }: Services): Promise<{ body: unknown; run: ShownRun }> {
  const body = await readBody(request);
  const run = await runs.find(name);
  checkWritable(run);
  return { body, run };
}

async function cardFor(run: ShownRun, id: string): Promise<Card> {
  return run.board.cards.preview(await run.detail(id));
}
