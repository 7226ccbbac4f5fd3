/** Reads what GitLab prints after a push. Any hook of the remote can add to it, so it is untrusted. */

import { plainLines } from '#base/shell/plain-text.ts';
import { clip } from '#base/values/text.ts';
import { isMergeRequest } from '#views/request-name.ts';
import { CREATE } from './options.ts';

export interface Answer {
  /** The address of the branch's open merge request. */
  readonly url: string | undefined;
  /** The address of the form for a new merge request, which GitLab offers if the branch has no open one. */
  readonly form: string | undefined;
  /** Why GitLab did not apply the options. The push succeeds nevertheless. */
  readonly warning: string | undefined;
}

/** A web address without credentials, spaces or markup, which fits in a line of the log. */
const ADDRESS = /^https?:\/\/(?:[\w.-]{1,120}|\[[\da-f:]{2,45}\])(?::\d{1,5})?\/[\w./~%+?&=-]{1,360}$/;
const MAX_WARNING_CHARS = 300;

/** `output` is that of `git push` for `branch`. The sentences are those of `Gitlab::InternalPostReceive::Response`. */
export function readAnswer(output: string, branch: string): Answer {
  // A warning is centred, so the text that it quotes never starts a line.
  const lines = plainLines(output).flatMap((line) => /^remote: ?(.*)/.exec(line.trimEnd())?.[1] ?? []);
  const addressAfter = (sentence: string): string | undefined => {
    const at = lines.lastIndexOf(sentence);
    return at < 0 ? undefined : ADDRESS.exec(lines[at + 1]?.trim() ?? '')?.[0];
  };
  const url = addressAfter(`View merge request for ${branch}:`);
  const quotes = lines.join(' ').replace(/ +/g, ' ').split(`'${CREATE}': `);
  const warning = quotes.length > 1 ? quotes.at(-1)?.split(/ ={10}/)[0] : undefined;
  return {
    url: url !== undefined && isMergeRequest(url) ? url : undefined,
    form: addressAfter(`To create a merge request for ${branch}, visit:`),
    warning: warning && clip(warning.trim(), MAX_WARNING_CHARS),
  };
}
