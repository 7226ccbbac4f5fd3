import { execFile } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import { type ApiRequest, blocksOf } from '../../support/anthropic-api/request.ts';
import { type Reply, says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, kill, MAIN, ok, openProject } from '../../support/process/harness.ts';
import { ask, coordinatorOf } from '../../support/process/swarm-view.ts';
import { TestRepository, write } from '../../support/worktree/repository.ts';
import { Gate, meeting, playAgents, taskIn } from './scripted-agents.ts';

const IDS = ['express', 'gift', 'port'];
const QUESTION = 'Which port should I use?';
const ANSWER = 'Use port 8080.';

/** The fields of the tools' results that the scripted model reads. */
interface Result {
  readonly run: string;
  readonly state: string;
  readonly cursor: number;
  readonly runs: readonly { readonly run: string }[];
  readonly tasks: readonly { readonly taskId: string; readonly state: string; readonly output?: string }[];
  readonly lines: readonly string[];
}

/** A conversation of the subagent: it yields tool calls, receives their results, and returns its report. */
type Conversation = Generator<readonly [tool: string, input: object], string, Result>;

function* startTasks(): Conversation {
  const tasks = IDS.map((id) => ({ id, prompt: `Add ${id}.` }));
  return `started ${(yield ['run_start', { tasks, verify: 'node --test', reviewWhen: 'findings' }]).run}`;
}

function* finishRun(): Conversation {
  const run = (yield ['run_status', {}]).runs[0]?.run;
  const questions: unknown[] = [];
  let shown = yield ['run_status', { run }];
  while (shown.state !== 'finished') {
    const parked = shown.tasks.find(({ state }) => state === 'parked');
    if (parked !== undefined) {
      questions.push(parked.output);
      yield ['task_review', { taskId: parked.taskId, action: 'answer', text: ANSWER }];
    }
    shown = yield ['run_status', { run, after: shown.cursor }];
  }
  return [...questions, ...(yield ['run_land', { run }]).lines].join('; ');
}

function lastResult({ body }: ApiRequest): { readonly text: string; readonly isError: boolean } | undefined {
  const result = body.messages.flatMap(blocksOf).findLast((block) => block.type === 'tool_result');
  if (result === undefined) return undefined;
  const { content, is_error: isError = false } = result as {
    content?: string | { text: string }[];
    is_error?: boolean;
  };
  return { text: typeof content === 'string' ? content : (content?.[0]?.text ?? ''), isError };
}

/** Plays the session, which delegates to the `raft-manager` subagent and repeats its report, and that subagent. */
function playSession(request: ApiRequest, conversation: Conversation): Reply {
  const result = lastResult(request);
  if (!JSON.stringify(request.body.system).includes('# Raft manager')) {
    if (result !== undefined) return says(JSON.stringify(request.body.messages.slice(-2)));
    return wants(
      use('Agent', { description: 'd', prompt: 'Go.', subagent_type: 'raft-manager', run_in_background: false }),
    );
  }
  if (result?.isError) return says(`failed: ${result.text}`);
  const { done, value } = conversation.next(JSON.parse(result?.text.split('\n')[0] ?? '{}'));
  return done ? says(value) : wants(use(`mcp__raft-manager__${value[0]}`, value[1]));
}

function playReviewer(request: ApiRequest): Reply {
  const verdict = { verdict: 'approve', summary: 'Wrapping can wait.', comments: [], concerns: [] };
  return lastResult(request) === undefined ? wants(use('StructuredOutput', verdict)) : says('Reviewed.');
}

const toolsIn = ({ body }: ApiRequest): readonly string[] => (body.tools ?? []).map(({ name }) => name);

test('a subagent starts a run that outlives its client and the coordinator, and the next one answers and lands it', async () => {
  const repository = new TestRepository('shop');
  const project = openProject();
  const home = join(project.folder, 'home');
  write(home, { '.gitconfig': '[user]\n\tname = Ann\n\temail = ann@example.com\n' });
  chmodSync(project.write('raft-manager', `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`), 0o755);

  const together = meeting(IDS.length);
  const [started, killed] = [new Gate(), new Gate()];
  const before = (id: string) => () =>
    together(id)
      .then(started.open)
      .then(() => killed.isOpen);
  const finding = { 'gift.test.js': () => "const test = require('node:test');\ntest.todo('wraps');\n" };
  const jobs = Object.fromEntries(
    IDS.map((id) => [
      id,
      { edits: { [`${id}.txt`]: () => `${id}\n`, ...(id === 'gift' && finding) }, before: before(id) },
    ]),
  );
  const playWorkers = playAgents(jobs, repository.place.root);
  let conversation = startTasks();
  const workerTools = new Set<string>();
  const answer = async (request: ApiRequest): Promise<Reply> => {
    if (JSON.stringify(request.body.system).includes('You are the reviewer')) return playReviewer(request);
    const task = taskIn(JSON.stringify(request.body.messages));
    if (task === undefined) return toolsIn(request).length === 0 ? says('fine') : playSession(request, conversation);
    for (const tool of toolsIn(request)) workerTools.add(tool);
    const reply = await playWorkers(request);
    return task === 'port' && !JSON.stringify(request.body).includes(ANSWER) ? says(QUESTION) : reply;
  };
  const api = await startClaudeApi(Array(1_000).fill(answer), () => undefined);

  delete project.env.RAFT_MANAGER_DIR;
  Object.assign(project.env, {
    HOME: home,
    PATH: `${project.folder}:${process.env.PATH}`,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_AUTOUPDATER: '1',
    DISABLE_TELEMETRY: '1',
  });
  const cwd = repository.top;
  await ok({ run: (args) => project.run(args, { cwd }) }, ['init']);
  const base = repository.commit({ 'shop.test.js': "require('node:test')('opens', () => {});\n" });
  expect(existsSync(join(cwd, '.claude/skills/swarm-run/SKILL.md'))).toBe(true);
  const client = async (prompt: string): Promise<string> => {
    const args = ['-p', prompt, '--permission-mode=default', '--allowedTools=Agent,mcp__raft-manager'];
    const running = promisify(execFile)(process.env.CLAUDE_CLIENT ?? 'claude', args, { cwd, env: project.env });
    running.child.stdin?.end();
    return (await running).stdout;
  };

  expect(await client('Do these three tasks in parallel, verified and merged.')).toMatch(/started run-\d{4}-\d{4}/);
  await started.isOpen;
  const folder = swarmFolder(join(cwd, '.git/.raft-manager/swarm'));
  kill((await coordinatorOf(folder)).pid, 'SIGKILL');
  killed.open();
  await eventually('the run to stop', async () => (await ask(folder, { kind: 'runs' }))[0]?.state !== 'running');
  expect(await ask(folder, { kind: 'runs' })).toMatchObject([
    { state: 'needs-review', counts: { completed: 2, parked: 1 } },
  ]);
  const reviewed = (await ask(folder, { kind: 'tasks' })).filter(({ evidence }) => evidence?.reviews.length);
  expect(reviewed).toMatchObject([{ id: expect.stringContaining('gift'), state: 'completed' }]);
  expect(repository.git('rev-parse', 'main')).toBe(base);

  conversation = finishRun();
  expect(await client('Finish the run.')).toContain(`${QUESTION}; merged 3 of 3 tasks into main`);
  for (const id of IDS) expect(repository.git('show', `main:${id}.txt`)).toBe(id);
  const merges = repository.git('log', '--format=%B', 'main').match(/(?<=^Raft-Task: .+\/)\w+/gm);
  expect(merges?.toSorted()).toEqual(IDS);
  expect(repository.git('status', '--porcelain')).toBe('');
  expect(workerTools).toContain('Write');
  expect([...workerTools].filter((name) => /run_|review/.test(name))).toEqual([]);
});
