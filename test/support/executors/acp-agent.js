// An agent of the Agent Client Protocol that follows the script in the JSON file of its first argument (`AcpScript` in
// acp.ts). It appends each message that it receives to that path with `.log`.
import { spawn, spawnSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

const path = process.argv[2];
const {
  answers = {},
  banner,
  ignores = [],
  replaysLate,
  roles = {},
  turns = [],
} = JSON.parse(readFileSync(path, 'utf8'));
const waiting = new Map();
let sessionId = `session/${process.pid}`;
let onCancel;

const send = (message) => console.log(JSON.stringify({ jsonrpc: '2.0', ...message }));
const update = (fields) => send({ method: 'session/update', params: { sessionId, update: fields } });
const say = (text) => update({ sessionUpdate: 'agent_message_chunk', content: { type: 'text', text } });
const log = (entry) => appendFileSync(`${path}.log`, `${JSON.stringify(entry)}\n`);

function request(method, params) {
  const id = `${process.pid}-${waiting.size}`;
  send({ id, method, params: { sessionId, ...params } });
  return new Promise((resolve) => waiting.set(id, resolve));
}

async function call({ options = ['allow_always', 'allow_once', 'reject_always', 'reject_once'], ...fields }) {
  const toolCall = { toolCallId: fields.toolCallId ?? `${process.pid}-call-${waiting.size}` };
  update({ sessionUpdate: 'tool_call', title: 'a call', ...toolCall, ...fields });
  const offered = options.map((kind) => ({ optionId: kind, name: kind, kind }));
  const result = await request('session/request_permission', { toolCall, options: offered });
  const { content, path: file } = fields.rawInput ?? {};
  if (result.outcome.optionId?.startsWith('allow') && content !== undefined) writeFileSync(file, content);
  const output = [{ type: 'content', content: { type: 'text', text: 'its output' } }];
  update({ sessionUpdate: 'tool_call_update', ...toolCall, status: 'completed', content: output });
  return result.outcome.optionId;
}

const STEPS = {
  say: (text) => say(text.replace('{id}', process.env.RAFT_REVIEW_ID)),
  update,
  call,
  ask: (toolCall) => {
    const options = ['allow_once', 'reject_once'].map((kind) => ({ optionId: kind, name: kind, kind }));
    return request('session/request_permission', { toolCall, options });
  },
  late: (text) => void setTimeout(() => say(text), 20),
  request: (method) => request(method, {}),
  confined: async (text, message) => {
    const command = /`(\S+ -c) 'COMMAND'`/.exec(message)?.[1].concat(` '${text}'`);
    if ((await call({ kind: 'execute', rawInput: { command } })) !== 'allow_once') return;
    appendFileSync(`${path}.out`, spawnSync('sh', ['-c', command]).stdout);
  },
  print: (text) => console.log(text),
  stderr: (text) => console.error(text),
  flood: async () => {
    for (const piece = 'x'.repeat(1 << 20); ;) await new Promise((done) => process.stdout.write(piece, done));
  },
  daemon: () => spawn('sleep', ['600'], { detached: true, stdio: 'ignore' }),
  exit: (code) => process.stdout.write('', () => process.exit(code)) && new Promise(() => undefined),
  hang: () => new Promise((resolve) => (onCancel = resolve)),
};

/** The steps for a prompt: those of the role whose key it contains, or the next of `turns`. */
function stepsFor(text) {
  const role = Object.keys(roles).find((key) => text.includes(key));
  if (role !== undefined) return roles[role];
  const counter = `${path}.turns`;
  appendFileSync(counter, '.');
  return turns[readFileSync(counter).length - 1];
}

async function prompt(params) {
  for (const step of stepsFor(params.prompt[0].text)) {
    if ('result' in step || 'error' in step) return step;
    for (const [name, value] of Object.entries(step)) await STEPS[name](value, params.prompt[0].text);
  }
  return { result: { stopReason: 'end_turn' } };
}

const METHODS = {
  initialize: () => ({ result: { protocolVersion: 1, agentCapabilities: { loadSession: true } } }),
  'session/new': () => ({ result: { sessionId } }),
  'session/load': () => {
    const replay = () => say('replayed\n\nDONE');
    if (replaysLate) setImmediate(replay);
    else replay();
  },
  'session/prompt': prompt,
};

if (banner !== undefined) console.log(banner);
createInterface({ input: process.stdin })
  .on('close', () => process.exit())
  .on('line', async (line) => {
    const message = JSON.parse(line);
    const { id, method, params, result } = message;
    log(message);
    if (ignores.includes(method)) return;
    if (method === undefined) return waiting.get(id)(result);
    if (method === 'session/cancel') return onCancel?.();
    sessionId = params.sessionId ?? answers[method]?.result?.sessionId ?? sessionId;
    send({ id, ...(answers[method] ?? (await METHODS[method]?.(params)) ?? { result: {} }) });
  });
