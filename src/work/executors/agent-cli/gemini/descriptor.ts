import { dirname, join } from 'node:path';
import { anyOf } from '#base/shell/tool-variables.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { ClientDescriptor } from '../../../clients/descriptor.ts';
import { allExcept, COMMON, GOOGLE_CLOUD, SECRET } from '../../../clients/variables.ts';

/** The files in the directory of Gemini CLI that hold its logins to models, MCP servers and remote agents. */
export const GEMINI_LOGINS: readonly string[] = [
  'oauth_creds.json',
  '.env',
  'gemini-credentials.json',
  'mcp-oauth-tokens.json',
  'a2a-oauth-tokens.json',
];

/** The directory with the user's login, sessions and settings of Gemini CLI. */
export function directoryOf(user: Environment, home: string): string {
  return join(user.GEMINI_CLI_HOME || home, '.gemini');
}

const SYSTEM = process.platform === 'darwin' ? '/Library/Application Support/GeminiCli' : '/etc/gemini-cli';

/** The administrator's settings files of Gemini CLI. */
export function systemFilesOf(user: Environment): Readonly<Record<'defaultsPath' | 'systemPath', string>> {
  const systemPath = user.GEMINI_CLI_SYSTEM_SETTINGS_PATH || join(SYSTEM, 'settings.json');
  const defaultsPath = user.GEMINI_CLI_SYSTEM_DEFAULTS_PATH || join(dirname(systemPath), 'system-defaults.json');
  return { defaultsPath, systemPath };
}

/** Google's Gemini CLI. Source: https://geminicli.com/docs/cli/session-management */
export const GEMINI: ClientDescriptor = {
  name: 'gemini',
  title: 'Gemini CLI',
  program: 'gemini',
  variable: 'RAFT_MANAGER_GEMINI',
  configDirVariable: 'GEMINI_CLI_HOME',
  login: 'run "gemini" and log in with a Code Assist Standard or Enterprise account, or set GEMINI_API_KEY',
  reports: 'tokens',
  resumeCommand: 'gemini --resume',
  models: /^gemini-/i,
  hasCoarseRules: true,
  linesRead({ result, tool }) {
    // The result is empty for a whole file.
    const [match, first = 1, last = Infinity] = /^$|^Read lines (\d+)-(\d+) of /.exec(result) ?? [];
    return tool === 'read_file' && match !== undefined ? [Number(first), Number(last)] : undefined;
  },
  files: {
    directory: '.gemini',
    passive: ['GEMINI.md'],
    instructions: ['GEMINI.md'],
    instructionSettings: { paths: ['.gemini/settings.json'], keys: ['"fileName"'] },
    instructingVariables: /\bGEMINI_(?:SYSTEM_MD|PROMPT_|CLI_)/,
    ignore: ['.geminiignore'],
  },
  guards: [
    { path: /\/\.gemini\/hooks(\/|$)/ },
    {
      path: /\/\.gemini\/settings\.json$/,
      hooks: /^(hooks|hooksConfig\.(enabled|disabled)|tools\.enableHooks)\b/,
      denyRules: /^(tools\.exclude|mcp\.excluded|(mcpServers\..*\.)?excludeTools)=/,
      json: { disallowComments: false },
    },
    { path: /\/\.gemini\/policies\/.*\.toml$/, denyRules: /^rule=.*"decision":"deny"/ },
    { path: /\/\.geminiignore$/, denyRules: /="[^!]/ },
  ],
  pathRules: {
    pattern: /argsPattern|policyPaths|customIgnoreFilePaths/i,
    files: (user, home) =>
      ['.gemini', directoryOf(user, home), join(directoryOf(user, home), 'extensions/*'), SYSTEM]
        .flatMap((one) => [join(one, 'settings.json'), join(one, 'policies/*.toml')])
        .concat(Object.values(systemFilesOf(user))),
  },
  statePaths: (user, home) => [directoryOf(user, home)],
  credentials: (user) => user.under('GEMINI_CLI_HOME', '', ...GEMINI_LOGINS.map((name) => `.gemini/${name}`)),
  namespace: /^GEMINI_/,
  variables: anyOf(
    COMMON,
    GOOGLE_CLOUD,
    allExcept(
      'GEMINI_',
      SECRET,
      'CLI$|CLI_(IN_SHELL|IDE_|NESTED_SESSION|NO_RELAUNCH|WORKTREE_)|SESSION_ID|PROJECT_DIR|PLANS_DIR|CWD',
      'CLI_TRUST_WORKSPACE|TELEMETRY_|WRITE_SYSTEM_MD',
    ),
    'GEMINI_API_KEY|CODE_ASSIST_.*|SANDBOX_FLAGS|SEATBELT_PROFILE',
  ),
};
