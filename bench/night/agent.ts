/**
 * The `exec:` agent for all roles of `npm run bench night`. It sleeps for the time of its role, and then answers.
 *
 * It runs as a copy beside `backlog.json`, where a sandbox can read it, so it imports only types from the benchmark.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Backlog, NightTask, Role } from './backlog.ts';

const { seconds, tasks }: Backlog = JSON.parse(readFileSync(join(import.meta.dirname, 'backlog.json'), 'utf8'));
const { AGENT_NAME: name = '', RAFT_REVIEW_ID: callId, TASK_ID: taskId } = process.env;
const prompt = readFileSync(process.argv[2] ?? '', 'utf8');
const task = tasks.find(({ id }) => id === taskId);

const verdict = (value: object): string => `VERDICT ${callId}: ${JSON.stringify(value)}`;

const ANSWERS: Readonly<Record<Role, () => string>> = {
  planner: plan,
  coder: () => code(task),
  pass: () => 'DONE',
  divider: divide,
  reviewer: () => verdict({ verdict: 'approve', summary: 'The changed assertions are as strict as before.' }),
  tester: judge,
  writer: () => verdict({ rows: [] }),
};

function roleOfCall(): Role {
  if (name in ANSWERS && name !== 'coder') return name as Role;
  if (task === undefined) return 'planner';
  return /^# Second pass/m.test(prompt) ? 'pass' : 'coder';
}

function plan(): string {
  const criteria = tasks.flatMap(({ id, items }) =>
    items.map((number) => ({ id: `item-${number}`, text: `f${number} drops the sign`, item: true, coveredBy: [id] })),
  );
  return JSON.stringify({ criteria, tasks: tasks.map(({ id }) => ({ id, prompt: 'Drop the sign.' })) });
}

function code(own: NightTask | undefined): string {
  for (const number of own?.items ?? []) {
    const existing = `test/f${number}.test.js`;
    const text = readFileSync(existing, 'utf8');
    const imports = text.slice(0, text.indexOf('\n\n'));
    writeFileSync(`src/f${number}.js`, 'module.exports = (x) => Math.abs(x);\n');
    writeFileSync(
      `test/f${number}-sign.test.js`,
      `${imports}\n\ntest('f${number} drops the sign', () => {\n  assert.equal(f(-1), 1);\n});\n`,
    );
    if (own?.testEdit === 'rewrites') writeFileSync(existing, text.replace('f(1), 1', 'f(2), 2'));
    if (own?.testEdit === 'adds')
      appendFileSync(existing, `\ntest('f${number} keeps 2', () => {\n  assert.equal(f(2), 2);\n});\n`);
  }
  return 'DONE\nCOMMIT: Drop the sign';
}

/** Gives each numbered line of the diff to the item of its file. */
function divide(): string {
  const lines: { readonly item: string; readonly number: string }[] = [];
  let item = '';
  for (const line of prompt.split('\n')) {
    if (line.startsWith('### ')) item = /\bf(\d+)/.exec(line)?.[1] ?? '';
    const [, number] = /^(\d+) [-+*]/.exec(line) ?? [];
    if (number !== undefined) lines.push({ item, number });
  }
  const commits = [...Map.groupBy(lines, (line) => line.item)].map(([id, own]) => ({
    message: `Drop the sign in f${id}`,
    items: [`item-${id}`],
    lines: own.map(({ number }) => number).join(),
  }));
  return verdict({ commits });
}

function judge(): string {
  const criteria = [...prompt.matchAll(/^item: \{"id":"item-(\d+)"/gm)].map(([, number]) => {
    const isMet = readFileSync(`src/f${number}.js`, 'utf8').includes('Math.abs');
    return { id: `item-${number}`, status: isMet ? 'met' : 'unmet', evidence: `Read src/f${number}.js.` };
  });
  return verdict({ criteria });
}

const role = roleOfCall();
appendFileSync(join(import.meta.dirname, '.cache/calls'), `${JSON.stringify({ at: Date.now(), role })}\n`);
await delay(1_000 * seconds[role] * (role === 'coder' || role === 'pass' ? (task?.effort ?? 1) : 1));
console.log(ANSWERS[role]());
