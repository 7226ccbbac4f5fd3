/** Real agents of the Agent Client Protocol, with a scripted model. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ModelApi, Turn } from './model-api.ts';
import { CODEX, GEMINI, OPENCODE, type ScriptedClient } from './scripted-clients.ts';

export interface AcpAgent extends Pick<ScriptedClient, 'format' | 'run' | 'write'> {
  /** The command line that a user writes after `acp:`. */
  readonly command: string;
  /** The path of the installed program. */
  readonly program: string | undefined;
  /** Writes its settings into `home`, and returns the variables that lead it to the scripted model. */
  configure(api: ModelApi, home: string): Record<string, string | undefined>;
}

export const COPILOT: AcpAgent = {
  command: 'copilot --acp',
  program: process.env.COPILOT_CLIENT,
  format: 'chat',
  configure: ({ url }) => ({
    COPILOT_OFFLINE: 'true',
    COPILOT_AUTO_UPDATE: 'false',
    COPILOT_PROVIDER_BASE_URL: `${url}/v1`,
    COPILOT_PROVIDER_API_KEY: 'made-up',
    COPILOT_MODEL: 'scripted',
  }),
  write: (path, text) => ({ calls: { create: { path, file_text: text } } }),
  run: (command) => ({ calls: { bash: { command, description: command } } }),
};

export const OPENCODE_ACP: AcpAgent = { ...OPENCODE, command: 'opencode acp', program: process.env.OPENCODE_CLIENT };

export const QWEN: AcpAgent = {
  command: 'qwen --acp --auth-type openai',
  program: process.env.QWEN_CLIENT,
  format: 'chat',
  configure: ({ url }) => ({
    OPENAI_BASE_URL: `${url}/v1`,
    OPENAI_API_KEY: 'made-up',
    OPENAI_MODEL: 'scripted',
    QWEN_USAGE_STATISTICS_ENABLED: 'false',
  }),
  write: (file, content) => ({ calls: { write_file: { file_path: file, content } } }),
  run: (command) => ({ calls: { run_shell_command: { command, is_background: false } } }),
};

export const CLINE: AcpAgent = {
  command: 'cline --acp',
  program: process.env.CLINE_CLIENT,
  format: 'chat',
  configure({ url }, home) {
    const directory = join(home, '.cline/data/settings');
    const settings = { provider: 'local', apiKey: 'made-up', model: 'scripted', baseUrl: `${url}/v1` };
    const chosen = { settings, updatedAt: '2026-01-01T00:00:00.000Z', tokenSource: 'manual' };
    // Its provider `openai-compatible` would select a GPT model, whose edits cannot be classified.
    const offered = {
      provider: { name: 'local', baseUrl: settings.baseUrl },
      models: { scripted: { id: 'scripted' } },
    };
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, 'providers.json'), JSON.stringify({ version: 1, providers: { local: chosen } }));
    writeFileSync(join(directory, 'models.json'), JSON.stringify({ version: 1, providers: { local: offered } }));
    // Otherwise it starts a daemon on a fixed port.
    const quiet = { CLINE_SESSION_BACKEND_MODE: 'local', CLINE_NO_AUTO_UPDATE: '1', DO_NOT_TRACK: '1' };
    return { CLINE_API_KEY: 'made-up', CLINE_PROVIDER: 'local', CLINE_MODEL: 'scripted', ...quiet };
  },
  write: (path, text) => ({ calls: { editor: { path, new_text: text } } }),
  run: (command) => ({ calls: { run_commands: { commands: [command] } } }),
};

export const GEMINI_ACP: AcpAgent = {
  ...GEMINI,
  command: 'gemini --acp',
  program: process.env.GEMINI_CLIENT,
};

export const KIMI: AcpAgent = {
  command: 'kimi acp',
  program: process.env.KIMI_CLIENT,
  format: 'chat',
  configure: ({ url }) => ({
    KIMI_MODEL_PROVIDER_TYPE: 'openai',
    KIMI_MODEL_BASE_URL: `${url}/v1`,
    KIMI_MODEL_API_KEY: 'made-up',
    KIMI_MODEL_NAME: 'scripted',
    KIMI_CODE_NO_AUTO_UPDATE: '1',
    KIMI_DISABLE_TELEMETRY: '1',
  }),
  write: (path, content) => ({ calls: { Write: { path, content } } }),
  run: (command) => ({ calls: { Bash: { command } } }),
};

export const CODEX_ACP: AcpAgent = {
  ...CODEX,
  command: 'codex-acp',
  program: process.env.CODEX_ACP_CLIENT,
};

export const CLAUDE_ACP: AcpAgent = {
  command: 'claude-agent-acp',
  program: process.env.CLAUDE_AGENT_ACP_CLIENT,
  format: 'messages',
  configure: ({ url }) => ({
    ANTHROPIC_BASE_URL: url,
    ANTHROPIC_API_KEY: 'made-up',
    CLAUDE_CODE_MAX_RETRIES: '0',
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  }),
  write: (file, content) => ({ calls: { Write: { file_path: file, content } } }),
  run: (command) => ({ calls: { Bash: { command } } }),
};

/**
 * Writes a program with the agent's name into `home/bin`, for the start of `PATH`. It starts the real agent with the
 * scripted model in place of a login.
 */
export function installAgent(agent: AcpAgent, api: ModelApi, home: string): void {
  const [name = ''] = agent.command.split(' ');
  if (agent.program === undefined)
    throw new Error(`expected the path of ${name} in ${name.toUpperCase().replaceAll('-', '_')}_CLIENT`);
  const exports = Object.entries(agent.configure(api, home)).map(([key, value]) => `export ${key}='${value}'\n`);
  mkdirSync(join(home, 'bin'), { recursive: true });
  writeFileSync(join(home, 'bin', name), `#!/bin/sh\n${exports.join('')}exec '${agent.program}' "$@"\n`, {
    mode: 0o755,
  });
}

const PLAN = {
  title: 'Receipts',
  criteria: [{ id: 'receipt', text: '"node receipt.js" prints Thank you.' }],
  tasks: [{ id: 'receipt', title: 'Print a receipt', prompt: 'In receipt.js, print "Thank you".' }],
};

/** The results of tools in a request of any format, each as JSON. */
function resultsIn(body: string): readonly string[] {
  const results: string[] = [];
  JSON.parse(body, (key, value) => {
    const isResult =
      key === 'functionResponse' ||
      value?.role === 'tool' ||
      ['tool_result', 'function_call_output'].includes(value?.type);
    if (isResult) results.push(JSON.stringify(value));
    return value;
  });
  return results;
}

/**
 * Plays the planner, the coder, the reviewer and the tester of the goal "Print a receipt". The tester's verdict depends
 * on what its command has really printed.
 */
export function playGoal({ run, write }: AcpAgent): (body: string) => Promise<Turn> {
  return async (body) => {
    const results = resultsIn(body);
    if (body.includes('Plan the tasks that achieve this goal.')) return { says: JSON.stringify(PLAN) };
    const marker = /VERDICT [\w-]+:/.exec(body)?.[0];
    if (marker === undefined) {
      // The agents that need an absolute path tell their model where they work.
      const directory = /working[ a-z]* directory: (\/[^\\]+)\\n/i.exec(body)?.[1] ?? '.';
      const steps = [write(`${directory}/receipt.js`, "console.log('Thank you');\n"), run('npm test')];
      // A second pass only runs the tests.
      const skipped = Number(body.includes('# Second pass'));
      return steps[skipped + results.length] ?? { says: 'Added receipt.js.\n\nDONE\nCOMMIT: Print a receipt' };
    }
    const verdict = (fields: object): Turn => ({ says: `${marker} ${JSON.stringify(fields)}` });
    if (body.includes('request-changes'))
      return verdict({ verdict: 'approve', summary: 'It does what the task asks.' });
    const [printed] = results;
    if (printed === undefined) return run('node receipt.js');
    const found = printed.includes('Thank you')
      ? { status: 'met', evidence: 'It printed Thank you.' }
      : { status: 'blocked', evidence: printed };
    return verdict({ criteria: [{ id: 'receipt', ...found }] });
  };
}
