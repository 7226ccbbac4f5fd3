import { expect, test } from 'vitest';
import { titlesOf } from '#runs/read/task-titles.ts';

test('every task is named by the first sentence of its prompt, and one that is gone by nothing', async () => {
  const ids = Array.from({ length: 100 }, (_, at) => `t${at}`);
  const prompt = '\n# Parse dates, e.g. ISO ones. Then test them.\nMore.';
  const titles = await titlesOf([...ids, 'gone'], async (id) => (id === 'gone' ? null : { prompt }));
  expect([...titles.values()]).toEqual([...ids.map(() => 'Parse dates, e.g. ISO ones'), '']);
});
