import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import type { AgentClient, Environment } from '#work/executors/agent-cli/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import { says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { type Files, writeFiles } from '../../support/executors/agent-cli/files.ts';
import { executionOf } from '../../support/executors/execution.ts';
import { openProject } from '../../support/process/harness.ts';
import { ownFolder } from '../../support/shell/playground.ts';
import { TestRepository } from '../../support/worktree/repository.ts';
import { startModelApi } from './model-api.ts';
import { GEMINI, OPENCODE } from './scripted-clients.ts';

/** What the model does next, given the text of the request. */
type Model = (request: string) => { readonly runs: string } | { readonly says: string };

interface Scripted {
  readonly client: AgentClient;
  /** Starts the model's API, and returns the variables that lead the client to it. */
  serve(model: Model, home: string): Promise<Environment>;
}

const CLAUDE: Scripted = {
  client: claudeCode,
  async serve(model) {
    const api = await startClaudeApi(
      Array.from({ length: 50 }, () => ({ body }) => {
        const next = model(JSON.stringify(body));
        return 'runs' in next ? wants(use('Bash', { command: next.runs })) : says(next.says);
      }),
      () => undefined,
    );
    const quiet = { CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', DISABLE_AUTOUPDATER: '1', DISABLE_TELEMETRY: '1' };
    const account = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'made-up' };
    return { RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT, ...account, ...quiet };
  },
};

function scripted({ client, configure, format, run }: typeof OPENCODE): Scripted {
  const serve: Scripted['serve'] = async (model, home) => {
    const api = await startModelApi(format, async (body) => {
      const next = model(body);
      return 'runs' in next ? run(next.runs) : next;
    });
    return configure(api, home);
  };
  return { client, serve };
}

/** A command that no client allows by itself. It creates the file `name`. */
const make = (name: string): string => `git config --file ${name} made.by agent`;

const ODD = make(`'a (b), [c]+.*'`);
const COMPOUND = `${make('first')} && ${make('second')}`;
const LINES = `${make('upper')}\n${make('lower')}`;
const REDIRECTED = `git --version > version 2>&1`;
const GRANTED = [make('plain'), ODD, COMPOUND, LINES, REDIRECTED, make('forbidden')];

/** Each of these would be allowed if a grant were read as a pattern or split into parts. */
const SIMILAR = [
  `${make('plain')} more`,
  `${make('plain')} > beside`,
  `${make('plain')}; ${make('appended')}`,
  make(`'a (b), [c]+.other'`),
  make('second'),
];

const USER_RULES: Files = {
  '.claude/settings.json': { permissions: { deny: [`Bash(${make('forbidden')})`] } },
  '.gemini/policies/mine.toml': {
    rule: [{ decision: 'deny', priority: 0, toolName: 'run_shell_command', commandPrefix: make('forbidden') }],
  },
  '.config/opencode/opencode.json': { permission: { bash: { [make('forbidden')]: 'deny' } } },
};

/** Lets the model try each of `commands` under `USER_RULES`. Returns the result and the files that were made. */
async function tryCommands({ client, serve }: Scripted, commands: string[], task: object) {
  const top = ownFolder();
  const [home, cwd] = [join(top, 'home'), join(top, 'tree')];
  mkdirSync(home);
  execFileSync('git', ['init', '--quiet', cwd]);
  const variables = await serve(() => {
    const runs = commands.shift();
    return runs === undefined ? { says: 'over' } : { runs };
  }, home);
  writeFiles(home, USER_RULES);
  const environment = { PATH: process.env.PATH ?? '', HOME: home };
  const executor = createClientExecutor(client, { environment: { PATH: process.env.PATH, ...variables } });
  const result = await executor.execute(executionOf({ prompt: 'prune', cwd, environment, ...task }));
  expect(commands).toEqual([]);
  return {
    ...result,
    files: readdirSync(cwd)
      .filter((name) => name !== '.git')
      .toSorted(),
  };
}

describe('a grant allows exactly its command, unless a rule of the user denies it', () => {
  test.each<Scripted & { readonly made: readonly string[]; readonly inexact: object }>([
    {
      ...CLAUDE,
      made: ['a (b), [c]+.*', 'first', 'lower', 'plain', 'second', 'upper', 'version'],
      inexact: {},
    },
    {
      ...scripted(GEMINI),
      made: ['a (b), [c]+.*', 'plain'],
      inexact: { [COMPOUND]: /compound/, [LINES]: /compound/, [REDIRECTED]: /redirection/ },
    },
    {
      ...scripted(OPENCODE),
      made: ['plain', 'version'],
      inexact: { [ODD]: /"\*" has a special meaning/, [COMPOUND]: /compound/, [LINES]: /compound/ },
    },
  ])('$client.title', async ({ inexact, made, ...agent }) => {
    const task = { worktree: { verify: undefined }, granted: GRANTED };
    const { denied, files, ungrantable = [] } = await tryCommands(agent, [...GRANTED, ...SIMILAR], task);
    expect(files).toEqual(made);
    const causes = { ...inexact, [make('forbidden')]: /deny (or ask )?rule/ };
    expect(denied).toEqual([...Object.keys(causes), ...SIMILAR]);
    for (const [command, cause] of Object.entries(causes)) {
      expect(ungrantable.find((one) => one.command === command)?.cause).toMatch(cause);
    }
    expect(ungrantable.map(({ command }) => command)).not.toContain(make('second'));
  });
});

describe.each([CLAUDE, scripted(GEMINI), scripted(OPENCODE)])('$client.title', (agent) => {
  test.each([
    { why: 'parentheses and a wildcard', verify: make(`'(a or b) c*'`), made: ['(a or b) c*'] },
    { why: 'a redirection', verify: REDIRECTED, made: ['version'] },
    {
      why: 'several commands',
      verify: `CI=1 ${make('first')} && ${make(`'(a or b) c*'`)}\n${REDIRECTED}`,
      made: ['(a or b) c*', 'first', 'version'],
    },
    { why: 'a part that the user denies', verify: `${make('first')} && ${make('forbidden')}`, made: [] },
  ])('reads a verify with $why literally', async ({ made, verify }) => {
    const { files } = await tryCommands(agent, [verify, verify.replace('*', 'other')], { worktree: { verify } });
    expect(files).toEqual(made);
  });
});

describe('a denied command parks its task, runs after a grant, and its work is merged', () => {
  const COMMAND = make('made');

  /** Tries the command once per message that it is sent, and reports what the client answered. */
  function model(requests: string[]): Model {
    const tried = new Set<string>();
    return (request) => {
      requests.push(request);
      const attempt =
        request
          .match(/working on task \w+, attempt \d/g)
          ?.toSorted()
          .at(-1) ?? '';
      if (tried.has(attempt))
        return { says: request.includes('has allowed') ? 'COMMIT: add it' : 'BLOCKED: not permitted' };
      tried.add(attempt);
      return { runs: COMMAND };
    };
  }

  test.each([
    { ...CLAUDE, ids: ['one', 'two'], scope: 'run' },
    { ...scripted(GEMINI), ids: ['one'], scope: 'task' },
  ])('$client.title, for the $scope', async ({ client, ids, scope, serve }) => {
    const repository = new TestRepository();
    repository.commit({ 'a.txt': 'a\n' });
    const project = openProject();
    const requests: string[] = [];
    Object.assign(project.env, await serve(model(requests), ownFolder()));
    const tasks = ids.map((id) => ({ id, prompt: 'Make it.' }));
    const plan = project.write(
      'plan.json',
      JSON.stringify({ workspace: 'worktree', sandbox: 'off', verify: 'test -s made', tasks }),
    );
    const cli = (...args: readonly string[]) => project.run(args, { cwd: repository.top });
    const tasksIn = ({ stdout }: { stdout: string }) => (JSON.parse(stdout) as { tasks: TaskJson[] }).tasks;

    const parked = tasksIn(await cli('run', plan, '--executor', client.name, '--agents', '1', '--json'));
    expect(parked).toMatchObject(
      ids.map(() => ({ state: 'parked', code: 'PERMISSION_DENIED', deniedCommands: [COMMAND] })),
    );
    expect((await cli('review')).stdout).toContain(`$ ${COMMAND}\n`);

    const granted = await cli('review', 'grant', 'one', '--for', scope, '--json');
    expect(tasksIn(granted), granted.stderr).toMatchObject(ids.map(() => ({ state: 'completed', attempts: 2 })));
    expect(granted.exitCode).toBe(0);
    expect(repository.git('show', `${repository.merges().result}:made`)).toContain('by = agent');
    // The conversation continued.
    expect(requests.at(-1)).toContain('BLOCKED: not permitted');
  });
});
