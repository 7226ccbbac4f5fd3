import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { claudeCode } from '#work/executors/agent-cli/claude-code/client.ts';
import { createClientExecutor } from '#work/executors/agent-cli/executor.ts';
import type { Execution, Executor } from '#work/executors/port.ts';
import { type Reply, says, use, wants } from '../../support/anthropic-api/script.ts';
import { startClaudeApi } from '../../support/anthropic-api/server.ts';
import { writeFiles } from '../../support/executors/agent-cli/files.ts';
import { agentWith, executionOf } from '../../support/executors/execution.ts';
import { ownFolder, PATH } from '../../support/shell/playground.ts';
import { WorktreeSwarm } from '../../unit/work/attempt/worktree-swarm.ts';
import { startModelApi } from './model-api.ts';
import { CODEX } from './scripted-clients.ts';

const BLANK = { summary: '', reason: '', commitMessage: '', testChanges: '', concerns: [], keep: [] };
const QUESTION = { ...BLANK, status: 'question', summary: 'I wrote the parser.', reason: 'Throw, or return NaN?' };
const DONE = { ...BLANK, status: 'done', summary: 'It throws.', commitMessage: 'parser: throw\n\nNaN hides errors.' };

const reports = (result: object): Reply => wants(use('StructuredOutput', result));

async function scriptClaude(steps: readonly Reply[], more: Readonly<Record<string, string>> = {}) {
  const api = await startClaudeApi(steps, () => undefined);
  api.scriptsReminders = true;
  const environment = {
    PATH,
    RAFT_MANAGER_CLAUDE: process.env.CLAUDE_CLIENT,
    ANTHROPIC_BASE_URL: api.url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    ...more,
  };
  const lastRequest = () => JSON.stringify(api.requests.at(-1)?.body);
  return { executor: createClientExecutor(claudeCode, { environment }), lastRequest };
}

interface Scripted {
  readonly executor: Executor;
  lastRequest(): string;
}

/** Writes the file `half` and asks; after the answer, reports that it is done. */
const QUESTION_ROUNDS: Readonly<Record<string, (tree: string) => Promise<Scripted>>> = {
  'Claude Code': (tree) =>
    scriptClaude([
      wants(use('Write', { file_path: join(tree, 'half'), content: 'h' })),
      reports(QUESTION),
      reports(DONE),
    ]),
  Codex: async (tree) => {
    const turns = [QUESTION, DONE].map((result) => ({ says: JSON.stringify(result) }));
    const api = await startModelApi('responses', [CODEX.write(join(tree, 'half'), 'h'), ...turns]);
    const environment = { PATH, ...CODEX.configure(api, ownFolder()) };
    return {
      executor: createClientExecutor(CODEX.client, { environment }),
      lastRequest: () => api.requests.at(-1) ?? '',
    };
  },
};

test.each(Object.entries(QUESTION_ROUNDS))(
  '%s asks, and continues its conversation with the answer',
  async (_, open) => {
    const swarm = new WorktreeSwarm({ verify: 'true' });
    const { executor, lastRequest } = await open(join(swarm.repository.place.root, 'r1', 'parser'));
    const { parser } = await swarm.work({ parser: (execution) => executor.execute(execution) });
    expect(parser).toMatchObject({
      state: 'parked',
      code: 'QUESTION',
      reason: 'question: Throw, or return NaN?',
      output: 'I wrote the parser.\n\nQUESTION: Throw, or return NaN?',
      commit: null,
    });
    expect(lastRequest()).toContain('"commitMessage"');

    await swarm.execute({ kind: 'retry', taskId: 'parser', answer: { by: 'ann', text: 'Throw an error.' } });
    const result = { status: 'done', summary: 'It throws.' };
    expect((await swarm.settled()).parser).toMatchObject({ merged: true, output: 'It throws.', result });
    expect(lastRequest()).toMatch(/I wrote the parser.*Throw an error/s);
    expect(swarm.repository.git('log', '-1', '--format=%B', 'raft/r1/result')).toMatch(
      /^parser: throw\n\nNaN hides errors/,
    );
    expect(swarm.repository.git('show', 'raft/r1/result:half')).toBe('h');
  },
);

const BLOCKED = { status: 'blocked', summary: 'no key' };
const STRUCTURED = reports({ status: 'blocked', summary: '', reason: 'no key', concerns: [] });

interface Case {
  readonly why: string;
  readonly steps: readonly Reply[];
  readonly execution?: Partial<Execution>;
  readonly settings?: object;
  readonly variables?: Readonly<Record<string, string>>;
  readonly isOffered?: false;
}

test.each<Case>([
  {
    why: 'a read-only agent',
    steps: [STRUCTURED],
    execution: { agent: agentWith('tools: Read', 'permissionMode: plan') },
  },
  { why: 'prose, twice', steps: [says('BLOCKED: no key'), says('As I said.')] },
  { why: 'prose in the last turn', steps: [says('BLOCKED: no key')], execution: { maxTurns: 1 } },
  {
    why: 'settings that deny the tool',
    steps: [STRUCTURED, says('{"status": "blocked", "reason": "no key"}'), says('I may not.')],
    settings: { permissions: { deny: ['StructuredOutput'] } },
  },
  {
    why: 'an agent file that denies the tool',
    steps: [says('BLOCKED: no key')],
    execution: { agent: agentWith('disallowedTools: StructuredOutput') },
    isOffered: false,
  },
  {
    why: 'structured output turned off',
    steps: [says('BLOCKED: no key')],
    variables: { RAFT_MANAGER_STRUCTURED_OUTPUT: 'off' },
    isOffered: false,
  },
])(
  'Claude Code reports its result with $why',
  async ({ execution, isOffered = true, settings = {}, steps, variables }) => {
    const { executor, lastRequest } = await scriptClaude(steps, variables);
    const [home, cwd] = [ownFolder(), join(ownFolder(), 'project')];
    mkdirSync(cwd);
    writeFiles(home, { '.claude/settings.json': JSON.stringify(settings) });
    const end = await executor.execute(
      executionOf({ prompt: 'prune', cwd, environment: { PATH, HOME: home }, ...execution }),
    );
    expect(end).toMatchObject({ outcome: 'completed', output: 'BLOCKED: no key', result: BLOCKED });
    expect(end.denied).toBeUndefined();
    expect(lastRequest().includes('"name":"StructuredOutput"')).toBe(isOffered);
  },
);
