import { isAbsolute, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse as parseJsonc } from 'jsonc-parser';
import { sha256Of } from '#base/shell/digest.ts';
import type { Environment } from '../client.ts';
import {
  type AccessRequest,
  bedrockHosts,
  type ClientAccess,
  type CopiedLogin,
  entriesExcept,
  googleKeyFile,
  hostsOf,
  privateDirectory,
  vertexHosts,
} from '../confinement/access.ts';
import { homeOf, readSettingsFile, table } from '../settings-files.ts';
import { directoriesOf } from './descriptor.ts';

/** Built-in providers: the id in `auth.json` and in the configuration, the variable with its key, and its hosts. */
const PROVIDERS: readonly (readonly [id: string, key: RegExp | undefined, ...hosts: string[]])[] = [
  ['anthropic', /^ANTHROPIC_API_KEY$/, 'api.anthropic.com'],
  ['cerebras', /^CEREBRAS_API_KEY$/, 'api.cerebras.ai'],
  ['cohere', /^COHERE_API_KEY$/, 'api.cohere.com'],
  ['deepseek', /^DEEPSEEK_API_KEY$/, 'api.deepseek.com'],
  ['fireworks-ai', /^FIREWORKS_API_KEY$/, 'api.fireworks.ai'],
  ['github-copilot', undefined, 'api.githubcopilot.com'],
  ['google', /^(GEMINI|GOOGLE_GENERATIVE_AI)_API_KEY$/, 'generativelanguage.googleapis.com'],
  ['groq', /^GROQ_API_KEY$/, 'api.groq.com'],
  ['mistral', /^MISTRAL_API_KEY$/, 'api.mistral.ai'],
  ['moonshotai', /^MOONSHOT_API_KEY$/, 'api.moonshot.ai'],
  ['openai', /^OPENAI_API_KEY$/, 'api.openai.com', 'auth.openai.com', 'chatgpt.com'],
  ['openrouter', /^OPENROUTER_API_KEY$/, 'openrouter.ai'],
  ['togetherai', /^TOGETHER_API_KEY$/, 'api.together.xyz'],
  ['xai', /^XAI_API_KEY$/, 'api.x.ai'],
  ['zai', /^ZHIPU_API_KEY$/, 'api.z.ai'],
];

/**
 * The files and hosts that OpenCode needs when it is confined.
 *
 * Source: https://opencode.ai/docs/config, https://opencode.ai/docs/troubleshooting
 */
export async function openCodeAccess({ cwd, user }: AccessRequest): Promise<ClientAccess> {
  const { cache, config, data, state } = directoriesOf(user, homeOf(user));
  for (const directory of [cache, config, state]) await privateDirectory(directory);
  // The client gets a separate database, because the user's also has the permissions and start-up commands of their
  // projects.
  const name = sha256Of(cwd).slice(0, 16);
  const sessions = await privateDirectory(join(data, 'raft-manager', name));
  const login = join(data, 'auth.json');
  const accounts = await readSettingsFile(login);
  const installed = await Promise.all([cache, config, state].map((one) => entriesExcept(one, /^locks$/)));
  return {
    readable: [...installed.flat(), join(data, 'bin')],
    login: [join(data, 'mcp-auth.json'), ...(user.GOOGLE_CLOUD_PROJECT ? googleKeyFile(user) : [])],
    copied: { path: login, accepts: isRefresh },
    writable: [sessions],
    hosts: await apiHosts(user, config, Object.keys(accounts)),
    environment: { OPENCODE_DB: join(sessions, 'opencode.db') },
  };
}

/**
 * Whether only existing OAuth accounts have changed, as in a refresh of their tokens. Other changes are not saved,
 * because an account of the type `wellknown` makes the client load configuration from a server.
 */
const isRefresh: NonNullable<CopiedLogin['accepts']> = (before, after) =>
  Object.keys({ ...before, ...after }).every(
    (id) =>
      isDeepStrictEqual(before[id], after[id]) ||
      [before[id], after[id]].every((account) => table.parse(account).type === 'oauth'),
  );

/**
 * The hosts of the providers that the user has configured. They are read from the files, because `opencode debug
 * config` would include the providers that the repository defines.
 */
async function apiHosts(user: Environment, config: string, accounts: readonly string[]): Promise<readonly string[]> {
  const files = [config, user.OPENCODE_CONFIG_DIR ?? '', '/etc/opencode'].flatMap((directory) =>
    ['config.json', 'opencode.json', 'opencode.jsonc'].map((name) => join(directory, name)),
  );
  const layers = [
    ...(await Promise.all([...files, user.OPENCODE_CONFIG ?? ''].filter(isAbsolute).map(readSettingsFile))),
    table.parse(parseJsonc(user.OPENCODE_CONFIG_CONTENT ?? '')),
  ];
  const providers = layers.flatMap(({ provider }) => Object.entries(table.parse(provider)));
  const urls = providers
    .flatMap(([, provider]) => [table.parse(provider).api, table.parse(table.parse(provider).options).baseURL])
    .map((url) => String(url).replaceAll(/\{env:(\w+)\}/g, (_text, name: string) => user[name] ?? ''));
  const ids = [...accounts, ...providers.map(([id]) => id)];
  const hasKey = (key: RegExp | undefined): boolean => Object.keys(user).some((name) => user[name] && key?.test(name));
  const azure = user.AZURE_RESOURCE_NAME && `https://${user.AZURE_RESOURCE_NAME}.openai.azure.com`;
  return [
    'opencode.ai',
    'models.opencode.ai',
    ...PROVIDERS.flatMap(([id, key, ...hosts]) => (ids.includes(id) || hasKey(key) ? hosts : [])),
    ...(hasKey(/^AWS_(ACCESS_KEY_ID|BEARER_TOKEN_BEDROCK)$/) ? bedrockHosts(user) : []),
    ...(user.GOOGLE_CLOUD_PROJECT ? vertexHosts(user.VERTEX_LOCATION) : []),
    ...hostsOf([...urls, azure, user.OPENCODE_MODELS_URL]),
  ];
}
