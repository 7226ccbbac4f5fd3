import { FAILED, type Failure } from './failures.ts';

/** What a client or service reports about a failure. */
export interface FailureReport {
  /** HTTP status of the failed request. */
  readonly status?: number | undefined;
  /** Machine-readable names: error types, error codes and finish reasons. */
  readonly types?: readonly (string | null | undefined)[];
  /** The error message or response body. Never text that the model or a command wrote. */
  readonly text?: string;
}

interface Rule {
  readonly failure: Failure;
  readonly status?: (status: number) => boolean;
  readonly type?: RegExp;
  readonly wording?: RegExp;
  /**
   * The more general failures under whose status or type services report this one. This rule's `type` and `wording`
   * override a match by status or type only for those failures.
   */
  readonly narrows?: readonly Failure[];
}

const oneOf =
  (...statuses: readonly number[]) =>
  (status: number): boolean =>
    statuses.includes(status);

/**
 * The rules that recognize failures. Within each step of `classify`, the first matching rule applies.
 * `docs/reference/errors.md` lists the codes.
 */
const RULES: readonly Rule[] = [
  { failure: FAILED.MAX_TURNS, type: /^(error_max_turns|FatalTurnLimitedError)$/ },
  { failure: FAILED.BUDGET, type: /^error_max_budget_usd$/ },
  {
    failure: FAILED.BILLING,
    status: oneOf(402),
    type: /billing|spend_?limit|^(insufficient_quota|usage_not_included)$/i,
    // Google asks to "check your plan and billing details" at every rate limit, so only OpenAI's sentence counts.
    wording:
      /spend(ing)?.?(limit|cap)|reached your specified .{0,40}usage limits|credit balance|out of credits|insufficient (credits|balance)|billing (to be enabled|account .{0,40}(disabled|closed))|^quota exceeded\. check your plan|upgrade to plus: /i,
    narrows: [FAILED.BAD_REQUEST, FAILED.API_KEY, FAILED.RATE_LIMITED],
  },
  {
    failure: FAILED.USAGE_LIMIT,
    type: /^usage_limit_reached$/,
    wording:
      /(?<!not your )usage limit|(hit|reached) your (?!.{0,40}rate.?limit).{0,40}limit|exhausted your .{0,40}quota|quota will reset|(tokens|requests) per day/i,
    narrows: [FAILED.API_KEY, FAILED.RATE_LIMITED],
  },
  {
    failure: FAILED.CONTEXT_FULL,
    status: oneOf(413),
    type: /^(context_length_exceeded|model_context_window_exceeded|prompt_too_long|request_too_large|ContextOverflowError)$/,
    wording:
      /(prompt|input) is too long|context (window|length|limit)|exceeds the maximum number of tokens|input length|too many (input|total text) (tokens|bytes)/i,
    narrows: [FAILED.BAD_REQUEST],
  },
  {
    failure: FAILED.MAX_TOKENS,
    type: /^(max_tokens|max_output_tokens|length|MessageOutputLengthError)$/,
    wording:
      /reason: max_output_tokens|truncated because it exceeded the token limit|reached the maximum output token limit/i,
  },
  {
    failure: FAILED.REFUSED,
    type: /^(refusal|content[-_]filter|content_policy_violation|ContentFilterError)$/,
    wording:
      /violat(e|ing) our usage policy|reason: content_filter|response was blocked due to|blocked by content filtering/i,
    narrows: [FAILED.BAD_REQUEST],
  },
  {
    failure: FAILED.UNKNOWN_MODEL,
    status: oneOf(404),
    type: /^(model_not_found|not_found_error|NOT_FOUND|ModelNotFoundError|ResourceNotFoundException)$/,
    wording: /model identifier is invalid/i,
    narrows: [FAILED.BAD_REQUEST],
  },
  // The next four rules have the codes of Anthropic's SDK that come with status 400 and do not depend on the task.
  { failure: FAILED.OUTDATED_CLIENT, type: /^claude_code_version_too_old$/, narrows: [FAILED.BAD_REQUEST] },
  {
    failure: FAILED.ACCOUNT,
    type: /^(claude_code_key_creator_not_member|(cmek|credential|external_key)_\w+|gcp_project_not_verified|inference_geo_required|organization_(on_hold|type_not_supported|not_enrolled_in_beta|url_fetch_disabled)|parent_organization_required|region_not_supported|storage_not_approved|user_profile_(not_found|required)|workspace_human_review_disabled)$/,
    wording: /this organization has been disabled/i,
    narrows: [FAILED.BAD_REQUEST],
  },
  {
    failure: FAILED.ENCODING,
    type: /^(request_body_encoding_unsupported|unsupported_charset)$/,
    narrows: [FAILED.BAD_REQUEST],
  },
  { failure: FAILED.MODEL_TIMEOUT, type: /^request_body_timeout$/, narrows: [FAILED.BAD_REQUEST] },
  {
    failure: FAILED.API_KEY,
    status: oneOf(401, 403),
    type: /^(authentication_(error|failed)|permission_error|oauth_org_not_allowed|invalid_api_key|no_credential|cloud_credential_error|UNAUTHENTICATED|PERMISSION_DENIED|API_KEY_INVALID|(ProviderAuth|FatalAuthentication)Error|(AccessDenied|ExpiredToken|UnrecognizedClient)Exception)$/,
    wording: /(invalid|incorrect) api key|api key (not valid|expired)/i,
    narrows: [FAILED.BAD_REQUEST],
  },
  {
    failure: FAILED.API_KEY,
    wording:
      /please run \/login|not logged in|oauth token|could not be refreshed|invalid auth method|set an auth method|sign in again|no longer supported for Gemini Code Assist/i,
  },
  {
    failure: FAILED.RATE_LIMITED,
    status: oneOf(429),
    type: /^(rate_limit(_error|_exceeded)?|ramp_limit_exceeded|RESOURCE_EXHAUSTED|RetryableQuotaError|[Tt]hrottlingException|ServiceQuotaExceededException)$/,
    narrows: [FAILED.BAD_REQUEST],
  },
  {
    // This is Bedrock's throttling. A client may drop its status and report a `ContextOverflowError`.
    failure: FAILED.RATE_LIMITED,
    wording: /too many (tokens|requests)( per \w+)?, (please )?wait/i,
    narrows: [FAILED.BAD_REQUEST, FAILED.CONTEXT_FULL],
  },
  {
    failure: FAILED.RATE_LIMITED,
    wording:
      /rate.?limit|too many (requests|tokens)|throttl|temporarily limiting requests|resource (has been )?exhausted|quota exceeded for/i,
  },
  // Rust's HTTP client adds the cause to these words, which may be a timeout.
  { failure: FAILED.UNREACHABLE, wording: /client error \(Connect\)|tcp connect error/ },
  {
    failure: FAILED.MODEL_TIMEOUT,
    status: oneOf(408, 504),
    type: /^(timeout_error|DEADLINE_EXCEEDED|APIConnectionTimeoutError|ModelTimeoutException)$/,
    wording: /timed? ?out/i,
  },
  {
    failure: FAILED.OVERLOADED,
    status: (status) => status >= 500,
    type: /^(overloaded(_error)?|api_error|server_error|UNAVAILABLE|INTERNAL|(ServiceUnavailable|InternalServer|ModelNotReady)Exception)$/,
    wording: /overloaded|at capacity|high demand/i,
  },
  {
    failure: FAILED.UNREACHABLE,
    type: /^APIConnectionError$/,
    wording:
      /connection (failed|reset)|(cannot|could not|unable to) connect|stream disconnected|fetch failed|API Error: terminated|ECONN(REFUSED|RESET)|ENOTFOUND|EAI_AGAIN/i,
  },
  { failure: FAILED.BROKEN_ANSWER, type: /^error_max_structured_output_retries$/ },
  {
    failure: FAILED.BAD_REQUEST,
    status: oneOf(400, 422),
    type: /^(invalid_request(_error)?|INVALID_ARGUMENT|FAILED_PRECONDITION|ValidationException)$/,
  },
];

/** How much of an error message is classified. An error states its cause first, and what follows may be a copy of the request. */
const MAX_TEXT_CHARS = 4_096;

/**
 * Classifies a failure by its status, otherwise by its type, otherwise by its wording; undefined if none is known.
 * A status or type that the client has only quoted in its message counts as reported.
 */
export function classify(report: FailureReport): Failure | undefined {
  const text = report.text?.slice(0, MAX_TEXT_CHARS) ?? '';
  const quoted = quotedIn(text);
  const status = report.status ?? quoted.status;
  const types = [...(report.types ?? []), ...quoted.types];
  const hasType = ({ type }: Rule): boolean => types.some((one) => one != null && type?.test(one));
  const hasWording = ({ wording }: Rule): boolean => wording?.test(text) ?? false;
  const general = RULES.find((rule) => status !== undefined && rule.status?.(status)) ?? RULES.find(hasType);
  if (general === undefined) return RULES.find(hasWording)?.failure;
  const narrower = RULES.filter(({ narrows }) => narrows?.includes(general.failure));
  return (narrower.find(hasType) ?? narrower.find(hasWording) ?? general).failure;
}

/**
 * Matches an HTTP status in an error message: `API Error: 529`, `Error code: 429`, `unexpected status 401`, `last
 * status: 429` or `Request rejected (429)`.
 */
const QUOTED_STATUS = /\b(?:API Error: |Error code: |unexpected status |last status: |Request rejected \()([45]\d\d)\b/;

/** The fields that name an error in the response bodies of Anthropic, OpenAI, Google and AWS. */
const QUOTED_TYPE = /"(?:type|code|error_code|status|reason|__type)": ?"(?:[\w.]+#)?(\w+)"/g;

/** The status and the types of an API error that `text` quotes. */
function quotedIn(text: string): { readonly status: number | undefined; readonly types: readonly string[] } {
  const status = QUOTED_STATUS.exec(text)?.[1];
  return {
    status: status === undefined ? undefined : Number(status),
    types: [...text.matchAll(QUOTED_TYPE)].map(([, type = '']) => type),
  };
}

/** Matches the label that starts an error message, such as `API Error: `, `[error] ` or `sdk.RateLimitError: `. */
export const ERROR_LABEL = /^\W*(?:API |(?!assert)[\w.]*)error(?: code)?[\]:]+ +/i;

/** Matches the start of a message by which a service reports a limit, as opposed to a sentence about limits. */
const LIMIT_STATEMENT =
  /^(?:429 |you(?:['’]ve| have) (?:hit|reached|exhausted) your |(?:the |your |claude ai )?usage limit (?:has been )?(?:reached|exceeded))/i;

/**
 * Classifies a line that may be a program's error message, its own words or the output of tests. The line must quote an
 * API status. A limit pauses every task of the account, so it must be stated as an error, but needs no status.
 */
export function classifyLine(line: string): Failure | undefined {
  const failure = classify({ text: line });
  const hasStatus = quotedIn(line).status !== undefined;
  if (failure !== FAILED.USAGE_LIMIT && failure !== FAILED.RATE_LIMITED) return hasStatus ? failure : undefined;
  const isStated = (hasStatus && ERROR_LABEL.test(line)) || LIMIT_STATEMENT.test(line.replace(ERROR_LABEL, ''));
  return isStated ? failure : undefined;
}

const STOP_REASONS: ReadonlyMap<Failure | undefined, string> = new Map<Failure, string>([
  [FAILED.MAX_TOKENS, 'the response was cut off at the output token limit'],
  [FAILED.CONTEXT_FULL, 'the conversation exceeds the context window of the model'],
  [FAILED.REFUSED, 'the model refused the request'],
]);

/** The failure that the finish reason of a response implies; undefined if the model ended the response itself. */
export function classifyFinish(finish: string | undefined): (Failure & { readonly reason: string }) | undefined {
  if (finish === 'error') return { ...FAILED.INTERRUPTED, reason: 'the response ended with an error' };
  const failure = classify({ types: [finish] });
  const reason = STOP_REASONS.get(failure);
  return failure === undefined || reason === undefined ? undefined : { ...failure, reason };
}
