import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { blocksOf } from '../../support/anthropic-api/request.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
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
async function openSession({ env, folder }: Project, answer: Step): Promise<Session> {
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
    '--allowedTools=Bash,Agent',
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
  return { api, screen: () => shown.replaceAll(controls, '') };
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
  await project.run(['hooks', 'allow', file]);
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
