import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentClient } from '#work/executors/agent-cli/client.ts';
import { codex } from '#work/executors/agent-cli/codex/client.ts';
import { gemini } from '#work/executors/agent-cli/gemini/client.ts';
import { openCode } from '#work/executors/agent-cli/opencode/client.ts';
import type { Format, ModelApi, Turn } from './model-api.ts';

/** A client whose model is scripted. */
export interface ScriptedClient {
  readonly client: AgentClient;
  readonly format: Format;
  /** Variables that lead it to the scripted model; writes its settings. */
  configure(api: ModelApi, home: string): Record<string, string | undefined>;
  /** Writes `text` into `file`. */
  write(file: string, text: string): Turn;
  run(command: string): Turn;
  readonly limit: Turn;
}

export const CODEX: ScriptedClient = {
  client: codex,
  format: 'responses',
  configure({ url }, home) {
    const provider = `name = "local"\nbase_url = "${url}/v1"\nenv_key = "CODEX_API_KEY"\nwire_api = "responses"`;
    const quiet = 'check_for_update_on_startup = false\n\n[analytics]\nenabled = false\n\n[feedback]\nenabled = false';
    const settings = `model = "scripted"\nmodel_provider = "local"\n${quiet}\n\n[model_providers.local]\n${provider}\n`;
    writeFileSync(join(home, 'config.toml'), settings);
    return { RAFT_MANAGER_CODEX: process.env.CODEX_CLIENT, CODEX_HOME: home, CODEX_API_KEY: 'made-up' };
  },
  write: (file, text) => ({
    calls: { exec_command: { cmd: `cat > '${file}' <<'END'\n${text.replace(/\n$/, '')}\nEND` } },
  }),
  run: (cmd) => ({ calls: { exec_command: { cmd, yield_time_ms: 30_000 } } }),
  limit: {
    status: 429,
    error: { type: 'usage_limit_reached', message: 'all used', resets_at: Math.floor(Date.now() / 1_000) + 7_200 },
  },
};

export const GEMINI: ScriptedClient = {
  client: gemini,
  format: 'gemini',
  configure({ url }, home) {
    mkdirSync(join(home, '.gemini'), { recursive: true });
    const settings = {
      security: { auth: { selectedType: 'gemini-api-key' } },
      privacy: { usageStatisticsEnabled: false },
      general: { enableAutoUpdate: false },
    };
    writeFileSync(join(home, '.gemini/settings.json'), JSON.stringify(settings));
    const address = { GOOGLE_GEMINI_BASE_URL: url, GEMINI_API_KEY: 'made-up', GEMINI_MODEL: 'gemini-2.5-flash' };
    return { RAFT_MANAGER_GEMINI: process.env.GEMINI_CLIENT, GEMINI_CLI_HOME: home, ...address };
  },
  write: (file, content) => ({ calls: { write_file: { file_path: file, content } } }),
  run: (command) => ({ calls: { run_shell_command: { command } } }),
  limit: {
    status: 429,
    error: {
      code: 429,
      status: 'RESOURCE_EXHAUSTED',
      message: 'all used',
      details: [
        {
          '@type': 'type.googleapis.com/google.rpc.QuotaFailure',
          violations: [{ quotaId: 'GenerateRequestsPerDayPerProjectPerModel' }],
        },
      ],
    },
  },
};

export const OPENCODE: Omit<ScriptedClient, 'limit'> = {
  client: openCode,
  format: 'chat',
  configure({ url }, home) {
    const local = { npm: '@ai-sdk/openai-compatible', options: { baseURL: `${url}/v1` }, models: { scripted: {} } };
    const path = join(home, 'provider.json');
    writeFileSync(path, JSON.stringify({ model: 'local/scripted', provider: { local }, snapshot: false }));
    const quiet = { OPENCODE_DISABLE_MODELS_FETCH: '1', OPENCODE_DISABLE_LSP_DOWNLOAD: '1' };
    return { RAFT_MANAGER_OPENCODE: process.env.OPENCODE_CLIENT, OPENCODE_CONFIG: path, ...quiet };
  },
  write: (filePath, content) => ({ calls: { write: { filePath, content } } }),
  run: (command) => ({ calls: { bash: { command, description: 'run' } } }),
};

const SERVE = `require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
  const { id, method, params } = JSON.parse(line);
  const results = {
    initialize: { protocolVersion: params?.protocolVersion, capabilities: { tools: {} }, serverInfo: { name: 'shed', version: '1' } },
    'tools/list': { tools: [{ name: 'dig', description: 'digs', inputSchema: { type: 'object', properties: {} } }] },
  };
  const reply = method in results ? { result: results[method] } : { error: { code: -32601, message: 'unknown' } };
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: '2.0', id, ...reply }));
});`;

/** An MCP server on standard input with one tool, `dig`. */
export const MCP_SERVER = { command: process.execPath, args: ['-e', SERVE] };
