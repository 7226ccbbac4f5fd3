import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SharedResource } from '#runs/read/shared-resource.ts';

/** Resources are numbered from 1. */
function openShared() {
  let opened = 0;
  const closed: number[] = [];
  const shared = new SharedResource(
    () => ++opened,
    async (resource) => void closed.push(resource),
  );
  return { closed, shared, read: () => shared.use(async (resource) => resource) };
}

test('consecutive calls share a resource, which is closed when idle, also after a failure', async () => {
  const { closed, read, shared } = openShared();
  expect([await read(), await read()]).toEqual([1, 1]);
  await expect(shared.use(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  await nextTurn();
  expect(closed).toEqual([1]);
  expect(await read()).toBe(2);
});

test('a resource stays open while any call is in progress', async () => {
  const { closed, read, shared } = openShared();
  await read();
  await shared.keepOpen(async () => {
    await read();
    await nextTurn();
    expect(closed).toEqual([]);
  });
});
