import { expect, test } from 'vitest';
import { decideScope } from '#work/attempt/goal/carried-verdicts.ts';

/** The log index at which the earlier tester began. */
const SINCE = 50;
const FILES = {
  a1: ['a.js', 'shared.js', 'a.test.js', 'CHANGELOG.md'],
  b1: ['b.js', 'shared.js', 'CHANGELOG.md'],
  c1: ['c.js'],
  g1: ['helper.js'],
  d1: ['README.md'],
  r1: ['other.js'],
};

const task = (id: string, more = {}) => ({ id, state: 'completed', submittedIndex: 1, finishedIndex: 9, ...more });
const later = (id: string, more = {}) => task(id, { submittedIndex: 60, finishedIndex: 70, ...more });
const finding = (more = {}) => ({
  ...{ id: 'x#1', kind: 'defect', severity: 'medium', summary: 'Wrong.', state: { is: 'reproduced', role: 'tester' } },
  ...more,
});
const suspected = finding({ state: { is: 'suspected', role: 'reviewer' } });
const UNMET = { a: { status: 'unmet' } };

/**
 * What a tester of the items `a` to `d` is asked after a change of `paths`: the ids of criteria.
 * The task of `c` has groundwork, and `d` changes only a document.
 */
function askedAfter({ paths = [], verdicts = {}, items = {}, tasks = [], plain = [], ...more }): string {
  const ids = ['a', 'b', 'c', 'd'];
  const criteria = [...ids, ...plain].map((id) => ({ id, text: id }));
  const earlier = [...criteria.map((one) => ({ ...one, status: 'met', ...verdicts[one.id] })), ...(more.unbuilt ?? [])];
  const { carried, needsAgent } = decideScope({
    ...{ commit: more.commit ?? 'now', since: SINCE, untested: more.untested ?? [] },
    difference: {
      paths,
      settings: [],
      withdrawn: [],
      filesByCommit: new Map(Object.entries(FILES)),
      ...more.difference,
    },
    tasks: [task('a'), task('b'), task('c', { parts: [{ commit: 'g1', items: [] }] }), task('d'), ...tasks],
    share: {
      ...{ criteria, earlier: [{ commit: 'then', criteria: earlier }], findings: [], hasRemainder: true },
      items: ids.map((id) => ({
        id,
        state: 'done',
        tasks: [id],
        commits: [{ commit: `${id}1`, task: id }],
        ...items[id],
      })),
      ...more.share,
    },
  });
  const asked = criteria.flatMap(({ id }) => (carried.some((one) => one.id === id) ? [] : id)).join(' ');
  expect(needsAgent).toBe(asked !== '');
  return asked;
}

const ALL = 'a b c d';
/** What a tester is asked if it is called only for findings or new code. */
const FIRST = 'a';
/** The task `late` was planned from the start, and has merged since the report. */
const early = (item: object) => ({
  tasks: [task('late', { finishedIndex: 70 })],
  items: { a: { tasks: ['late'], ...item } },
});

test.each([
  { why: 'no change', plain: ['p'], asked: '' },
  { why: "a change of an item's source", paths: ['a.js'], asked: 'a' },
  { why: 'a change of a file that two items have', paths: ['shared.js'], asked: 'a b' },
  { why: "a change of a task's groundwork", paths: ['helper.js'], asked: 'c' },
  { why: 'a change of what an item needs', paths: ['a.js'], items: { c: { needs: [{ commit: 'a1' }] } }, asked: 'a c' },
  { why: 'a note and a test', paths: ['CHANGELOG.md', 'NEWS', 'a.test.js'], asked: '' },
  { why: 'a change of the document that is an item', paths: ['README.md'], asked: 'd' },
  { why: 'a note, for a criterion that is no item', paths: ['CHANGELOG.md'], plain: ['p'], asked: 'p' },
  { why: 'a change of a manifest', paths: ['go.mod'], difference: { settings: ['go.mod'] }, asked: ALL },
  { why: 'a commit of the user elsewhere', paths: ['mine.js'], asked: '' },
  { why: 'new source of the run that no item has', paths: ['other.js'], asked: FIRST },
  { why: 'such source, for a further tester', paths: ['other.js'], share: { hasRemainder: false }, asked: '' },
  { why: 'an edit of a criterion', verdicts: { b: { text: 'former' } }, asked: 'b' },
  {
    why: 'a change of the original of a duplicate',
    paths: ['a.js'],
    verdicts: { d: { outcome: { of: 'a' } } },
    asked: 'a d',
  },
  { why: 'a repair that names an item', tasks: [later('fix')], items: { b: { tasks: ['b', 'fix'] } }, asked: 'b' },
  { why: 'a removal', paths: ['a.js'], tasks: [later('out', { takesOut: ['z'] })], asked: ALL },
  { why: 'a revert', paths: ['a.js'], tasks: [later('undo', { source: 'revert:r/z' })], asked: ALL },
  { why: 'the drop of a task', paths: ['a.js'], tasks: [later('z', { state: 'cancelled' })], asked: ALL },
  { why: 'the loss of unmerged work', paths: ['z.js'], difference: { withdrawn: ['z.js'] }, asked: ALL },
  { why: 'the merge of the work that was judged', ...early({}), asked: '' },
  { why: 'its merge without the item', ...early({ state: 'open' }), asked: 'a' },
  { why: 'its merge without a commit for the item', ...early({ commits: undefined }), asked: 'a' },
  { why: 'no merge yet', items: { a: { state: 'pending' } }, asked: 'a' },
  { why: 'the news that a test does not run', untested: ['c'], asked: 'c' },
  { why: 'an unmet verdict, and another commit with its tree', verdicts: UNMET, asked: '' },
  { why: 'an unmet verdict, and any change', verdicts: UNMET, paths: ['mine.js'], asked: 'a' },
  { why: 'an unmet verdict, and a retry', verdicts: UNMET, commit: 'then', asked: 'a' },
  { why: 'an unmet verdict, and a task that has changed nothing', verdicts: UNMET, tasks: [later('fix')], asked: 'a' },
  { why: 'a blocked verdict', verdicts: { a: { status: 'blocked' } }, asked: 'a' },
  { why: 'damage', verdicts: { a: { status: 'unmet', damage: ['Lost.'] } }, asked: 'a' },
  { why: 'an unbuilt part', unbuilt: [{ id: 'unbuilt 1', status: 'unmet', isUnbuilt: true }], asked: FIRST },
  { why: 'a defect, and the same tree', share: { findings: [finding()] }, asked: '' },
  { why: 'a defect, and a test', paths: ['a.test.js'], share: { findings: [finding()] }, asked: FIRST },
  {
    why: 'a defect of an item, and a test',
    ...{ paths: ['a.test.js'], share: { findings: [finding({ about: { items: ['b'] } })] }, asked: 'b' },
  },
  {
    why: 'a low defect, and a test',
    paths: ['a.test.js'],
    share: { findings: [finding({ severity: 'low' })] },
    asked: '',
  },
  {
    why: 'a defect that only a second pass has seen',
    ...{ share: { findings: [finding({ state: { is: 'reproduced', role: 'second-pass' } })] }, asked: FIRST },
  },
  ...[
    { why: 'a concern that the earlier tester has left open', index: 40, asked: '' },
    { why: 'a new concern', index: 60, asked: FIRST },
  ].map(({ index, ...row }) => ({
    ...row,
    tasks: [task('x', { findingReports: [{ id: 'x#1', index }] })],
    share: { findings: [suspected] },
  })),
])('after $why, a tester is asked about "$asked"', ({ asked, ...facts }) => {
  expect(askedAfter(facts)).toBe(asked);
});
