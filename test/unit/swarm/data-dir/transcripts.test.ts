import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  MAX_ATTEMPT_TRANSCRIPT_BYTES,
  MAX_TASK_TRANSCRIPT_BYTES,
  MAX_TRANSCRIPT_ENTRY_CHARS,
} from '#base/limits/local.ts';
import { readTranscriptFile, type UntimedEntry } from '#swarm/data-dir/transcript-file.ts';
import { historyName, TranscriptFolder } from '#swarm/data-dir/transcript-folder.ts';
import { TranscriptWriter } from '#swarm/data-dir/transcript-writer.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

const HEADER = { task: 'roses', attempt: 1, fence: 7, agent: 'gardener-1', executor: 'claude' };
const KEY = '20261226T060500Z-123';

const WORK: readonly UntimedEntry[] = [
  { type: 'prompt', text: 'Prune the roses 🌹' },
  { type: 'tool-call', id: 'a', name: 'Bash', input: { command: 'ls' } },
  { type: 'tool-result', id: 'a', text: 'one\ntwo\n', isError: false },
  { type: 'text', text: 'Done.' },
];

function open(path = join(ownFolder(), 'run/roses.jsonl')) {
  const errors: unknown[] = [];
  return { path, errors, writer: new TranscriptWriter(path, HEADER, (error) => errors.push(error)) };
}

function write(entries: readonly UntimedEntry[]): string {
  const { errors, path, writer } = open();
  for (const entry of entries) writer.add(entry);
  writer.close();
  expect(errors).toEqual([]);
  return path;
}

const read = (path: string) => readTranscriptFile(path)?.map(({ at: _at, ...entry }) => entry);

describe('a transcript', () => {
  test('is private, versioned, and readable before it is closed', () => {
    const { path, writer } = open();
    for (const entry of WORK) writer.add(entry);
    expect(read(path)).toEqual(WORK);
    writer.close();
    expect(JSON.parse(readFileSync(path, 'utf8').split('\n')[0] ?? '')).toEqual({ format: 1, ...HEADER });
    expect([statSync(path).mode & 0o777, statSync(dirname(path)).mode & 0o777]).toEqual([0o600, 0o700]);
  });

  test('has exactly its complete entries, wherever it is cut', () => {
    const path = write(WORK);
    const bytes = readFileSync(path);
    for (let length = bytes.length; length >= 0; length--) {
      truncateSync(path, length);
      // An entry that lacks only its line ending is complete.
      const lines = bytes.subarray(0, length + 1).filter((byte) => byte === 0x0a).length;
      expect(read(path), `${length} bytes`).toEqual(WORK.slice(0, Math.max(0, lines - 1)));
    }
  });

  test('reports a corrupt line, skips entry types of later releases, and keeps the rest', () => {
    const path = write(WORK);
    const lines = [
      '\0\0\0',
      '{"at":1,"type":"thinking"}',
      '{"at":1,"type":"text"}',
      '{"at":2,"type":"text","text":"x"}',
    ];
    appendFileSync(path, `${lines.join('\n')}\n`);
    expect(read(path)?.slice(WORK.length)).toEqual([
      { type: 'omitted', text: `line 6 of ${path} is corrupt` },
      { type: 'omitted', text: `line 8 of ${path} is corrupt` },
      { type: 'text', text: 'x' },
    ]);
  });

  test('joins chunks of output without loss, in order with other entries', () => {
    const long = `x${'🌹'.repeat(MAX_TRANSCRIPT_ENTRY_CHARS)}`;
    const chunks = ['a', long, 'b'].map((text) => ({ type: 'output', text }) as const);
    const rest = [{ type: 'check', text: 'ok' } as const, ...WORK];
    expect(read(write([...chunks, ...rest]))).toEqual([{ type: 'output', text: `a${long}b` }, ...rest]);
  });

  test('drops the middle of a long entry', () => {
    const text = `start${'x'.repeat(MAX_TRANSCRIPT_ENTRY_CHARS)}end`;
    const path = write([
      { type: 'tool-call', id: 'a', name: 'Write', input: { text } },
      { type: 'tool-result', id: 'a', text, isError: false },
    ]);
    expect(read(path)).toMatchObject([
      { input: expect.stringMatching(/^{"text":"startx+\n\[19 characters omitted\]\nx+end"}$/) },
      { text: expect.stringMatching(/^startx+\n\[8 characters omitted\]\nx+end$/) },
    ]);
  });

  test.each([
    { why: 'plain text', character: 'x' },
    { why: 'text that grows when it is escaped', character: '\u001B' },
  ])('keeps the start and the end of an attempt that exceeds its limit with $why', ({ character }) => {
    const flood = { type: 'output', text: character.repeat(2 * MAX_ATTEMPT_TRANSCRIPT_BYTES) } as const;
    const path = write([...WORK, flood, ...WORK]);
    expect(statSync(path).size).toBeLessThanOrEqual(MAX_ATTEMPT_TRANSCRIPT_BYTES);
    const middle = [{ type: 'output' }, { type: 'omitted' }, { type: 'output' }];
    expect(read(path)).toMatchObject([...WORK, ...middle, ...WORK]);
  });

  test('that cannot be written causes one report and no exception', () => {
    const { errors, writer } = open(join(write([]), 'below-a-file.jsonl'));
    for (const entry of WORK) writer.add(entry);
    writer.close();
    expect(errors).toMatchObject([{ code: 'EEXIST' }]);
  });
});

describe('the transcript directory', () => {
  const name = historyName({ key: KEY, id: 'plan/roses', submittedAt: 5 });

  function openFolder() {
    const state = ownFolder();
    const put = (path: string, { bytes = 10, writtenAt = 1 } = {}): string => {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, '');
      truncateSync(path, bytes);
      utimesSync(path, writtenAt, writtenAt);
      return path;
    };
    return { root: join(state, 'transcripts'), folder: new TranscriptFolder(state), put };
  }

  test('separates tasks that reuse an id, also where case is ignored', () => {
    const others = [
      { key: KEY, id: 'Roses', submittedAt: 5 },
      { key: KEY, id: 'roses', submittedAt: 6 },
      { key: undefined, id: 'roses', submittedAt: 5 },
    ].map(historyName);
    expect(new Set([name, ...others].map((one) => one.toLowerCase())).size).toBe(4);
    expect(historyName({ key: KEY, id: 'roses', submittedAt: 5 })).toBe(name);
    expect(historyName({ key: 'my-swarm', id: '..', submittedAt: 5 })).toMatch(/^default\/__\.[0-9a-f]{12}$/);
  });

  test.each(['../swarm/token', `../${name}`, `${name}/..`, 'default/..', ''])('has no conversation "%s"', (bad) => {
    expect(openFolder().folder.conversationFile(bad)).toBeUndefined();
  });

  test("drops a task's oldest attempts to make room for another", () => {
    const { folder, put } = openFolder();
    const fences = [1, 2, 3, 4, 5];
    for (const fence of fences) put(folder.attemptFile(name, fence), { bytes: MAX_TASK_TRANSCRIPT_BYTES / 4 });
    folder.makeRoom(name, fences);
    expect(fences.filter((fence) => existsSync(folder.attemptFile(name, fence)))).toEqual([3, 4, 5]);
  });

  test.each([
    { why: 'bytes', limits: { maxBytes: 29, maxFiles: 100 } },
    { why: 'files', limits: { maxBytes: 1_000, maxFiles: 2 } },
  ])("drops the oldest files beyond its limit of $why, and none of the user's", async ({ limits }) => {
    const { folder, put, root } = openFolder();
    const old = historyName({ key: '20260101T000000Z-1', id: 'old', submittedAt: 1 });
    const paths = [
      put(folder.attemptFile(old, 1), { writtenAt: 2 }),
      put(folder.conversationFile(old) ?? '', { writtenAt: 3 }),
      put(folder.attemptFile(name, 1), { writtenAt: 4 }),
      put(folder.attemptFile(name, 2), { writtenAt: 5 }),
      put(join(root, 'default/interview.txt')),
      put(join(root, 'interview.jsonl')),
    ];
    await folder.prune(limits);
    expect(paths.map((path) => existsSync(path))).toEqual([false, false, true, true, true, true]);
    expect(readdirSync(root).sort()).toEqual([KEY, 'default', 'interview.jsonl']);
  });
});
