import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { runBash } from '#base/shell/bash.ts';
import { failureOf, type ProgramRun } from '#base/shell/program.ts';
import { runConfined } from '../../../sandbox/confine.ts';
import type { SandboxPolicy } from '../../../sandbox/policy.ts';
import type { Denials } from '../../permissions/denials.ts';
import { mayBeDenied, patternWords, whyScriptDenied } from '../../permissions/denied-commands.ts';
import type { Permissions } from '../../permissions/path-rules.ts';
import { matchesWords } from '../../permissions/wildcard.ts';
import { type AgentTool, defineTool } from './tool.ts';

const DEFAULT_TIMEOUT_MS = 2 * 60 * 1000;
const MAX_TIMEOUT_MS = 10 * 60 * 1000;
const MAX_OUTPUT_CHARS = 30_000;

export interface ShellOptions {
  readonly cwd: string;
  /** The complete environment of a command. It has no API keys. */
  readonly environment: Readonly<Record<string, string>>;
  /** Checks commands of agents with a restricted shell. @throws SwarmError if a target file is not allowed. */
  checkNewNames(words: readonly string[]): Promise<void>;
  /** Commands that the user has allowed, exactly as written. */
  readonly granted: readonly string[];
  /** Receives the commands that are not allowed. */
  readonly denials: Pick<Denials, 'add'>;
  readonly sandbox?: SandboxPolicy | undefined;
}

/** Commands that an agent may run. */
export type ShellGrant =
  | { readonly kind: 'none' }
  | { readonly kind: 'all' }
  | { readonly kind: 'listed'; readonly allowed: readonly string[]; readonly denied: readonly string[] };

/**
 * The agent file's rules for the shell. An unrestricted shell has many ways to run a denied command, so a `denied`
 * pattern leaves only the commands that are explicitly allowed, and those that `sandbox` permits.
 */
export function shellGrant(permissions: Permissions, sandbox?: Pick<SandboxPolicy, 'unasked'>): ShellGrant {
  const grant = permissions.grantOf('Bash');
  const denied = permissions.deniedPatterns('Bash');
  if (grant.kind === 'some') return { kind: 'listed', allowed: grant.patterns, denied };
  if (grant.kind === 'all' && denied.length === 0) return grant;
  return sandbox?.unasked && !permissions.isDenied('Bash') ? { kind: 'listed', allowed: [], denied } : { kind: 'none' };
}

export function bashTool(grant: ShellGrant, options: ShellOptions): AgentTool | undefined {
  if (grant.kind === 'none') return undefined;
  return defineTool({
    name: 'Bash',
    description: `Runs a bash command in the workspace. Each call starts a new shell: the working directory, variables and background processes do not persist.${shellNote(grant, options.sandbox)}`,
    input: z.object({
      command: z.string().min(1).max(100_000),
      timeout: z.int().min(1).max(MAX_TIMEOUT_MS).optional().describe('timeout in milliseconds (default: 120000)'),
      description: z.string().optional().describe('short description of what the command does'),
    }),
    async run({ command, timeout = DEFAULT_TIMEOUT_MS }, { signal }) {
      const policy = await authorizeCommand(grant, command, options);
      const launch = policy && ((run: ProgramRun) => runConfined(policy, run));
      // Models write commands for a terminal, where a failure does not end the script.
      const script = `set +e +u +o pipefail\n${command}\n`;
      const { cwd, environment } = options;
      const { end, output } = await runBash({ cwd, environment, launch, script, timeoutMs: timeout, signal });
      signal.throwIfAborted();
      const failure = failureOf(end, timeout);
      const text = tail(output);
      if (failure !== undefined) throw new SwarmError('BAD_INPUT', `${failure.reason}\n${text}`.trim());
      return text;
    },
  });
}

/** The sentences that tell a model which commands it may run, after a space; empty if it may run any. */
export function shellNote(grant: ShellGrant, sandbox: SandboxPolicy | undefined): string {
  if (grant.kind === 'listed' && sandbox?.unasked) {
    return grant.denied.length === 0 ? '' : ` Forbidden commands: ${grant.denied.join('; ')}.`;
  }
  return grant.kind === 'listed'
    ? ` Run one simple command per call, without operators, variables or unquoted wildcards. Allowed commands: ${[...grant.allowed, 'those that the user grants'].join('; ')}.`
    : '';
}

type ListedGrant = Extract<ShellGrant, { kind: 'listed' }>;

/**
 * The sandbox in which the command runs; undefined if it is not confined. Records a denial.
 *
 * @throws SwarmError if the command is not allowed.
 */
export async function authorizeCommand(
  grant: Exclude<ShellGrant, { kind: 'none' }>,
  command: string,
  options: Omit<ShellOptions, 'cwd' | 'environment'>,
): Promise<SandboxPolicy | undefined> {
  const { sandbox } = options;
  const whenAllowed = sandbox?.mode === 'strict' ? sandbox : undefined;
  if (grant.kind !== 'listed') return whenAllowed;
  const cause = whyForbidden(grant, command);
  const isGrantedByUser = cause === undefined && options.granted.includes(command);
  try {
    await options.checkNewNames(isGrantedByUser ? (simpleCommand(command) ?? []) : checkedWords(grant, command));
    return whenAllowed;
  } catch (error) {
    if (!sandbox?.unasked || !(error instanceof SwarmError)) {
      options.denials.add(command, cause);
      throw error;
    }
  }
  const denial = whyScriptDenied(grant.denied, command);
  if (denial === undefined) return sandbox;
  options.denials.add(command, denial);
  throw new SwarmError('BAD_INPUT', `this command is not allowed: ${denial}`);
}

/** Why the deny rules of the agent file exclude a grant of `command`; undefined if they do not. */
function whyForbidden({ denied }: ListedGrant, command: string): string | undefined {
  if (denied.length === 0) return undefined;
  const words = simpleCommand(command);
  if (words === undefined) return 'the deny rules of the agent file can be checked only for a single simple command';
  return mayBeDenied(denied, words) ? 'a deny rule in the agent file forbids it' : undefined;
}

/** Returns the words of an allowed command. @throws SwarmError BAD_INPUT */
function checkedWords(grant: ListedGrant, command: string): readonly string[] {
  // Without a wildcard a pattern is a whole command, whatever operators it has.
  const isExact = grant.allowed.some((pattern) => !pattern.includes('*') && pattern === command.trim());
  if (isExact && grant.denied.length === 0) return [];
  const words = simpleCommand(command);
  if (words === undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      'only a single simple command is allowed: no ; & | < > $ ` \\ ( ) { }, no unquoted * ? [ ~ # !, no line breaks',
    );
  }
  if (isGranted(grant.allowed, words) && !mayBeDenied(grant.denied, words)) return words;
  throw new SwarmError('BAD_INPUT', `this command is not allowed; allowed commands: ${grant.allowed.join('; ')}`);
}

/** Shortens long output to its end, where errors are usually reported. */
function tail(output: string): string {
  if (output.length <= MAX_OUTPUT_CHARS) return output.trimEnd();
  const cut = output.slice(-MAX_OUTPUT_CHARS).replace(/^[\udc00-\udfff]/, '');
  return `[${output.length - cut.length} earlier characters omitted]\n${cut.trimEnd()}`;
}

/**
 * The words of a single plain command; undefined for operators, redirections, substitutions, variables, wildcards and
 * several lines.
 *
 * Deliberately stricter than a shell: text that a shell could read differently is refused.
 */
export function simpleCommand(text: string): readonly string[] | undefined {
  const command = text.trim();
  // A shell drops NUL: it reads `pu\0sh` as `push`.
  if (command === '' || /[\r\n]/.test(command) || command.includes('\0')) return undefined;
  const words: string[] = [];
  const piece = /([ \t]*)(?:'([^']*)'|"([^"$`\\!]*)"|([^\s'"`$&|;<>(){}[\]*?~#!\\]+))/y;
  while (piece.lastIndex < command.length) {
    const found = piece.exec(command);
    if (found === null) return undefined;
    const [, space, single, double, bare] = found;
    const value = single ?? double ?? bare ?? '';
    const prefix = space === '' ? words.pop() : undefined;
    words.push(`${prefix ?? ''}${value}`);
  }
  // An assignment such as `A=1 git` can change what the command does.
  return words[0]?.includes('=') ? undefined : words;
}

/** Whether one of an agent file's patterns, such as `git *`, `npm run test:*` or `make`, matches the command. */
export function isGranted(patterns: readonly string[], words: readonly string[]): boolean {
  return patterns.some((pattern) => matchesWords(patternWords(pattern), words));
}
