import { expect, test } from 'vitest';
import { bodyOf, splitDescription } from '#integrations/pull-request/description.ts';
import { markGenerated, markTemplate, noteLaterCommits } from '#integrations/pull-request/later-commits.ts';
import { startedRun } from '../../../support/worktree/repository.ts';

const describe = (before: string) => bodyOf({ tasks: [], verify: [] }, 'acme/app', before);

async function openBranch() {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const tree = repository.git('rev-parse', 'HEAD^{tree}');
  const commit = (subject: string, ...parents: string[]) =>
    repository.git('commit-tree', tree, '-m', subject, ...parents.flatMap((id) => ['-p', id]));
  const base = repository.git('rev-parse', 'HEAD');
  const note = (body: string, tip: string, head: string) =>
    noteLaterCommits(body, { place: repository.place, tip, head });
  return { base, commit, first: commit('First', base), note };
}

const listedIn = (body: string) => body.match(/(?<=^> - \w{8} ).*/gm);

test("one notice lists all commits since the described one, without the base's, and keeps the rest", async () => {
  const { base, commit, first, note } = await openBranch();
  const body = `A note.\n${markGenerated(describe(''), first)}\nAnother.`;
  expect(await note(body, first, first)).toBe(body);
  const byHand = commit('By hand', first);
  const repair = commit('Fixes #9, @ann', byHand);
  const merge = commit('Merge', repair, commit('On the base', base));
  const edited = (await note(body, byHand, repair)).replaceAll('\n', '\r\n');
  const noted = await note(edited, repair, merge);
  expect(listedIn(noted)).toEqual(['By hand', 'Fixes #\u200B9, @\u200Bann', 'Merge']);
  expect(noted).toContain(`written for commit ${first.slice(0, 8)}`);
  expect(noted.split('<!-- end of later commits -->\n\n')[1]).toBe(body.replaceAll('\n', '\r\n'));
  expect(await note(noted, merge, merge)).toBe(noted);
});

test('a rewritten generated part needs a notice only for the template above it', async () => {
  const { commit, first, note } = await openBranch();
  const next = commit('Next', first);
  for (const [template, listed] of [['', null] as const, ['## Why', ['Next']] as const]) {
    const opened = markGenerated(describe(markTemplate(template, first)), first);
    const updated = await note(markGenerated(describe(opened), next), first, next);
    expect(listedIn(updated)).toEqual(listed);
    expect(splitDescription(updated).generated).not.toContain(first);
  }
});

test('a description without a mark, of a rewritten branch, or by a user alone', async () => {
  const { commit, first, note } = await openBranch();
  const next = commit('Next', first);
  expect(listedIn(await note(describe(''), first, next))).toEqual(['Next']);
  expect(await note(markGenerated(describe(''), 'f'.repeat(40)), first, next)).toContain('has been rewritten');
  expect(await note('All mine.', first, next)).toBe('All mine.');
});
