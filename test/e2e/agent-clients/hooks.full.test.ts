import { describe, test } from 'vitest';
import { HOOK_PLACES, tellHookStory } from './hook-stories.ts';

describe.each(Object.keys(HOOK_PLACES))(
  'the hooks of %s work on the task, and its edits do not change them',
  (place) => {
    test.each([
      { sandbox: 'off', isSwitched: true },
      { sandbox: 'auto', isSwitched: false },
      { sandbox: 'strict', isSwitched: false },
    ])('with %j', (options) => tellHookStory(place, options));
  },
);
