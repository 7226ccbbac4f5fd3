/** OpenCode repeats a failed request in silence, for as long as `Retry-After` says. Only its log has the error. */
import { parseJson } from '#base/protocol/stored-format.ts';

/** These make the client print the errors of its log to standard error. */
export const LOG_FLAGS = ['--print-logs', '--log-level=ERROR'];

/** A `small` request is for the title of the session. A value is in JSON's quotes unless it is one word. */
const FAILED_REQUEST = / message="stream error" .*? small=false .*? error[\w.]*=("(?:[^"\\]|\\.)*"|\S+)/;

/** The error of a failed request to the model in these lines of the log; undefined if there is none. */
export function failedRequestIn(log: string): string | undefined {
  const value = FAILED_REQUEST.exec(log)?.[1];
  if (value === undefined) return undefined;
  const quoted = parseJson(value);
  return (typeof quoted === 'string' ? quoted : value).replace(/^AI_\w+: /, '');
}
