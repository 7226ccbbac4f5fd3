import type { CallToolResult, StandardSchemaWithJSON, ToolAnnotations } from '@modelcontextprotocol/server';
import * as z from 'zod';
import { type ErrorCode, kindOf, messageOf, SwarmError } from '#base/errors/errors.ts';
import { asData } from '#base/values/text.ts';
import type { Session } from './session.ts';

export interface Call {
  readonly session: Session;
  /** The id that Claude Code has given the call, and has also told its hooks. Undefined for other clients. */
  readonly toolUseId?: string | undefined;
  /** Aborted when the client cancels the call. */
  readonly signal: AbortSignal;
  /** Sends a progress notification, if the client asked for them. */
  reportProgress(message: string, outOfSeconds: number): void;
}

interface ToolHead {
  readonly name: string;
  readonly title: string;
  readonly description: string;
  readonly annotations: ToolAnnotations;
}

interface ToolOptions<In extends z.ZodObject, Out extends z.ZodObject> extends ToolHead {
  readonly input: In;
  readonly output: Out;
  run(input: z.output<In>, call: Call): Promise<Answer<z.input<Out>>>;
}

export interface Tool extends ToolHead {
  readonly input: StandardSchemaWithJSON;
  readonly output: StandardSchemaWithJSON;
  /** @throws SwarmError BAD_INPUT, and the errors of the swarm */
  call(input: unknown, call: Call): Promise<Answer<Readonly<Record<string, unknown>>>>;
}

export function defineTool<In extends z.ZodObject, Out extends z.ZodObject>(options: ToolOptions<In, Out>): Tool {
  const { input, output, run, ...head } = options;
  return {
    ...head,
    input: advertised(input, 'input'),
    output: advertised(output, 'output'),
    call: async (given, call) => run(parseInput(input, given ?? {}), call),
  };
}

/** @throws SwarmError BAD_INPUT with the path of each invalid argument. */
export function parseInput<In extends z.ZodObject>(input: In, given: unknown): z.output<In> {
  const parsed = input.safeParse(given);
  if (parsed.success) return parsed.data;
  const faults = parsed.error.issues.map(({ path, message }) => {
    return path.length === 0 ? message : `${path.join('.')}: ${message}`;
  });
  throw new SwarmError('BAD_INPUT', faults.join('; '));
}

/** A definition as `tools/list` returns it. */
export interface ToolDefinition extends ToolHead {
  readonly inputSchema: Readonly<Record<string, unknown>>;
  readonly outputSchema: Readonly<Record<string, unknown>>;
}

export function definitionOf({ name, title, description, annotations, input, output }: Tool): ToolDefinition {
  const target = { target: 'draft-2020-12' } as const;
  const inputSchema = input['~standard'].jsonSchema.input(target);
  const outputSchema = output['~standard'].jsonSchema.output(target);
  return { name, title, description, inputSchema, annotations, outputSchema };
}

/** Advertised, but accepts everything: `call` validates the input, so that errors have a code and a next step. */
function advertised(schema: z.ZodType, io: 'input' | 'output'): StandardSchemaWithJSON {
  let json: Record<string, unknown> | undefined;
  const once = (): Record<string, unknown> => {
    json ??= compact(schema, io);
    return json;
  };
  return {
    '~standard': {
      version: 1,
      vendor: 'raft-manager',
      validate: (value) => ({ value }),
      jsonSchema: { input: once, output: once },
    },
  };
}

/** Every session has these schemas in its context, so redundant keywords are removed. */
function compact(schema: z.ZodType, io: 'input' | 'output'): Record<string, unknown> {
  const { $schema: _dialect, ...json } = z.toJSONSchema(schema, {
    io,
    override: ({ jsonSchema }) => {
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
      if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum;
      delete jsonSchema.propertyNames;
      if (io === 'output') delete jsonSchema.additionalProperties;
    },
  });
  return json;
}

/** Fields of several tools. The log checks their bounds, with better messages than a schema. */

export const taskIdSchema = z.string();
export const fenceSchema = z.int().positive();
export const pathsSchema = z.array(z.string()).min(1);

/** The result of a tool. Each part must be enough to act on: Claude Code shows its model only `data`, others only `text`. */
export interface Answer<Data> {
  readonly data: Data;
  readonly text: string;
}

/** Repeats in the data a short text that says more than its fields. */
export function withSummary<Data>({ data, text }: Answer<Data>): Answer<Data> {
  return { data: { ...data, summary: text }, text };
}

/** Adds a warning, if there is one, to both parts of an answer. */
export function withWarning<Data>({ data, text }: Answer<Data>, warning: string | undefined): Answer<Data> {
  return warning === undefined ? { data, text } : { data: { ...data, warning }, text: `${text}\nWarning: ${warning}` };
}

const COMPLETE_AGAIN = 'Fix this in the worktree, then call task_update with action complete and the same fence.';

/** What the model should do next, for errors whose message is not enough. */
const NEXT_STEPS: Partial<Record<ErrorCode, string>> = {
  NOT_RUNNING:
    'Run "raft-manager up" in the project, or ask the user to run it, then retry; this server reconnects automatically. Do not proceed as if the call had succeeded.',
  NO_QUORUM:
    'A majority of the voters is unreachable. Wait a few seconds and retry; swarm_status shows which nodes are down. Do not proceed as if the call had succeeded.',
  OUTCOME_UNKNOWN: 'The call may or may not have taken effect. Check with task_list or run_status before retrying.',
  BUSY: 'Wait a second and retry.',
  STALE_FENCE:
    'Stop working on the task and do not modify its files: it has finished or was reassigned. Call task_next for another task.',
  NOT_CLAIMABLE: 'Inspect the task with task_list, or call task_next without taskId to claim the next ready task.',
  UNKNOWN_DOCUMENT: 'Call crdt with action "list" to list the documents.',
  UNKNOWN_TASK: 'Call task_list to list the task ids.',
  UNKNOWN_RUN: 'Call run_status without arguments to list the runs.',
  OWN_WORK: 'Report that the work is ready for review. Do not approve or land it by other means.',
  GOAL_UNMET: 'Call run_status, and tell the user which criteria are open. Do not land the result by other means.',
  HOOK_DENIED: 'Tell the user; only the user may allow the commands of an agent file.',
  DUPLICATE_TASK: 'Use different ids, or omit them. To retry a submission, reuse its original key.',
  UNKNOWN_DEPENDENCY: 'Submit the dependencies first, or in the same call.',
  CYCLIC_DEPENDENCY: 'Remove one of the listed dependencies to break the cycle.',
  WRONG_STATE: 'Check the current state with task_list or run_status.',
  RESERVED: 'Do not modify these files. Work on other files or another task, or wait until the holder releases them.',
  UNKNOWN_RESERVATION: 'The reservation was already released or has expired; no action is needed.',
  PAUSED: 'The swarm is paused. Wait, or ask the user to run "raft-manager swarm resume".',
  BUDGET_EXHAUSTED: 'Tell the user that the budget is exhausted; only the user can raise it.',
  LIMIT_EXCEEDED: 'Send a smaller request, or wait for other work to finish.',
  VERIFY_FAILED: COMPLETE_AGAIN,
  MERGE_CONFLICT: COMPLETE_AGAIN,
  NO_CHANGES: COMPLETE_AGAIN,
  COMMIT_REFUSED: COMPLETE_AGAIN,
  NEW_COMMENTS: COMPLETE_AGAIN,
  SETUP_FAILED: `If the task is still claimed: ${COMPLETE_AGAIN} Otherwise tell the user that its setup command fails.`,
  BLOCKED: 'Stop working on the task, and tell the user what blocks it.',
  QUESTION: 'Stop working on the task, and tell the user that it waits for an answer.',
  NEEDS_APPROVAL: 'Stop working on the task, and tell the user that it needs review.',
  UNAVAILABLE: 'A remote or service is down. Keep the arguments; check the current state, and retry later.',
  BAD_INPUT: 'Fix the arguments and retry; nothing was changed.',
};

const AFTER_EXTERNAL_FAILURE =
  'Git or a service failed. Read the error message, and check the current state before you retry.';
const OTHERWISE = 'Read the error message; do not retry the call unchanged.';

export function resultOf({ data, text }: Answer<Readonly<Record<string, unknown>>>): CallToolResult {
  return { content: [{ type: 'text', text }], structuredContent: data };
}

export interface Fault {
  readonly code: string;
  readonly message: string;
  readonly next: string;
}

/** An error as the model reads it. One that is not a `SwarmError` is a bug. */
export function faultOf(error: unknown): Fault {
  if (error instanceof SwarmError) {
    const { code, kind, message } = error;
    // The step for a code assumes its usual cause.
    return { code, message, next: kind === kindOf(code) ? (NEXT_STEPS[code] ?? OTHERWISE) : AFTER_EXTERNAL_FAILURE };
  }
  return { code: 'INTERNAL', message: messageOf(error), next: OTHERWISE };
}

export function faultText({ code, message, next }: Fault): string {
  return `${code}: ${asData(message)}\nNext: ${next}`;
}

/**
 * Errors are results, so that the model sees them. Their parts are in `_meta`, as structured content must match the
 * tool's output schema even then.
 */
export function errorResult(error: unknown): CallToolResult {
  const fault = faultOf(error);
  return {
    content: [{ type: 'text', text: faultText(fault) }],
    isError: true,
    _meta: { 'raft-manager/error': { ...fault } },
  };
}
