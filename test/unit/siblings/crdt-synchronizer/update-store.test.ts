import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { openUpdateStore, type UpdateStore } from '#siblings/crdt-synchronizer/update-store.ts';

let folder = '';
let drawn = 0;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'raft-manager-crdt-'));
  const made = folder;
  onTestFinished(() => rmSync(made, { recursive: true, force: true }));
  drawn = 0;
});

async function open() {
  const found: string[] = [];
  const damage: SwarmError[] = [];
  const opened = await openUpdateStore({
    folder,
    newWriterId: () => {
      drawn += 1;
      return { client: drawn, actor: `writerId-${drawn}` };
    },
    onUpdate: (name, update) => found.push(`${name}=${Buffer.from(update).toString('latin1')}`),
    onDamage: (error) => damage.push(error),
  });
  onTestFinished(() => opened.store.close());
  return { ...opened, found, damage };
}

const put = (store: UpdateStore, ...values: readonly string[]): Promise<void> => {
  for (const value of values) store.append('doc', Buffer.from(value));
  return new Promise((resolve, reject) => {
    store.flush((failure) => (failure === undefined ? resolve() : reject(failure)));
  });
};

const files = (): readonly string[] => readdirSync(folder).sort();
const lastLog = (): string =>
  join(
    folder,
    files()
      .filter((name) => name.endsWith('.log'))
      .at(-1) ?? '',
  );

describe('a flushed update', () => {
  test('survives a restart, after a clean stop and after a kill', async () => {
    const first = await open();
    await put(first.store, 'a', 'b');
    // Not closed, as after a kill.
    const second = await open();
    expect(second.found).toEqual(['doc=a', 'doc=b']);
    await put(second.store, 'c');
    await second.store.close();
    expect((await open()).found).toEqual(['doc=a', 'doc=b', 'doc=c']);
  });

  test('survives a compaction, and so do updates written during it', async () => {
    const { store } = await open();
    await put(store, 'a', 'b');
    function* states(): Generator<readonly [string, Uint8Array]> {
      yield ['doc', Buffer.from('ab')];
      store.append('doc', Buffer.from('c'));
      yield ['other', Buffer.from('x')];
    }
    await store.compact(states());
    await put(store, 'd');
    expect((await open()).found).toEqual(['doc=ab', 'other=x', 'doc=c', 'doc=d']);
    expect(files()).toEqual(['00000002.log', '00000002.state']);
  });

  test('survives a crash at every moment of a compaction', async () => {
    const { store } = await open();
    await put(store, 'a');
    const image = new Map<string, readonly (readonly [string, Buffer])[]>();
    function* states(): Generator<readonly [string, Uint8Array]> {
      yield ['doc', Buffer.from('a')];
      // The draft is incomplete.
      image.set(
        'amid',
        files().map((name) => [name, readFileSync(join(folder, name))] as const),
      );
    }
    await store.compact(states());
    for (const name of files()) rmSync(join(folder, name));
    for (const [name, bytes] of image.get('amid') ?? []) writeFileSync(join(folder, name), bytes);
    expect(files()).toContain('00000002.state.draft');
    const { damage, found } = await open();
    expect(found).toEqual(['doc=a']);
    expect(damage).toEqual([]);
    expect(files()).not.toContain('00000002.state.draft');
  });
});

describe('a life', () => {
  test('is followed under the same writer name only after a clean stop', async () => {
    const first = await open();
    await put(first.store, 'a');
    await first.store.close();
    const second = await open();
    expect(second.writerId).toEqual(first.writerId);
    await put(second.store, 'b');
    // After a kill the other instances may have updates that the disk lacks.
    const third = await open();
    expect(third.writerId).not.toEqual(second.writerId);
  });

  test('is followed under a new writer name after the old one was abandoned', async () => {
    const first = await open();
    await put(first.store, 'a');
    first.store.abandonWriter();
    await first.store.close();
    expect((await open()).writerId).not.toEqual(first.writerId);
  });
});

describe('a log', () => {
  test('survives a later record that is truncated anywhere, without a report', async () => {
    const { store } = await open();
    await put(store, 'a');
    const whole = statSync(lastLog()).size;
    await put(store, 'bbbb');
    const bytes = readFileSync(lastLog());
    for (let length = whole; length < bytes.length; length += 1) {
      writeFileSync(lastLog(), bytes);
      truncateSync(lastLog(), length);
      const { damage, found } = await open();
      expect(found, `cut at ${length}`).toEqual(['doc=a']);
      expect(damage).toEqual([]);
    }
  });

  test('survives a changed byte in a later record; the file is reported and kept aside', async () => {
    const { store } = await open();
    await put(store, 'a');
    const lastRecord = statSync(lastLog()).size;
    await put(store, 'b');
    const name = lastLog();
    const bytes = readFileSync(name);
    for (let at = 0; at < bytes.length; at += 1) {
      for (const left of files()) rmSync(join(folder, left));
      const rotten = Buffer.from(bytes);
      rotten[at] = (rotten[at] ?? 0) ^ 0x40;
      writeFileSync(name, rotten);
      const { damage, found, writerId } = await open();
      expect(['doc=a', 'doc=b'].slice(0, found.length), `at ${at}`).toEqual(found);
      expect(found.length).toBeLessThan(2);
      const kept = files().filter((one) => one.endsWith('.damaged'));
      expect(damage.map(({ message }) => message.includes('fetching the rest'))).toEqual(kept.map(() => true));
      // In the last record, a length past the end looks like a torn write; every other damage is reported.
      expect(kept.length, `at ${at}`).toBeGreaterThanOrEqual(at < lastRecord ? 1 : 0);
      expect(writerId.client).toBeGreaterThan(1);
    }
  });

  test('survives an update that cannot be applied; the file is reported and kept aside', async () => {
    const { store } = await open();
    await put(store, 'a', 'nonsense', 'b');
    const found: string[] = [];
    const damage: SwarmError[] = [];
    const opened = await openUpdateStore({
      folder,
      newWriterId: () => ({ client: 99, actor: 'life-99' }),
      onUpdate: (_, update) => {
        const text = Buffer.from(update).toString();
        if (text === 'nonsense') throw new SwarmError('MALFORMED', 'it makes no sense');
        found.push(text);
      },
      onDamage: (error) => damage.push(error),
    });
    onTestFinished(() => opened.store.close());
    expect(found).toEqual(['a', 'b']);
    expect(damage.map(({ message }) => message)).toEqual([expect.stringContaining('it makes no sense')]);
    expect(files().filter((name) => name.endsWith('.damaged')).length).toBe(1);
  });

  test('survives an unreadable file, which is reported and kept aside', async () => {
    await put((await open()).store, 'a');
    const unreadable = lastLog();
    await put((await open()).store, 'b');
    rmSync(unreadable);
    // Root can read every file, but no folder.
    mkdirSync(unreadable);
    const { damage, found } = await open();
    expect(found).toEqual(['doc=b']);
    expect(damage.map(({ message }) => message)).toEqual([expect.stringContaining('EISDIR')]);
  });

  test('is refused after a failed write, and so is every later one', async () => {
    const { store } = await open();
    await put(store, 'a');
    rmSync(folder, { recursive: true });
    await expect(store.compact([])).rejects.toMatchObject({ code: 'DISK_FAILED' });
    await expect(put(store, 'b')).rejects.toMatchObject({ code: 'DISK_FAILED' });
  });
});

test('a failed compaction closes the former log, because Node ends a process that leaves a file to the garbage collector', async () => {
  const { store } = await open();
  const before = readdirSync('/dev/fd').length;
  await put(store, 'a');
  rmSync(folder, { recursive: true });
  await expect(store.compact([])).rejects.toMatchObject({ code: 'DISK_FAILED' });
  expect(readdirSync('/dev/fd').length).toBeLessThanOrEqual(before);
});

test('an update is not acknowledged after its log was deleted', async () => {
  const { store } = await open();
  await put(store, 'a');
  rmSync(lastLog());
  await expect(put(store, 'b')).rejects.toThrow('was deleted or replaced');
});
