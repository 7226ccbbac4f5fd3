import { resolve } from 'node:path';
import type { AgentDefinition } from '../../../agents/definition.ts';
import { present } from '../../../protocol/present.ts';
import { isWithin } from '../../../shell/files.ts';
import { clip } from '../../../tasks/text.ts';
import { usdOf } from '../../../tasks/usage.ts';
import { FAILED, SPEND_LIMIT, TOO_LONG } from '../../failures.ts';
import type { Execution, Executor } from '../../port.ts';
import { allowsServer, editsOf, invalidModeError, ownModeOf, serverOf, splitDenied } from '../../restrictions.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientCommand,
  type ClientEnd,
  type ClientFailure,
  type Environment,
  type Heard,
  NOTHING_HEARD,
  promptOf,
  type Transcript as Report,
  rulesFor,
} from '../client.ts';
import { type ClientOptions, createClientExecutor } from '../executor.ts';
import { failureIn, failureOfStatus } from '../outcome.ts';
import { checkoutSettings } from './checkout-settings.ts';
import { type EndedEvent, readEvent, Transcript } from './events.ts';
import { type ClaudeSettings, isRestrictive, readClaudeSettings } from './settings.ts';

/** Linux limits one argument of a process to 128 KiB, including the final NUL. */
const MAX_INSTRUCTION_BYTES = 120 * 1024;

/** Variables of this process that the client needs for its account, its settings and its connection to the API. */
export const CLIENT_VARIABLES =
  /^(ANTHROPIC_.*|CLAUDE_CONFIG_DIR|CLAUDE_CODE_(USE|SKIP|MAX|OAUTH|API|EFFORT|DISABLE|ENABLE|ENHANCED|SUBPROCESS|CLIENT|CERT)_.*|CLAUDE_CODE_(RESTRICTED|RESTRICT_PERSONAL_CONFIG|SAFE_MODE|SHELL_PREFIX|MANAGED_SETTINGS_PATH|MCP_ALLOWLIST_ENV)|ENABLE_CLAUDEAI_MCP_SERVERS|DISABLE_[A-Z_]+|OTEL_[A-Z_]+|AWS_.*|AZURE_.*|GOOGLE_.*|GCLOUD_PROJECT|CLOUD_ML_REGION|VERTEX_.*|https?_proxy|no_proxy|HTTPS?_PROXY|NO_PROXY|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|XDG_[A-Z_]+)$/;

export interface ClaudeCall {
  readonly agent: AgentDefinition;
  /** Precedes the agent's own instructions in the system prompt. */
  readonly preamble: string;
  readonly session: { readonly kind: 'new' | 'resumed'; readonly id: string };
  readonly model: string | undefined;
  readonly maxTurns: number | undefined;
  /** Remaining budget of the task. */
  readonly maxCostUsd: number | undefined;
  readonly permissionMode: string | undefined;
  readonly worktree?: Execution['worktree'];
  readonly settings: ClaudeSettings;
}

/** Values from files and tasks follow a `=`, so that none is read as another flag. The prompt is passed as input. */
export function clientArguments(call: ClaudeCall): readonly string[] {
  const { agent, preamble, session, maxTurns, maxCostUsd, permissionMode } = call;
  const { allowed } = agent.tools;
  const denied = [...splitDenied(agent.tools.denied), ...unlistedServers(call)];
  const unasked = allowedUnasked(call);
  const model = call.model ?? agent.model[0];
  return [
    '-p',
    '--output-format=stream-json',
    '--verbose',
    session.kind === 'new' ? `--session-id=${session.id}` : `--resume=${session.id}`,
    `--append-system-prompt=${preamble}\n\n${agent.body.trim()}`,
    ...(model === undefined || model === 'inherit' ? [] : [`--model=${model}`]),
    ...(maxTurns === undefined ? [] : [`--max-turns=${maxTurns}`]),
    ...(maxCostUsd === undefined ? [] : [`--max-budget-usd=${maxCostUsd}`]),
    ...(permissionMode === undefined ? [] : [`--permission-mode=${permissionMode}`]),
    // `--tools` selects the tools, `--allowedTools` those that need no permission.
    ...(allowed === undefined ? [] : [`--tools=${builtIn(allowed).join(',')}`]),
    ...(unasked.length === 0 ? [] : [`--allowedTools=${unasked.join(',')}`]),
    ...(denied.length === 0 ? [] : [`--disallowedTools=${denied.join(',')}`]),
  ];
}

/**
 * What needs no permission. In a worktree the permission mode allows edits there, and a rule for `Edit` would allow them
 * everywhere. The command that decides about the task may be run with further arguments, if there is a shell.
 */
function allowedUnasked({ agent, permissionMode, settings, worktree }: ClaudeCall): readonly string[] {
  const { allowed, denied } = agent.tools;
  // An allow rule outranks the permission mode.
  if (permissionMode === 'plan' || (permissionMode === undefined && isRestrictive(settings))) return [];
  if (worktree === undefined) return allowed ?? [];
  const verify = worktree.verify?.trim() ?? '';
  const hasShell = allowed === undefined || builtIn(allowed).includes('Bash');
  const isRule = verify !== '' && !/[\n\r]/.test(verify) && hasShell && !denied.includes('Bash');
  return [
    ...(allowed ?? []).filter((rule) => !EDIT_TOOLS.includes(rule)),
    ...(isRule ? [`Bash(${verify})`, `Bash(${verify} *)`] : []),
  ];
}

/** `--tools` selects among built-in tools only, so MCP tools that `tools` omits would follow the user's allow rules. */
function unlistedServers({ agent, settings }: ClaudeCall): readonly string[] {
  const { allowed } = agent.tools;
  if (allowed === undefined) return [];
  const listed = allowed.flatMap((rule) => serverOf(rule) ?? []);
  if (listed.length === 0) return ['mcp__*'];
  return settings.allow.filter((rule) => {
    const server = serverOf(rule);
    if (server === undefined || allowed.includes(rule) || allowsServer({ allowed, denied: [] }, server)) return false;
    // Denying the whole server would also deny its listed tools.
    return !listed.includes(server) || !allowsServer({ allowed: [rule], denied: [] }, server);
  });
}

const EDIT_TOOLS: readonly string[] = ['Edit', 'MultiEdit', 'Write', 'NotebookEdit'];

/** `Bash(git:*)` is a rule for the tool `Bash`. Tools of MCP servers are not built in. */
function builtIn(rules: readonly string[]): readonly string[] {
  const names = rules.map((rule) => rule.replace(/\(.*$/s, ''));
  return [...new Set(names.filter((name) => !name.startsWith('mcp__')))];
}

/**
 * The permission mode; undefined leaves it to the user's settings. The first of these applies: `plan` in the agent file,
 * the mode of the person who starts the swarm, a restrictive default mode in the settings, the mode in the agent file.
 * Otherwise an agent that may edit has `acceptEdits` in a worktree. That mode also allows commands such as `rm`.
 */
export function permissionModeOf(
  { agent, worktree }: Pick<Execution, 'agent' | 'worktree'>,
  ours: Environment,
  settings: ClaudeSettings,
): string | undefined {
  const [own, chosen] = [ownModeOf(agent), ours.RAFT_MANAGER_CLAUDE_PERMISSION_MODE];
  if (own === 'plan') return own;
  // The same mode. Older clients know only the second name.
  if (chosen !== undefined) return chosen === 'manual' ? 'default' : chosen;
  if (isRestrictive(settings)) return undefined;
  if (own !== undefined || worktree === undefined) return own;
  return editsOf(agent.tools) === 'none' ? 'default' : 'acceptEdits';
}

/** Returns why the client cannot run `agent`, for people; undefined when it can. */
export function objectionTo(agent: AgentDefinition, ours: Environment): string | undefined {
  const mode = ownModeOf(agent);
  if (mode === 'bypassPermissions' && ours.RAFT_MANAGER_CLAUDE_PERMISSION_MODE === undefined) {
    return `${agent.source.path} asks for the permission mode "${mode}", which only you may give: set RAFT_MANAGER_CLAUDE_PERMISSION_MODE=${mode} if you mean it`;
  }
  const bytes = Buffer.byteLength(agent.body);
  if (bytes <= MAX_INSTRUCTION_BYTES) return invalidModeError(agent);
  return `the instructions in ${agent.source.path} have ${bytes} bytes, and Claude Code can be given ${MAX_INSTRUCTION_BYTES}; move material into files that the agent reads`;
}

/** Claude Code, as the agent of the instance. */
export const claudeCode: AgentClient = {
  name: 'claude-code',
  title: 'Claude Code',
  program: 'claude',
  variable: 'RAFT_MANAGER_CLAUDE',
  variables: CLIENT_VARIABLES,
  folderVariable: 'CLAUDE_CONFIG_DIR',
  login: 'run "claude" and log in there, or set ANTHROPIC_API_KEY or CLAUDE_CODE_OAUTH_TOKEN and start the swarm again',
  reports: 'cost',
  objectionTo: ({ agent }, ours) => objectionTo(agent, ours),
  command: async ({ environment, execution, ours, session }) => {
    const { agent, budget, cwd, maxTurns, model, worktree } = execution;
    const settings = await readClaudeSettings(cwd, environment);
    const permissionMode = permissionModeOf(execution, ours, settings);
    const args = clientArguments({
      agent,
      session,
      maxTurns,
      model,
      worktree,
      settings,
      preamble: rulesFor(execution),
      maxCostUsd: budget.maxCostMicros == null ? undefined : usdOf(budget.maxCostMicros - budget.spent.costMicros),
      permissionMode,
    });
    const notice = `the mode "${settings.defaultMode}" of your settings applies; RAFT_MANAGER_CLAUDE_PERMISSION_MODE chooses another`;
    const notices = permissionMode === undefined && isRestrictive(settings) ? [notice] : [];
    const carried = await checkoutSettings(cwd);
    return {
      args: [...args, ...(carried === undefined ? [] : [`--settings=${carried}`])],
      notices,
      input: promptOf(execution, session),
    };
  },
  listen: (call, command) => new ClaudeReport(call, command),
};

/** Does tasks with Claude Code: runs `claude -p` in its own process group. */
export function createClaudeCodeExecutor(options: ClientOptions): Executor {
  return createClientExecutor(claudeCode, options);
}

/** What one process of the client has reported. */
class ClaudeReport implements Report {
  readonly #call: ClientCall;
  readonly #transcript: Transcript;
  /** What to do about a denied edit. */
  readonly #remedy: string;
  end: ClientEnd | undefined;

  constructor(call: ClientCall, { args }: ClientCommand) {
    const acceptsEdits = call.execution.worktree !== undefined && args.includes('--permission-mode=acceptEdits');
    this.#remedy = acceptsEdits ? ASK_FOR_ALL : ASK_FOR_EDITS;
    this.#call = call;
    this.#transcript = new Transcript(call.earlier.costMicros);
  }

  get sessionId(): string {
    return this.#call.session.id;
  }

  get turns(): number {
    return this.#transcript.turns;
  }

  get usage(): Transcript['usage'] {
    return this.#transcript.usage;
  }

  get model(): string | undefined {
    return this.#transcript.model;
  }

  hear(line: string): Heard {
    const event = readEvent(line);
    if (event === undefined) return NOTHING_HEARD;
    const text = this.#transcript.add(event);
    if (event.type === 'ended') {
      const answer = event.text.trim() || this.#transcript.lastText;
      this.end = endOf({ ...event, text: event.isError ? event.text : answer }, this.#transcript, {
        ...this.#call.execution,
        remedy: this.#remedy,
      });
    }
    // A subagent's answer does not end the session's turn.
    return { text, isTurn: event.type === 'answered' && !event.isSubagent };
  }
}

/** The client's error names. */
const BY_ERROR = new Map<string, ClientFailure>([
  ['authentication_failed', FAILED.API_KEY],
  ['oauth_org_not_allowed', FAILED.API_KEY],
  ['billing_error', FAILED.API_KEY],
  ['rate_limit', FAILED.RATE_LIMITED],
  ['server_error', FAILED.OVERLOADED],
  ['overloaded', FAILED.OVERLOADED],
  ['model_not_found', FAILED.UNKNOWN_MODEL],
  ['invalid_request', FAILED.BAD_REQUEST],
  // The client has asked for the rest of the answer three times.
  ['max_output_tokens', FAILED.MAX_TOKENS],
]);

/** Limits that end a session early. */
const BY_SUBTYPE = new Map<string, ClientFailure>([
  ['error_max_turns', FAILED.MAX_TURNS],
  ['error_max_budget_usd', FAILED.BUDGET],
]);

/** More exact than the client's error name and the status. */
const BY_EXACT_WORDS: readonly (readonly [RegExp, ClientFailure])[] = [
  [SPEND_LIMIT, FAILED.BILLING],
  [TOO_LONG, FAILED.CONTEXT_FULL],
  [/usage limit|(hit|reached) your .*limit/i, FAILED.USAGE_LIMIT],
];

/** What the client's result means for the task. */
function endOf(
  end: EndedEvent,
  { last, refused, resetsAt }: Pick<Transcript, 'last' | 'refused' | 'resetsAt'>,
  { cwd, remedy, worktree }: Pick<Execution, 'cwd' | 'worktree'> & { readonly remedy: string },
): ClientEnd {
  const isRefusal = end.stopReason === 'refusal' || last?.stopReason === 'refusal';
  if (end.subtype === 'success' && !end.isError && !isRefusal) {
    const edits = end.denied.filter(({ id, tool }) => EDIT_TOOLS.includes(tool) && !refused.has(id));
    // In a worktree an agent that is kept from other folders can still do its work.
    const needed = worktree === undefined ? edits : edits.filter(({ file = '' }) => isWithin(cwd, resolve(cwd, file)));
    return needed.length === 0 ? done(end) : withoutPermission(needed, remedy);
  }
  const reason = (end.errors.join('; ') || end.text || end.subtype).trim();
  const failure = isRefusal ? FAILED.REFUSED : (BY_SUBTYPE.get(end.subtype) ?? named(last?.error, reason, end.status));
  return { kind: 'failed', reason, ...failure, ...present({ resetsAt: resetsAt ?? resetIn(reason) }) };
}

/** The last text of the model, and the tools that were denied, which often explain an incomplete result. */
function done({ denied, text }: EndedEvent): ClientEnd {
  const tools = [...new Set(denied.map(({ tool }) => tool))];
  return { kind: 'done', answer: tools.length === 0 ? text : `${text}\n[not allowed to use: ${tools.join(', ')}]` };
}

const ASK_FOR_EDITS =
  'allow it with RAFT_MANAGER_CLAUDE_PERMISSION_MODE=acceptEdits when you start the swarm, or with `permissionMode: acceptEdits` in the agent file, and retry the task';
const ASK_FOR_ALL =
  'it changes such files only with RAFT_MANAGER_CLAUDE_PERMISSION_MODE=bypassPermissions, which allows everything; set that when you start the swarm, or make this change yourself, and retry the task';

/** Maximum number of denied edits in a reason, and their length. The rest of the line says what to do. */
const MAX_NAMED = 3;
const MAX_NAMED_CHARS = 220;

/** With `-p`, the client denies what it would ask a person for. The model then ends its turn as if it were done. */
function withoutPermission(edits: EndedEvent['denied'], remedy: string): ClientEnd {
  const calls = [...new Set(edits.map(({ tool, file = '' }) => `${tool} ${file}`.trim()))];
  const more = calls.length > MAX_NAMED ? ` and ${calls.length - MAX_NAMED} more` : '';
  const which = clip(calls.slice(0, MAX_NAMED).join(', '), MAX_NAMED_CHARS);
  return { kind: 'failed', reason: `denied ${which}${more}; ${remedy}`, code: 'PERMISSION_DENIED', next: 'park' };
}

function named(error: string | undefined, words: string, status: number | undefined): ClientFailure {
  const byWords = BY_EXACT_WORDS.find(([pattern]) => pattern.test(words))?.[1];
  const byError = error === undefined ? undefined : BY_ERROR.get(error);
  return byWords ?? byError ?? failureOfStatus(status) ?? failureIn(words);
}

/** Older releases end their message with the time: `Claude AI usage limit reached|1760000000`. */
function resetIn(words: string): number | undefined {
  const seconds = /\|(\d{10})\b/.exec(words)?.[1];
  return seconds === undefined ? undefined : Number(seconds) * 1_000;
}
