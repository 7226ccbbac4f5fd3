import { join } from 'node:path';
import { anyOf } from '#base/shell/tool-variables.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { ClientDescriptor } from '../../../clients/descriptor.ts';
import { allExcept, COMMON, SECRET } from '../../../clients/variables.ts';

/** The logins in the directory of Codex besides `auth.json`: those to MCP servers, and the encrypted ones. */
export const CODEX_LOGINS: readonly string[] = ['.credentials.json', 'secrets'];

/** Matches a call in a `.rules` file that forbids or prompts. It ends with the first `)` at the end of a line. */
export const RESTRICTING_RULE: RegExp =
  /^[ \t]*\w+\((?:(?!\)[ \t]*$).)*?["'](?:forbidden|prompt|deny)["'].*?(?:\)[ \t]*$|(?!.))/gms;

/** The directory with the user's login, sessions and settings of Codex. */
export function directoryOf(user: Environment, home: string): string {
  return user.CODEX_HOME || join(home, '.codex');
}

/** OpenAI's Codex. Source: https://developers.openai.com/codex/cli/features */
export const CODEX: ClientDescriptor = {
  name: 'codex',
  title: 'Codex',
  program: 'codex',
  variable: 'RAFT_MANAGER_CODEX',
  configDirVariable: 'CODEX_HOME',
  login: 'run "codex login", or set CODEX_API_KEY',
  reports: 'tokens',
  forks: 'anywhere',
  resumeCommand: 'codex resume',
  loginProbe: { args: ['login', 'status'], loggedOut: /^Not logged in/m, key: 'CODEX_API_KEY' },
  isLoginOptional: true,
  models: /^(gpt-|codex-|o\d)/i,
  hasCoarseRules: true,
  confinesCommands: true,
  files: {
    directory: '.codex',
    needsTrust: true,
    setup: ['agents', 'config.toml', 'hooks', 'rules'],
    instructionSettings: {
      paths: ['.codex/config.toml'],
      keys: ['project_doc_fallback_filenames', 'model_instructions_file'],
    },
  },
  guards: [
    { path: /\/\.codex\/hooks(\/|$)/ },
    {
      path: /\/\.codex\/(hooks\.json|[^/]+\.toml|agents\/.*\.toml)$/,
      hooks: /^(hooks|features\.\w*hooks|plugins\..*\.enabled)\b/,
      denyRules: /^permissions\..*="(deny|none)"$|\.(disabled_tools|denied_domains)=/,
    },
    { path: /\/\.codex\/rules\/.*\.rules$/, denyRules: RESTRICTING_RULE },
  ],
  pathRules: {
    pattern: /\bpermissions\b/,
    files: (user, home) => ['.codex', directoryOf(user, home), '/etc/codex'].map((one) => join(one, '*.toml')),
  },
  statePaths: (user, home) => [directoryOf(user, home)],
  credentials: (user) => user.under('CODEX_HOME', '.codex', 'auth.json', ...CODEX_LOGINS),
  namespace: /^(CODEX|OPENAI)_/,
  variables: anyOf(
    COMMON,
    allExcept(
      'CODEX_',
      SECRET,
      'THREAD_|SESSION_|TOOL_CALL_|MCP_PARENT|INTERNAL_|MANAGED_|DAEMON_|SHELL|SNAPSHOT_|CI$|VERSION',
      'SANDBOX|NETWORK_|PERMISSION|ESCALATE_|EXEC_SERVER_|SQLITE_HOME',
    ),
    'CODEX_(API_KEY|ACCESS_TOKEN)|OPENAI_(API_KEY|BASE_URL|ORGANIZATION|PROJECT)',
  ),
};
