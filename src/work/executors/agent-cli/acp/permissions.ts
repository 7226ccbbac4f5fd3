/** Decides an agent's requests for permission, with the rules that the executor `claude` applies to its own tools. */
import { realpath } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import type { ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { isSystemError, SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { authorizeCommand, shellGrant } from '../../anthropic-api/tools/bash.ts';
import {
  authorizeRead,
  authorizeWrite,
  checkNewNames,
  type FileAccess,
  SeenFiles,
} from '../../anthropic-api/tools/file-access.ts';
import { openFileAccess } from '../../anthropic-api/tools/toolbox.ts';
import { Denials, grantedCommands } from '../../denials.ts';
import type { Execution } from '../../port.ts';
import { matchesWildcard } from '../../restrictions.ts';
import { splitWords } from '../custom/split-words.ts';

/** Matches the arguments that name files or directories. The protocol does not define the input of a tool. */
const PATH_ARGUMENT = /(?:path|file_?name|file|dir|directory)s?$|^(?:cwd|source|destination|target|from|to)$/i;

/** The tool of agent files that corresponds to each kind of call. Other kinds cannot be classified. */
const TOOLS = {
  read: 'Read',
  search: 'Grep',
  edit: 'Edit',
  delete: 'Edit',
  move: 'Edit',
  execute: 'Bash',
  fetch: 'WebFetch',
} as const;

/** The name that agent files have for the tool of `call`; undefined if it cannot be classified. */
export function toolOf({ content, kind }: ToolCallUpdate): (typeof TOOLS)[keyof typeof TOOLS] | undefined {
  if (kind !== 'execute' && content?.some(({ type }) => type === 'diff')) return 'Edit';
  return Object.entries(TOOLS).find(([one]) => one === kind)?.[1];
}

/** The commands of a call of the shell. A `command` that is a list has the words of one command. */
export function commandsIn({ rawInput }: ToolCallUpdate): readonly string[] {
  const { args, cmd, command = cmd, commands } = Object(rawInput);
  if (command === undefined) return isTexts(commands) ? commands : [];
  const start = isTexts(command) ? command.map(shellWord).join(' ') : command;
  const rest = args ?? [];
  return typeof start === 'string' && isTexts(rest) ? [[start, ...rest.map(shellWord)].join(' ')] : [];
}

/** Every path that a call names: in its locations, its diffs and its arguments. */
export function pathsIn({ content, locations, rawInput }: ToolCallUpdate): readonly string[] {
  return [
    ...(locations ?? []).map(({ path }) => path),
    ...(content ?? []).flatMap((one) => (one.type === 'diff' ? one.path : [])),
    ...pathArguments(rawInput, ''),
  ].filter((path) => path !== '');
}

function pathArguments(value: unknown, key: string): readonly string[] {
  if (typeof value === 'string') return PATH_ARGUMENT.test(key) ? [value] : [];
  return Object.entries(Object(value)).flatMap(([name, one]) => pathArguments(one, Array.isArray(value) ? key : name));
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((one) => typeof one === 'string');
}

/** What one call of an agent may do. */
export class RequestPolicy {
  readonly denials: Denials;
  readonly #execution: Execution;
  readonly #sandboxShell: string | undefined;
  #access: Promise<FileAccess> | undefined;

  /** @param sandboxShell a script that runs the command after its `-c` in the sandbox. */
  constructor(execution: Execution, sandboxShell?: string) {
    this.#execution = execution;
    this.#sandboxShell = sandboxShell;
    this.denials = new Denials(execution, 'it was granted, but it names a file that the agent may not write');
  }

  /** Why `call` is not allowed; undefined if it is. Records a denied command in `denials`. */
  whyDenied(call: ToolCallUpdate): Promise<string | undefined> {
    return whyRejected(async () => {
      this.#access ??= openFileAccess(this.#execution, new SeenFiles({}));
      await this.#authorize(await this.#access, call);
    });
  }

  /** Records the commands of `call` as denied for a cause that no grant removes, and returns the error. */
  refuse(call: ToolCallUpdate, cause: string): SwarmError {
    const commands = commandsIn(call);
    const named = commands.length > 0 ? commands : [call.title?.trim() || 'an unknown command'];
    if (toolOf(call) === 'Bash') for (const command of named) this.denials.add(command, cause);
    return denial(cause);
  }

  async #authorize(access: FileAccess, call: ToolCallUpdate): Promise<void> {
    const tool = toolOf(call);
    if (tool === undefined) throw denial(`a request of the kind "${call.kind ?? 'other'}" cannot be classified`);
    if (tool === 'Bash') return this.#authorizeCommands(access, call);
    if (tool === 'WebFetch') return authorizeFetch(access, call);
    const paths = await readingsOf(access, pathsIn(call));
    if (paths.length === 0) throw denial('the request names no file');
    for (const path of paths) await (tool === 'Edit' ? authorizeEdit(access, path) : authorizeRead(access, tool, path));
    if (call.kind === 'move') await checkNewNames(access, ['mv', ...paths]);
  }

  async #authorizeCommands(access: FileAccess, call: ToolCallUpdate): Promise<void> {
    const commands = commandsIn(call);
    if (commands.length === 0) throw this.refuse(call, 'the request names no command');
    const { sandbox } = this.#execution;
    // Only `strict` confines every command of the agent.
    const strict = sandbox?.mode === 'strict' ? sandbox : undefined;
    const own = shellGrant(access.permissions, strict);
    if (own.kind === 'all' && this.#sandboxShell === undefined) return;
    const isConfined = own.kind === 'listed' && strict?.unasked === true;
    const cause = isConfined ? undefined : await whyElsewhere(access, call);
    if (cause !== undefined) throw this.refuse(call, cause);
    const onlyGranted = { kind: 'listed', allowed: [], denied: access.permissions.deniedPatterns('Bash') } as const;
    for (const command of commands) {
      const inner = this.#sandboxShell && commandPassedTo(this.#sandboxShell, command);
      await authorizeCommand(own.kind === 'listed' ? own : onlyGranted, inner ?? command, {
        granted: grantedCommands(this.#execution),
        denials: this.denials,
        sandbox: isConfined || inner !== undefined ? sandbox : undefined,
        checkNewNames: (words) => checkNewNames(access, words),
      });
    }
  }
}

/** Matches one word of which a shell expands nothing. */
const LITERAL_WORD = /^(?:'[^']*'|"[^"$`\\!]*"|\\'|[\w./-])+$/;

/** The command that `text` passes to `shell`; undefined unless `text` is `SHELL -c WORD` and nothing else. */
function commandPassedTo(shell: string, text: string): string | undefined {
  const start = `${shellWord(shell)} -c `;
  const word = text.trimEnd().slice(start.length);
  return text.startsWith(start) && LITERAL_WORD.test(word) ? splitWords(word)[0] : undefined;
}

/** Why a command would not have the effect for which it is listed or granted; undefined if it would. */
async function whyElsewhere(access: FileAccess, call: ToolCallUpdate): Promise<string | undefined> {
  if (Object.keys(Object(Object(call.rawInput).env)).length > 0) return 'it sets environment variables';
  return whyRejected(async () => {
    for (const path of await readingsOf(access, pathsIn(call))) await access.workspace.resolveForRead(path);
  });
}

/** The message of the error with which `check` rejects a request; undefined if it passes. */
async function whyRejected(check: () => Promise<void>): Promise<string | undefined> {
  try {
    await check();
    return undefined;
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    return error.message;
  }
}

/**
 * The paths that an agent may mean by `paths`. After a link, `..` leads to one directory for a program that normalizes
 * the path, and to another for the operating system.
 *
 * @throws SwarmError BAD_INPUT for a path that a program may expand; a system error if what precedes `..` is missing.
 */
async function readingsOf({ workspace }: FileAccess, paths: readonly string[]): Promise<readonly string[]> {
  const readings = new Set(paths);
  for (const path of paths) {
    if (/^(?:[~$\s]|[a-z]+:\/)|\0/i.test(path)) throw denial(`${path} is not a plain path`);
    const segments = (isAbsolute(path) ? path : `${workspace.cwd}/${path}`).split('/');
    const end = segments.lastIndexOf('..') + 1;
    if (end > 0) readings.add(join(await realpath(segments.slice(0, end).join('/')), ...segments.slice(end)));
  }
  return [...readings];
}

/** A request does not tell a new file from a changed one, so either tool allows an edit, and denying one denies both. */
async function authorizeEdit(access: FileAccess, path: string): Promise<void> {
  const { permissions, workspace } = access;
  if (permissions.isDenied('Edit') || permissions.isDenied('Write')) throw denial('this agent may not edit files');
  // Removing or replacing a link changes the directory that contains it, wherever it leads.
  await workspace.resolveForRead(dirname(path));
  const { relativePath } = await workspace.resolveForRead(path);
  if (relativePath === '.') throw denial('the workspace itself cannot be changed');
  await authorizeWrite(access, permissions.allowsPath('Write', relativePath) ? 'Write' : 'Edit', path);
}

function authorizeFetch({ permissions }: FileAccess, { rawInput }: ToolCallUpdate): void {
  const { url } = Object(rawInput);
  if (typeof url !== 'string' || !/^https?:/i.test(url) || !URL.canParse(url))
    throw denial('the request names no web address');
  const host = new URL(url).hostname.replace(/\.$/, '');
  const matches = (pattern: string): boolean => matchesWildcard(pattern.toLowerCase(), `domain:${host}`);
  const grant = permissions.grantOf('WebFetch');
  const isListed = grant.kind === 'all' || (grant.kind === 'some' && grant.patterns.some(matches));
  if (!isListed || permissions.deniedPatterns('WebFetch').some(matches)) {
    throw denial(`this agent is not allowed to use WebFetch on ${host}`);
  }
}

function denial(reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', reason);
}
