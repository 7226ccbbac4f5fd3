import { expect, test } from 'vitest';
import { changedFilesNotice } from '#domain/queue/queue-record.ts';
import { closingMessageOf } from '#runs/read/closing-message.ts';
import { writeItemMessage } from '#views/closing/item-message.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { nextInstructionNote } from '#views/instruction-note.ts';
import { formatRow, reportSections } from '#views/report.ts';
import { deriveReport } from '#views/report-facts.ts';
import { BacklogLog } from '../../support/domain/backlog-log.ts';

const EVIDENCE = { approvals: [], holds: [], reviews: [] };
const REVIEW = { agent: 'r', comments: [], commit: 'c', executor: 'e', holds: [], summary: '', verdict: 'approve' };
const PASS = { state: 'done', authorCommit: 'c', commit: 'c' };
const CLOSED = { changes: [{ item: 'i3', text: 'acme/app#3 was closed as not planned', isNotPlanned: true }] };

/** Too many findings for the short form to show them all. */
const MINOR = [1, 2, 3, 4, 5, 6].map((at) => `[older-fault, low] Tab ${at} is lost.`);

/** Both forms of a night, with changes to its `goal`, its first `item`, and the `task` that has done two items. */
function formsOf({ concerns = [], goal = {}, item = {}, notices = [], task = {} }) {
  const log = new BacklogLog().deliver({ concerns: [...MINOR, ...concerns] });
  log.judge();
  const items = log.goal.items.map((one) => (one.id === 'i1' ? { ...one, ...item } : one));
  const run = { ...log.run('r'), goal: { ...log.goal, items, ...goal } };
  const tasks = log.tasks.map((one) =>
    one.role ? one : { ...one, verified: true, ...(typeof task === 'function' ? task(one) : task) },
  );
  const sections = reportSections(run.goal, tasks, { notices, run });
  const { firstLines, lastLists, lists } = closingMessageOf(run, tasks, { notices });
  const rows = [...lists, ...lastLists].flatMap((list) => list.items.map(({ text }) => text));
  return {
    headline: goalHeadline(run.goal),
    sections,
    /** The message of a pull request for `i1` that has these commits. */
    ofPull(commits = tasks.flatMap(({ commit }) => commit ?? [])) {
      const pull = { commits: [], items: ['i1'], messages: new Map(commits.map((commit) => [commit, 'Subject'])) };
      const markup = { code: String, command: String, issue: () => undefined, strong: String, text: String };
      return JSON.stringify(writeItemMessage(deriveReport(run.goal, tasks), { pull }, markup));
    },
    urgent: sections.flatMap((list) => list.items.filter(({ isUrgent }) => isUrgent).map(formatRow)),
    short: [...firstLines, ...rows].join('\n'),
  };
}

test('the pull request of an item says that tests were skipped', () => {
  const textWith = (skipped: number) => {
    const verification = { command: 'make', tree: 't', batchSize: 1, tests: { passed: 43, failed: 0, skipped } };
    return formsOf({ task: { evidence: { ...EVIDENCE, verification } } }).ofPull();
  };
  expect(textWith(41)).toMatch(/make skips tests.*43 tests passed, 41 skipped/);
  expect(textWith(0)).not.toContain('skip');
});

const reviewed = (limit: object) => ({ evidence: { ...EVIDENCE, reviews: [{ ...REVIEW, ...limit }] } });

test.each([
  { why: 'a regression', concerns: ['[regression, low] It throws.'], says: 'It throws.' },
  { why: 'an older risk', concerns: ['[older-fault, low, security] It leaks.'], says: 'It leaks.' },
  { why: 'a serious older fault', concerns: ['[older-fault, high] It hangs.'], says: 'It hangs.' },
  { why: 'an item that is left out', item: { state: 'unmet', delivery: 'skipped' }, says: '2 need you' },
  { why: 'an unmet item', item: { state: 'unmet' }, says: '#1 is not done' },
  { why: 'a changed issue', goal: { issues: CLOSED }, says: 'closed as not planned' },
  { why: 'the checks of CI', goal: { uncheckedCi: 'CI runs lint' }, says: 'CI runs lint' },
  { why: 'files that verify changes', notices: [changedFilesNotice(['a.lock'])], says: 'a.lock' },
  { why: 'an item without tests', item: { tests: { outcome: 'absent', names: [] } }, says: 'no tests' },
  { why: 'tests that did not run', item: { tests: { outcome: 'not-run', names: [] } }, says: '#1 did not run' },
  { why: 'changed instructions', task: { notes: [nextInstructionNote([], ['AGENTS.md'])] }, says: 'AGENTS' },
  { why: 'unverified work', task: { verified: false, evidence: EVIDENCE }, says: 'not verified' },
  { why: 'a failed second pass', task: { secondPass: { state: 'not-done', reason: 'no shell' } }, says: 'no shell' },
  { why: 'a partial review', task: reviewed({ coverage: 'partial' }), says: '#1 and #2, of which the reviewer' },
])('the short form has $why, which the long form marks as urgent', ({ says, ...night }) => {
  const [plain, { short, urgent }] = [formsOf({}), formsOf(night)];
  expect(urgent.filter((row) => !plain.urgent.includes(row))).not.toEqual([]);
  expect(plain.short).not.toContain(says);
  expect(short).toContain(says);
});

test.each([
  { why: 'changed instructions', task: { notes: [nextInstructionNote([], ['AGENTS.md'])] }, says: 'AGENTS' },
  { why: 'a partial review', task: reviewed({ coverage: 'partial' }), says: 'may not have read all' },
])('the pull request of an item has $why, if it has work of that task', ({ says, task }) => {
  const { ofPull } = formsOf({ task });
  expect(ofPull()).toContain(says);
  expect(ofPull([])).not.toContain(says);
});

test('a reviewer who has read all the holds that it was to judge gets no line', () => {
  expect(formsOf({ task: reviewed({ scope: 'holds' }) }).short).not.toContain('reviewer');
});

test('both forms say that an unmet item shares a commit with a done one', () => {
  const { short, urgent } = formsOf({ item: { state: 'unmet' }, task: ({ commit }) => ({ parts: [{ commit }] }) });
  expect(urgent).toContainEqual(expect.stringContaining('has work on'));
  expect(short).toContain('#1 and #2 share a commit');
});

test('what an agent has not tried is in the short form, and not urgent in the long one', () => {
  const { short, urgent } = formsOf({ task: { secondPass: { ...PASS, notSearched: 'Windows' } } });
  expect(short).toContain('Not checked: Windows.');
  expect(urgent).toEqual(formsOf({}).urgent);
});

test('neither form asks about an issue that the user has closed', () => {
  const { headline, sections, short } = formsOf({ goal: { issues: CLOSED } });
  expect(sections.map(({ key }) => key)).not.toContain('open-items');
  expect(headline).toContain('1 no longer wanted');
  expect(short).toContain('#3 is no longer wanted');
  expect(short).not.toMatch(/Red or blue\?\n.*follow-up|Not met/);
});

test('both forms say that no agent has tried the work', () => {
  const { sections, short } = formsOf({ goal: { status: 'off' } });
  expect(JSON.stringify(sections)).toContain('no agent has tried the finished work');
  expect(short).toContain('the finished work, which no further agent has tried');
});
