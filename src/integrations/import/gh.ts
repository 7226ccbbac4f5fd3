/** Runs `gh` under the retry policy, and turns its failures into errors that name the cause. */
import { type ErrorKind, externalError, hasCode, SwarmError } from '#base/errors/errors.ts';
import { isTransientStatus } from '#base/errors/retry.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { type Attempted, retryAfterMs, retrying } from '#base/time/service-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { clip } from '#base/values/text.ts';
import type { Tool, ToolResult } from './tool.ts';

export interface GhRequest {
  /** Written to standard input. */
  readonly input?: string;
  /**
   * Required for a write that is not idempotent, because GitHub may have executed a request that failed. Called before
   * each retry; resolves to the output to use if the write took effect, and to undefined if it must be repeated.
   */
  readonly findEarlier?: () => Promise<string | undefined>;
  /** Whether the caller can ask for less. A timeout is then retried only once, because it may be due to the size of the request. */
  readonly isDivisible?: boolean;
}

export interface GhResult extends ToolResult {
  /** The HTTP status, if `gh` reported it. */
  readonly status?: number | undefined;
}

/**
 * Runs `gh`, retries transient failures, and returns its trimmed output.
 *
 * @throws SwarmError UNAVAILABLE for an outage or a rate limit, TIMEOUT if `gh` does not finish, and otherwise BAD_INPUT.
 */
export async function runGh(gh: Tool, args: readonly string[], request: GhRequest = {}): Promise<string> {
  const result = await tryGh(gh, args, request);
  if (result.exitCode !== 0) throw ghErrorOf(result);
  return result.stdout.trim();
}

/**
 * Runs `gh` and retries transient failures. Unlike `runGh`, it returns a permanent failure as its result.
 *
 * @throws SwarmError if a transient failure persists.
 */
export function tryGh(gh: Tool, args: readonly string[], request: GhRequest = {}): Promise<GhResult> {
  const { findEarlier, input } = request;
  // Only `gh api` can print the response headers. With `--paginate`, they would be interleaved with the pages.
  const hasHeaders = args[0] === 'api' && !args.includes('--paginate');
  return retrying(async (failures): Promise<Attempted<GhResult>> => {
    const earlier = failures === 0 ? undefined : await findEarlier?.();
    if (earlier !== undefined) return { kind: 'done', value: { exitCode: 0, stdout: earlier, stderr: '' } };
    try {
      const output = await gh(hasHeaders ? [...args, '--include'] : args, input);
      return classify(hasHeaders ? splitHeaders(output) : { result: output, headers: new Map() }, failures, request);
    } catch (error) {
      if (!hasCode(error, 'TIMEOUT')) throw error;
      return { kind: 'transient', error };
    }
  }, gh.retry);
}

interface Response {
  readonly result: GhResult;
  /** The response headers, by lowercase name. */
  readonly headers: ReadonlyMap<string, string>;
}

function splitHeaders(output: ToolResult): Response {
  const [head, status, fields = ''] = /^HTTP\/[\d.]+ (\d{3}).*\r?\n((?:.+\r?\n)*)\r?\n/.exec(output.stdout) ?? [];
  if (head === undefined) return { result: output, headers: new Map() };
  const pairs = [...fields.matchAll(/^([\w-]+): *(.*)/gm)];
  return {
    result: { ...output, stdout: output.stdout.slice(head.length), status: Number(status) },
    headers: new Map(pairs.map(([, name = '', value = '']) => [name.toLowerCase(), value])),
  };
}

/**
 * Errors of Go's HTTP client, which `gh` prints unchanged except for a failed DNS lookup. Any failure before the response starts
 * with the method and the URL, and any failure of a socket with its operation. The others occur while the body is read.
 */
const CONNECTION_ERROR =
  /\b(?:Get|Post|Put|Patch|Delete) "https?:[^"]*": |\b(?:dial|read|write) (?:tcp|udp|unix)|error connecting to|no such host|connection (?:refused|reset)|broken pipe|\bEOF$|end of JSON input|(?:i\/o|handshake) timeout|Client\.Timeout|deadline exceeded|stream error|\b(?:http2|tls): |server closed idle/im;
const CERTIFICATE_ERROR = /\bx509: /;
/** GraphQL reports an internal error or a timeout with status 200. */
const GRAPHQL_FAILURE = /something went wrong while executing your query|respond to your request in time/i;
/**
 * Matches a transient GraphQL error in a response body. Quotes in an issue's text are escaped there, so that text
 * cannot match.
 */
const GRAPHQL_UNAVAILABLE = /"type": ?"(?:SERVICE_UNAVAILABLE|INTERNAL)"/;
const SECONDARY_LIMIT = /secondary rate limit|abuse detection|submitted too quickly/i;
const PRIMARY_LIMIT = /rate limit (?:already )?exceeded/i;
const SECONDARY_LIMIT_WAIT_MS = 60_000;

function classify({ headers, result }: Response, failures: number, { isDivisible }: GhRequest): Attempted<GhResult> {
  const { exitCode, stderr } = result;
  const status = statusOf(result);
  const done = { kind: 'done', value: { ...result, status } } as const;
  if (exitCode === 0 || exitCode === undefined) return done;
  if (isDivisible && failures > 0 && isTimeout(result)) return done;
  // GitHub's clock, because the local one may differ.
  const now = Date.parse(headers.get('date') ?? '') || Date.now();
  const requestedMs = retryAfterMs(headers.get('retry-after'), now);
  const error = ghErrorOf(result);
  if (error.kind === 'rate-limit') {
    // https://docs.github.com/rest/using-the-rest-api/rate-limits-for-the-rest-api#exceeding-the-rate-limit
    const waitMs = requestedMs ?? untilResetMs(headers, now);
    if (waitMs === undefined && PRIMARY_LIMIT.test(stderr)) throw error;
    return { kind: 'transient', error, requestedMs: waitMs ?? SECONDARY_LIMIT_WAIT_MS * 2 ** failures };
  }
  // It ends when the machine leaves a network with a login page, but not within the seconds of a retry.
  if (CERTIFICATE_ERROR.test(stderr)) throw error;
  return error.kind === 'unavailable' ? { kind: 'transient', error, requestedMs } : done;
}

function untilResetMs(headers: Response['headers'], now: Millis): Millis | undefined {
  const resetAt = Number(headers.get('x-ratelimit-reset')) * 1_000;
  return headers.get('x-ratelimit-remaining') === '0' && resetAt > 0 ? Math.max(0, resetAt - now) : undefined;
}

function isUnavailable(result: GhResult): boolean {
  const { stderr, stdout } = result;
  const status = statusOf(result);
  if (status !== undefined && status >= 400) return isTransientStatus(status);
  return CONNECTION_ERROR.test(stderr) || GRAPHQL_FAILURE.test(stderr) || GRAPHQL_UNAVAILABLE.test(stdout);
}

/** Whether GitHub may have ended a request for its duration, which it limits to ten seconds. */
export function isTimeout(result: GhResult): boolean {
  return [502, 504].includes(statusOf(result) ?? 0) || GRAPHQL_FAILURE.test(result.stderr);
}

function statusOf({ status, stderr }: GhResult): number | undefined {
  const [, digits] = /(?:\bHTTP|non-200 OK status code:) (\d{3})\b/.exec(stderr) ?? [];
  return status ?? (digits === undefined ? undefined : Number(digits));
}

/** The refusals that callers tell apart. */
const REFUSALS = {
  noRemote: /no git remotes|not a git repository|none of the git remotes/i,
  duplicatePullRequest: /pull request already exists/i,
};

/** True for an error of `runGh` with this cause. */
export function isGhRefusal(error: unknown, refusal: keyof typeof REFUSALS): boolean {
  return error instanceof SwarmError && error.details.refusal === refusal;
}

/** Error messages of gh 2 (`internal/ghcmd`, `pkg/cmd/factory`) and GitHub's API, and the message to report. */
const KNOWN_ERRORS: readonly (readonly [RegExp, string])[] = [
  [REFUSALS.noRemote, 'the current directory has no remote on GitHub; specify the repository with --repo OWNER/NAME'],
  [/gh auth login|HTTP 401|bad credentials/i, 'gh is not logged in; run "gh auth login"'],
  [
    /resolve to a repository/i,
    'the repository does not exist on GitHub, or you do not have access to it; check --repo',
  ],
];

const MAX_CAUSE_CHARS = 500;

/** The error for a failed call, in one line. */
export function ghErrorOf(failure: GhResult): SwarmError {
  const { exitCode, stderr } = failure;
  const status = statusOf(failure);
  const refusal = Object.entries(REFUSALS).find(([, pattern]) => pattern.test(stderr))?.[0];
  const error = (message: string, kind: ErrorKind = 'service'): SwarmError =>
    externalError(isUnavailable(failure) ? 'unavailable' : kind, message, { refusal });
  if (exitCode === undefined) {
    return error('gh was not found; install the GitHub CLI (https://cli.github.com), and run "gh auth login"', 'input');
  }
  if (PRIMARY_LIMIT.test(stderr)) {
    const message = 'GitHub rate limit exceeded; retry after the reset time that "gh api rate_limit" shows';
    return externalError('rate-limit', message);
  }
  if (status === 429 || SECONDARY_LIMIT.test(stderr)) {
    return externalError('rate-limit', 'GitHub secondary rate limit exceeded');
  }
  // gh exits with 4 when authentication is required.
  const known = KNOWN_ERRORS.find(([pattern]) => pattern.test(exitCode === 4 ? 'gh auth login' : stderr))?.[1];
  if (known !== undefined) return error(known, 'input');
  const cause = causeIn(stderr) || `exit code ${exitCode}`;
  if (status === undefined || status < 400) {
    return error(CONNECTION_ERROR.test(stderr) ? `cannot connect to GitHub: ${cause}` : `gh: ${cause}`);
  }
  const hint = status === 404 ? '; check that the repository exists and that you have access to it' : '';
  return error(`gh: ${cause}${cause.includes(String(status)) ? '' : ` (HTTP ${status})`}${hint}`);
}

/** The cause may follow warnings and span several lines. The usage text after an unknown flag is not part of it. */
function causeIn(stderr: string): string {
  const lines = plainLines(stderr.split(/^Usage: /m)[0] ?? '').map((line) => line.trim().replace(/^gh: /, ''));
  const causes = lines.filter((line) => line !== '' && !/^(?:warning:|Creating (?:draft )?pull request)/i.test(line));
  return clip([...new Set(causes)].join('; '), MAX_CAUSE_CHARS);
}
