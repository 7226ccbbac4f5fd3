/** Applies the deny rules of an agent file to a shell script. */

import { basename } from 'node:path';
import type { Word } from 'unbash';
import { nodesOf, wordsOf } from '#base/shell/script-syntax.ts';
import { matchesWords } from '#base/values/wildcard.ts';
import { canonicalCommand } from '#definitions/agents/tool-rule.ts';

/**
 * Whether the command may match a deny rule, that is, contains the pattern's words as a subsequence: `git -C . push` is
 * a `git push`.
 */
export function mayBeDenied(patterns: readonly string[], words: readonly string[]): boolean {
  return patterns.some((pattern) => {
    const spread = patternWords(pattern).flatMap((word) => ['*', word]);
    return matchesWords([...spread, '*'], words);
  });
}

/** Splits a command pattern into words. */
export function patternWords(pattern: string): readonly string[] {
  return canonicalCommand(pattern)
    .split(/\s+/)
    .filter((word) => word !== '');
}

/**
 * Why `patterns` forbid the script; undefined if they do not. Every command counts, also in pipelines, substitutions,
 * here-documents and arguments such as that of `sh -c`. What a program or a script file runs is not visible.
 */
export function whyScriptDenied(patterns: readonly string[], script: string): string | undefined {
  if (patterns.length === 0) return undefined;
  const nodes = script.includes('\0') ? undefined : nodesOf(script);
  if (nodes === undefined) return 'it cannot be parsed, so the deny rules of the agent file cannot be checked';
  const commands = nodes.flatMap((node) => (node.type === 'Command' ? [wordsOf(node)] : []));
  const texts = [
    ...commands.map((words) => words.map(({ value }) => value)),
    ...nodes.flatMap((node) => (node.type === 'HereDocBody' || node.type === 'Word' ? [[node.text]] : [])),
  ];
  if (texts.flatMap(readingsOf).some((words) => mayBeDenied(patterns, words))) {
    return 'a deny rule in the agent file forbids it';
  }
  const programs = patterns.map((pattern) => patternWords(pattern).slice(0, 1).join(''));
  const isUnclear = ([name, ...args]: readonly Word[]): boolean =>
    name !== undefined &&
    (isComputed(name) ||
      (args.some(isComputed) &&
        mayBeDenied(
          [...programs, 'eval'],
          [name, ...args].map(({ value }) => basename(value)),
        )));
  return commands.some(isUnclear)
    ? 'the deny rules of the agent file cannot be checked for a command with variables or wildcards; write it out'
    : undefined;
}

/**
 * The ways in which a command can be read: its words as they are, and split as another shell would split them. Each
 * reading with paths is repeated with their base names added.
 */
function readingsOf(words: readonly string[]): readonly (readonly string[])[] {
  const split = words.flatMap((word) => word.replace(/['"\\]/g, '').split(/[\s;&|()`]+/));
  const withNames = (all: readonly string[]): readonly string[] => all.flatMap((word) => [word, basename(word)]);
  return [words, split].flatMap((all) => (all.some((word) => word.includes('/')) ? [all, withNames(all)] : [all]));
}

function isComputed({ parts = [] }: Word): boolean {
  return parts
    .flatMap((part) => (part.type === 'DoubleQuoted' ? part.parts : [part]) as readonly { type: string }[])
    .some(({ type }) => !['Literal', 'SingleQuoted', 'AnsiCQuoted'].includes(type));
}
