import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { itemsOfBeads } from '#integrations/import/beads.ts';
import { customStatusesOf } from '#integrations/import/beads-statuses.ts';

const NOW = Date.parse('2026-06-01T00:00:00Z');

type Fields = Readonly<Record<string, unknown>>;

/** A line as `bd export` writes it. `needs`: `type id [gate]` of each dependency. */
function line(id: string, { needs = [], ...more }: Fields & { readonly needs?: readonly string[] } = {}): string {
  const dependencies = needs.map((need) => {
    const [type, to, gate] = need.split(' ');
    return {
      issue_id: id,
      depends_on_id: to,
      type,
      metadata: JSON.stringify({ gate }),
      created_at: '2026-05-01T00:00:00Z',
    };
  });
  const times = { created_at: '2026-05-01T00:00:00Z', updated_at: '2026-05-01T00:00:00Z', dependency_count: 0 };
  return `${JSON.stringify({ _type: 'issue', id, title: `Do ${id}`, status: 'open', priority: 2, ...times, ...more, dependencies })}\n`;
}

const read = (...lines: readonly string[]) => itemsOfBeads(lines.join(''), NOW);

test('an issue becomes a prompt with its design and criteria, and the most urgent ones come first', () => {
  const { items, problems } = read(
    line('bd-a1', { priority: 4 }),
    line('bd-a2', { priority: 3 }),
    line('bd-a3', {
      priority: 0,
      description: 'Of all users.',
      design: 'As before.',
      acceptance_criteria: 'Tests pass.',
    }),
  );
  expect(problems).toEqual([]);
  expect(items.map(({ priority, taskId }) => `${taskId} ${priority}`)).toEqual([
    'bd-a3 critical',
    'bd-a2 low',
    'bd-a1 low',
  ]);
  expect(items[0]?.prompt).toBe(
    'Do bd-a3\n\nOf all users.\n\nDesign:\nAs before.\n\nAcceptance criteria:\nTests pass.\n\nThis is beads issue bd-a3. Work only on this issue, and do not update it in beads.',
  );
});

test.each([
  { why: 'a blocker', lines: [line('a'), line('b', { needs: ['blocks a'] })], after: { a: [], b: ['a'] } },
  {
    why: 'links that do not block',
    lines: [line('a'), line('b', { needs: ['related a', 'discovered-from a', 'tracks a'] })],
    after: { a: [], b: [] },
  },
  {
    why: 'a part waits for what the epic waits for, and the epic for its parts',
    lines: [line('x'), line('epic', { needs: ['blocks x'] }), line('epic.1', { needs: ['parent-child epic'] })],
    after: { x: [], epic: ['x', 'epic.1'], 'epic.1': ['x'] },
  },
  {
    why: 'waiting for all parts of another one',
    lines: [line('a'), line('a.1', { needs: ['parent-child a'] }), line('b', { needs: ['waits-for a'] })],
    after: { a: ['a.1'], 'a.1': [], b: ['a.1'] },
  },
  {
    why: 'a closed parent passes on no blockers',
    lines: [line('x'), line('e', { status: 'closed', needs: ['blocks x'] }), line('c', { needs: ['parent-child e'] })],
    after: { x: [], c: [] },
  },
  {
    why: 'the pinned flag, gates and milestones block; the pinned status and tombstones do not',
    lines: [
      line('flag', { pinned: true }),
      line('gate', { issue_type: 'gate' }),
      line('v1', { issue_type: 'milestone' }),
      line('pin', { status: 'pinned' }),
      line('gone', { status: 'tombstone', title: '' }),
      line('a', { needs: ['blocks flag', 'blocks gate', 'blocks v1', 'blocks pin', 'blocks gone'] }),
      line('b', { needs: ['parent-child v1'] }),
    ],
    after: { a: ['flag', 'gate', 'v1'], b: [] },
  },
  {
    why: 'one closed child opens an any-children gate',
    lines: [
      line('a', { status: 'in_progress' }),
      line('a.1', { needs: ['parent-child a'], status: 'closed' }),
      line('a.2', { needs: ['parent-child a'] }),
      line('any', { needs: ['waits-for a any-children'] }),
      line('all', { needs: ['waits-for a all-children'] }),
    ],
    after: { 'a.2': [], any: [], all: ['a.2'] },
  },
  {
    why: 'other projects do not block',
    lines: [line('bd-1', { needs: ['blocks external:api:auth', 'blocks api-1'] })],
    after: { 'bd-1': [] },
    warnings: ['external:api:auth in another project', 'api-1 in another project'],
  },
  {
    why: 'a conditional blocker is closed',
    lines: [line('a', { status: 'closed' }), line('b', { needs: ['conditional-blocks a'] })],
    after: { b: [] },
    warnings: ['b applies only if a failed'],
  },
  {
    why: 'children that wait for their epic, also indirectly, form no cycle',
    lines: [
      line('e'),
      line('a', { needs: ['parent-child e', 'blocks e'] }),
      line('b', { needs: ['parent-child e', 'blocks a'] }),
    ],
    after: { e: [], a: ['e'], b: ['a'] },
    warnings: ['e does not wait for its children a, b'],
  },
  {
    why: 'an epic that lists its children as blockers forms no cycle',
    lines: [
      line('e', { needs: ['blocks a', 'blocks b'] }),
      line('a', { needs: ['parent-child e'] }),
      line('b', { needs: ['parent-child e'] }),
    ],
    after: { e: ['a', 'b'], a: [], b: [] },
    warnings: ['a does not inherit the dependency on a, b', 'b does not inherit the dependency on a, b'],
  },
])('dependencies: $why', ({ after, lines, warnings = [] }) => {
  const parsed = read(...lines);
  expect(Object.fromEntries(parsed.items.map((item) => [item.key, item.after]))).toEqual(after);
  expect(parsed.warnings).toEqual(warnings.map((warning) => expect.stringContaining(warning)));
});

test.each([
  { why: 'being worked on', one: line('a', { status: 'in_progress' }), told: 'is in progress' },
  { why: 'put on ice', one: line('a', { status: 'deferred' }), told: 'has status deferred' },
  { why: 'deferred', one: line('a', { defer_until: '2026-07-01T00:00:00Z' }), told: 'is deferred until 2026-07-01' },
  { why: 'only if another one fails', one: line('a', { needs: ['conditional-blocks b'] }), told: 'only if b fails' },
  { why: 'pinned', one: line('a', { pinned: true }), told: 'is pinned' },
  { why: 'a template', one: line('a', { is_template: true }), told: 'is a template' },
  { why: 'a wisp', one: line('a', { ephemeral: true }), told: 'is ephemeral' },
  { why: 'a milestone', one: line('a', { issue_type: 'milestone' }), told: 'is a milestone' },
  { why: 'an unknown status', one: line('a', { status: 'qa' }), told: 'add --statuses' },
  {
    why: 'behind a gate',
    one: line('a', { needs: ['blocks gate'] }),
    told: 'depends on gate, which is not in this',
  },
])('is left out as in "bd ready": $why', ({ one, told }) => {
  const { items, leftOut } = read(one, line('b'));
  expect(items.map(({ key }) => key)).toEqual(['b']);
  expect(leftOut).toEqual([expect.objectContaining({ key: 'a', why: expect.stringContaining(told) })]);
});

test('closed issues are done, messages are reported, and memories and deleted issues are ignored', () => {
  const { done, items, leftOut } = read(
    line('a', { status: 'closed' }),
    line('b', { issue_type: 'message' }),
    line('c', { status: 'tombstone' }),
    '{"_type":"memory","key":"x","value":"y"}\n',
    '\r\n',
    line('d', { needs: ['blocks a'] }).replace('\n', '\r\n'),
  );
  expect({ done: [...done], items: items.map(({ key }) => key), leftOut }).toEqual({
    done: ['a'],
    items: ['d'],
    leftOut: [{ key: 'b', title: 'Do b', line: 2, why: 'has type message, which is not work' }],
  });
});

test.each([
  { why: 'cut off', text: `${line('a')}{"id":"b","ti`, told: 'invalid JSON' },
  { why: 'a merge conflict', text: `<<<<<<< HEAD\n${line('a')}`, told: 'unresolved merge conflict' },
  { why: 'twice', text: line('a') + line('a'), told: 'duplicate issue `a`, first seen on line 1' },
  { why: 'without a title', text: '{"id":"a"}\n', told: 'invalid issue: title' },
  { why: 'a priority that there is not', text: line('a', { priority: 9 }), told: 'invalid issue: priority' },
  { why: 'a time that is none', text: line('a', { defer_until: 'soon' }), told: 'invalid issue: defer_until' },
  { why: 'no target', text: line('a', { needs: ['blocks'] }), told: 'invalid dependency: depends_on_id' },
  { why: 'the output of "bd list --json"', text: '[{"id":"a"}]', told: 'got a JSON array' },
  { why: 'a file of Task Master', text: '{\n  "master": {\n  }\n}\n', told: 'use "task import task-master"' },
  { why: 'empty', text: '\n', told: 'no issues found' },
])('refuses a file with the cause: $why', ({ text, told }) => {
  expect(itemsOfBeads(text, NOW).problems.map(({ message }) => message)).toEqual([expect.stringContaining(told)]);
});

test.each([
  {
    fields: { defer_until: '2026-07-01T00:00:00Z' },
    why: 'is part of e, which is deferred until 2026-07-01T00:00:00Z',
  },
  { fields: { needs: ['conditional-blocks x'] }, why: 'is part of e, which applies only if x fails' },
])('a child is left out with its parent: $why', ({ fields, why }) => {
  const { leftOut } = read(line('x'), line('e', fields), line('c', { needs: ['parent-child e'] }));
  expect(leftOut).toMatchObject([{ key: 'e' }, { key: 'c', line: 3, why }]);
});

test('of the custom statuses, only those of category active are ready', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'beads-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, '.beads'));
  writeFileSync(join(cwd, '.beads/config.yaml'), 'status:\n  custom: [a:active, b:wip, c:done, d]\n');
  const text = ['a', 'b', 'c', 'd'].map((status) => line(status, { status })).join('');
  const configured = itemsOfBeads(text, NOW, customStatusesOf({ cwd }));
  expect(configured).toMatchObject({ items: [{ key: 'a' }], leftOut: [{ key: 'b' }, { key: 'c' }, { key: 'd' }] });
  const given = customStatusesOf({ cwd, statuses: 'a:frozen, d:active' });
  expect(itemsOfBeads(text, NOW, given).items).toMatchObject([{ key: 'd' }]);
  expect(() => customStatusesOf({ cwd, statuses: 'a:ready' })).toThrow('--statuses: invalid status `a:ready`');
});

test('reads a long chain of blockers, and rejects a deep chain of parents', () => {
  const chain = (type: string, length: number): string[] =>
    Array.from({ length }, (_, index) => line(`i${index}`, { needs: index > 0 ? [`${type} i${index - 1}`] : [] }));
  expect(read(...chain('blocks', 2_000).reverse()).items).toHaveLength(2_000);
  expect(read(...chain('parent-child', 101)).problems).toEqual([]);
  expect(read(...chain('parent-child', 102)).problems).toMatchObject([
    { message: expect.stringContaining('`i101` exceeds the limit of 100 levels') },
  ]);
});
