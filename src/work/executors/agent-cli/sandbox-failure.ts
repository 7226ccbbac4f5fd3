/** Errors that a sandbox causes: a read-only path, a hidden one, a forbidden system call, or no route to a host. */
const SANDBOX_ERROR =
  /Read-only file system|Operation not permitted|x509: OSStatus -26276|Permission denied|Network is unreachable|Connection refused|Could(?:n't| not) (?:connect to server|resolve host)|blocked by (?:network allowlist|the sandbox policy)|Network access to .* was blocked|\b(?:EROFS|EPERM|EACCES|ECONNREFUSED|ENETUNREACH|EAI_AGAIN)\b/i;

/**
 * Whether the result of a command suggests that a client's sandbox made it fail. Clients report only blocked hosts as
 * such, so a command may have printed the same error without a sandbox.
 */
export function isSandboxFailure({ isError, text }: { readonly isError: boolean; readonly text: string }): boolean {
  return text.includes('</sandbox_violations>') || (isError && SANDBOX_ERROR.test(text));
}

/** Why a command that failed in the sandbox cannot be granted under `strict`. */
export const STRICT_CAUSE =
  'it failed in the sandbox, which no command leaves with "sandbox: strict"; allow a host with --sandbox-host, or use "sandbox: auto"';
