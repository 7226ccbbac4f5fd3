import { sha256Of } from '#base/shell/digest.ts';
import { systemClock, wallTimeOf } from '#base/time/clock.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import { type AttemptJson, isFinished, readyAtOf, type TaskJson, type TaskRecord } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { tokensOf, type Usage, usdOf } from '#domain/task/usage.ts';
import type { AttemptTrace } from '#work/attempt/port.ts';
import type { Measure, PartEnd } from '#work/merge-queue/measure.ts';
import type { PluginFactory } from '../server/instance-plugin.ts';
import { type Attributes, isSampled, otlpSettings, type Span } from './otlp.ts';
import { OtlpExporter } from './otlp-exporter.ts';

export interface TracerOptions {
  readonly clusterId: string;
  /** Id and agent of this instance. */
  readonly instance: string;
  readonly agent: string;
  readonly version: string;
  /** Called for settings that cannot be followed, and for spans that were lost. */
  onWarning(text: string): void;
}

/** Undefined unless the standard variables of OpenTelemetry ask for traces. */
export function openTracer(
  environment: Readonly<Record<string, string | undefined>>,
  options: TracerOptions,
): TaskTracer | undefined {
  const { instance, onWarning, version } = options;
  const settings = otlpSettings(environment, onWarning);
  if (settings === undefined) return undefined;
  const resource = { 'service.version': version, 'service.instance.id': instance, ...settings.resource };
  const exporter = new OtlpExporter({ ...settings, resource }, (text) => onWarning(`instance ${instance}: ${text}`));
  return new TaskTracer(options, settings.ratio, exporter);
}

/**
 * One trace a task. The coordinator reports what the log says: the task, its waiting and its attempts, also of workers that
 * were lost. The worker reports the parts that only it sees. Ids follow from swarm, task and fence, so that both fit together
 * and nothing has to be in the log.
 */
export class TaskTracer {
  readonly #options: TracerOptions;
  readonly #ratio: number;
  readonly #exporter: Pick<OtlpExporter, 'add' | 'close'>;

  constructor(options: TracerOptions, ratio: number, exporter: Pick<OtlpExporter, 'add' | 'close'>) {
    this.#options = options;
    this.#ratio = ratio;
    this.#exporter = exporter;
  }

  /** Reports ended attempts and tasks while this instance coordinates. */
  readonly plugin: PluginFactory = ({ machine }) => {
    let isLeading = false;
    const find = (id: string): TaskJson | undefined => {
      const record = machine.tasks.get(id);
      return record && toJson(record);
    };
    return {
      onLeading: () => {
        isLeading = true;
      },
      onNotLeading: () => {
        isLeading = false;
      },
      onApplied: (_index, events) => {
        if (isLeading) for (const event of events) this.#onEvent(event, find);
      },
      stop: () => this.#exporter.close(),
    };
  };

  #onEvent(event: TaskEvent, find: (id: string) => TaskJson | undefined): void {
    const task = event.type === 'task' ? find(event.taskId) : undefined;
    if (event.type !== 'task' || task === undefined) return;
    const attempt = task.history?.findLast(({ fence }) => fence === event.fence);
    if (attempt !== undefined && attempt.endedAt !== null) this.#reportAttempt(task, attempt, find);
    // The span of a failed task has already ended when the task is dropped.
    if (isFinished(event.to) && event.from !== 'failed') this.#reportTask(task);
  }

  attemptOf(record: Pick<TaskRecord, 'id' | 'submittedIndex'>, fence: number): AttemptTrace {
    const traceId = this.#traceOf(record);
    const parentSpanId = spanOf(traceId, fence);
    const sampled = isSampled(traceId, this.#ratio);
    const traceparent = `00-${traceId}-${parentSpanId}-${sampled ? '01' : '00'}`;
    if (!sampled) return { traceparent, measure: undefined };
    let count = 0;
    const measure: Measure = async (name, work, describe) => {
      const from = wallTimeOf(systemClock);
      const begun = performance.now();
      count += 1;
      const ids = { traceId, parentSpanId, spanId: spanOf(traceId, fence, count) };
      const report = ({ error, usage }: PartEnd): void => {
        const to = from + performance.now() - begun;
        const attributes = usage === undefined ? {} : { ...this.#agentAttributes, ...usageAttributes(usage) };
        this.#exporter.add({ ...ids, name, from, to, attributes, ...(error === undefined ? {} : { error }) });
      };
      try {
        const result = await work();
        report(describe(result));
        return result;
      } catch (error) {
        report({ error: error instanceof Error ? error.message : String(error) });
        throw error;
      }
    };
    return { traceparent, measure };
  }

  get #agentAttributes(): Attributes {
    const { agent, instance } = this.#options;
    return { 'gen_ai.operation.name': 'invoke_agent', 'gen_ai.agent.name': agent, 'gen_ai.agent.id': instance };
  }

  #traceOf({ id, submittedIndex }: Pick<TaskJson, 'id' | 'submittedIndex'>): string {
    return digits(32, this.#options.clusterId, id, submittedIndex);
  }

  #reportTask(task: TaskJson): void {
    const { attempts, endedAt, id, reason, state, submittedAt = 0, title, usage } = task;
    const traceId = this.#traceOf(task);
    this.#add({
      traceId,
      spanId: spanOf(traceId),
      name: 'task',
      from: submittedAt,
      to: endedAt ?? submittedAt,
      attributes: {
        'raft_manager.task.id': id,
        'raft_manager.task.title': title,
        'raft_manager.task.state': state,
        'raft_manager.task.attempts': attempts,
        ...totalAttributes(usage),
      },
      ...(state === 'failed' ? { error: reason } : {}),
    });
  }

  #reportAttempt(task: TaskJson, attempt: AttemptJson, find: (id: string) => TaskJson | undefined): void {
    const { agent, code, endedAt, fence, outcome, startedAt, usage } = attempt;
    const traceId = this.#traceOf(task);
    const parentSpanId = spanOf(traceId);
    const before = task.history?.findLast((one) => one.fence < fence);
    const from = startedAt ?? endedAt ?? 0;
    const free = before?.endedAt ?? readyAtOf(task, find);
    const ids = { traceId, parentSpanId };
    this.#add({
      ...ids,
      spanId: spanOf(traceId, fence, 0),
      name: 'wait',
      from: Math.min(free, from),
      to: from,
      attributes: {},
    });
    this.#add({
      ...ids,
      spanId: spanOf(traceId, fence),
      name: 'attempt',
      from,
      to: endedAt ?? from,
      attributes: {
        'raft_manager.task.id': task.id,
        'raft_manager.agent': agent,
        'raft_manager.fence': fence,
        'raft_manager.outcome': outcome ?? undefined,
        'raft_manager.code': code ?? undefined,
        ...totalAttributes(usage),
      },
      ...(outcome === 'failed' || outcome === 'lost' ? { error: code ?? outcome } : {}),
    });
  }

  #add(span: Span): void {
    if (isSampled(span.traceId, this.#ratio)) this.#exporter.add(span);
  }
}

/** Uses different keys from `usageAttributes` to avoid double counting. */
function totalAttributes(usage: Usage | null): Attributes {
  if (usage === null) return {};
  const { costMicros, unpricedTokens } = usage;
  const cost = unpricedTokens === undefined ? usdOf(costMicros) : undefined;
  return { 'raft_manager.tokens': tokensOf(usage), 'raft_manager.cost_usd': cost };
}

const PROVIDERS: readonly (readonly [RegExp, string])[] = [
  [/^claude/, 'anthropic'],
  [/^(gpt|o\d|codex)/, 'openai'],
  [/^gemini/, 'gcp.gemini'],
];

/**
 * The span attributes for what a model has used. Source: the semantic conventions for generative AI, in which input
 * tokens include those read from and written to a cache.
 */
function usageAttributes(usage: Usage): Attributes {
  const { cacheReadTokens, cacheWriteTokens, inputTokens, model, outputTokens } = usage;
  return {
    'gen_ai.provider.name': PROVIDERS.find(([models]) => models.test(model ?? ''))?.[1],
    'gen_ai.response.model': model,
    'gen_ai.usage.input_tokens': inputTokens + cacheReadTokens + cacheWriteTokens,
    'gen_ai.usage.output_tokens': outputTokens,
    'gen_ai.usage.cache_read.input_tokens': cacheReadTokens,
    'gen_ai.usage.cache_creation.input_tokens': cacheWriteTokens,
  };
}

/**
 * The span id of the task, of its attempt under `fence`, or of part number `part` of that attempt, where part 0 is the
 * wait before the attempt.
 */
function spanOf(traceId: string, fence?: number, part?: number): string {
  return digits(16, traceId, fence ?? 'task', part ?? 'whole');
}

function digits(count: number, ...names: readonly (string | number)[]): string {
  return sha256Of(JSON.stringify(names)).slice(0, count);
}
