import type { ExecutorDescriptor } from '../../clients/descriptor.ts';

/** Matches the model names that only Claude Code and the Messages API know, or that leave the choice to the client. */
export const ANTHROPIC_MODELS = /^(inherit|default|best|opusplan|(opus|sonnet|haiku|fable)(\[1m\])?|claude-.*)$/i;

/** The executor `claude`, which calls the Messages API itself. */
export const MESSAGES_API: ExecutorDescriptor = {
  reports: 'cost',
  models: ANTHROPIC_MODELS,
  limitsTurns: true,
  ignoresSettings: true,
};
