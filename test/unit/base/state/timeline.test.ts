import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createTimeline, openTimeline, readTimeline } from '#base/state/timeline.ts';

test('a timeline records only after its creation, and survives damaged lines', () => {
  const directory = mkdtempSync(join(tmpdir(), 'timeline-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'timeline');
  const begin = openTimeline(path, 'a');
  begin('hook')();
  expect(readTimeline(path)).toEqual([]);
  createTimeline(path);
  const end = begin('setup');
  appendFileSync(path, 'null\n{"id":\n');
  begin('work');
  end();
  expect(readTimeline(path)).toEqual([
    { activity: 'setup', task: 'a', from: expect.any(Number), to: expect.any(Number) },
    { activity: 'work', task: 'a', from: expect.any(Number) },
  ]);
});
