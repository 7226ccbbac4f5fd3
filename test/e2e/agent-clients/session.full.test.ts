import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { blocksOf } from '../../support/anthropic-api/request.ts';
import { fails, type Reply, says, silence, use, wants } from '../../support/anthropic-api/script.ts';
import { type ClaudeApi, type Step, startClaudeApi } from '../../support/anthropic-api/server.ts';
import { eventually, MAIN, openProject, type Project } from '../../support/process/harness.ts';

const CLIENT = process.env.CLAUDE_CLIENT ?? 'claude';
/** A key that the client has been told to use. */
const KEY = 'made-up';

type Request = Parameters<Extract<Step, (request: never) => unknown>>[0];

interface Session {
  readonly api: ClaudeApi;
  /** What the terminal has shown so far, without colours and blanks. */
  screen(): string;
  press(keys: string): void;
}

/** A project after `raft-manager init`, whose swarm is up. */
async function openSwarm(): Promise<Project> {
  const project = openProject();
  const bin = join(project.folder, 'bin');
  mkdirSync(join(project.folder, '.git'));
  mkdirSync(bin);
  writeFileSync(join(bin, 'raft-manager'), `#!/bin/sh\nexec ${process.execPath} ${MAIN} "$@"\n`, { mode: 0o755 });
  expect(await project.run(['init'])).toMatchObject({ exitCode: 0 });
  expect(await project.run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
  return project;
}

/** The real client on a terminal of its own, in a project that its user trusts. */
async function openSession(
  { env, folder }: Project,
  answer: Step,
  variables: NodeJS.ProcessEnv = {},
): Promise<Session> {
  const api = await startClaudeApi(
    Array.from({ length: 100 }, () => answer),
    () => undefined,
  );
  const home = join(folder, 'home');
  mkdirSync(home, { recursive: true });
  const trusted = {
    hasTrustDialogAccepted: true,
    hasCompletedProjectOnboarding: true,
    enabledMcpjsonServers: ['raft-manager'],
  };
  const settings = {
    hasCompletedOnboarding: true,
    theme: 'dark',
    customApiKeyResponses: { approved: [KEY], rejected: [] },
    projects: { [folder]: trusted },
  };
  writeFileSync(join(home, '.claude.json'), JSON.stringify(settings));
  const command = [
    CLIENT,
    'go',
    '--permission-mode=default',
    '--teammate-mode=in-process',
    '--allowedTools=Bash,Agent,mcp__raft-manager__files_reserve',
  ];
  const terminal = spawn('script', ['-qfec', `stty cols 200 rows 50; exec ${command.join(' ')}`, '/dev/null'], {
    cwd: folder,
    stdio: 'pipe',
    detached: true,
    env: {
      ...env,
      HOME: home,
      PATH: `${join(folder, 'bin')}:${process.env.PATH}`,
      TERM: 'xterm-256color',
      SHELL: '/bin/bash',
      ANTHROPIC_BASE_URL: api.url,
      ANTHROPIC_API_KEY: KEY,
      CLAUDE_CODE_EXPERIMENTAL_AGENT_TEAMS: '1',
      CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
      DISABLE_TELEMETRY: '1',
      ...variables,
    },
  });
  onTestFinished(() => {
    if (terminal.pid !== undefined && terminal.exitCode === null) process.kill(-terminal.pid, 'SIGKILL');
  });
  let shown = '';
  terminal.stdout.on('data', (data) => {
    shown += data;
  });
  const controls = /\x1b\][^\x07]*\x07|\x1b\[[0-9;?<>=]*[A-Za-z]|\x1b[()=>][A-Z0-9]?|\s+/g;
  return { api, press: (keys) => void terminal.stdin.write(keys), screen: () => shown.replaceAll(controls, '') };
}

const textIn = (message: Request['body']['messages'][number] | undefined): string =>
  message === undefined
    ? ''
    : typeof message.content === 'string'
      ? message.content
      : JSON.stringify(blocksOf(message));

const hasBegun = (messages: Request['body']['messages']): boolean => messages.some(({ role }) => role === 'assistant');

test('a person and an agent read what the hook of its file prints', async () => {
  const project = await openSwarm();
  const hooks = 'hooks:\n  pre: echo "Counting the ballots"\n';
  const file = project.write(
    '.claude/agents/elector.md',
    `---\nname: elector\ndescription: elects\n${hooks}---\nElect.\n`,
  );
  await project.run(['trust', file]);
  const call = use('Agent', { description: 'd', prompt: 'ELECT', subagent_type: 'elector', run_in_background: false });
  let heard = '';
  const { screen } = await openSession(project, ({ body: { messages } }) => {
    const said = messages.map(textIn).join('\n');
    if (hasBegun(messages)) return says('done');
    if (!said.includes('ELECT')) return wants(call);
    heard = said;
    return says('elected');
  });
  await eventually('the subagent', () => heard !== '');
  expect(heard).toMatch(/Output of your pre hook: .*Counting the ballots/);
  await eventually('the message for the person', () => screen().includes('Countingtheballots'));
});

test('a teammate keeps its reservations between its turns, and loses them when it is shut down', async () => {
  const project = await openSwarm();
  const reserved = async (): Promise<readonly unknown[]> =>
    JSON.parse((await project.run(['reserve', '--list', '--json'])).stdout);
  let [idle, isClosing] = [false, false];
  const asMate = (all: string, isNew: boolean) => {
    const id = /shutdown-[\w@-]+/.exec(all)?.[0];
    if (id !== undefined) {
      const message = { type: 'shutdown_response', request_id: id, approve: true };
      return wants(use('SendMessage', { to: 'team-lead', message }));
    }
    if (!isNew) {
      idle = true;
      return says('reserved');
    }
    const name = /You are (ann-[\w.-]+), an agent/.exec(all)?.[1];
    return wants(use('Bash', { command: `raft-manager reserve 'src/**' --as ${name}`, description: 'reserves' }));
  };
  await openSession(project, async ({ body: { messages } }) => {
    const all = messages.map(textIn).join('\n');
    if (all.includes('You are ann-')) return asMate(all, !hasBegun(messages));
    if (!hasBegun(messages)) {
      return wants(use('Agent', { description: 'd', prompt: 'MATE', name: 'ann', subagent_type: 'general-purpose' }));
    }
    if (isClosing) return says('over');
    await eventually('the end of the first turn', () => idle);
    isClosing = true;
    expect(await reserved()).toHaveLength(1);
    return wants(use('SendMessage', { to: 'ann', message: { type: 'shutdown_request', reason: 'done' } }));
  });
  await eventually('the request to end', () => isClosing);
  await eventually('the release', async () => (await reserved()).length === 0);
});

const turnOf = (messages: Request['body']['messages']): number =>
  messages.filter(({ role }) => role === 'assistant').length;

test('every field of the task tools reaches the log', async () => {
  const project = await openSwarm();
  const update = (taskId: string, fields: object) => use('TaskUpdate', { taskId, ...fields });
  const script = [
    ...['write', 'apply', 'drop', 'own', 'redo'].map((subject) =>
      wants(use('TaskCreate', { subject, description: 'd' })),
    ),
    wants(update('2', { addBlockedBy: ['3'] }), update('1', { addBlocks: ['2'] }), update('4', { owner: 'ann' })),
    wants(update('1', { status: 'in_progress', activeForm: 'writing', metadata: { a: 1 } })),
    wants(update('1', { subject: 'rewrite', description: 'e' }), update('3', { status: 'deleted' })),
    wants(update('5', { status: 'completed', subject: 'redone' })),
    wants(update('5', { status: 'pending' })),
  ];
  const answer: Step = ({ body }) => script[turnOf(body.messages)] ?? says('ListIsWritten');
  const { screen } = await openSession(project, answer, { CLAUDE_CODE_ENABLE_TODO_TOOLS: '1' });
  await eventually('the last update', () => screen().includes('ListIsWritten'));
  const tasks: TaskJson[] = JSON.parse((await project.run(['task', 'list', '--json'])).stdout);
  expect(tasks.toSorted((a, b) => a.id.localeCompare(b.id))).toMatchObject([
    { title: 'rewrite', state: 'running' },
    { title: 'apply', state: 'queued', dependsOn: [expect.stringMatching(/^claude-1-/)] },
    { title: 'drop', state: 'cancelled' },
    { title: 'own', state: 'queued', requires: ['task-list-owner'] },
    { title: 'redone', state: 'completed' },
    { title: 'redone', state: 'queued', requires: [] },
  ]);
});

interface Ending {
  readonly why: string;
  /** More input of the Agent tool. */
  readonly call?: object;
  /** The subagent's last reply. Default: it never gets one. */
  readonly reply?: Reply;
  readonly isStoppedByLead?: true;
  readonly success?: true;
  /** What the user does while the subagent works, and once its reservation is gone. */
  act?(session: Session): unknown;
  afterwards?(session: Session): unknown;
}

async function enter({ press, screen }: Session, line: string): Promise<void> {
  const shown = screen().length;
  press(line);
  await eventually('the typed line', () => screen().slice(shown).includes(line));
  press('\r');
}

const FOREGROUND = { run_in_background: false };
const API_ERROR = fails(400, 'invalid_request_error');
const ONE_MORE_TURN = wants(use('Bash', { command: 'true' }));

test.each<Ending>([
  { why: 'it answers', reply: says('built'), success: true },
  { why: 'the API fails', reply: API_ERROR },
  { why: 'the API fails in the foreground', reply: API_ERROR, call: FOREGROUND },
  { why: 'its turns are used up', reply: ONE_MORE_TURN },
  { why: 'its turns are used up in the foreground', reply: ONE_MORE_TURN, call: FOREGROUND },
  { why: 'the lead stops it', isStoppedByLead: true },
  { why: 'the lead stops it as a teammate', isStoppedByLead: true, call: { name: 'ann' } },
  {
    why: 'the user presses Escape',
    call: FOREGROUND,
    act: ({ press }) => press('\x1b'),
    afterwards: (session) => enter(session, 'zzz'),
  },
  { why: 'the user stops all agents', act: ({ press }) => press('\x18\x0b\x18\x0b') },
])('a subagent holds what it reserves through MCP, and its post hook runs, when $why', async (ending) => {
  const project = await openSwarm();
  const post = join(project.folder, 'post');
  const keys = `name: builder\ndescription: builds\nmaxTurns: 2\nhooks:\n  post: echo $SUCCESS >>${post}`;
  await project.run(['trust', project.write('.claude/agents/builder.md', `---\n${keys}\n---\nBuild.\n`)]);
  const reserved = async (): Promise<readonly unknown[]> =>
    JSON.parse((await project.run(['reserve', '--list', '--json'])).stdout);
  let held: readonly unknown[] | undefined;
  const asSubagent = async (turn: number): Promise<Reply> => {
    if (turn === 0) return wants(use('mcp__raft-manager__files_reserve', { paths: ['src/**'] }));
    held ??= await reserved();
    return ending.reply ?? silence;
  };
  const answer: Step = async ({ body: { messages } }) => {
    const [all, turn] = [messages.map(textIn).join('\n'), turnOf(messages)];
    if (all.includes('an agent in this swarm')) return asSubagent(turn);
    if (turn === 1 && all.includes('qqq')) {
      const call = { description: 'd', prompt: 'BUILD', subagent_type: 'builder', run_in_background: true };
      return wants(use('Agent', { ...call, ...ending.call }));
    }
    if (turn !== 2 || !ending.isStoppedByLead) return says('done');
    await eventually('the reservation', () => held !== undefined);
    return wants(use('TaskStop', { task_id: /agentId: (\w+)/.exec(all)?.[1] ?? 'ann' }));
  };
  // With forks, an interactive session runs every subagent in the background.
  const session = await openSession(project, answer, { CLAUDE_CODE_FORK_SUBAGENT: '0' });
  // A teammate has only the tools that were there at the user's prompt.
  await eventually('the MCP server', async () => (await project.run(['status'])).stdout.includes('mcp-'));
  await session.api.arrived(1);
  await enter(session, 'qqq');
  await eventually('the reservation', () => held !== undefined);
  expect(held).toMatchObject([{ holder: expect.stringMatching(/^(builder|ann)-/) }]);
  await ending.act?.(session);
  await eventually('the release', async () => (await reserved()).length === 0);
  await ending.afterwards?.(session);
  await eventually('the post hook', () => existsSync(post) && readFileSync(post, 'utf8') !== '');
  await eventually(
    'the removal of its node',
    async () => !/(builder|ann)-/.test((await project.run(['status'])).stdout),
  );
  expect(readFileSync(post, 'utf8')).toBe(`${ending.success ?? false}\n`);
});
