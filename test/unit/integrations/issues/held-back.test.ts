import { expect, test } from 'vitest';
import { listHoldReasons } from '#integrations/issues/held-back.ts';

const ANN = { assignees: { nodes: [{ login: 'ann', isViewer: false }] } };
const LINKED = { closedByPullRequestsReferences: { nodes: [{ number: 50, state: 'OPEN' }] } };
const CLOSED = { state: 'CLOSED', stateReason: 'COMPLETED' };
const OURS = { number: 50, url: 'pull/50', issues: [1] };

test.each([
  { why: 'nothing has changed' },
  { why: 'it is assigned to another', issue: ANN, reasons: ['is assigned to ann'] },
  { why: 'it is assigned to the user', issue: { assignees: { nodes: [{ login: 'me', isViewer: true }] } } },
  { why: 'its label is gone', issue: { labels: { nodes: [] } }, reasons: ['has lost the label "ready"'] },
  { why: 'its labels may not be read', issue: { labels: null } },
  { why: 'it was closed', issue: CLOSED, reasons: ['was closed as completed'] },
  { why: 'a colleague has a pull request', issue: LINKED, reasons: ['has an open pull request, #50'] },
  { why: 'another night has one', facts: { others: [OURS] }, reasons: ['is done in the open pull request pull/50'] },
  { why: 'another night has one for another issue', facts: { others: [{ ...OURS, issues: [2] }] } },
  { why: 'its work is in review already', issue: ANN, facts: { own: [OURS] } },
  { why: 'only the link shows that', issue: LINKED, facts: { own: [{ ...OURS, issues: [] }] } },
  { why: 'its work has landed', issue: CLOSED, item: { delivery: 'landed' } },
  { why: 'it has no work', issue: ANN, item: { state: 'open' } },
  { why: 'the user has named it', issue: { ...ANN, ...LINKED }, facts: { labels: [] } },
  { why: 'a named one was closed', issue: CLOSED, facts: { labels: [] }, reasons: ['was closed as completed'] },
  { why: 'the user has followed it up', issue: CLOSED, facts: { isRequested: true } },
  {
    why: "the user's word would open a second pull request",
    facts: { isRequested: true, labels: [], others: [OURS] },
    reasons: ['is done in the open pull request pull/50'],
  },
])('finished work is held back or not if $why', ({ facts, issue, item, reasons = [] }) => {
  const found = listHoldReasons(
    { id: 'item-1', state: 'done', tasks: ['work'], ...item },
    { number: 1, state: 'OPEN', labels: { nodes: [{ name: 'Ready' }] }, ...issue },
    { isRequested: false, labels: ['ready'], others: [], own: [], ...facts },
  );
  expect(found).toEqual(reasons);
});
