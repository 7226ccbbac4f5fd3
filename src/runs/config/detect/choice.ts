import { shellWord } from '#base/values/shell-word.ts';

/** A setting that was detected, or looked for in vain. */
export interface DetectedSetting {
  readonly what: 'client' | 'setup' | 'verify';
  /** The name of an executor, or a shell command. Null if there is none to use. */
  readonly value: string | null;
  /** The evidence, such as `package-lock.json`, or why there is no value. May quote paths of the repository. */
  readonly reason: string;
  /** Where the user has made this choice. Absent if it was detected, or edited in the plan. */
  readonly source?: 'request' | 'project-file';
  /**
   * The code for which a detected `verify` has no tests, such as `Ruby code (Gemfile, 80 of 95 source files)`, the largest
   * part first. `reason` names it too. Absent if there is none.
   */
  readonly leftOut?: readonly string[];
  /** What the project's CI runs besides a detected `verify`. Absent if that is nothing, or there is a project file. */
  readonly ci?: CiChecks;
}

/** The commands of CI that a `verify` lacks. */
export interface CiChecks {
  /** Our commands for its usual checks, which a run adds if they pass on its base. */
  readonly checks: readonly string[];
  /** The others, as the workflows have them. They are only shown. */
  readonly others: readonly string[];
}

/** The commands of `choices` by their keys. One that is to be absent is undefined, so that it replaces an earlier value. */
export function toCommandKeys(choices: readonly DetectedSetting[]): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(choices.map(({ value, what }) => [what, value ?? undefined]));
}

/** The commands of `choices` as the options that would set them. */
export function describeChoices(choices: readonly DetectedSetting[]): string {
  return choices.map(({ value, what }) => `--${what} ${shellWord(value ?? '')}`).join(' ');
}
