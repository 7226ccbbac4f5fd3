import { readFileSync } from 'node:fs';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf, SwarmError } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { present } from '../../protocol/present.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export type Attributes = Readonly<Record<string, string | number | boolean | undefined>>;

/** A part of a trace that has ended. */
export interface Span {
  /** 32 and 16 hexadecimal digits. */
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  /** Wall clock in ms. */
  readonly from: Millis;
  readonly to: Millis;
  readonly attributes: Attributes;
  /** Why it has failed; absent: it has not. */
  readonly error?: string;
}

/** What the standard variables ask for. Source: the OpenTelemetry specification, "OTLP Exporter" and "Environment Variables". */
export interface OtlpSettings {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: Millis;
  readonly resource: Attributes;
  /** From 0, none, to 1, all traces. */
  readonly ratio: number;
  readonly delayMs: Millis;
  readonly maxQueue: number;
  readonly maxBatch: number;
  /** Files with the collector's authority, and with our certificate and its key. */
  readonly files: Readonly<Partial<Record<'ca' | 'cert' | 'key', string>>>;
}

/** Undefined: no traces are wanted, or none can be sent; `warn` says why. */
export function otlpSettings(environment: Environment, warn: (text: string) => void): OtlpSettings | undefined {
  // An empty variable counts as one that is not set.
  const read = (name: string): string | undefined => environment[`OTEL_${name}`]?.trim() || undefined;
  const exporter = (name: string): string | undefined =>
    read(`EXPORTER_OTLP_TRACES_${name}`) ?? read(`EXPORTER_OTLP_${name}`);
  const number = (name: string, otherwise: number, text = read(name)): number => {
    if (text === undefined || /^\d{1,10}$/.test(text)) return Number(text ?? otherwise);
    warn(`ignoring OTEL_${name}: expected a non-negative integer, got ${text}`);
    return otherwise;
  };
  const wanted = read('TRACES_EXPORTER');
  if (read('SDK_DISABLED')?.toLowerCase() === 'true' || wanted === 'none') return undefined;
  if (wanted !== undefined && !wanted.split(',').includes('otlp')) {
    warn(`unsupported OTEL_TRACES_EXPORTER=${wanted}: expected otlp or none`);
    return undefined;
  }
  const url = endpointOf(read, wanted !== undefined);
  if (url === undefined) return undefined;
  if (!URL.canParse(url) || !/^https?:$/.test(new URL(url).protocol) || exporter('PROTOCOL') === 'grpc') {
    warn(
      `cannot export traces to ${url}${exporter('PROTOCOL') === 'grpc' ? ' with grpc' : ''}: only JSON over HTTP is supported`,
    );
    return undefined;
  }
  const { 'service.name': service = 'raft-manager', ...resource } = pairsIn(read('RESOURCE_ATTRIBUTES'));
  return {
    url: new URL(url),
    headers: pairsIn(exporter('HEADERS')),
    timeoutMs: number('EXPORTER_OTLP_TIMEOUT', 10_000, exporter('TIMEOUT')),
    resource: { ...resource, 'service.name': read('SERVICE_NAME') ?? service },
    ratio: ratioOf(read('TRACES_SAMPLER'), read('TRACES_SAMPLER_ARG'), warn),
    delayMs: number('BSP_SCHEDULE_DELAY', 5_000),
    maxQueue: number('BSP_MAX_QUEUE_SIZE', 2_048),
    maxBatch: Math.max(1, number('BSP_MAX_EXPORT_BATCH_SIZE', 512)),
    files: present({ ca: exporter('CERTIFICATE'), cert: exporter('CLIENT_CERTIFICATE'), key: exporter('CLIENT_KEY') }),
  };
}

/** Without an address none is wanted, unless the exporter is named. */
function endpointOf(read: (name: string) => string | undefined, isNamed: boolean): string | undefined {
  const whole = read('EXPORTER_OTLP_TRACES_ENDPOINT');
  const base = read('EXPORTER_OTLP_ENDPOINT') ?? (isNamed ? 'http://localhost:4318' : undefined);
  return whole ?? (base && `${base.replace(/\/$/, '')}/v1/traces`);
}

/** `key=value,key=value`, with percent encoding as in W3C Baggage. */
function pairsIn(text = ''): Record<string, string> {
  const pairs = text.split(',').flatMap((pair) => {
    const [, key, value = ''] = /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/s.exec(pair) ?? [];
    return key === undefined ? [] : [[decoded(key), decoded(value)] as const];
  });
  return Object.fromEntries(pairs);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // A lone percent sign stands for itself.
    return text;
  }
}

/** A task has no parent, so that the samplers that follow one act as their root. */
function ratioOf(sampler = 'always_on', argument = '1', warn: (text: string) => void): number {
  const ratio = Number(argument);
  switch (sampler.replace(/^parentbased_/, '')) {
    case 'always_on':
      return 1;
    case 'always_off':
      return 0;
    case 'traceidratio':
      if (ratio >= 0 && ratio <= 1) return ratio;
      warn(`ignoring OTEL_TRACES_SAMPLER_ARG: expected a number from 0 to 1, got ${argument}`);
      return 1;
    default:
      warn(`unsupported OTEL_TRACES_SAMPLER=${sampler}; exporting all traces`);
      return 1;
  }
}

/** Every process decides alike: by the last 56 bits of the id, as W3C Trace Context has them random. */
export function isSampled(traceId: string, ratio: number): boolean {
  return Number.parseInt(traceId.slice(-14), 16) >= (1 - ratio) * 2 ** 56;
}

const FIRST_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 60_000;
/** For the last spans of a process that stops. */
const LAST_FLUSH_MS = 3_000;
const RETRIED = [429, 502, 503, 504];

/**
 * Posts spans in the background. Its memory is bounded: while the collector is away, new spans are dropped once the queue is
 * full, and no work waits for it.
 */
export class OtlpExporter {
  readonly #settings: OtlpSettings;
  readonly #onTrouble: (error: SwarmError) => void;
  readonly #stop = new AbortController();
  #queue: Span[] = [];
  #dropped = 0;
  #isAway = false;
  #isClosing = false;
  #sending: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(settings: OtlpSettings, onTrouble: (error: SwarmError) => void) {
    this.#settings = settings;
    this.#onTrouble = onTrouble;
  }

  add(span: Span): void {
    const { delayMs, maxBatch, maxQueue } = this.#settings;
    if (this.#queue.length >= maxQueue) {
      this.#dropped += 1;
      return;
    }
    this.#queue.push(span);
    if (this.#queue.length >= maxBatch) this.#begin();
    else this.#timer ??= setTimeout(() => this.#begin(), delayMs).unref();
  }

  /** Sends what is left, if the collector takes it at once. */
  async close(): Promise<void> {
    clearTimeout(this.#timer);
    this.#isClosing = true;
    if (this.#isAway) return this.#stop.abort();
    const late = setTimeout(() => this.#stop.abort(), LAST_FLUSH_MS);
    this.#begin();
    await this.#sending;
    clearTimeout(late);
  }

  #begin(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#sending ??= this.#sendAll().finally(() => {
      this.#sending = undefined;
    });
  }

  async #sendAll(): Promise<void> {
    for (let failures = 0; this.#queue.length > 0 && !this.#stop.signal.aborted; ) {
      const batch = this.#queue.slice(0, this.#settings.maxBatch);
      const pauseMs = await this.#send(batch, failures);
      if (pauseMs === undefined) {
        this.#queue = this.#queue.slice(batch.length);
        this.#noteArrival();
        failures = 0;
        continue;
      }
      if (this.#isClosing) return;
      failures += 1;
      this.#isAway = true;
      await delay(pauseMs, undefined, { signal: this.#stop.signal, ref: false }).catch(() => undefined);
    }
  }

  #noteArrival(): void {
    this.#isAway = false;
    if (this.#dropped > 0) this.#report(`${this.#dropped} spans were dropped while it was unreachable`);
    this.#dropped = 0;
  }

  /** The time after which the batch is sent again; undefined: it has arrived, or is refused for good. */
  async #send(batch: readonly Span[], failures: number): Promise<Millis | undefined> {
    const pauseMs = Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** failures) * (0.5 + Math.random() / 2);
    try {
      const { retryAfter, status } = await this.#post(encodeSpans(batch, this.#settings.resource));
      if (RETRIED.includes(status))
        return retryAfter === undefined ? pauseMs : Math.min(MAX_PAUSE_MS, retryAfter * 1_000);
      if (status >= 300) this.#report(`rejected ${batch.length} spans with status ${status}`);
      return undefined;
    } catch (error) {
      if (failures === 0 && !this.#isAway) this.#report(messageOf(error));
      return pauseMs;
    }
  }

  #report(what: string): void {
    this.#onTrouble(new SwarmError('NOT_RUNNING', `trace collector at ${this.#settings.url.origin}: ${what}`));
  }

  #post(body: string): Promise<{ readonly status: number; readonly retryAfter: number | undefined }> {
    const { files, headers, timeoutMs, url } = this.#settings;
    const read = Object.fromEntries(Object.entries(files).map(([name, path]) => [name, readFileSync(path)]));
    const request = url.protocol === 'https:' ? requestHttps : requestHttp;
    const timeout = timeoutMs === 0 ? [] : [AbortSignal.timeout(timeoutMs)];
    return new Promise((resolve, reject) => {
      const sent = request(url, {
        ...read,
        method: 'POST',
        headers: { ...headers, 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) },
        signal: AbortSignal.any([this.#stop.signal, ...timeout]),
      });
      sent.on('response', (response) => {
        response.on('error', reject);
        response.resume().on('end', () => {
          const seconds = Number(response.headers['retry-after'] ?? Number.NaN);
          resolve({ status: response.statusCode ?? 0, retryAfter: Number.isNaN(seconds) ? undefined : seconds });
        });
      });
      sent.on('error', reject);
      sent.end(body);
    });
  }
}

/** `ExportTraceServiceRequest` in the JSON encoding of OTLP. */
function encodeSpans(spans: readonly Span[], resource: Attributes): string {
  const scopeSpans = [{ scope: { name: 'raft-manager' }, spans: spans.map(spanJson) }];
  return JSON.stringify({ resourceSpans: [{ resource: { attributes: attributesJson(resource) }, scopeSpans }] });
}

const INTERNAL = 1;
const ERROR = 2;

function spanJson({ attributes, error, from, to, ...ids }: Span): object {
  return {
    ...ids,
    kind: INTERNAL,
    startTimeUnixNano: nanosOf(from),
    endTimeUnixNano: nanosOf(Math.max(from, to)),
    attributes: attributesJson(attributes),
    status: error === undefined ? {} : { code: ERROR, message: error },
  };
}

/** As text, because a number cannot hold it exactly. */
function nanosOf(at: Millis): string {
  const whole = Math.floor(at);
  return `${whole}${String(Math.floor((at - whole) * 1e6)).padStart(6, '0')}`;
}

function attributesJson(attributes: Attributes): readonly object[] {
  return Object.entries(attributes).flatMap(([key, value]) =>
    value === undefined ? [] : [{ key, value: valueJson(value) }],
  );
}

function valueJson(value: string | number | boolean): object {
  if (typeof value === 'string') return { stringValue: value };
  if (typeof value === 'boolean') return { boolValue: value };
  return Number.isInteger(value) ? { intValue: String(value) } : { doubleValue: value };
}
