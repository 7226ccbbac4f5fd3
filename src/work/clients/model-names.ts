/** Matches the model names that only Claude Code and the Messages API know, or that leave the choice to the client. */
export const ANTHROPIC_MODELS = /^(inherit|default|best|opusplan|(opus|sonnet|haiku|fable)(\[1m\])?|claude-.*)$/i;
