import { join } from 'node:path';
import { anyOf } from '#base/shell/tool-variables.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { ClientDescriptor } from '../../../clients/descriptor.ts';
import { allExcept, COMMON, SECRET } from '../../../clients/variables.ts';

const SETTINGS = ['opencode.json', 'opencode.jsonc'];
const SYSTEM = process.platform === 'darwin' ? '/Library/Application Support/opencode' : '/etc/opencode';

/** The user's directories of OpenCode. */
export function directoriesOf(
  user: Environment,
  home: string,
): Readonly<Record<'cache' | 'config' | 'data' | 'state', string>> {
  const at = (variable: string, fallback: string): string => join(user[variable] || join(home, fallback), 'opencode');
  return {
    cache: at('XDG_CACHE_HOME', '.cache'),
    config: at('XDG_CONFIG_HOME', '.config'),
    data: at('XDG_DATA_HOME', '.local/share'),
    state: at('XDG_STATE_HOME', '.local/state'),
  };
}

/** OpenCode, which names a model as `PROVIDER/MODEL`. Source: https://opencode.ai/docs/cli */
export const OPENCODE: ClientDescriptor = {
  name: 'opencode',
  title: 'OpenCode',
  program: 'opencode',
  variable: 'RAFT_MANAGER_OPENCODE',
  configDirVariable: 'XDG_DATA_HOME',
  login: 'run "opencode auth login", or set the API key of your provider',
  reports: 'cost',
  forks: 'in-same-directory',
  resumeCommand: 'opencode --session',
  lacksPrices: true,
  takesModel: ({ model }) => model.includes('/'),
  hasCoarseRules: true,
  files: {
    directory: '.opencode',
    settings: SETTINGS,
    // These keys stay in the settings file, because the executor cannot pass on a rule that has an exception.
    restrictingKeys: ['agent', 'default_agent', 'model', 'permission', 'tools'],
    passive: ['agent', 'agents'],
    instructionSettings: { paths: SETTINGS, keys: ['"instructions"'] },
  },
  guards: [
    { path: /\/\.opencode\/plugins?(\/|$)/ },
    {
      path: /\/opencode\.jsonc?$|\/\.opencode\/(agent|mode)s?\/.*\.md$/,
      hooks: /^plugins?=/,
      denyRules: /\bpermission\b.*="deny"$|\btools\..*=false$/,
      json: { disallowComments: false, allowTrailingComma: true },
    },
  ],
  pathRules: {
    // The permission `read`, or a wildcard, has a table of paths as its value, in JSON or YAML.
    pattern: /(?:\bread|[*?])["']?\s*:\s*(?:[{/#]|$)/m,
    files: (user, home) =>
      ['.opencode', join(home, '.opencode'), directoriesOf(user, home).config, SYSTEM]
        .concat(user.OPENCODE_CONFIG_DIR || [])
        .flatMap((one) => [...SETTINGS, 'config.json', 'agent/*.md', 'agents/*.md'].map((name) => join(one, name)))
        .concat(SETTINGS, user.OPENCODE_CONFIG || []),
  },
  statePaths: (user, home) => Object.values(directoriesOf(user, home)),
  credentials: (user) => user.data('opencode/auth.json', 'opencode/mcp-auth.json'),
  namespace: /^OPENCODE_/,
  variables: anyOf(
    COMMON,
    allExcept(
      'OPENCODE_',
      SECRET,
      'PID|CLIENT|TERMINAL|ROUTE|WORKSPACE_ID|SERVER_|EDITOR_',
      'AUTO_SHARE|ENABLE_QUESTION_TOOL|EXPERIMENTAL$|EXPERIMENTAL_(CODE|PLAN)_MODE|PRINT_LOGS',
    ),
    // These are the variables of OpenCode's built-in providers.
    '(ANTHROPIC|AZURE|CEREBRAS|COHERE|DEEPSEEK|FIREWORKS|GEMINI|GOOGLE_GENERATIVE_AI|GROQ|MISTRAL|MOONSHOT|OPENAI|OPENCODE|OPENROUTER|TOGETHER|XAI|ZHIPU)_API_KEY',
    'AZURE_RESOURCE_NAME|AWS_.*|GOOGLE_(APPLICATION_CREDENTIALS|CLOUD_PROJECT)|CLOUDSDK_CONFIG|VERTEX_LOCATION',
  ),
};
