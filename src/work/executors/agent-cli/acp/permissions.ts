/** Decides an agent's requests for permission, with the rules that the executor `claude` applies to its own tools. */

import { realpath } from 'node:fs/promises';
import { dirname, isAbsolute, join } from 'node:path';
import { isSystemError, SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { matchesWildcard } from '#base/values/wildcard.ts';
import { needsGuard } from '../../permissions/command-guard.ts';
import { Denials, exactCommands, hasShell } from '../../permissions/denials.ts';
import {
  authorizeRead,
  authorizeWrite,
  checkNewNames,
  type FileAccess,
  openFileAccess,
  SeenFiles,
} from '../../permissions/file-access.ts';
import { deniedRulesOf } from '../../permissions/restrictions.ts';
import { authorizeCommand, isGranted, shellGrant, simpleCommand } from '../../permissions/shell-grant.ts';
import type { Execution } from '../../port.ts';
import { splitWords } from '../custom/split-words.ts';
import type { Approval } from './deviation.ts';
import {
  argumentsOf,
  commandInTitle,
  commandsIn,
  isDescription,
  pathsIn,
  setsVariables,
  type ToolCall,
  toolOf,
} from './tool-call.ts';

/** The answer to a request: why it is denied, or else the commands to which it is limited, if any. */
interface Decision {
  readonly reason?: string | undefined;
  readonly approval?: Approval | undefined;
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

  /** Decides a request for `call`. Records a denied command in `denials`. */
  async decide(call: ToolCall): Promise<Decision> {
    let approval: Approval | undefined;
    const reason = await whyRejected(async () => {
      this.#access ??= openFileAccess(this.#execution, new SeenFiles({}));
      if (toolOf(call) === 'Bash') approval = await this.#authorizeShell(await this.#access, call);
      else await this.#authorize(await this.#access, call);
    });
    return { reason, approval };
  }

  /** Records the commands of `call` as denied for a cause that no grant removes, and returns the error. */
  refuse(call: ToolCall, cause: string): SwarmError {
    const commands = commandsIn(call);
    const named = commands.length > 0 ? commands : [titleOf(call)];
    if (toolOf(call) === 'Bash') for (const command of named) this.denials.add(command, cause);
    return denial(cause);
  }

  async #authorize(access: FileAccess, call: ToolCall): Promise<void> {
    if (call.kind === 'switch_mode') throw denial('the agent may not change its mode');
    const tool = toolOf(call);
    if (tool === 'WebFetch') return authorizeFetch(access, call);
    if (tool === undefined || pathsIn(call).length === 0) {
      if (this.#execution.sandbox?.mode === 'strict' && this.#mayRunAnything(access)) return;
      throw this.#refuseUnreadable(call, tool === undefined ? 'cannot be classified' : 'names no file');
    }
    const paths = await readingsOf(access, pathsIn(call));
    for (const path of paths) await (tool === 'Edit' ? authorizeEdit(access, path) : authorizeRead(access, tool, path));
    if (call.kind === 'move') await checkNewNames(access, ['mv', ...paths]);
  }

  /** Whether the rules allow every command and deny nothing, so that it does not matter what a request will run. */
  #mayRunAnything({ permissions }: FileAccess): boolean {
    const { agent, sandbox } = this.#execution;
    if (deniedRulesOf(agent).length > 0) return false;
    if (sandbox?.mode === 'strict' && sandbox.unasked) return true;
    return shellGrant(permissions).kind === 'all' && this.#sandboxShell === undefined;
  }

  /** Records a request that does not show what it does, and returns an error with the choices that would allow it. */
  #refuseUnreadable(call: ToolCall, fault: string): SwarmError {
    const isCommand = toolOf(call) === 'Bash';
    const strict = 'start a run with "--sandbox strict" and the packaged agent file';
    const anyCommand =
      isCommand && this.#sandboxShell === undefined ? ', or with one whose tools include plain "Bash"' : '';
    const canRelax = hasShell(this.#execution) && deniedRulesOf(this.#execution.agent).length === 0;
    const remedy = canRelax ? `${strict}${anyCommand}` : 'use another executor for this role';
    const cause = `the request ${fault}; if the agent needs it, ${remedy}`;
    if (isCommand || canRelax) this.denials.add(titleOf(call), cause);
    return denial(cause);
  }

  /** Returns the commands that `call` may run; undefined if it may run any. */
  async #authorizeShell(access: FileAccess, call: ToolCall): Promise<Approval | undefined> {
    if (this.#mayRunAnything(access)) return undefined;
    const commands = commandsIn(call);
    if (commands.length > 0) return this.#authorizeCommands(access, call, { commands, source: 'arguments' });
    const title = commandInTitle(call);
    // A title that reads like a sentence, such as `Rscript test.R`, is still a command if the rules list it.
    const grant = shellGrant(access.permissions);
    const isListed = grant.kind === 'listed' && isGranted(grant.allowed, simpleCommand(title ?? '') ?? []);
    if (title === undefined || (isDescription(title) && !isListed))
      throw this.#refuseUnreadable(call, 'shows no command');
    return this.#authorizeCommands(access, call, { commands: [title], source: 'title' });
  }

  async #authorizeCommands(access: FileAccess, call: ToolCall, wanted: Approval): Promise<Approval | undefined> {
    const { sandbox } = this.#execution;
    // Only `strict` confines every command of the agent.
    const strict = sandbox?.mode === 'strict' ? sandbox : undefined;
    const own = shellGrant(access.permissions, strict);
    if (own.kind === 'all' && this.#sandboxShell === undefined) return undefined;
    const isConfined = own.kind === 'listed' && strict?.unasked === true;
    const cause = isConfined ? undefined : await whyElsewhere(access, call);
    if (cause !== undefined) throw this.refuse(call, cause);
    const onlyGranted = { kind: 'listed', allowed: [], denied: access.permissions.deniedPatterns('Bash') } as const;
    for (const command of wanted.commands) {
      const inner = this.#sandboxShell && commandPassedTo(this.#sandboxShell, command);
      await authorizeCommand(own.kind === 'listed' ? own : onlyGranted, inner ?? command, {
        granted: exactCommands(this.#execution),
        denials: this.denials,
        sandbox: isConfined || inner !== undefined ? sandbox : undefined,
        checkNewNames: (words) => checkNewNames(access, words),
      });
      this.#requireGuard(command);
    }
    return { ...wanted, isConfined };
  }

  /** Refuses an allowed command that the agent would start by itself, and so without the guard in `sandboxShell`. */
  #requireGuard(command: string): void {
    const [execution, shell] = [this.#execution, this.#sandboxShell];
    if (shell === undefined || !needsGuard(execution) || execution.granted?.includes(command)) return;
    if (commandPassedTo(shell, command) === undefined) throw denial(`run it as ${shellWord(shell)} -c 'COMMAND'`);
  }
}

function titleOf({ title }: ToolCall): string {
  return title?.trim() || 'an unknown command';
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
async function whyElsewhere(access: FileAccess, call: ToolCall): Promise<string | undefined> {
  if (setsVariables(call)) return 'it sets environment variables';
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

function authorizeFetch({ permissions }: FileAccess, call: ToolCall): void {
  const { url } = argumentsOf(call);
  const grant = permissions.grantOf('WebFetch');
  if (url === undefined) {
    if (grant.kind === 'all' && permissions.deniedPatterns('WebFetch').length === 0) return;
    throw denial('the request names no web address, so it needs plain "WebFetch" in the tools of the agent file');
  }
  if (typeof url !== 'string' || !/^https?:/i.test(url) || !URL.canParse(url))
    throw denial('the request names no web address');
  const host = new URL(url).hostname.replace(/\.$/, '');
  const matches = (pattern: string): boolean => matchesWildcard(pattern.toLowerCase(), `domain:${host}`);
  const isListed = grant.kind === 'all' || (grant.kind === 'some' && grant.patterns.some(matches));
  if (!isListed || permissions.deniedPatterns('WebFetch').some(matches)) {
    throw denial(`this agent is not allowed to use WebFetch on ${host}`);
  }
}

function denial(reason: string): SwarmError {
  return new SwarmError('BAD_INPUT', reason);
}
