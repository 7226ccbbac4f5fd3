/** Selects the adapters for the forge of a repository. They are loaded on first use, because most runs need none. */

import type { RetryOptions } from '#base/time/service-retry.ts';
import type { Forge } from './forge.ts';
import { toolNamed } from './import/tool.ts';
import type { Opener } from './pull-request/port.ts';

/** The adapter that opens the pull requests of `repository`. */
export async function openerFor(
  { repository }: { readonly repository: string },
  retry?: RetryOptions,
): Promise<Opener> {
  const { gitHubOpener } = await import('./github/pull-request.ts');
  return gitHubOpener(toolNamed('gh', repository, retry), repository);
}

/** The adapter that follows a pull request. `id` is that of an earlier reading. @throws SwarmError if it must be looked up. */
export async function forgeFor(
  repository: string,
  pullRequest: { readonly id: string | undefined; readonly url: string },
  retry: RetryOptions,
): Promise<Forge> {
  const { openGitHub } = await import('./github/forge.ts');
  return openGitHub(toolNamed('gh', repository, retry), pullRequest);
}
