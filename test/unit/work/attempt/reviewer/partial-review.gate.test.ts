import { expect, test } from 'vitest';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const LARGE = Array.from({ length: 3_000 }, (_, at) => `exports.value${at} = ${at};\n`).join('');
const HELD = { 'new.test.js': "const { test } = require('node:test');\ntest.skip('new', () => {});\n" };
const APPROVAL = { verdict: 'approve', summary: 'fine' };
const REQUEST = { verdict: 'request-changes', summary: 'fine', comments: [{ file: 'a.txt', text: 'fix it' }] };

interface Row {
  readonly why: string;
  readonly files: Readonly<Record<string, string>>;
  /** Whether the client hides its tool calls. */
  readonly isOpaque?: true;
  readonly calls: number;
  /** The coverage of each logged review. */
  readonly is: readonly (string | undefined)[];
}

test.each<Row>([
  {
    why: 'is partial, and accepts a hold that it has seen',
    files: { 'a.js': LARGE, ...HELD },
    calls: 2,
    is: ['partial'],
  },
  { why: 'is partial without a hold', files: { 'a.js': LARGE }, calls: 2, is: ['partial'] },
  { why: 'is whole without a lock file', files: { '@a b/yarn.lock': LARGE }, calls: 1, is: [undefined] },
  { why: 'accepts no hold while a test is unread', files: { 'a.test.js': LARGE, ...HELD }, calls: 4, is: [] },
  {
    why: 'stays in doubt in a further round',
    files: { 'a.js': LARGE },
    isOpaque: true,
    calls: 2,
    is: ['unknown', 'unknown'],
  },
])('a review of only the message $why', async ({ calls, files, is, isOpaque }) => {
  let reviews = 0;
  const script: Script = ({ consultation, cwd }) => {
    if (consultation) return { structured: ++reviews < is.length ? REQUEST : APPROVAL };
    write(cwd, { ...files, 'a.txt': `${reviews}\n` });
    return 'DONE';
  };
  const swarm = new WorktreeSwarm({ review: {}, streams: isOpaque ? undefined : true, verify: 'true' });
  const { t } = await swarm.work({ t: script });
  expect(t?.evidence?.holds !== undefined).toBe('new.test.js' in files);
  expect([t?.state, reviews], t?.reason).toEqual([is.length > 0 ? 'completed' : 'parked', calls]);
  expect(t?.evidence?.reviews.map(({ coverage, summary }) => [coverage, summary])).toEqual(
    is.map((one) => [one, 'fine']),
  );
});

test('a partial review does not replace a second pass', async () => {
  const script: Script = ({ consultation, cwd }) => {
    if (consultation) return { structured: APPROVAL };
    write(cwd, { 'a.js': LARGE });
    return 'DONE';
  };
  const swarm = new WorktreeSwarm({ review: {}, secondPass: true, streams: true, verify: 'true' });
  const { t } = await swarm.work({ t: script });
  expect(t).toMatchObject({ state: 'parked', reason: expect.stringContaining('without reading the whole diff') });
});
