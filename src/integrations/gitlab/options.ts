/** The push options that create a merge request. See https://docs.gitlab.com/topics/git/commit/#push-options. */

import { bodyWithin, titleOf, type Work } from '../pull-request/description.ts';
import { BREAK } from '../pull-request/text.ts';

/** The last option. GitLab's warning quotes all options, so its reason starts after this one. */
export const CREATE = 'merge_request.create';

/** Git sends each option in one pkt-line; see gitprotocol-common(5). GitLab's own limit for a description is 1 MiB. */
const MAX_OPTION_BYTES = 65_516;

/**
 * The references that only GitLab knows, and that the escaping for GitHub therefore leaves: `!1`, `%name` and the like,
 * `GL-1` and the keys of Jira, `[issue:1]`, and URLs in code spans, where a closing pattern still applies. Also
 * template variables: GitLab replaces `%{all_commits}` with commit messages, before it looks for quick actions.
 */
const REFERENCES = /[!$&](?=\d)|[%~](?=[\w"{])|-(?<=[A-Z][A-Z\d_\\]*-)(?=\d)|:(?<=\[[\w\\]+:)|:(?=\/\/)/g;
/** The start of a line that would be a quick action, such as `/merge`. */
const QUICK_ACTION = /^ *(?=\/)/gm;
/** GitLab turns each `\n` of a description into a newline, and has no escape for the backslash. */
const FALSE_NEWLINE = /\\(?=n)/g;

/** The options for a new merge request. Sent to a branch with an open one, they would overwrite its title and description. */
export function creationOptions(work: Work, target: string): readonly string[] {
  return [
    `merge_request.target=${target}`,
    `merge_request.title=${titleOf(work.tasks, work.goal).replace(REFERENCES, BREAK)}`,
    descriptionOption(work, MAX_OPTION_BYTES),
    CREATE,
  ];
}

function descriptionOption(work: Work, maxChars: number): string {
  const body = bodyWithin(work, maxChars);
  const text = body.replace(REFERENCES, BREAK).replace(QUICK_ACTION, BREAK).replace(FALSE_NEWLINE, BREAK);
  const option = `merge_request.description=${text.replaceAll('\n', '\\n')}`;
  const bytes = Buffer.byteLength(option);
  if (bytes <= MAX_OPTION_BYTES) return option;
  return descriptionOption(work, Math.floor((Math.min(body.length, maxChars) * MAX_OPTION_BYTES) / bytes));
}
