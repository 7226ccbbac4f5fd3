import { join } from 'node:path';
import { anyOf } from '#base/shell/tool-variables.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { ClientDescriptor } from '../../../clients/descriptor.ts';
import { ANTHROPIC_MODELS } from '../../../clients/model-names.ts';
import { allExcept, COMMON, GOOGLE_CLOUD } from '../../../clients/variables.ts';

/** The tool with which the model returns structured output. */
export const STRUCTURED_TOOL = 'StructuredOutput';

/** The directory with the user's login, sessions and settings of Claude Code. */
export function directoryOf(user: Environment, home: string): string {
  return user.CLAUDE_CONFIG_DIR || join(home, '.claude');
}

/** Anthropic's Claude Code. Source: https://code.claude.com/docs/en/claude-directory */
export const CLAUDE_CODE: ClientDescriptor = {
  name: 'claude-code',
  title: 'Claude Code',
  program: 'claude',
  variable: 'RAFT_MANAGER_CLAUDE',
  configDirVariable: 'CLAUDE_CONFIG_DIR',
  login: 'run "claude" and log in, or set ANTHROPIC_API_KEY or CLAUDE_CODE_OAUTH_TOKEN',
  reports: 'cost',
  priceList: 'during-call',
  forks: 'anywhere',
  resumeCommand: 'claude --resume',
  // A version without this command rejects `--json`, instead of taking the words for a prompt.
  loginProbe: { args: ['auth', 'status', '--json'], loggedOut: /"loggedIn":\s*false/, key: 'ANTHROPIC_API_KEY' },
  models: ANTHROPIC_MODELS,
  resultTool: STRUCTURED_TOOL,
  files: {
    directory: '.claude',
    passive: ['CLAUDE.md', 'rules'],
    setup: ['commands', 'hooks', 'output-styles', 'rules', 'scripts', 'settings.json'],
    scratch: ['.cc-writes'],
    rules: ['rules'],
    instructions: ['CLAUDE.md'],
    localInstructions: ['CLAUDE.local.md'],
  },
  guards: [
    { path: /\/\.claude\/hooks(\/|$)/ },
    {
      path: /\/\.claude\/settings(\.local)?\.json$/,
      hooks:
        /^(hooks|disableAllHooks|allowedHttpHookUrls|enabledPlugins|env\.CLAUDE_CODE_(SAFE_MODE|SIMPLE|SHELL_PREFIX))\b/,
      denyRules: /^(permissions|sandbox\.\w+)\.den(y|ied)/,
    },
    {
      path: /\/\.claude\/(agents\/.*|commands\/.*|skills\/.*\/SKILL)\.md$/,
      hooks: /^hooks\b/,
      denyRules: /^disallowed/,
    },
  ],
  statePaths: (user, home) => [directoryOf(user, home), join(home, '.claude.json')],
  credentials: (user) => [
    ...user.inHome('.claude.json'),
    ...user.under('CLAUDE_CONFIG_DIR', '.claude', '.credentials.json'),
  ],
  namespace: /^CLAUDE_/,
  sessionVariables: /^CLAUDE/,
  variables: anyOf(
    COMMON,
    GOOGLE_CLOUD,
    allExcept(
      'CLAUDE_CODE_',
      'SESSION|CHILD_|ENTRYPOINT|EXECPATH|MESSAGING_|STARTER_|PERSONS_|TASK_LIST_ID|TOOL_USE_ID|RESUME_|.*_FILE_DESCRIPTOR',
      // These describe an editor, an application or a remote machine that hosts the session.
      'SSE_PORT|IDE_|HOST|(RE)?LAUNCH_|SDK_|DESKTOP_|COWORK_|REMOTE|CCR_|BRIDGE_|RUNNER_|WORKER_|USER_DELEGATED_|PROVIDER_MANAGED_',
      'AGENT|TEAM|EXPERIMENTAL_AGENT_TEAMS|COORDINATOR_|SIMPLE$|ARGS_|SHELL_(?!PREFIX)|SANDBOX|BUBBLEWRAP|TMPDIR|.*DANGEROUSLY',
    ),
    '(ANTHROPIC|DISABLE|OTEL|AWS|AZURE|VERTEX)_.*|CLAUDE_CONFIG_DIR|CLOUD_ML_REGION|ENABLE_(CLAUDEAI_MCP_SERVERS|TOOL_SEARCH)',
    'ENABLE_PROMPT_CACHING_1H|FORCE_PROMPT_CACHING_5M',
    '(API|BASH_DEFAULT|BASH_MAX|CLAUDE_STREAM_IDLE)_TIMEOUT_MS|MCP_(TOOL_)?TIMEOUT|MAX_(THINKING|MCP_OUTPUT)_TOKENS',
  ),
};
