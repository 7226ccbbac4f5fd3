/** The keys that choose how work is judged besides `verify`: waivers, the test report, and the reviewer. */

import { EXECUTOR_NAMES, isExecutorName } from '../../agents/executor-name.ts';
import type { YamlEntries, YamlValue } from '../../agents/yaml.ts';
import { MAX_LINE_CHARS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import type { ReviewSpec } from '../../tasks/evidence.ts';
import type { WorktreeSpec } from '../../tasks/worktree.ts';
import { type Problem, quoted, suggestion } from './problems.ts';
import { entriesOf, kindName, MAX_NAME_CHARS, readChoice, readText } from './values.ts';

export const CHECK_KEYS = ['review', 'testChanges', 'checkChanges', 'testReport'] as const;

/** `hold` is the default. It exists so that a task can override `allow` in its plan. */
export const CHANGE_POLICIES = ['allow', 'hold'] as const;

/** As a plan, a task or the options state them. `hold` and `false` restore the default. */
export interface CheckKeys {
  readonly testChanges?: (typeof CHANGE_POLICIES)[number];
  readonly checkChanges?: (typeof CHANGE_POLICIES)[number];
  readonly testReport?: string | false;
  readonly review?: boolean | ReviewSpec;
}

/** As the log stores them: defaults are absent. */
export type CheckSpec = Pick<WorktreeSpec, (typeof CHECK_KEYS)[number]>;

/** Only the keys of `CheckKeys` that are set. */
export function checkKeysOf({ checkChanges, review, testChanges, testReport }: CheckKeys): CheckKeys {
  return present({ review, testChanges, checkChanges, testReport });
}

export function checkSpecOf({ checkChanges, review, testChanges, testReport }: CheckKeys): CheckSpec {
  return present({
    testChanges: testChanges === 'allow' ? testChanges : undefined,
    checkChanges: checkChanges === 'allow' ? checkChanges : undefined,
    testReport: testReport === false ? undefined : testReport,
    review: review === true ? {} : review || undefined,
  });
}

/** The keys of `upper` replace those of `lower`, except that `review: true` keeps the reviewer that `lower` names. */
export function overlay<Keys extends CheckKeys>(lower: Keys, upper: Keys): Keys {
  const keepsReviewer = upper.review === true && typeof lower.review === 'object';
  return { ...lower, ...upper, ...(keepsReviewer && { review: lower.review }) };
}

/** `worktree` with `keys` in place of its own. */
export function withChecks(worktree: WorktreeSpec, keys: CheckKeys): WorktreeSpec {
  const { checkChanges: _checks, review: _review, testChanges: _tests, testReport: _report, ...rest } = worktree;
  return { ...rest, ...checkSpecOf(overlay(checkKeysOf(worktree), checkKeysOf(keys))) };
}

/**
 * For new work that copies the commands of another task. A waiver for that task does not extend to it, so it has only
 * those of its run's `defaults`. It has the run's reviewer, or else that of the other task.
 */
export function withRunChecks(worktree: WorktreeSpec, defaults: CheckKeys): WorktreeSpec {
  const { checkChanges = 'hold', review, testChanges = 'hold' } = defaults;
  return withChecks(worktree, { checkChanges, testChanges, ...(review ? { review } : {}) });
}

export function readChecks(entries: YamlEntries, problems: Problem[]): CheckKeys {
  return present({
    testChanges: readChoice(entries, { key: 'testChanges', choices: CHANGE_POLICIES }, problems),
    checkChanges: readChoice(entries, { key: 'checkChanges', choices: CHANGE_POLICIES }, problems),
    testReport: readTestReport(entries, problems),
    review: readReview(entries, problems),
  });
}

/** Why `path` cannot name the reports of `verify`; undefined if it can. */
export function testReportError(path: string): string | undefined {
  const example = 'such as `reports/*.xml`';
  if (path.trim() === '' || /\p{Cc}/u.test(path) || path.length > MAX_LINE_CHARS) {
    return `expected one path or glob of at most ${MAX_LINE_CHARS} characters, ${example}`;
  }
  const isOutside = /^(?:\/|~\/)/.test(path) || path.split('/').some((name) => name === '..' || name === '.git');
  return isOutside ? `expected a path from the task's directory without ".." or ".git", ${example}` : undefined;
}

function readTestReport(entries: YamlEntries, problems: Problem[]): CheckKeys['testReport'] {
  const value = entries.get('testReport')?.value;
  if (value === undefined) return undefined;
  if (booleanOf(value) === false) return false;
  const path = value.kind === 'scalar' && booleanOf(value) === undefined ? value.text : '';
  const error = testReportError(path);
  if (error === undefined) return path;
  problems.push({ at: value.at, message: `invalid \`testReport\`: ${error}, or \`false\`; got ${kindName(value)}` });
  return undefined;
}

export const REVIEW_KEYS = ['agent', 'executor', 'model'] as const;
export const REVIEW_EXECUTORS = EXECUTOR_NAMES.filter((name) => name !== 'command');

function readReview(entries: YamlEntries, problems: Problem[]): CheckKeys['review'] {
  const value = entries.get('review')?.value;
  if (value === undefined) return undefined;
  if (value.kind !== 'map') {
    const message = `\`review\` must be \`true\`, \`false\` or a map with \`agent\`, \`executor\` or \`model\`, got ${kindName(value)}; write \`review: true\` or \`review: { executor: codex }\``;
    if (booleanOf(value) === undefined) problems.push({ at: value.at, message });
    return booleanOf(value);
  }
  entriesOf(value, { what: '`review`', keys: REVIEW_KEYS }, problems);
  const read = (key: string, max: number, errorOf: (text: string) => string | undefined): string | undefined => {
    const found: Problem[] = [];
    const text = readText(value.entries, { key, max }, found);
    // Unlike a blank title, a blank name is invalid from programs too.
    problems.push(...found.map(({ onlyInFiles: _onlyInFiles, ...problem }) => problem));
    const message = text === undefined || found.length > 0 ? undefined : errorOf(text);
    if (message !== undefined) problems.push({ at: value.entries.get(key)?.value.at ?? value.at, message });
    return text;
  };
  return present({
    agent: read('agent', MAX_NAME_CHARS, () => undefined),
    executor: read('executor', MAX_LINE_CHARS, executorError),
    model: read('model', MAX_NAME_CHARS, modelError),
  });
}

function executorError(name: string): string | undefined {
  if (isExecutorName(name) && name !== 'command' && name.trim() !== 'exec:') return undefined;
  return `${quoted(name)} cannot run a reviewer; ${suggestion(name, [...REVIEW_EXECUTORS, 'exec: COMMAND'])}`;
}

/** An executor's command line must not take the name for an option. */
function modelError(name: string): string | undefined {
  return name.startsWith('-') ? `invalid model ${quoted(name)}; write a model name such as \`sonnet\`` : undefined;
}

function booleanOf(value: YamlValue): boolean | undefined {
  return value.kind === 'scalar' && typeof value.value === 'boolean' ? value.value : undefined;
}
