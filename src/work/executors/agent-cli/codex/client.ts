import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { furthest, NO_USAGE, type Usage, usageSince, withUnpriced } from '#domain/task/usage.ts';
import { contentText, textEntries, type WorkEntry } from '../../history.ts';
import { Denials } from '../../permissions/denials.ts';
import { commandIn } from '../../permissions/exact-command.ts';
import { grantsOf } from '../../permissions/grants.ts';
import type { Wait } from '../../port.ts';
import { reportText } from '../../results/agent-result.ts';
import { callLine } from '../../results/call-line.ts';
import { FAILED } from '../../results/failures.ts';
import {
  type AgentClient,
  type ClientCall,
  type ClientEnd,
  type ClientFailure,
  IGNORED_LINE,
  modelOf,
  type ParsedLine,
  PROGRESS_LINE,
  type Transcript,
} from '../client.ts';
import { clientFailure } from '../outcome.ts';
import { promptWithRules, readerOf } from '../prompt.ts';
import { isSandboxFailure, STRICT_CAUSE } from '../sandbox-failure.ts';
import { codexCheckoutSetup } from './checkout-setup.ts';
import { codexAccess, nestCodex } from './confinement.ts';
import { CODEX } from './descriptor.ts';
import { omittedCommands } from './omitted-commands.ts';
import { codexPermissions, WORKSPACE_WRITE } from './permissions.ts';
import { readCodexSettings } from './settings.ts';
import { strictSchemaText } from './strict-schema.ts';
import { codexTokensSchema, ThreadRequests } from './usage.ts';

const SCHEMA_FILE = 'schema.json';

const CONFINED_CAUSE =
  'it failed in the sandbox, and Codex cannot run a single command outside it; allow a host with --sandbox-host, or use another executor';

/**
 * OpenAI's Codex, with `codex exec`. Its own sandbox confines commands; in a linked worktree `.git` is read-only there.
 *
 * Source: https://developers.openai.com/codex/noninteractive, codex-rs/exec/src/exec_events.rs; tried with 0.177.3.
 */
export const codex: AgentClient = {
  ...CODEX,
  access: codexAccess,
  nest: nestCodex,
  takesSchema: async () => true,
  command: async (call) => {
    const { environment, execution, schema, session, tempDir } = call;
    const model = modelOf(execution);
    const root = execution.worktree?.root;
    const settings = await readCodexSettings(execution.cwd, environment, root);
    const { args, notices } = codexPermissions(grantsOf(execution), settings, {
      policy: execution.sandbox,
      tempDir,
      zone: environment.TZ,
    });
    const checkout = await codexCheckoutSetup(call, settings);
    return {
      notices,
      hooks: checkout.hooks,
      args: [
        'exec',
        '--json',
        '--skip-git-repo-check',
        ...args,
        ...checkout.args,
        ...(root !== undefined && args.includes(WORKSPACE_WRITE) ? [`--add-dir=${root}`] : []),
        // Memories are turned off, because a reviewer, planner or tester keeps no notes.
        ...(execution.consultation === undefined ? [] : ['--config=features.memories=false']),
        ...(model === undefined ? [] : [`--model=${model}`]),
        ...(schema === undefined ? [] : [`--output-schema=${tempDir}/${SCHEMA_FILE}`]),
        // The flags above take effect only if they precede the subcommand.
        ...sessionArguments(session),
        '-',
      ],
      input: checkout.preamble + promptWithRules(execution, session, readerOf(schema)),
      ...(schema && { files: { [SCHEMA_FILE]: strictSchemaText(schema) } }),
      // Codex reports the reset time of a usage limit in local time.
      environment: { TZ: 'UTC' },
    };
  },
  createTranscript: (call) => new CodexTranscript(call),
};

function sessionArguments({ id, kind, parent }: ClientCall['session']): readonly string[] {
  if (parent !== undefined) return ['fork', parent];
  return kind === 'new' ? [] : ['resume', id];
}

const text = z.string().catch('');

const itemSchema = z.object({
  id: text,
  type: text,
  text: text,
  message: text,
  command: text,
  query: text,
  server: text,
  tool: text,
  changes: z.array(z.object({ path: text })).catch([]),
  arguments: z.unknown().optional(),
  status: text,
  /** The threads of the subagents that a call addresses. */
  receiver_thread_ids: z.array(text).catch([]),
  aggregated_output: text,
  exit_code: z.number().optional().catch(undefined),
  result: z.object({ content: z.unknown().optional() }).optional().catch(undefined),
  error: z.object({ message: text }).optional().catch(undefined),
});

const eventSchema = z.object({
  type: z.string(),
  thread_id: text,
  message: text,
  error: z.object({ message: text }).optional().catch(undefined),
  item: itemSchema.optional().catch(undefined),
  /** The totals of the thread, including earlier processes. */
  usage: codexTokensSchema.optional().catch(undefined),
});

type CodexEvent = Readonly<z.output<typeof eventSchema>>;

class CodexTranscript implements Transcript {
  readonly #earlier: Usage;
  readonly #environment: ClientCall['environment'];
  readonly #startedAt = Date.now();
  /** The tool calls that have started and not completed, by id: the command of a shell call, otherwise empty. */
  readonly #running = new Map<string, string>();
  readonly #hasSchema: boolean;
  #answer: Omit<Extract<ClientEnd, { kind: 'done' }>, 'kind'> = { answer: '', isSilent: true };
  #threadId: string | undefined;
  #tokens = NO_USAGE;
  readonly #requests = new ThreadRequests();
  /** Why a command that the sandbox made fail cannot be granted; undefined without a policy. */
  readonly #cause: string | undefined;
  readonly denials: Denials;
  sessionId: string | undefined;
  turns = 0;
  end: ClientEnd | undefined;

  constructor({ earlier, environment, execution, schema }: ClientCall) {
    this.#environment = environment;
    this.#cause = execution.sandbox && (execution.sandbox.mode === 'strict' ? STRICT_CAUSE : CONFINED_CAUSE);
    this.denials = new Denials(execution, CONFINED_CAUSE);
    this.#hasSchema = schema !== undefined;
    this.#earlier = earlier;
  }

  get usage(): Usage {
    return withUnpriced({ ...furthest(this.#tokens, this.#requests.usage), turns: this.turns });
  }

  get isEnding(): boolean {
    return this.#answer.isSilent !== true;
  }

  readUsage(): Promise<void> {
    return this.#requests.read(this.#environment);
  }

  get wait(): Wait {
    return this.isBusy ? 'commands' : 'model';
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  parseLine(line: string): ParsedLine {
    const { data: event } = eventSchema.safeParse(parseJson(line));
    switch (event?.type) {
      case 'thread.started':
        this.#threadId = event.thread_id;
        this.#requests.addThread(event.thread_id);
        return IGNORED_LINE;
      case 'item.started':
        return this.#start(callOf(event.item));
      case 'item.updated':
        return PROGRESS_LINE;
      case 'item.completed':
        return this.#parseItem(event.item);
      case 'error':
        // Codex also emits `error` for a request that it retries. Without a network it would retry until the task times
        // out.
        if (!event.message.startsWith('Reconnecting... waiting for network')) return notice(event.message);
        this.end = { kind: 'failed', reason: event.message, ...FAILED.UNREACHABLE };
        return { ...notice(event.message), isFatal: true };
      case 'turn.completed': {
        this.#tokens = usageSince(this.#earlier, event.usage ?? NO_USAGE);
        // The model gets control back after some seconds of a command, and may end its turn without waiting for the rest.
        const abandoned = [...this.#running.values()].filter((command) => command !== '');
        this.end = { kind: 'done', ...this.#answer, abandoned };
        return IGNORED_LINE;
      }
      case 'turn.failed': {
        const reason = event.error?.message ?? 'the turn failed';
        this.end = { kind: 'failed', reason, ...codexFailure(reason, Date.now()) };
        return IGNORED_LINE;
      }
      default:
        return IGNORED_LINE;
    }
  }

  async readOmitted(): Promise<readonly WorkEntry[]> {
    const commands = await omittedCommands(this.#environment, this.#threadId ?? '', this.#startedAt);
    return commands.flatMap(({ command, exitCode, id, output }) => {
      const item = { id, command, type: 'command_execution', aggregated_output: output, exit_code: exitCode };
      return this.#complete(itemSchema.parse(item)).entries ?? [];
    });
  }

  #start(call: ToolCall | undefined): ParsedLine {
    if (call === undefined) return IGNORED_LINE;
    this.#running.set(call.id, call.name === 'shell' ? commandIn(call.input) : '');
    this.#goOn();
    return { text: `${callLine(call)}\n`, isTurn: false, entries: [call] };
  }

  /**
   * Records the result of a tool call, and the call itself if it is new: some calls, such as edits, are reported only
   * when they complete.
   */
  #complete(item: Item): Omit<ParsedLine, 'isTurn'> {
    const call = callOf(item);
    if (call === undefined) return { text: '' };
    if (this.#cause !== undefined && item.type === 'command_execution' && isSandboxFailure(resultOf(item))) {
      this.denials.add(commandOf(item), this.#cause);
    }
    if (this.#running.delete(call.id)) return { text: '', entries: [resultOf(item)] };
    this.#goOn();
    return { text: `${callLine(call)}\n`, entries: [call, resultOf(item)] };
  }

  /**
   * Marks the latest message as not final, because a tool call follows it. Such a message is no result, although the
   * schema forces it to have a status.
   */
  #goOn(): void {
    this.#answer = { answer: this.#answer.answer, isSilent: true };
  }

  #parseItem(item: CodexEvent['item']): ParsedLine {
    if (item === undefined || item.type === 'reasoning') return PROGRESS_LINE;
    if (item.type === 'error') return notice(item.message);
    // Some releases report a command that is still running as completed when the turn ends.
    if (item.type === 'command_execution' && item.status === 'in_progress') return IGNORED_LINE;
    for (const id of item.receiver_thread_ids) this.#requests.addThread(id);
    this.turns += 1;
    const isFirst = this.sessionId === undefined;
    this.sessionId = this.#threadId;
    if (item.type !== 'agent_message') return { ...this.#complete(item), isTurn: isFirst };
    // The schema applies to every message of the model, if its provider enforces it.
    const structured = this.#hasSchema && item.text.trimStart().startsWith('{') ? parseJson(item.text) : undefined;
    const said = reportText(structured) ?? item.text;
    this.#answer =
      structured === undefined ? { answer: said, isSilent: said.trim() === '' } : { answer: '', structured };
    return { text: `${said.trim()}\n`, isTurn: isFirst, entries: textEntries('text', said) };
  }
}

type Item = NonNullable<CodexEvent['item']>;
type ToolCall = Extract<WorkEntry, { readonly type: 'tool-call' }>;

/** The tool call that `item` describes; undefined for other items. */
function callOf(item: CodexEvent['item']): ToolCall | undefined {
  const call = (name: string, input: unknown): ToolCall => ({ type: 'tool-call', id: item?.id ?? '', name, input });
  switch (item?.type) {
    case 'command_execution':
      return call('shell', { command: commandOf(item) });
    case 'file_change':
      return call('edit', { path: item.changes.map(({ path }) => path).join(', ') });
    case 'mcp_tool_call':
      return call(`${item.server}.${item.tool}`, item.arguments ?? {});
    case 'collab_tool_call':
      return call(`subagent.${item.tool}`, {});
    case 'web_search':
      return call('web search', { query: item.query });
    default:
      return undefined;
  }
}

/** The command without the shell that runs it. */
function commandOf({ command }: Item): string {
  return command.replace(/^\S*sh -l?c (['"]?)(.*)\1$/s, '$2');
}

function resultOf(item: Item): Extract<WorkEntry, { readonly type: 'tool-result' }> {
  const { aggregated_output: output, error, exit_code: exitCode, id, result, status } = item;
  const isError = status === 'failed' || status === 'declined' || (exitCode ?? 0) !== 0;
  return { type: 'tool-result', id, text: error?.message ?? (output || contentText(result?.content)), isError };
}

function notice(message: string): ParsedLine {
  return { text: `${message}\n`, isTurn: false, entries: textEntries('notice', message) };
}

/** Classifies the error of a failed turn. `now` is Unix time in ms. */
export function codexFailure(message: string, now: number): ClientFailure {
  const failure = clientFailure({ text: message });
  const resetsAt = failure.code === 'USAGE_LIMIT' ? resetIn(message, now) : undefined;
  return resetsAt === undefined ? failure : { ...failure, resetsAt };
}

const RESET =
  /try again at (?:(?<month>[a-z]{3}) (?<day>\d{1,2})(?:st|nd|rd|th), (?<year>\d{4}) )?(?<hour>\d{1,2}):(?<minute>\d{2}) (?<half>am|pm)/i;
const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;

/**
 * Parses the reset time: `4:33 AM` for today, otherwise `Dec 24th, 2026 4:33 AM`. Adds a minute, because the client
 * truncates the seconds.
 */
function resetIn(message: string, now: number): number | undefined {
  const { day, half = '', hour, minute, month, year } = RESET.exec(message)?.groups ?? {};
  if (hour === undefined) return undefined;
  const minutes = ((Number(hour) % 12) + (half.toLowerCase() === 'pm' ? 12 : 0)) * 60 + Number(minute);
  const midnight = month === undefined ? Math.floor(now / DAY) * DAY : Date.parse(`${day} ${month} ${year} UTC`);
  const at = midnight + (minutes + 1) * MINUTE;
  return Number.isNaN(at) ? undefined : at;
}
