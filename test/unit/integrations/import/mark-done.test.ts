import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fileWriter, withLockFile } from '#integrations/import/file-marks.ts';
import { ItemMarking } from '#integrations/import/marking.ts';
import { markdownSource } from '#integrations/import/sources.ts';
import type { Tool } from '#integrations/import/tool.ts';
import { beadCloser, issueCloser } from '#integrations/import/write-back.ts';
import { TASK } from '../../../support/domain/ended-task.ts';
import { failed, succeeded, withoutDelays } from './github-answers.ts';

const task = { ...TASK, id: 'T002', title: 'Prüfe es', endedAt: Date.parse('2026-06-01T12:00:00Z') };

const checkboxWriter = (file: string) => markdownSource({ cwd: '.', file, areStoriesParallel: false }).writeBack;

function fileWith(bytes: Uint8Array): string {
  const folder = mkdtempSync(join(tmpdir(), 'tick-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'tasks.md'), bytes);
  return join(folder, 'tasks.md');
}

const LIST = '# Ü\r\n\r\n- [ ] T001 Baue es\r\n\t- [ ] T002 Prüfe es\r\n';

test.each([
  { why: 'UTF-8', encode: (text: string) => Buffer.from(text) },
  { why: 'with a byte order mark', encode: (text: string) => Buffer.from(`\uFEFF${text}`) },
  { why: 'UTF-16', encode: (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le') },
  { why: 'UTF-16, big end first', encode: (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16() },
])('ticks a box and changes nothing else: $why', async ({ encode }) => {
  const path = fileWith(encode(LIST));
  expect(await checkboxWriter(path)('T002', task)).toBe(`T002 completed; checked off in ${path}`);
  expect(readFileSync(path)).toEqual(encode(LIST.replace('[ ] T002', '[x] T002')));
  expect(await checkboxWriter(path)('T002', task)).toBeUndefined();
});

test.each([
  { why: 'carriage returns only', list: '# A\r\r- [ ] T001 a\r- [ ] T002 Prüfe es\r' },
  { why: 'astral characters and tabs', list: '# 🗳️𝒜\n-\t[ ] T001 👩‍👩‍👧\n\t-\t[ ]\tT002 Prüfe es\n' },
  { why: 'no final line ending', list: '```\n- [ ] T002\n```\n1.\u00A0[ ] T002 Prüfe es' },
])('changes one byte of a file with $why', async ({ list }) => {
  const path = fileWith(Buffer.from(list));
  await checkboxWriter(path)('T002', task);
  expect(readFileSync(path)).toEqual(Buffer.from(list.replace(/\[ \](?=\sT002 P)/, '[x]')));
});

test('notices an edit between two items', async () => {
  const path = fileWith(Buffer.from(LIST));
  const tick = checkboxWriter(path);
  await tick('T001', { ...task, title: 'Baue es' });
  writeFileSync(path, `Intro\n\n${LIST}`);
  await tick('T002', task);
  expect(readFileSync(path, 'utf8')).toBe(`Intro\n\n${LIST.replace('[ ] T002', '[x] T002')}`);
});

test.each([
  { why: 'it says something else now', list: '- [ ] T002 Lösche es\n', told: /has changed since it was imported/ },
  { why: 'it is gone', list: '- [ ] T001 Baue es\n', told: /T002 is no longer in / },
  { why: 'it is there twice', list: `${LIST}- [ ] T002 x\n`, told: /cannot parse .*: duplicate item/ },
])('does not tick an item when $why', async ({ list, told }) => {
  const path = fileWith(Buffer.from(list));
  await expect(checkboxWriter(path)('T002', task)).rejects.toThrow(told);
  expect(readFileSync(path, 'utf8')).toBe(list);
});

test('marks an item that is now read with its number as its id, and a parent only after its new subitem', async () => {
  const file = fileWith(Buffer.from('- [ ] 1. Model\n  - [ ] 1.1 Alpha\n  - [ ] 1.2 Beta\n'));
  const source = markdownSource({ cwd: dirname(file), file });
  const marking = new ItemMarking(
    { source, parsed: await source.read(() => []), onProgress: () => undefined },
    new Map(),
  );
  const completed = (id: string, title: string) => ({ ...task, id, title, source: `tasks.md#${id}` });
  const parent = completed('1-model', '1. Model');
  await marking.mark([parent, completed('1-model.1-1-alpha', '1.1 Alpha')]);
  expect(readFileSync(file, 'utf8')).toBe('- [ ] 1. Model\n  - [x] 1.1 Alpha\n  - [ ] 1.2 Beta\n');
  expect(marking.result([], false).unwritten).toEqual([{ id: '1-model', why: 'its subitem 1.2 is still open' }]);
  await marking.mark([parent, completed('1.2', 'Beta')]);
  expect(readFileSync(file, 'utf8')).not.toContain('[ ]');
  expect(marking.result([], false).unwritten).toEqual([]);
});

test('an edit of another length keeps the encoding and the mode, and respects the lock of another program', async () => {
  const encode = (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16();
  const file = fileWith(encode('ü: pending\r\n'));
  chmodSync(file, 0o640);
  const source = { cwd: '.', file, maxBytes: 100, remedy: '' };
  const marker = (text: string) => (text.includes('pending') ? { at: 3, length: 7, text: 'done' } : undefined);
  const write = withLockFile(source, fileWriter(source, marker, 'set to done'), 0);
  writeFileSync(`${file}.lock`, '');
  await expect(write('1', task)).rejects.toThrow('.lock exists; remove it');
  rmSync(`${file}.lock`);
  expect(await write('1', task)).toContain('set to done');
  expect(readFileSync(file)).toEqual(encode('ü: done\r\n'));
  expect([statSync(file).mode & 0o777, existsSync(`${file}.lock`)]).toEqual([0o640, false]);
});

/** An issue that keeps what `gh` does to it. `diesAt`: this command ends the import. */
function issue({ reopenedAt, diesAt }: { readonly reopenedAt?: string; diesAt?: string } = {}) {
  const comments: string[] = [];
  const facts = { state: 'OPEN', diesAt };
  const gh: Tool = async (args) => {
    const [what, action] = args;
    if (action === facts.diesAt) throw new Error('killed');
    if (what === 'repo') return succeeded({ url: 'https://github.com/acme/app' });
    if (action === 'comment') comments.push(args.find((arg) => arg.startsWith('--body='))?.slice(7) ?? '');
    if (action === 'close') facts.state = 'CLOSED';
    const authored = { viewerDidAuthor: true, author: { login: 'me' } };
    const nodes = comments.map((body) => ({ body, ...authored }));
    const timelineItems = { nodes: reopenedAt === undefined ? [] : [{ createdAt: reopenedAt }] };
    const i12 = {
      number: 12,
      title: '',
      body: '',
      state: facts.state,
      ...authored,
      comments: { nodes },
      timelineItems,
    };
    return succeeded({ data: { repository: { i12 } } });
  };
  return { comments, facts, gh };
}

test('comments on an issue and closes it once, also after a crash between the two', async () => {
  const { comments, facts, gh } = issue({ diesAt: 'close' });
  await expect(issueCloser(gh, undefined)('12', task)).rejects.toThrow('killed');
  facts.diesAt = undefined;
  expect(await issueCloser(gh, undefined)('12', task)).toBe('T002 completed; closed acme/app#12');
  expect(await issueCloser(gh, undefined)('12', task)).toBeUndefined();
  expect({ state: facts.state, comments }).toEqual({
    state: 'CLOSED',
    comments: ['Completed by raft-manager task `T002`.\n\n<!-- raft-manager: T002 -->'],
  });
});

test('does not repeat a comment whose response was lost', async () => {
  const { comments, facts, gh } = issue();
  const flaky: Tool = async (args) => {
    const result = await gh(args);
    return args[1] === 'comment' ? failed('HTTP 502: Bad Gateway (https://api.github.com/graphql)') : result;
  };
  await issueCloser(withoutDelays(flaky), undefined)('12', task);
  expect([facts.state, comments.length]).toEqual(['CLOSED', 1]);
});

test('leaves an issue open that a person has opened again', async () => {
  const later = issue({ reopenedAt: '2026-06-01T13:00:00Z' });
  await expect(issueCloser(later.gh, undefined)('12', task)).rejects.toThrow(/was reopened.*leaving it open$/);
  expect(later.comments).toEqual([]);
  const earlier = issue({ reopenedAt: '2026-05-01T13:00:00Z' });
  expect(await issueCloser(earlier.gh, undefined)('12', task)).toContain('closed');
});

test.each([
  {
    why: 'an open one is closed',
    shown: { status: 'open' },
    calls: 2,
    words: 'T002 completed; closed bd-a1 in beads',
  },
  { why: 'a closed one stays as it is', shown: { status: 'closed' }, calls: 1, words: undefined },
])('issues of beads: $why', async ({ calls, shown, words }) => {
  const seen: string[] = [];
  const bd: Tool = async (args) => {
    seen.push(args.join(' '));
    return succeeded({ schema_version: 1, data: [{ ...shown, updated_at: '2026-05-01T00:00:00Z' }] });
  };
  expect(await beadCloser(bd)('bd-a1', task)).toBe(words);
  expect(seen).toEqual(
    ['show --id=bd-a1 --json', 'close bd-a1 --reason=completed by raft-manager task T002'].slice(0, calls),
  );
});

test.each([
  {
    why: 'bd is missing',
    end: { ...failed(''), exitCode: undefined },
    told: /^bd is not installed; close the issue with "bd close bd-a1"$/,
  },
  {
    why: 'bd fails',
    end: failed('no database'),
    told: /^failed to read bd-a1 with bd: no database; close the issue with/,
  },
  {
    why: 'it was changed since',
    end: succeeded([{ status: 'open', updated_at: '2026-06-01T13:00:00Z' }]),
    told: /^bd-a1 was modified after its task finished/,
  },
])('says what to do when $why', async ({ end, told }) => {
  await expect(beadCloser(async () => end)('bd-a1', task)).rejects.toThrow(told);
});
