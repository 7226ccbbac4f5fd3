/**
 * Stands in for Claude Code and Codex in stories, such as the examples of the guides:
 * `client.mjs claude|codex DIRECTORY ARGS...`. Coders and the planner take their turns from `DIRECTORY/cast.json` (see `Cast`).
 * A second pass changes nothing, the reviewer approves everything, and the tester runs the command of each criterion.
 */
import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

const [client, directory, ...args] = process.argv.slice(2);
const cast = JSON.parse(readFileSync(`${directory}/cast.json`, 'utf8'));
const flag = (name) => args.find((arg) => arg.startsWith(`${name}=`))?.slice(name.length + 1);
const print = (event) => process.stdout.write(`${JSON.stringify(event)}\n`);
const usage = { input_tokens: 42_000, output_tokens: 3_000 };
const CALL_USD = 0.31;
const PROPOSAL = {
  setup: { command: '', source: '' },
  verify: { command: 'npm run lint && npm test', source: 'package.json' },
  envFrom: [],
  notes: [],
};

/** Counts the calls for a name, across processes. */
function count(name) {
  appendFileSync(`${directory}/calls-${name}`, '.');
  return readFileSync(`${directory}/calls-${name}`).length;
}

const nextOf = (name, turns) => turns[Math.min(count(name), turns.length) - 1];

let calls = 0;
function useTool(name, input, content) {
  if (client !== 'claude') return;
  const id = `call-${++calls}`;
  print({ type: 'assistant', message: { id, content: [{ type: 'tool_use', id, name, input }] } });
  print({ type: 'user', message: { content: [{ type: 'tool_result', tool_use_id: id, content }] } });
}

function test(prompt) {
  const criteria = [...prompt.matchAll(/^- (\w+): "(.+)" prints (\S+)(?:\.|, .+)$/gm)].map(
    ([, id, command, wanted]) => {
      const printed = execSync(command, { encoding: 'utf8' }).trim();
      useTool('Bash', { command }, printed);
      return { id, status: printed === wanted ? 'met' : 'unmet', evidence: `It printed ${printed}.` };
    },
  );
  return { answer: { criteria: [...criteria, ...testItems(prompt)] } };
}

/** Confirms what is claimed about each item, if the tests pass and the cast does not list it as `unmet`. */
function testItems(prompt) {
  const items = (prompt.match(/(?<=^item: ).*/gm) ?? []).map((line) => JSON.parse(line));
  if (items.length > 0) useTool('Bash', { command: 'npm test' }, execSync('npm test', { encoding: 'utf8' }));
  return items.map(({ claim: { is }, id }) => {
    if (cast.unmet?.[id]) return { id, status: 'unmet', evidence: cast.unmet[id] };
    return is === 'open'
      ? { id, status: 'unmet', evidence: 'Nothing was built.', outcome: { is } }
      : { id, status: 'met', evidence: 'Its test passes.', outcome: { is } };
  });
}

/** Gives each commit of the cast the numbered lines of its module. */
function divide(prompt) {
  const files = prompt.split(/^### /m);
  const commits = cast.commits.flatMap(({ module, ...commit }) => {
    const diffs = files.filter((diff) => diff.startsWith(`${module}.`));
    if (diffs.length === 0) return [];
    return { ...commit, lines: diffs.flatMap((diff) => diff.match(/^\d+(?= [-+])/gm)).join() };
  });
  return { answer: { commits } };
}

async function code(prompt) {
  const id = /You are working on task ([\w-]+)/.exec(`${args.join()}${prompt}`)[1].replace(/^repair.*/, 'repair');
  const { files = {}, waits, result, ...turn } = nextOf(id, cast.tasks[id]);
  for (const [path, content] of Object.entries(files)) {
    writeFileSync(path, content);
    useTool('Write', { file_path: path }, `Wrote ${path}`);
  }
  if (waits) writeFileSync(`${directory}/waiting`, '');
  while (waits && !existsSync(`${directory}/released`)) await delay(50);
  return { ...turn, answer: { status: 'done', summary: '', reason: '', ...result } };
}

function secondPass() {
  const command = 'git show --stat';
  useTool('Bash', { command }, execSync(command, { encoding: 'utf8' }));
  return { answer: { status: 'done', summary: 'I found nothing to repair.', reason: '' } };
}

async function play(prompt, schema) {
  if (cast.isLimited) return { isLimited: true };
  if (schema.includes('"tasks"')) return { answer: nextOf('planner', cast.plans) };
  if (schema.includes('"commits"')) return divide(prompt);
  if (schema.includes('"envFrom"')) return { answer: PROPOSAL };
  if (schema.includes('"criteria"')) return test(prompt);
  if (schema.includes('"notSearched"')) return secondPass();
  if (!schema.includes('"verdict"')) return code(prompt);
  return { answer: { verdict: 'approve', summary: 'It does what the task asks.', comments: [] } };
}

async function playClaude() {
  const lines = flag('--input-format') && createInterface({ input: process.stdin });
  const prompt = lines ? JSON.parse((await once(lines, 'line'))[0]).message.content : await text(process.stdin);
  print({ type: 'system', subtype: 'init', model: 'claude-sonnet-4-5' });
  const { answer, denied, isLimited } = await play(prompt, flag('--json-schema'));
  const result = { type: 'result', subtype: 'success' };
  if (isLimited) {
    print({ type: 'rate_limit_event', rate_limit_info: { status: 'rejected', resetsAt: Date.now() / 1_000 + 10_800 } });
    return print({ ...result, is_error: true, api_error: 'usage_limit_reached', result: "You've hit your limit" });
  }
  const denials = denied ? [{ tool_name: 'Bash', tool_use_id: 'denied', tool_input: { command: denied } }] : [];
  // The cost of a resumed session includes its earlier calls.
  const cost = CALL_USD * count(flag('--resume') ?? flag('--session-id'));
  print({
    ...result,
    num_turns: 4,
    usage,
    total_cost_usd: cost,
    structured_output: answer,
    permission_denials: denials,
  });
}

async function playCodex() {
  const { answer } = await code(await text(process.stdin));
  print({ type: 'thread.started', thread_id: 'thread' });
  print({ type: 'item.completed', item: { type: 'agent_message', text: JSON.stringify(answer) } });
  print({ type: 'turn.completed', usage });
}

await (client === 'claude' ? playClaude() : playCodex());
process.stdin.destroy();
