/** Keeps the user's `push.pushOption` from opening, changing or merging a merge request for one of our branches. */

import { type RunPlace, settingsAt } from './place.ts';

/** The options with which a push acts on a merge request of GitLab. `mr` is an alias. */
const MERGE_REQUEST_OPTION = /^\s*(?:merge_request|mr)\s*\./;

/** The settings for a push, with the user's other options, such as `ci.skip`. An empty value clears the list. */
export async function pushSettings(place: Pick<RunPlace, 'repository'>): Promise<readonly string[]> {
  return ['', ...(await keptPushOptions(place))].map((option) => `push.pushOption=${option}`);
}

/** The user's push options, without those for a merge request. */
export async function keptPushOptions(place: Pick<RunPlace, 'repository'>): Promise<readonly string[]> {
  const values = (await settingsAt(place)).flatMap(({ name, value = '' }) => (name === 'push.pushoption' ? value : []));
  return values.slice(values.lastIndexOf('') + 1).filter((option) => !MERGE_REQUEST_OPTION.test(option));
}
