/** Names the variables of the user that a check did not get, and may have needed. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { clip } from '#base/values/text.ts';
import { type Environment, lackingVariable } from '#definitions/hooks/environment.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import { withAdvice } from './output.ts';

/** Variables of shells, terminals and this program, which say nothing about a project. */
const AMBIENT =
  /^(?:_|PWD|OLDPWD|SHLVL|HOSTNAME|EDITOR|PAGER|DISPLAY|COLORTERM|LS_COLORS|DEBUG|NODE|INIT_CWD|(?:LC|XDG|TERM|SSH|GIT|RAFT|npm)_.*)$/;

const MAX_NAMES = 5;

export type Environments = Readonly<Record<'user' | 'check', Environment>>;

/** The sorted names that only the user's environment has, and that `envFrom` could pass. */
export function withheldVariables({ check, user }: Environments): readonly string[] {
  return Object.keys(user)
    .filter((name) => !(name in check) && !AMBIENT.test(name) && lackingVariable(user, [name]) === undefined)
    .sort();
}

/** Adds to the reason of a failure the withheld variables that its output mentions, and how to pass them. */
export function withVariableAdvice(failure: Failure, environments: Environments): Failure {
  const words = new Set(plainLines(failure.output).flatMap((line) => line.split(/\W+/)));
  const names = withheldVariables(environments).filter((name) => words.has(name));
  if (names.length === 0) return failure;
  const list = clip(names.slice(0, MAX_NAMES).join(', '), MAX_LINE_CHARS / 2);
  const advice = `its output mentions variables of your environment that tasks do not get: pass them with "envFrom: [${list}]"`;
  return { ...failure, reason: withAdvice(failure.reason, advice) };
}
