import * as z from 'zod';
import { deniedTool, isTool, reportTools } from './client-view.ts';
import { type DiagnosticCode, SEVERITIES } from './diagnostic.ts';
import { isWellFormed } from './tool-rule.ts';
import { UNKNOWN_HOOK_HINT } from './unknown-keys.ts';
import type { Fields } from './yaml-fields.ts';

/** The schema of a key, and the diagnostic for values that do not match it. */
export interface FieldRule<T> {
  readonly schema: z.ZodType<T>;
  readonly expected: string;
  readonly code: DiagnosticCode;
}

/** The value of `key`; undefined when it is missing or empty, or does not match `rule`, which is reported. */
export function readField<T>(fields: Fields, key: string, rule: FieldRule<T>): T | undefined {
  const value = fields.values[key];
  return value === undefined || value === null ? undefined : readValue(fields, [key], value, rule);
}

/** Parses the `value` at `path`; undefined when it does not match `rule`, which is reported. */
function readValue<T>(fields: Fields, path: readonly string[], value: unknown, rule: FieldRule<T>): T | undefined {
  const result = rule.schema.safeParse(value);
  if (result.success) return result.data;
  fields.report({
    at: fields.valueAt(...path, ...deepestPath(result.error.issues)),
    code: rule.code,
    message: `\`${path.join('.')}\`: expected ${rule.expected}, got ${describe(value)}`,
    hint:
      SEVERITIES[rule.code] === 'error'
        ? 'use one of the expected formats'
        : 'the value is ignored; use the expected format',
  });
  return undefined;
}

/** The place of the error. For a union, that of the alternative that matched furthest. */
function deepestPath(issues: readonly z.core.$ZodIssue[]): (string | number)[] {
  let deepest: (string | number)[] = [];
  for (const issue of issues) {
    const inner = issue.code === 'invalid_union' ? deepestPath(issue.errors.flat()) : [];
    const path = [...issue.path.filter((step) => typeof step !== 'symbol'), ...inner];
    if (path.length > deepest.length) deepest = path;
  }
  return deepest;
}

function describe(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value))
    return value.every((item) => typeof item === 'string') ? 'a list' : 'a list with non-string items';
  return typeof value === 'object' ? 'a map' : `a ${typeof value}`;
}

type CapabilityMap = Readonly<Record<string, unknown>>;

const CAPABILITIES: FieldRule<string | unknown[] | CapabilityMap> = {
  schema: z.union([z.string(), z.array(z.unknown()), z.record(z.string(), z.unknown())]),
  expected: 'a list of names, or a map',
  code: 'ignored-field',
};

/** Tool rules that claude-flow's templates have among the capabilities. `readTools` reads them. */
const TOOL_KEYS: ReadonlySet<string> = new Set(['allowed_tools', 'restricted_tools']);

/**
 * `names`: the unique names that tasks may require, in the order of the file. `map`: the map that they were read from,
 * unchanged; undefined when the file has a list.
 */
export function readCapabilities(fields: Fields): {
  readonly names: readonly string[];
  map: CapabilityMap | undefined;
} {
  const value = readField(fields, 'capabilities', CAPABILITIES);
  if (value === undefined) return { names: [], map: undefined };
  if (typeof value === 'string') return { names: unique(value.split(',')), map: undefined };
  if (Array.isArray(value)) return { names: unique(namesOfList(fields, value)), map: undefined };
  const names = unique(namesOfMap(value));
  fields.report({
    at: fields.keyAt('capabilities'),
    code: 'capabilities-map',
    message: `\`capabilities\` is a map; extracted names: ${names.length === 0 ? 'none' : names.join(', ')}`,
    hint: 'use a list of names instead',
  });
  return { names, map: value };
}

function namesOfList(fields: Fields, list: readonly unknown[]): string[] {
  return list.flatMap((item, position) => {
    if (typeof item === 'string') return [item];
    if (typeof item === 'number' || typeof item === 'boolean') return [String(item)];
    if (item === null) return [];
    fields.report({
      at: fields.valueAt('capabilities', position),
      code: 'invalid-capability',
      message: 'a capability must be a string; this item is ignored',
      hint: 'quote it if it contains `: `',
    });
    return [];
  });
}

/** Names from `name: true` and from lists, at every level. Other values are settings. */
function namesOfMap(map: CapabilityMap): string[] {
  return Object.entries(map).flatMap(([key, value]) => {
    if (TOOL_KEYS.has(key)) return [];
    if (value === true) return [key];
    if (Array.isArray(value)) return value.filter((item) => typeof item === 'string');
    return isMap(value) ? namesOfMap(value) : [];
  });
}

function isMap(value: unknown): value is CapabilityMap {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function unique(names: readonly string[]): string[] {
  return [...new Set(names.map((name) => name.trim()).filter((name) => name !== ''))];
}

/** Tools that an agent may use. `allowed: undefined` allows every tool; `denied` takes precedence. */
export interface ToolRules {
  readonly allowed: readonly string[] | undefined;
  readonly denied: readonly string[];
}

const toolList = z
  .union([z.string(), z.array(z.string().nullable())])
  .transform((value) => [value].flat().flatMap((item) => splitTools(item ?? '')));

const toolMap = z.looseObject({ allowed: toolList.nullish(), denied: toolList.nullish() });

/** An error, because a misread tool list could allow what its author denied. */
const TOOLS: FieldRule<ToolRules> = {
  schema: z.union([
    toolList.transform((allowed) => ({ allowed: unlessAll(allowed), denied: [] })),
    toolMap.transform(fromMap),
  ]),
  expected: 'a comma-separated string, a list of strings, or a map of `allowed` and `denied`',
  code: 'invalid-tools',
};

const DISALLOWED: FieldRule<string[]> = {
  schema: toolList,
  expected: 'a comma-separated string or a list of strings',
  code: 'invalid-tools',
};

/** `capabilities.allowed_tools` and `restricted_tools` of claude-flow's templates. */
const capabilityTools = z.looseObject({
  allowed_tools: toolList.nullish(),
  restricted_tools: toolList.nullish(),
});

/** Reads `tools` and `disallowedTools`. Without `tools`, uses the rules in a `capabilities` map. */
export function readTools(fields: Fields): ToolRules {
  const { values } = fields;
  const tools = readOwnTools(fields) ?? toolsOfMisspelt(values) ?? toolsOfCapabilities(values.capabilities);
  const disallowed = readField(fields, 'disallowedTools', DISALLOWED) ?? [];
  const denied = [...tools.denied, ...disallowed].flatMap((entry) => splitOutside(entry, /\s/)).map(deniedTool);
  const malformed = tools.allowed?.find((rule) => !isWellFormed(rule));
  if (malformed !== undefined) {
    const message = `the rule \`${malformed.slice(0, 60)}\` does not end with its closing parenthesis, and allows nothing`;
    fields.report({ at: fields.valueAt('tools'), code: 'unknown-tool', message, hint: 'write it as `Tool(pattern)`' });
  }
  return { allowed: tools.allowed?.filter(isWellFormed), denied: [...new Set(denied)] };
}

function readOwnTools(fields: Fields): ToolRules | undefined {
  const value = fields.values.tools;
  const at = fields.keyAt('tools');
  if (value === null) {
    // Same as in Claude Code, so that the agent does not get more tools than its file names.
    const message = '`tools` is empty: the agent has no tools';
    fields.report({ at, code: 'empty-tools', message, hint: 'list the tools, or remove the key to use the default' });
    return { allowed: [], denied: [] };
  }
  const entries = [value].flat().flatMap((item) => (typeof item === 'string' ? splitOutside(item, /,/) : []));
  if (entries.some(isSpaced)) {
    const message = 'tools are separated by spaces, which older releases of Claude Code read as the name of one tool';
    fields.report({ at, code: 'spaced-tools', message, hint: 'separate them with commas' });
  }
  const tools = readField(fields, 'tools', TOOLS);
  reportTools(fields, tools?.allowed ?? []);
  return tools;
}

/**
 * `allowed-tools`, which is a key of skills, or `Tools`. Claude Code ignores them, which is reported, and gives the agent all
 * tools. Here no agent has more tools than its file names.
 */
function toolsOfMisspelt(values: Fields['values']): ToolRules | undefined {
  const key = Object.keys(values).find((one) => /^(allowed-?)?tools$/i.test(one));
  if (key === undefined) return undefined;
  return TOOLS.schema.safeParse(values[key] ?? []).data ?? { allowed: [], denied: [] };
}

function toolsOfCapabilities(capabilities: unknown): ToolRules {
  const read = capabilityTools.safeParse(capabilities);
  if (!read.success) return { allowed: undefined, denied: [] };
  return { allowed: read.data.allowed_tools ?? undefined, denied: read.data.restricted_tools ?? [] };
}

/** Reads `{allowed, denied}` or `{Read: true, Bash: false}`. Other keys are ignored. */
function fromMap(map: z.infer<typeof toolMap>): ToolRules {
  const named = Object.entries(map).filter(([, value]) => typeof value === 'boolean');
  const on = named.filter(([, value]) => value === true).map(([tool]) => tool);
  const off = named.filter(([, value]) => value === false).map(([tool]) => tool);
  const isRestricted = Array.isArray(map.allowed) || on.length > 0;
  return {
    allowed: isRestricted ? unlessAll([...(map.allowed ?? []), ...on]) : undefined,
    denied: [...(map.denied ?? []), ...off],
  };
}

function unlessAll(tools: readonly string[]): readonly string[] | undefined {
  return tools.includes('*') ? undefined : tools;
}

/** `Read, Bash(git:*, npm:*)` is two tools, and so is `Read Bash(git:*, npm:*)`. */
function splitTools(text: string): string[] {
  return splitOutside(text, /,/).flatMap((entry) => (isSpaced(entry) ? splitOutside(entry, /\s/) : [entry]));
}

/** Whether `entry` is a list of tools, such as `Read Grep`. A sentence such as `all but Bash` allows nothing. */
function isSpaced(entry: string): boolean {
  const words = splitOutside(entry, /\s/);
  return words.length > 1 && words.every(isTool);
}

/** Splits at separators outside parentheses, and drops empty parts. */
function splitOutside(text: string, separator: RegExp): string[] {
  const parts: string[] = [];
  let depth = 0;
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    if (character === '(') depth += 1;
    else if (character === ')') depth = Math.max(0, depth - 1);
    else if (depth === 0 && separator.test(character)) {
      parts.push(text.slice(start, at));
      start = at + 1;
    }
  }
  parts.push(text.slice(start));
  return parts.map((part) => part.trim()).filter((part) => part !== '');
}

/** The `hooks` of an agent file. Reading them runs and expands nothing. */
export interface AgentHooks {
  /** Bash scripts to run before a task, in order. */
  readonly pre: readonly string[];
  /** Bash scripts to run after a task, whatever its outcome. */
  readonly post: readonly string[];
  /** Claude Code's own events (`PreToolUse`, …), unchanged. */
  readonly claudeCode: Readonly<Record<string, unknown>>;
  /** All other keys, unchanged. They are never run. */
  readonly other: Readonly<Record<string, unknown>>;
}

const STAGES: ReadonlyMap<string, 'pre' | 'post'> = new Map([
  ['pre', 'pre'],
  ['pre_task', 'pre'],
  ['pre_execution', 'pre'],
  ['post', 'post'],
  ['post_task', 'post'],
  ['post_execution', 'post'],
]);

/** Recognises events by their form, because new releases of Claude Code add some. */
const CLAUDE_CODE_EVENT = /^[A-Z][A-Za-z]+$/;

/** An error, because an agent must not run without the checks in its hooks. */
const SCRIPTS: FieldRule<string[]> = {
  schema: z
    .union([z.string(), z.array(z.string().nullable())])
    .transform((value) => (typeof value === 'string' ? [value] : value).flatMap((script) => script ?? []))
    .transform((scripts) => scripts.filter((script) => script.trim() !== '')),
  expected: 'a script or a list of scripts (quote a script that contains `: `)',
  code: 'invalid-hook',
};

const hooksMap = z.record(z.string(), z.unknown());

export function readHooks(fields: Fields): AgentHooks {
  const pre: string[] = [];
  const post: string[] = [];
  const claudeCode: [string, unknown][] = [];
  const other: [string, unknown][] = [];
  for (const [key, value] of Object.entries(hooksOf(fields))) {
    const stage = STAGES.get(key);
    if (stage !== undefined) {
      (stage === 'pre' ? pre : post).push(...scriptsOf(fields, key, value));
      const hint = `\`${stage}\` is the standard name; no change is needed`;
      const alias = { code: 'hook-alias', message: `\`${key}\` is read as \`${stage}\``, hint } as const;
      if (key !== stage) fields.report({ at: fields.keyAt('hooks', key), ...alias });
    } else if (CLAUDE_CODE_EVENT.test(key)) claudeCode.push([key, value]);
    else {
      other.push([key, value]);
      const message = `\`${key}\` is never run: it is neither \`pre\`, \`post\` nor an event of Claude Code`;
      fields.report({ at: fields.keyAt('hooks', key), code: 'hook-not-run', message, hint: UNKNOWN_HOOK_HINT });
    }
  }
  return { pre, post, claudeCode: Object.fromEntries(claudeCode), other: Object.fromEntries(other) };
}

function hooksOf(fields: Fields): Record<string, unknown> {
  const value = fields.values.hooks;
  if (value === undefined || value === null) return {};
  const hooks = hooksMap.safeParse(value);
  if (hooks.success) return hooks.data;
  fields.report({
    at: fields.valueAt('hooks'),
    code: 'ignored-hooks',
    message: 'hooks must be a map with keys such as `pre` and `post`; this value is ignored',
    hint: 'put the script under `pre: |` or `post: |` inside `hooks:`',
  });
  return {};
}

function scriptsOf(fields: Fields, key: string, value: unknown): string[] {
  fields.checkScripts('hooks', key);
  return value === null ? [] : (readValue(fields, ['hooks', key], value, SCRIPTS) ?? []);
}
