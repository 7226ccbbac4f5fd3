/** Sends spans to a collector. Source: https://opentelemetry.io/docs/specs/otlp/#otlphttp */
import { readFileSync } from 'node:fs';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import * as z from 'zod/mini';
import { externalError, messageOf, reworded, SwarmError } from '#base/errors/errors.ts';
import { isConnectionError, kindOfStatus, RETRY_POLICY, type RetryPolicy } from '#base/errors/retry.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { plain } from '#base/shell/plain-text.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import { type Attempted, requestFailureOf, retryAfterMs, retrying } from '#base/time/service-retry.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { clip, counted } from '#base/values/text.ts';
import { encodeSpans, type OtlpSettings, type Span } from './otlp.ts';

/** The specification forbids retrying any other status, including 408 and 500. */
const RETRYABLE_STATUSES = [429, 502, 503, 504];
/** Nothing waits for an export, so it uses all of the policy's time, which outlasts a restart of the collector. */
const POLICY: RetryPolicy = { ...RETRY_POLICY, maxAttempts: Number.POSITIVE_INFINITY };
/** The longest `Retry-After` that is honoured between batches. */
const MAX_THROTTLE_MS = 3_600_000;
/** The time that a stopping process has for its last spans. */
const LAST_FLUSH_MS = 3_000;
/** Losses after the first are added up, and reported at most this often. */
const REPORT_INTERVAL_MS = 600_000;
const MAX_RESPONSE_CHARS = 65_536;
const MAX_REASON_CHARS = 300;

/** `ExportTraceServiceResponse`, or `Status` after a failure. An int64 is a string or a number in JSON. */
const responseSchema = z.object({
  message: z.optional(z.string()),
  partialSuccess: z.nullish(
    z.object({ rejectedSpans: z.optional(z.coerce.number()), errorMessage: z.optional(z.string()) }),
  ),
});

interface Response {
  readonly status: number;
  readonly retryAfter: string | undefined;
  readonly body: string;
}

/** Exports spans in the background. No work waits for it: while the queue is full, new spans are dropped and counted. */
export class OtlpExporter {
  readonly #settings: OtlpSettings;
  readonly #warn: (text: string) => void;
  readonly #wait: typeof sleep;
  /** Ends delays. */
  readonly #closing = new AbortController();
  /** Ends requests. */
  readonly #stop = new AbortController();
  /** Includes the batch that is being sent. */
  readonly #queue: Span[] = [];
  /** Spans that were lost since the last report, and the latest cause. */
  #lost = { count: 0, cause: '' };
  #overflowed = 0;
  #hasCollectorWarned = false;
  /** Times of `performance.now()`. */
  #nextReportAt = 0;
  #throttledUntil = 0;
  #sending: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(settings: OtlpSettings, warn: (text: string) => void, wait = sleep) {
    this.#settings = settings;
    this.#warn = (text) => warn(`trace collector at ${settings.url.origin}: ${text}`);
    this.#wait = wait;
  }

  add(span: Span): void {
    const { delayMs, maxBatch, maxQueue } = this.#settings;
    if (this.#queue.length >= maxQueue) {
      this.#overflowed += 1;
      return;
    }
    this.#queue.push(span);
    if (this.#queue.length >= Math.min(maxBatch, maxQueue)) this.#start();
    else this.#timer ??= setTimeout(() => this.#start(), delayMs).unref();
  }

  /** Sends the remaining spans until a request fails or `LAST_FLUSH_MS` has passed, and reports all losses. */
  async close(): Promise<void> {
    const deadline = setTimeout(() => this.#stop.abort(new Error('no response before shutdown')), LAST_FLUSH_MS);
    this.#closing.abort();
    this.#start();
    await this.#sending;
    clearTimeout(deadline);
    this.#reportLosses();
  }

  #start(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#sending ??= this.#sendAll().finally(() => {
      this.#sending = undefined;
    });
  }

  async #sendAll(): Promise<void> {
    const { signal } = this.#closing;
    const wait = (ms: Millis): Promise<void> => this.#wait(ms, signal);
    while (this.#queue.length > 0) {
      // The delay that the collector requested also applies after its batch was given up.
      const throttledMs = this.#throttledUntil - performance.now();
      if (throttledMs > 0) await wait(throttledMs);
      const batch = this.#queue.slice(0, this.#settings.maxBatch);
      const body = encodeSpans(batch, this.#settings.resource);
      try {
        this.#onAccepted(await retrying(() => this.#attempt(body), { policy: POLICY, wait }));
        this.#queue.splice(0, batch.length);
      } catch (error) {
        const dropped = this.#queue.splice(0, signal.aborted ? this.#queue.length : batch.length);
        this.#lose(dropped.length, messageOf(error));
      }
      if (!signal.aborted && performance.now() >= this.#nextReportAt) this.#reportLosses();
    }
  }

  /** Makes one attempt to post `body` to the collector. During shutdown, every failure is permanent. */
  async #attempt(body: string): Promise<Attempted<string>> {
    const isClosing = (): boolean => this.#closing.signal.aborted;
    const throttledMs = Math.ceil(this.#throttledUntil - performance.now());
    if (isClosing() && throttledMs > 0) {
      throw new SwarmError('BUSY', `${durationText(throttledMs)} of its Retry-After delay remained at shutdown`);
    }
    let response: Response;
    try {
      response = await this.#post(body);
    } catch (cause) {
      const error = externalError('unavailable', requestFailureOf(cause));
      if (isClosing() || !isConnectionError(cause)) throw error;
      return { kind: 'transient', error };
    }
    const { retryAfter, status } = response;
    this.#throttledUntil = 0;
    if (status >= 200 && status < 300) return { kind: 'done', value: response.body };
    const reason = reasonIn(responseSchema.safeParse(parseJson(response.body)).data?.message);
    const hint = status === 415 ? '; the collector must accept JSON' : '';
    const error = externalError(kindOfStatus(status), `HTTP ${status}${reason}${hint}`);
    if (!RETRYABLE_STATUSES.includes(status)) throw error;
    const requestedMs = retryAfterMs(retryAfter, Date.now());
    if (isClosing()) throw withRequestedWait(error, requestedMs);
    this.#throttledUntil = performance.now() + Math.min(requestedMs ?? 0, MAX_THROTTLE_MS);
    return { kind: 'transient', error, requestedMs };
  }

  /** A partial success must not be retried. Without rejected spans, its message is a warning. */
  #onAccepted(body: string): void {
    const { errorMessage, rejectedSpans = 0 } = responseSchema.safeParse(parseJson(body)).data?.partialSuccess ?? {};
    if (rejectedSpans > 0) {
      this.#lose(rejectedSpans, `partial success${reasonIn(errorMessage)}`);
    } else if (errorMessage && !this.#hasCollectorWarned) {
      this.#hasCollectorWarned = true;
      this.#warn(`spans were accepted with a warning${reasonIn(errorMessage)}`);
    }
  }

  #lose(count: number, cause: string): void {
    this.#lost = { count: this.#lost.count + count, cause };
  }

  #reportLosses(): void {
    const losses = [this.#lost, { count: this.#overflowed, cause: 'the queue was full (OTEL_BSP_MAX_QUEUE_SIZE)' }];
    for (const { cause, count } of losses.filter((loss) => loss.count > 0)) {
      this.#warn(`dropped ${counted(count, 'span')}: ${cause}`);
      this.#nextReportAt = performance.now() + REPORT_INTERVAL_MS;
    }
    this.#lost = { count: 0, cause: '' };
    this.#overflowed = 0;
  }

  #post(body: string): Promise<Response> {
    const { files, headers, timeoutMs, url } = this.#settings;
    const tls = Object.fromEntries(Object.entries(files).map(([name, path]) => [name, readFileSync(path)]));
    const request = url.protocol === 'https:' ? requestHttps : requestHttp;
    const timeout = timeoutMs === 0 ? [] : [AbortSignal.timeout(timeoutMs)];
    return new Promise((resolve, reject) => {
      const sent = request(url, {
        ...tls,
        method: 'POST',
        headers: { ...headers, 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) },
        signal: AbortSignal.any([this.#stop.signal, ...timeout]),
      });
      sent.on('response', (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          if (text.length < MAX_RESPONSE_CHARS) text += chunk;
        });
        response.on('error', reject);
        response.on('end', () => {
          resolve({ status: response.statusCode ?? 0, retryAfter: response.headers['retry-after'], body: text });
        });
      });
      sent.on('error', reject);
      sent.end(body);
    });
  }
}

function withRequestedWait(error: SwarmError, requestedMs: Millis = 0): SwarmError {
  if (requestedMs === 0) return error;
  const reason = `a wait of ${durationText(requestedMs)} is required, and nothing is retried at shutdown`;
  return reworded(error, `${error.message} (${reason})`);
}

/** The collector's message as a printable suffix. */
function reasonIn(message: string | undefined): string {
  return message ? `: ${clip(plain(message), MAX_REASON_CHARS)}` : '';
}
