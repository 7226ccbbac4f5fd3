import * as z from 'zod';
import type { Standing } from '#base/protocol/state.ts';
import { isId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { PRIORITIES, type Priority } from '#domain/commands/command.ts';
import { SANDBOX_MODES, type SandboxMode } from '#domain/task/sandbox.ts';
import { reportKeys } from './client-view.ts';
import {
  type AgentHooks,
  type FieldRule,
  readCapabilities,
  readField,
  readHooks,
  readTools,
  type ToolRules,
} from './fields.ts';
import type { Fields } from './yaml-fields.ts';

/** The file of a definition. Its hash identifies trusted hooks. */
export interface AgentOrigin {
  readonly path: string;
  /** SHA-256 of the file's bytes, hexadecimal. */
  readonly sha256: string;
}

/** An agent as its file describes it. Escape its text before printing it to a terminal. */
export interface AgentDefinition {
  readonly name: string;
  readonly type: string | undefined;
  readonly color: string | undefined;
  /** Empty when the file has none. */
  readonly description: string;
  readonly capabilities: readonly string[];
  /** The map that `capabilities` was read from, unchanged; undefined when the file has a list. */
  readonly capabilityMap: Readonly<Record<string, unknown>> | undefined;
  readonly priority: Priority;
  readonly hooks: AgentHooks;
  readonly tools: ToolRules;
  /** The models to use, in order of preference. Empty: the executor decides. */
  readonly model: readonly string[];
  /** Whether an agent without `leader_election` never coordinates. If false, it does so only as a last resort. */
  readonly strictEligibility: boolean;
  /** The mode of tasks that set none. Tasks cannot lower `strict`. */
  readonly sandbox?: SandboxMode;
  /** All other keys, unchanged. */
  readonly extra: Readonly<Record<string, unknown>>;
  /** Present for the agent of a plugin: the keys of its file that were dropped, as Claude Code drops them. */
  readonly ignoredKeys?: readonly string[];
  /** The agent's instructions: the text after the frontmatter. */
  readonly body: string;
  readonly source: AgentOrigin;
  /** Present while it works on a task that names it: the agent of the worker, whose permissions it cannot exceed. */
  readonly narrows?: AgentDefinition;
  /** Present if its file lists no tools, so that `tools.allowed` is the list of the packaged agent of its role. */
  readonly hasRoleTools?: true;
  /** Present for a tester: the rules in `tools.denied` that come from the workers' files instead of its own. */
  readonly inheritedRules?: readonly string[];
}

/** The files that decide what the agent may do, and that it must therefore not change. */
export function filesOf({ narrows, source }: AgentDefinition): readonly string[] {
  return narrows === undefined ? [source.path] : [source.path, narrows.source.path];
}

/** Limits the width of tables and the size of environments. */
const MAX_NAME_LENGTH = 128;

const ignoredUnless = <T>(schema: z.ZodType<T>, expected: string): FieldRule<T> => ({
  schema,
  expected,
  code: 'ignored-field',
});

const TEXT = ignoredUnless(z.string().trim(), 'a string');

const MODEL = ignoredUnless(
  z.union([
    z
      .string()
      .trim()
      .transform((model) => [model]),
    z.array(z.string().trim()),
  ]),
  'a model name or a list of model names',
);

const NAME: FieldRule<string> = { ...TEXT, code: 'invalid-name' };

const PRIORITY: FieldRule<Priority> = {
  schema: z.string().trim().toLowerCase().pipe(z.enum(PRIORITIES)),
  expected: `one of ${PRIORITIES.join(', ')} (default: normal)`,
  code: 'unknown-priority',
};

const STRICT_ELIGIBILITY: FieldRule<boolean> = {
  schema: z.boolean(),
  expected: '`true` or `false`',
  code: 'invalid-eligibility',
};

const SANDBOX: FieldRule<SandboxMode> = {
  schema: z.enum(SANDBOX_MODES),
  expected: `one of ${SANDBOX_MODES.join(', ')}`,
  code: 'invalid-sandbox',
};

const KNOWN_KEYS: ReadonlySet<string> = new Set([
  'name',
  'type',
  'color',
  'description',
  'capabilities',
  'priority',
  'hooks',
  'tools',
  'disallowedTools',
  'model',
  'strictEligibility',
  'sandbox',
]);

/** Creates the definition that `fields` describe. It may be used if no error was reported. */
export function defineAgent(fields: Fields, body: string, source: AgentOrigin): AgentDefinition {
  const capabilities = readCapabilities(fields);
  reportCommentValues(fields);
  reportKeys(fields, KNOWN_KEYS);
  return {
    name: readName(fields),
    type: readType(fields),
    color: readField(fields, 'color', TEXT),
    description: readDescription(fields),
    capabilities: capabilities.names,
    capabilityMap: capabilities.map,
    priority: readField(fields, 'priority', PRIORITY) ?? 'normal',
    hooks: readHooks(fields),
    tools: readTools(fields),
    model: readField(fields, 'model', MODEL) ?? [],
    strictEligibility: readField(fields, 'strictEligibility', STRICT_ELIGIBILITY) ?? false,
    ...present({ sandbox: readSandbox(fields) }),
    extra: Object.fromEntries(Object.entries(fields.values).filter(([key]) => !KNOWN_KEYS.has(key))),
    body,
    source,
  };
}

function readName(fields: Fields): string {
  const value = fields.values.name;
  const name = readField(fields, 'name', NAME) ?? '';
  const at = fields.valueAt('name');
  if (value === undefined || value === null || (typeof value === 'string' && name === '')) {
    const other = Object.keys(fields.values).find((key) => key !== 'name' && key.toLowerCase() === 'name');
    const [message, hint] =
      other === undefined
        ? [
            'the required key `name` is missing',
            'add `name: …`; if the file is not an agent, move it elsewhere or remove its frontmatter',
          ]
        : [
            `the required key \`name\` is missing; \`${other}\` is ignored because keys are case-sensitive`,
            'rename it to `name`',
          ];
    fields.report({ at: other === undefined ? at : fields.keyAt(other), code: 'missing-name', message, hint });
  } else if (name.length > MAX_NAME_LENGTH || /\p{Cc}/u.test(name)) {
    fields.report({
      at,
      code: 'invalid-name',
      message: `a name must have at most ${MAX_NAME_LENGTH} characters and no control characters`,
      hint: 'use letters, digits and dashes',
    });
  } else if (name !== '' && !isId(name)) {
    fields.report({
      at,
      code: 'unusual-name',
      message: `\`${name}\` is not a valid instance name (at most 64 letters, digits, \`.\`, \`_\` or \`-\`)`,
      hint: 'use letters, digits and dashes',
    });
  }
  return name;
}

/** A wrong word may be a misspelt `strict`. Values of other types are the settings of other tools. */
function readSandbox(fields: Fields): SandboxMode | undefined {
  const isWord = typeof fields.values.sandbox === 'string';
  return readField(fields, 'sandbox', isWord ? SANDBOX : { ...SANDBOX, code: 'ignored-field' });
}

function readType(fields: Fields): string | undefined {
  const type = readField(fields, 'type', TEXT);
  if (type?.toLowerCase() === 'documentation') {
    fields.report({
      at: fields.valueAt('type'),
      code: 'documentation-type',
      message: 'the type is documentation, but the file has a name and is loaded as an agent',
      hint: 'move it out of the agents directory, or remove its frontmatter',
    });
  }
  return type;
}

function readDescription(fields: Fields): string {
  const description = readField(fields, 'description', TEXT) ?? '';
  if (description === '') {
    fields.report({
      at: fields.keyAt('description'),
      code: 'missing-description',
      message: '`description` is missing; Claude Code does not load this agent',
      hint: 'add a `description` that explains when to use this agent',
    });
  }
  return description;
}

/** Reports values such as `color: #2196F3`, which is empty and followed by a comment. */
function reportCommentValues(fields: Fields): void {
  for (const key of KNOWN_KEYS) {
    const rest = fields.values[key] === null ? fields.restOfLine(key) : '';
    if (!rest.startsWith('#')) continue;
    fields.report({
      at: fields.keyAt(key),
      code: 'comment-value',
      message: `\`${key}\` is empty: \`${rest.slice(0, 40)}\` is a comment in YAML`,
      hint: 'quote the value',
    });
  }
}

const PRIORITY_RANKS: Readonly<Record<Priority, number>> = {
  critical: 0,
  high: 1,
  medium: 2,
  normal: 2,
  low: 3,
};

/** The capability that makes a node stand for election at its election timeout. */
const LEADER_ELECTION = 'leader_election';

/**
 * How an agent takes part in elections. Nodes of a higher rank (0 to 7) wait longer before they stand. The rank depends
 * on the priority; among equals, `type: coordinator` comes first.
 */
export function electionTraits(
  definition: Pick<AgentDefinition, 'capabilities' | 'priority' | 'strictEligibility' | 'type'>,
): { readonly rank: number; readonly standing: Standing } {
  const isCoordinator = definition.type?.toLowerCase() === 'coordinator';
  const rank = 2 * PRIORITY_RANKS[definition.priority] + (isCoordinator ? 0 : 1);
  if (definition.capabilities.includes(LEADER_ELECTION)) return { rank, standing: 'eligible' };
  return { rank, standing: definition.strictEligibility ? 'never' : 'last-resort' };
}
