/** The name that a forge gives to a request for review. */

/** Whether `url` is the address of a merge request on GitLab. */
export function isMergeRequest(url: string): boolean {
  return /\/merge_requests\/\d+$/.test(url);
}

/** The name of the request that has this address or this plan. */
export function requestName(request: string | { readonly forge?: string } | undefined): string {
  const isOnGitLab = typeof request === 'string' ? isMergeRequest(request) : request?.forge === 'gitlab';
  return isOnGitLab ? 'merge request' : 'pull request';
}
