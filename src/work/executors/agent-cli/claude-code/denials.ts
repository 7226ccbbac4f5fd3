import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { matchesWildcard } from '#base/values/wildcard.ts';
import { contentText } from '../../history.ts';
import type { Denials } from '../../permissions/denials.ts';
import { exactCommands } from '../../permissions/denials.ts';
import type { Execution } from '../../port.ts';
import { isSandboxFailure, STRICT_CAUSE } from '../sandbox-failure.ts';
import type { AssistantEvent, ClaudeEvent, ResultEvent, Transcript } from './events.ts';

export const STILL_DENIED =
  'it was granted, but Claude Code still denies it; check your settings for an ask rule or disabled hooks';

/** The remedy for a setting that denies a command. A retry keeps the worktree, and so its version of a committed file. */
const CHANGE_BOTH =
  "; if that is in .claude/settings.json, change it in your checkout and in the task's worktree (or on its branch), then retry";

/** Adds the denied shell commands in the client's result to `denials`, each with its cause if that is known. */
export function addDenials(
  denials: Denials,
  { denied }: ResultEvent,
  { asked, refused }: Pick<Transcript, 'asked' | 'refused'>,
  { consultation, worktree }: Pick<Execution, 'consultation' | 'worktree'>,
): void {
  const remedy = worktree !== undefined && consultation === undefined ? CHANGE_BOTH : '';
  for (const { command, id, leavesSandbox, tool } of denied) {
    if (tool !== 'Bash' || command === undefined) continue;
    const causes = [
      refused.get(id) === 'hook' && `a hook in your Claude Code settings or the agent file blocks it${remedy}`,
      refused.has(id) &&
        `a deny rule or permission mode in your Claude Code settings or the agent file forbids it${remedy}`,
      asked.has(id) && `an ask rule in your Claude Code settings requires a prompt for it${remedy}`,
      leavesSandbox && 'the agent asked to run it outside the sandbox of Claude Code',
    ];
    denials.add(
      command,
      causes.find((cause) => cause !== false),
    );
  }
}

/** Parses the sandbox in `--settings`. It matches only a sandbox that `sandboxOf` has configured. */
const settingsSchema = z.object({
  sandbox: z.object({
    autoAllowBashIfSandboxed: z.literal(true),
    allowUnsandboxedCommands: z.boolean(),
    excludedCommands: z.array(z.string()).optional(),
  }),
});

const SETTINGS_FLAG = '--settings=';

/** Reports the commands that the sandbox made fail as denied, so that the user can grant them. */
export class SandboxDenials {
  readonly #denials: Denials;
  readonly #execution: Execution;
  readonly #sandbox: z.output<typeof settingsSchema>['sandbox'] | undefined;
  /** The running commands, by the id of their call. */
  readonly #running = new Map<string, { readonly command: string; readonly asksToLeave: boolean }>();

  /** `args`: the arguments of the client. */
  constructor(denials: Denials, execution: Execution, args: readonly string[]) {
    const settings = args.find((arg) => arg.startsWith(SETTINGS_FLAG))?.slice(SETTINGS_FLAG.length);
    this.#denials = denials;
    this.#execution = execution;
    this.#sandbox = settingsSchema.safeParse(parseJson(settings ?? '{}')).data?.sandbox;
  }

  add(event: ClaudeEvent): void {
    if (this.#sandbox === undefined && this.#execution.sandbox?.mode !== 'strict') return;
    if (event.type === 'assistant') this.#start(event);
    if (event.type !== 'tool-result') return;
    for (const { content, is_error: isError, tool_use_id: id } of event.results) {
      this.#finish(id, { isError, text: contentText(content) });
    }
  }

  #start({ calls }: AssistantEvent): void {
    for (const { id, input, name } of calls) {
      const { command, dangerouslyDisableSandbox } = input;
      if (name !== 'Bash' || typeof command !== 'string') continue;
      this.#running.set(id, { command, asksToLeave: Boolean(dangerouslyDisableSandbox) });
    }
  }

  #finish(id: string, result: Parameters<typeof isSandboxFailure>[0]): void {
    const call = this.#running.get(id);
    this.#running.delete(id);
    if (call === undefined || this.#runsOutside(call.command)) return;
    if ((result.isError && call.asksToLeave) || isSandboxFailure(result)) {
      this.#denials.add(call.command, this.#causeOf(call.command));
    }
  }

  #runsOutside(command: string): boolean {
    const { allowUnsandboxedCommands, excludedCommands = [] } = this.#sandbox ?? {};
    if (allowUnsandboxedCommands && exactCommands(this.#execution).includes(command)) return true;
    const isExcluded = (part: string): boolean =>
      !/[;&|<>$`\n]/.test(part) && excludedCommands.some((pattern) => matchesWildcard(pattern, part));
    return command.split(' && ').every(isExcluded);
  }

  /** Why a grant would not let the command leave the sandbox. */
  #causeOf(command: string): string | undefined {
    if (this.#sandbox === undefined) return STRICT_CAUSE;
    if (this.#sandbox.excludedCommands === undefined) {
      return 'it failed in the sandbox that your Claude Code settings enable, which a grant does not leave';
    }
    return exactCommands(this.#execution).includes(command)
      ? 'with your Claude Code settings only a command without redirections, variables or other shell syntax can leave the sandbox; ask the agent to put it into a script'
      : undefined;
  }
}
