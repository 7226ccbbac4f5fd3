import { EventEmitter, once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { isSampled, otlpSettings, type Span } from '#swarm/telemetry/otlp.ts';
import { OtlpExporter } from '#swarm/telemetry/otlp-exporter.ts';
import { TaskTracer } from '#swarm/telemetry/task-tracer.ts';
import { Log } from '../../../support/domain/log.ts';
import { RunLog } from '../../../support/domain/run-log.ts';
import { openCollector } from '../../../support/swarm/otlp-collector.ts';

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:1/base/' };
const never = (text: string): never => {
  throw new Error(text);
};

describe('the standard variables', () => {
  test.each([
    { why: 'none', environment: {} },
    { why: 'others of OpenTelemetry alone', environment: { OTEL_SERVICE_NAME: 'x' } },
    { why: 'an empty address', environment: { OTEL_EXPORTER_OTLP_ENDPOINT: '' } },
    { why: 'a disabled SDK', environment: { ...ENDPOINT, OTEL_SDK_DISABLED: 'TRUE' } },
    { why: 'no exporter', environment: { ...ENDPOINT, OTEL_TRACES_EXPORTER: 'none' } },
  ])('ask for no traces: $why', ({ environment }) => {
    expect(otlpSettings(environment, never)).toBeUndefined();
  });

  test.each([
    { why: 'a base', environment: ENDPOINT, url: 'http://127.0.0.1:1/base/v1/traces' },
    {
      why: 'for traces alone',
      environment: { ...ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://c/x' },
      url: 'https://c/x',
    },
    { why: 'the default', environment: { OTEL_TRACES_EXPORTER: 'otlp' }, url: 'http://localhost:4318/v1/traces' },
  ])('name the address: $why', ({ environment, url }) => {
    expect(otlpSettings(environment, never)?.url.href).toBe(url);
  });

  test('name headers, resource and limits', () => {
    const environment = {
      ...ENDPOINT,
      OTEL_EXPORTER_OTLP_HEADERS: 'api-key=a%20b, x = 1=2',
      OTEL_EXPORTER_OTLP_TIMEOUT: '250',
      OTEL_RESOURCE_ATTRIBUTES: 'service.name=other,team=blue',
      OTEL_SERVICE_NAME: 'mine',
      OTEL_TRACES_SAMPLER: 'parentbased_traceidratio',
      OTEL_TRACES_SAMPLER_ARG: '0.25',
    };
    expect(otlpSettings(environment, never)).toMatchObject({
      headers: { 'api-key': 'a b', x: '1=2' },
      timeoutMs: 250,
      resource: { 'service.name': 'mine', team: 'blue' },
      ratio: 0.25,
    });
  });

  test.each([
    {
      why: 'grpc',
      environment: { ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' },
      warns: /^unsupported OTEL_EXPORTER_OTLP_PROTOCOL=grpc: traces are not exported/,
    },
    {
      why: 'protobuf, which overrides grpc',
      environment: {
        ...ENDPOINT,
        OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc',
        OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'http/protobuf',
      },
      warns: /^unsupported OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http\/protobuf: sending JSON/,
    },
    {
      why: 'an unknown exporter',
      environment: { ...ENDPOINT, OTEL_TRACES_EXPORTER: 'zipkin' },
      warns: /expected otlp or none/,
    },
    {
      why: 'an address that is none',
      environment: { OTEL_EXPORTER_OTLP_ENDPOINT: 'collector' },
      warns: /cannot export traces to collector/,
    },
    {
      why: 'a timeout that is none',
      environment: { ...ENDPOINT, OTEL_EXPORTER_OTLP_TIMEOUT: '-1' },
      warns: /expected a non-negative integer/,
    },
    { why: 'an unknown sampler', environment: { ...ENDPOINT, OTEL_TRACES_SAMPLER: 'xray' }, warns: /all traces/ },
  ])('are reported when they cannot be followed: $why', ({ environment, warns }) => {
    const warnings: string[] = [];
    otlpSettings(environment, (text) => warnings.push(text));
    expect(warnings).toEqual([expect.stringMatching(warns)]);
  });

  test('let every process take the same share of traces', () => {
    const ids = Array.from(
      { length: 400 },
      (_, at) => `${'0'.repeat(18)}${((at * 2 ** 56) / 400).toString(16).padStart(14, '0')}`,
    );
    const share = (ratio: number): number => ids.filter((id) => isSampled(id, ratio)).length;
    expect([0, 0.25, 1].map(share)).toEqual([0, 100, 400]);
  });
});

const span = (at: number): Span => ({
  traceId: 'a'.repeat(32),
  spanId: 'b'.repeat(16),
  name: `part ${at}`,
  from: 1_700_000_000_000.25,
  to: 1_700_000_000_001,
  attributes: { text: 'x', whole: 3, part: 0.5, yes: true, absent: undefined },
});

function exporterTo(url: string, changes: Readonly<Record<string, string>> = {}) {
  const warnings: string[] = [];
  const delays: number[] = [];
  const settings = otlpSettings({ OTEL_EXPORTER_OTLP_ENDPOINT: url, OTEL_BSP_SCHEDULE_DELAY: '1', ...changes }, never);
  if (settings === undefined) throw new Error('no settings');
  const events = new EventEmitter();
  const warn = (text: string): void => {
    warnings.push(text.replace(`trace collector at ${url}: `, ''));
    events.emit('warning');
  };
  const exporter = new OtlpExporter(settings, warn, async (ms) => void delays.push(ms));
  return { exporter, warnings, delays, warned: () => once(events, 'warning') };
}

describe('the exporter', () => {
  test('posts JSON as OTLP has it', async () => {
    const collector = await openCollector();
    const { exporter } = exporterTo(collector.url, { OTEL_EXPORTER_OTLP_HEADERS: 'api-key=secret' });
    exporter.add(span(1));
    await exporter.close();
    expect(collector.requests).toMatchObject([
      { path: '/v1/traces', headers: { 'content-type': 'application/json', 'api-key': 'secret' } },
    ]);
    expect(collector.spans).toEqual([
      {
        traceId: 'a'.repeat(32),
        spanId: 'b'.repeat(16),
        name: 'part 1',
        kind: 1,
        status: {},
        startTimeUnixNano: '1700000000000250000',
        endTimeUnixNano: '1700000000001000000',
        attributes: [
          { key: 'text', value: { stringValue: 'x' } },
          { key: 'whole', value: { intValue: '3' } },
          { key: 'part', value: { doubleValue: 0.5 } },
          { key: 'yes', value: { boolValue: true } },
        ],
      },
    ]);
  });

  test('retries a busy collector after the delay that it requests, and not after a 500', async () => {
    const collector = await openCollector([
      { status: 429, headers: { 'retry-after': '30' } },
      { status: 200 },
      { status: 500, body: { message: 'disk\u001b[31m full' } },
    ]);
    const { delays, exporter, warned, warnings } = exporterTo(collector.url, { OTEL_BSP_MAX_EXPORT_BATCH_SIZE: '1' });
    exporter.add(span(1));
    exporter.add(span(2));
    await warned();
    await exporter.close();
    expect(collector.spans.map(({ name }) => name)).toEqual(['part 1']);
    expect(delays.map((ms) => Math.floor(ms / 1_000))).toEqual([30]);
    expect(warnings).toEqual(['dropped 1 span: HTTP 500: disk full']);
  });

  test('backs off and gives up although the collector sends Retry-After: 0', async () => {
    const collector = await openCollector(Array(100).fill({ status: 503, headers: { 'retry-after': '0' } }));
    const { delays, exporter, warned, warnings } = exporterTo(collector.url);
    exporter.add(span(1));
    await warned();
    await exporter.close();
    expect(Math.min(...delays)).toBeGreaterThanOrEqual(1_000);
    expect(warnings).toEqual([expect.stringMatching(/^dropped 1 span: HTTP 503 \(gave up after \d\d? attempts/)]);
  });

  test('sends nothing more, even at shutdown, during a requested delay that exceeds the limit', async () => {
    const collector = await openCollector([{ status: 429, headers: { 'retry-after': '900' } }]);
    const { exporter, warned, warnings } = exporterTo(collector.url);
    exporter.add(span(1));
    await warned();
    exporter.add(span(2));
    await exporter.close();
    expect(collector.requests).toHaveLength(1);
    expect(warnings).toEqual([
      expect.stringMatching(/a wait of 15 min/),
      expect.stringMatching(/ min.* of its Retry-After/),
    ]);
  });

  test('states the wait that the collector requests at shutdown', async () => {
    const collector = await openCollector([{ status: 429, headers: { 'retry-after': '30' } }]);
    const { exporter, warnings } = exporterTo(collector.url);
    exporter.add(span(1));
    await exporter.close();
    expect(warnings).toEqual([expect.stringMatching(/HTTP 429 \(a wait of 30 s is required/)]);
  });

  test('reports a partial success without retrying it, and adds up later losses', async () => {
    const partials = [
      { errorMessage: 'deprecated' },
      { rejectedSpans: '1', errorMessage: 'too old' },
      {},
      { rejectedSpans: 1 },
      { rejectedSpans: '1', errorMessage: 'too large' },
    ];
    const collector = await openCollector(
      partials.map((partialSuccess) => ({ status: 200, body: { partialSuccess } })),
    );
    const { exporter, warnings } = exporterTo(collector.url, { OTEL_BSP_MAX_EXPORT_BATCH_SIZE: '1' });
    for (let at = 0; at < partials.length; at += 1) exporter.add(span(at));
    while (collector.requests.length < partials.length) await collector.received();
    await exporter.close();
    expect(collector.requests).toHaveLength(partials.length);
    expect(warnings).toEqual([
      'spans were accepted with a warning: deprecated',
      'dropped 1 span: partial success: too old',
      'dropped 2 spans: partial success: too large',
    ]);
  });

  test('bounds its queue, does not retry at shutdown, and accounts for every span', async () => {
    const collector = await openCollector([{ status: 503 }]);
    const limits = { OTEL_BSP_MAX_QUEUE_SIZE: '3', OTEL_BSP_MAX_EXPORT_BATCH_SIZE: '1' };
    const { exporter, warnings } = exporterTo(collector.url, limits);
    for (let at = 0; at < 1_000; at += 1) exporter.add(span(at));
    await exporter.close();
    expect(collector.requests).toHaveLength(1);
    expect(warnings).toEqual([
      'dropped 3 spans: HTTP 503',
      'dropped 997 spans: the queue was full (OTEL_BSP_MAX_QUEUE_SIZE)',
    ]);
  });
});

test('coordinator and worker report one trace, though they only share the log', async () => {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  const reported: Span[] = [];
  const tracerOf = (instance: string): TaskTracer =>
    new TaskTracer({ clusterId: 'c', instance, agent: 'coder', version: '1', onWarning: never }, 1, {
      add: (one) => reported.push(one),
      close: async () => undefined,
    });
  const coordinator = tracerOf('n1').plugin({ machine: log.machine } as PluginHost);
  const follower = tracerOf('n2').plugin({ machine: log.machine } as PluginHost);
  coordinator.onLeading?.();
  const apply = (body: Parameters<Log['apply']>[0]): void => {
    const { events } = log.apply(body);
    for (const plugin of [coordinator, follower]) plugin.onApplied?.(log.index, events);
  };
  apply({ kind: 'submit', key: 'k', tasks: [{ id: 'a' }] } as never);
  apply({ kind: 'claim', requestId: 'r', claimant: { id: 'n2', capabilities: [] } });
  const fence = log.index;
  const { measure, traceparent } = tracerOf('n2').attemptOf(log.task('a'), fence);
  const usage = { ...NO_USAGE, inputTokens: 2, cacheReadTokens: 3, outputTokens: 4, model: 'claude-x' };
  await measure?.(
    'work',
    async () => 'done',
    () => ({ usage }),
  );
  await expect(
    measure?.(
      'verify',
      () => Promise.reject(new Error('red')),
      () => ({}),
    ),
  ).rejects.toThrow('red');
  apply({
    kind: 'fail',
    taskId: 'a',
    fence,
    output: '',
    hooks: [],
    reason: 'red',
    next: 'final',
    code: 'VERIFY_FAILED',
  });

  const byName = new Map(reported.map((one) => [one.name, one]));
  expect([...byName.keys()]).toEqual(['work', 'verify', 'wait', 'attempt', 'task']);
  expect(new Set(reported.map(({ traceId }) => traceId)).size).toBe(1);
  const [task, attempt] = [byName.get('task'), byName.get('attempt')];
  expect(traceparent).toBe(`00-${task?.traceId}-${attempt?.spanId}-01`);
  expect(reported.map(({ parentSpanId }) => parentSpanId)).toEqual([
    attempt?.spanId,
    attempt?.spanId,
    task?.spanId,
    task?.spanId,
    undefined,
  ]);
  expect(byName.get('work')?.attributes).toMatchObject({
    'gen_ai.operation.name': 'invoke_agent',
    'gen_ai.provider.name': 'anthropic',
    'gen_ai.response.model': 'claude-x',
    'gen_ai.usage.input_tokens': 5,
    'gen_ai.usage.output_tokens': 4,
  });
  expect(reported.map(({ error }) => error)).toEqual([undefined, 'red', undefined, 'VERIFY_FAILED', 'red']);
});

test('dropping a failed task does not report its span again', () => {
  const log = new RunLog();
  log.enter('r', 'running');
  const reported: string[] = [];
  const options = { clusterId: 'c', instance: 'n1', agent: 'coder', version: '1', onWarning: never };
  const tracer = new TaskTracer(options, 1, { add: ({ name }) => reported.push(name), close: async () => undefined });
  const plugin = tracer.plugin({ machine: log.machine } as PluginHost);
  plugin.onLeading?.();
  const fail = { kind: 'fail', taskId: 'r/a', fence: log.claim('r/a'), reason: 'red', next: 'final' } as const;
  for (const command of [fail, { kind: 'cancel', taskId: 'r/a' } as const]) {
    const { events } = log.apply(command);
    plugin.onApplied?.(log.index, events);
  }
  expect([log.state('r/a'), reported]).toEqual(['cancelled', ['wait', 'attempt', 'task']]);
});
