/**
 * The patterns from which descriptors build their `variables`. A client's own prefix is passed whole, except for the
 * variables that describe a parent session, or that would change how the client is confined and observed.
 */
import { anyOf, NETWORK_VARIABLES } from '#base/shell/tool-variables.ts';

/**
 * A pattern for the names that start with `prefix`, unless one of the regular expressions `exceptions` matches the
 * start of the rest.
 */
export function allExcept(prefix: string, ...exceptions: readonly string[]): string {
  return `${prefix}(?!${exceptions.join('|')}).*`;
}

/**
 * Matches the names of secrets, which are not passed with a client's prefix because other programs may use the same
 * one. A client's own credentials are listed by name.
 */
export const SECRET = '.*(SECRET|PASSWORD|TOKEN$|KEY$)';

/** Matches the variables that every client gets: proxies, certificates and the standard directories. */
export const COMMON = `${NETWORK_VARIABLES}|XDG_.*`;

/** Matches the variables with an account or project of Google Cloud. */
export const GOOGLE_CLOUD = 'GOOGLE_.*|GCLOUD_PROJECT|CLOUDSDK_(CONFIG|CORE_.*|ACTIVE_CONFIG_NAME)';

/** The variables that an `acp:` or `exec:` agent gets. */
export const CUSTOM_VARIABLES: RegExp = anyOf(COMMON);
