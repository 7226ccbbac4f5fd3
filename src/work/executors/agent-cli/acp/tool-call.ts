/** Reads what a tool call does. The protocol requires only its id and title, and does not define its arguments. */
import type { ToolCallUpdate } from '@agentclientprotocol/sdk/unstable';
import { parseJson } from '#base/protocol/stored-format.ts';
import { shellWord } from '#base/values/shell-word.ts';

/** The latest value of each field of a tool call. */
export interface ToolCall extends ToolCallUpdate {
  /** The arguments that its content has shown as JSON; a string while that is incomplete. */
  readonly shownInput?: unknown;
}

/** The tool of agent files that corresponds to each kind of call. */
const TOOLS = {
  read: 'Read',
  search: 'Grep',
  edit: 'Edit',
  delete: 'Edit',
  move: 'Edit',
  execute: 'Bash',
  fetch: 'WebFetch',
} as const;

const PATH_ARGUMENT = /(?:path|file_?name|file|dir|directory)s?$|^(?:cwd|source|destination|target|from|to)$/i;
const COMMAND_ARGUMENT = /^(?:commands?|cmd|args)$/;
const SHELL_OPTION = /^(?:description|timeout\w*|cwd|work(?:ing)?_?dir(?:ectory)?|env|\w*background)$/i;
const NEW_TEXT_ARGUMENT = /^(?:contents?|file_?text|after|new_?(?:str|string|text))$/i;
const EDIT_OPTION = /^(?:(?:file_?)?path|description|before|old_?(?:str|string|text)|replace_?all)$/i;

/** Matches a title that is no whole command: it is empty, names a tool, or is cut off. */
const LABEL = /^(?:|(?:ba|z)?sh|shell|terminal|exec(?:ute)?|run|command|\w+_\w+)$|…|(?<!\/)\.{3}$/i;

/** Matches a remark that names the directory of a command, such as `[in src]`. */
const DIRECTORY_REMARK = /^\[(?:in|[a-z ]*directory) (.*?)\](?: [([]|$)/s;

/** The call after `update`, in which an absent or null field is unchanged. */
export function updatedCall(known: ToolCall | undefined, update: ToolCallUpdate): ToolCall {
  const changes = Object.entries(update).filter(([, value]) => value != null);
  const text = hasEnded(update) ? undefined : textsIn(update).find((one) => one.startsWith('{'));
  const shown = text && { shownInput: parseJson(text) ?? text };
  return { ...known, ...Object.fromEntries(changes), ...shown, toolCallId: update.toolCallId };
}

export function hasEnded({ status }: ToolCallUpdate): boolean {
  return status === 'completed' || status === 'failed';
}

/** The arguments of a call by name. Input that is only text has the name `text`. */
export function argumentsOf({ rawInput, shownInput }: ToolCall): Readonly<Record<string, unknown>> {
  const named = (input: unknown) => (typeof input === 'string' ? { text: input } : Object(input));
  return named(Object.keys(named(rawInput)).length > 0 ? rawInput : shownInput);
}

/** The name that agent files have for the tool of `call`; undefined if it cannot be classified. */
export function toolOf(call: ToolCall): (typeof TOOLS)[keyof typeof TOOLS] | undefined {
  const kind = call.kind ?? 'other';
  if (kind !== 'execute' && call.content?.some(({ type }) => type === 'diff')) return 'Edit';
  if (kind !== 'other') return Object.entries(TOOLS).find(([one]) => one === kind)?.[1];
  // A further argument, such as `host`, may give the others a different meaning.
  const names = Object.keys(argumentsOf(call));
  const consistsOf = (main: RegExp, option: RegExp): boolean =>
    names.some((name) => main.test(name)) && names.every((name) => main.test(name) || option.test(name));
  if (consistsOf(COMMAND_ARGUMENT, SHELL_OPTION) && commandsIn(call).length > 0) return 'Bash';
  return consistsOf(NEW_TEXT_ARGUMENT, EDIT_OPTION) && pathsIn(call).length > 0 ? 'Edit' : undefined;
}

/** The commands in the arguments of a call. A `command` that is a list has the words of one command. */
export function commandsIn(call: ToolCall): readonly string[] {
  const input = argumentsOf(call);
  const [args, commands] = [input.args ?? [], input.commands ?? []];
  const starts = [input.command, input.cmd]
    .filter((one) => one != null)
    .map((one) => (isTexts(one) ? one.map(shellWord).join(' ') : one));
  if (!isTexts(starts) || !isTexts(args) || !isTexts(commands)) return [];
  const found = [...starts.map((start) => [start, ...args.map(shellWord)].join(' ')), ...commands];
  // Content may be a description that the model wrote, so it does not overrule another command in the title.
  const title = call.title ?? '';
  return input !== call.shownInput || isDescription(title) || found.includes(title) ? found : [];
}

/** The title of a call of the kind `execute`, if it may be the whole command and no other field suggests another one. */
export function commandInTitle(call: ToolCall): string | undefined {
  const title = call.title?.trim() ?? '';
  if (call.kind !== 'execute' || LABEL.test(title) || title === call.name) return undefined;
  const isRemark = (text: string): boolean => /^\[\w.*[\])]$|^[A-Z][a-z]+ [^:`\n]*$|^$/s.test(text);
  const isTitle = (text: string): boolean => text.replaceAll(/^(?:[\w ]+: |\$ |```\w*\n)|\n```$/g, '') === title;
  const isConsistent =
    Object.entries(argumentsOf(call)).every(([name, value]) => SHELL_OPTION.test(name) || value === title) &&
    textsIn(call).every((text) => isRemark(text) || isTitle(text)) &&
    !call.content?.some(({ type }) => type === 'diff');
  return isConsistent ? title : undefined;
}

/** Whether a title reads like a label or a sentence. Many commands could have it, so it cannot be granted. */
export function isDescription(title: string): boolean {
  return LABEL.test(title) || /^(?:[A-Z][a-z]+(?:[ :]|$)|\P{ASCII})/u.test(title);
}

/** Every path that a call names: in its locations, its content and its arguments. */
export function pathsIn(call: ToolCall): readonly string[] {
  return [
    ...(call.locations ?? []).map(({ path }) => path),
    ...(call.content ?? []).flatMap((one) => (one.type === 'diff' ? one.path : [])),
    ...(call.kind === 'execute' ? textsIn(call) : []).flatMap((text) => DIRECTORY_REMARK.exec(text)?.[1] ?? []),
    ...pathArguments(argumentsOf(call), ''),
  ].filter((path) => path !== '');
}

export function setsVariables(call: ToolCall): boolean {
  return Object.keys(Object(argumentsOf(call).env)).length > 0;
}

function pathArguments(value: unknown, key: string): readonly string[] {
  if (typeof value === 'string') return PATH_ARGUMENT.test(key) ? [value] : [];
  return Object.entries(Object(value)).flatMap(([name, one]) => pathArguments(one, Array.isArray(value) ? key : name));
}

function textsIn({ content }: ToolCallUpdate): readonly string[] {
  return (content ?? []).flatMap((one) =>
    one.type === 'content' && one.content.type === 'text' ? one.content.text.trim() : [],
  );
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((one) => typeof one === 'string');
}
