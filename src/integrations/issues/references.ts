/** Finds the issues that a text refers to, as GitHub links them. */

import { listWords } from '#base/values/text.ts';
import type { Repository } from '../import/github-repository.ts';
import { withoutCode } from '../import/visible-text.ts';

/** Matches `#7`, `GH-7`, `acme/app#7` and the URL of an issue. The groups are the repository, if any, and the number. */
const REFERENCE =
  /(?<![\w&/.-])(?:GH-|(?:https?:\/\/)?([\w.:-]+(?:\/[\w.-]+){1,2})(?:#|\/issues\/)|#)([1-9]\d{0,8})\b/gi;

/** The numbers of the issues of a repository that Markdown names outside its code, in their order. */
export function listReferences(markdown: string, { host, name, owner }: Repository): readonly number[] {
  if (markdown.search(REFERENCE) === -1) return [];
  const own = ['', `${owner}/${name}`, `${host}/${owner}/${name}`].map((path) => path.toLowerCase());
  const matches = [...withoutCode(markdown).matchAll(REFERENCE)];
  return [
    ...new Set(matches.flatMap(([, path = '', number]) => (own.includes(path.toLowerCase()) ? Number(number) : []))),
  ];
}

/** The words of a comment that may be ids of items. An issue that it refers to counts as `item-NUMBER`. */
export function listNamedItems(markdown: string, repository: Repository): readonly string[] {
  return [...listReferences(markdown, repository).map((number) => `item-${number}`), ...listWords(markdown)];
}

/** The numbers of the issues that a text refers to, or whose items it names. */
export function listNamedIssues(markdown: string, repository: Repository): readonly number[] {
  return listNamedItems(markdown, repository).flatMap((word) => (/^item-\d+$/.test(word) ? Number(word.slice(5)) : []));
}
