import { test } from 'vitest';
import { tellHookStory } from './hook-stories.ts';

test.each(['Claude Code', 'Codex'])('the hooks of %s work on the task, and its edits do not change them', (place) =>
  tellHookStory(place),
);
