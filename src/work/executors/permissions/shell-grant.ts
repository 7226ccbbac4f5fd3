/** Decides which shell commands an agent may run, and whether they run in the sandbox. */
import { SwarmError } from '#base/errors/errors.ts';
import { matchesWords } from '#base/values/wildcard.ts';
import type { SandboxPolicy } from '../../sandbox/policy.ts';
import type { Denials } from './denials.ts';
import { mayBeDenied, patternWords, whyScriptDenied } from './denied-commands.ts';
import type { Permissions } from './tool-access.ts';

/** The state that determines whether a command may run, besides the rules of the agent file. */
export interface CommandAccess {
  /** Checks the file names in a command such as `mv` in a restricted shell. @throws SwarmError if one is forbidden. */
  checkNewNames(words: readonly string[]): Promise<void>;
  /** The task's `verify` and the commands that the user has allowed, exactly as written. */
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

/** The sentences that tell a model which commands it may run, after a space; empty if it may run any. */
export function shellNote(grant: ShellGrant, sandbox: SandboxPolicy | undefined): string {
  if (grant.kind === 'listed' && sandbox?.unasked) {
    return grant.denied.length === 0 ? '' : ` Forbidden commands: ${grant.denied.join('; ')}.`;
  }
  return grant.kind === 'listed'
    ? ` Run one simple command per call, without operators, variables or unquoted wildcards. Allowed commands: ${[...grant.allowed, 'those that the user grants, and any verify command of the task, exactly as written'].join('; ')}.`
    : '';
}

type ListedGrant = Extract<ShellGrant, { kind: 'listed' }>;

/**
 * Checks that `command` is allowed, and returns its sandbox; undefined if it is not confined. Records a denial.
 *
 * @throws SwarmError if the command is not allowed.
 */
export async function authorizeCommand(
  grant: Exclude<ShellGrant, { kind: 'none' }>,
  command: string,
  options: CommandAccess,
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
