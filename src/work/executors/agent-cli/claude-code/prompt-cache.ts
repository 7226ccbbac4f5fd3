/**
 * Chooses how long Claude Code caches a conversation. On a subscription its default is an hour, for which a write costs twice
 * the price of input. Five minutes cost a quarter more than input, but after a longer pause the whole conversation is written
 * again. Source: https://code.claude.com/docs/en/prompt-caching
 */
import type { Millis } from '#base/values/ids.ts';
import type { Execution } from '../../port.ts';
import type { Environment } from '../client.ts';
import { type Settings, table } from '../settings-files.ts';
import type { SettingsLayer } from './settings.ts';

const SHORT_CACHE_MS: Millis = 5 * 60_000;

type Call = Pick<Execution, 'consultation' | 'isBeforePass' | 'worktree'>;

/** The settings for a cache of five minutes. They are empty if the conversation may pause, or the user has chosen a lifetime. */
export function cacheSettings(call: Call, layers: readonly SettingsLayer[], environment: Environment): Settings {
  // The client's other variables for the lifetime take precedence over any setting.
  const variables = [environment, ...layers.map(({ content }) => table.parse(content.env))];
  const isChosen =
    layers.some(({ content }) => content.promptCacheTtl !== undefined) ||
    variables.some((one) => one.ENABLE_PROMPT_CACHING_1H !== undefined);
  return isChosen || mayPause(call) ? {} : { promptCacheTtl: '5m' };
}

/** Whether a conversation may wait for tests: for its own, or for those of the merge queue, whose failure continues it. */
function mayPause({ consultation, isBeforePass, worktree }: Call): boolean {
  if (worktree?.verify === undefined) return false;
  return (worktree.verifyMs ?? 0) >= SHORT_CACHE_MS || (consultation === undefined && !isBeforePass);
}
