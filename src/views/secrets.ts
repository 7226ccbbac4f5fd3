import type { TaskSpec } from '#domain/commands/command.ts';

/** Formats of API keys of model providers, code hosts, clouds and payment services, and of private keys. */
const KEY =
  /\b(sk-(?=[\w-]{0,100}\d)[\w-]{20}|gh[pousr]_\w{36}|github_pat_\w{22}|glpat-[\w-]{20}|npm_\w{36}|xox[abprs]-[\w-]{10}|(AKIA|ASIA)[A-Z0-9]{16}\b|AIza[\w-]{35}|[rs]k_live_\w{20})|-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----/;
/** `postgres://shop:8d7f…@db`, but not `postgres://test:test@localhost`. */
const URL_WITH_PASSWORD = /:\/\/([^\s/:@]{1,100}):(?!\1@)[^\s/:@]{8,100}@/;
const SECRET_NAME = /(PASSWORD|PASSWD|SECRET|TOKEN|API_?KEY|ACCESS_KEY|PRIVATE_KEY)$/i;
/** Excludes placeholders such as `test` or `1`. */
const LOOKS_RANDOM = /^(?=.*[A-Za-z])(?=.*\d)\S{12,}$/;

/**
 * A warning for a user who submits a task that contains a secret; undefined if none does. Only nearly certain cases are
 * reported, because false alarms would make users ignore the warning.
 */
export function secretWarning(tasks: readonly Partial<TaskSpec>[]): string | undefined {
  for (const { id, env = {}, prompt = '', run = '', title = '' } of tasks) {
    const variable = Object.entries(env).find(([key, value]) => isSecret(key, value))?.[0];
    const place = variable ?? Object.entries({ prompt, run, title }).find(([, text]) => hasSecret(text))?.[0];
    if (place === undefined) continue;
    const name = variable ?? 'NAME';
    return `${place} of task ${id ?? ''} looks like a secret. The whole task is stored in the log, snapshots and backups, and "log" prints it. Set the variable on the machine that runs the task and pass it by name: envFrom: [${name}] in a task file, or --env-from ${name} for "task add"`;
  }
  return undefined;
}

function isSecret(name: string, value: string): boolean {
  return hasSecret(value) || (SECRET_NAME.test(name) && LOOKS_RANDOM.test(value));
}

/** Whether the text has a key of a known format, or a URL with a password. */
export function hasSecret(text: string): boolean {
  return KEY.test(text) || URL_WITH_PASSWORD.test(text);
}

/** The value of the setting or variable `name`, for display. Hiding too much costs little here. */
export function withoutSecret(name: string, value: string): string {
  if (/^\$\w+$/.test(value)) return value;
  const isWebhook = name === 'notify' && value !== 'desktop';
  if (isWebhook || SECRET_NAME.test(name) || KEY.test(value)) return '[redacted]';
  return value.replace(/(:\/\/[^\s/:@]*:)[^\s/]+@/g, '$1[redacted]@');
}
