/** A scripted Messages API on loopback that plays every role of a backlog. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { json } from 'node:stream/consumers';
import type { MessagesBody } from '../../test/support/anthropic-api/request.ts';
import { says, use, wants } from '../../test/support/anthropic-api/script.ts';
import { sendAnswer } from '../../test/support/anthropic-api/stream.ts';
import { BAD } from './backlog.ts';

/** The first message of a conversation. */
export interface Prompt {
  readonly role: string;
  readonly bytes: number;
}

interface Turn {
  /** The shell command that it runs before it answers. */
  readonly command?: string;
  readonly answer: object;
}

const ITEMS_PER_TASK = 8;
const LINES_PER_ITEM = 40;
const [UNMET, PARKED, LOGS] = [BAD.unmet, BAD.parked, BAD.logs].map((number) => `item-${number}`);
const DONE = { status: 'done', summary: 'It works.', reason: '', commitMessage: '', testChanges: '' };

/** The roles, each with words that only its first request has. The first match counts. */
const ROLES: readonly { readonly role: string; readonly mark: string; play(message: string): Turn }[] = [
  {
    role: 'repair planner',
    mark: 'run that is under way',
    play: () => ({ answer: { summary: 'No way.', tasks: [] } }),
  },
  { role: 'planner', mark: 'You are the planner', play: plan },
  { role: 'division', mark: 'You divide a finished change', play: divide },
  { role: 'tester', mark: 'You check whether the result', play: check },
  {
    role: 'reviewer',
    mark: 'You are the reviewer',
    play: () => ({ answer: { verdict: 'approve', summary: 'Fine.', comments: [] } }),
  },
  { role: 'second pass', mark: '# Second pass', play: () => ({ command: 'git show --stat', answer: DONE }) },
  { role: 'coder', mark: '', play: code },
];

function plan(message: string): Turn {
  const ids = message.match(/(?<=^## )item-\d+/gm) ?? [];
  const usual = ids.filter((id) => id !== PARKED && id !== LOGS);
  const taskOf = (id: string): string =>
    id === PARKED ? 'hook' : `group-${1 + Math.floor(usual.indexOf(id) / ITEMS_PER_TASK)}`;
  const open = { coveredBy: [], outcome: { is: 'open', reason: 'Which input has caused this log?' } };
  const criteria = ids.map((id) => ({
    id,
    text: id,
    item: true,
    ...(id === LOGS ? open : { coveredBy: [taskOf(id)] }),
  }));
  const tasks = [...new Set(criteria.flatMap(({ coveredBy }) => coveredBy))].map((id) => ({
    id,
    title: `Fix the issues of ${id}`,
    prompt: 'Do your items.',
    acceptance: [],
    dependsOn: [],
    files: [],
  }));
  return { answer: { title: 'The backlog', criteria, tasks } };
}

function code(message: string): Turn {
  const ids = /^items: .*/m.exec(message)?.[0].match(/(?<="id":")[^"]+/g) ?? [];
  if (ids.some((id) => id === PARKED))
    return { answer: { ...DONE, status: 'blocked', reason: 'The hook is protected.' } };
  const command = `for id in ${ids.join(' ')}; do seq -f "$id %g" ${LINES_PER_ITEM} >$id.txt; done`;
  return { command, answer: { ...DONE, commitMessage: `Fix ${ids.length} issues` } };
}

function divide(message: string): Turn {
  const commits = [...message.matchAll(/^### (item-\d+)\.txt.*\n(\d+) /gm)].map(([, id, first]) => ({
    message: `Fix ${id}`,
    items: [id],
    lines: `${first}-${Number(first) + LINES_PER_ITEM - 1}`,
  }));
  return { answer: { commits } };
}

function check(message: string): Turn {
  const criteria = (message.match(/(?<=^item: {"id":")[^"]+/gm) ?? []).map((id) => {
    const is = (id === UNMET && 'partial') || (id === LOGS && 'open') || 'done';
    return { id, status: is === 'done' ? 'met' : 'unmet', evidence: `Ran the steps of ${id}.`, outcome: { is } };
  });
  return { command: 'ls', answer: { criteria, findings: [] } };
}

/** Starts the API. It adds the first message of each conversation to `prompts`. */
export async function startModel(prompts: Prompt[]): Promise<Server> {
  const server = createServer(async (request, response) => {
    if (!/^\/v1\/messages(\?|$)/.test(request.url ?? '')) return void response.writeHead(404).end();
    const body = (await json(request)) as MessagesBody;
    const content = body.messages[0]?.content ?? '';
    const message = typeof content === 'string' ? content : content.map(({ text }) => text).join('\n');
    const whole = JSON.stringify(body.system) + message;
    const { play, role = '' } = ROLES.find(({ mark }) => whole.includes(mark)) ?? {};
    const { answer, command } = play?.(message) ?? {};
    const turn = body.messages.filter((one) => one.role === 'assistant').length;
    if (turn === 0) prompts.push({ role, bytes: Buffer.byteLength(message) });
    const steps = [...(command === undefined ? [] : [use('Bash', { command })]), use('StructuredOutput', answer)];
    const step = steps[turn];
    sendAnswer(response, body, step === undefined ? says('Done.') : wants(step));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}
