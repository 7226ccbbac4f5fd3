import { present } from '#base/values/present.ts';
import type { Rejection } from '#domain/commands/queue-command.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import { formatListSection } from '../checks/failure-reader.ts';
import { countFixedFailures, newFailures } from '../checks/failure-signature.ts';

/**
 * The rejection for the log, without the fields that only a `Failure` has. If its output was cut, it names the failures that
 * `base` lacks, which those of the base could have displaced. With a `remote`, the agent may be on a machine that lacks the
 * saved file, so more of the output precedes the part that is quoted.
 */
export function loggedRejection(
  failure: Failure & Rejection,
  { base, remote }: { readonly base: Failure | undefined; readonly remote: string | undefined },
): Rejection {
  const { hasHeldPort: _port, isTimeout: _timeout, whole, ...own } = failure;
  const fixedOfBase = own.code === 'BASE_FAILING' ? countFixedFailures(base ?? failure, failure) : undefined;
  const rejection = { ...own, ...present({ fixedOfBase }) };
  const fixed = fixedOfBase ? `\n[lines with failures of the base that are gone: ${fixedOfBase}]\n` : '';
  if (whole?.rest === undefined) return { ...rejection, output: failure.output + fixed };
  const added = formatListSection('[not on the base]', base ? newFailures(base, failure) : []);
  const output = failure.output + added + fixed;
  return { ...rejection, output: remote === undefined ? output : `${whole.rest}\n${output}` };
}
