/** The message for the reviewer of one item, or of a few that share a pull request. */

import { counted, shortened } from '#base/values/text.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { hasState, isClaimed } from '#domain/item/item-state.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { countsText } from '../evidence-text.ts';
import type { Markup } from '../markup.ts';
import { proofText } from '../proof-text.ts';
import type { Fact, Report } from '../report-facts.ts';
import { isShownByGit, listShownCommits } from './commit-rows.ts';
import { type GitFacts, NO_GIT_FACTS } from './git-facts.ts';
import type { ClosingMessage } from './message.ts';
import { type ItemMarkup, toItemMarkup } from './names.ts';
import { chooseRows, listRemarks } from './remarks.ts';
import { toLists, writeRiskSections } from './sections.ts';
import { listIssueRows } from './table.ts';

/** A pull request of items, with the messages of its commits by the ids that they have in the result. */
export interface DescribedPull extends ItemPull {
  readonly messages: ReadonlyMap<string, string>;
}

const MAX_BODY_CHARS = 1_200;
const MAX_EVIDENCE_CHARS = 300;
const TRAILERS = /^(?:[\w-]+: .*\n?)+$/;

export function writeItemMessage(
  report: Report,
  { git = NO_GIT_FACTS, pull }: { readonly git?: GitFacts | undefined; readonly pull: DescribedPull },
  given: Markup,
): ClosingMessage {
  const { facts, tasks } = report;
  const markup = toItemMarkup(given, report);
  // What the run has landed or waits for is no concern of this pull request.
  const items = report.items.flatMap((one) =>
    pull.items.includes(one.item.id) ? { ...one, hasLandedEarly: false, wait: undefined } : [],
  );
  const own = facts.filter((fact) => listRemarks([fact])[0]?.items.some((id) => pull.items.includes(id)));
  const unnamed = listRemarks(facts).filter((one) => one.items.length === 0 && !one.isMinor && one.topic !== 'older');
  const done = items.flatMap(({ item }) => (hasState(item, 'done') ? item : []));
  const authors = tasks.filter((task) => listMergedCommits(task).some((id) => pull.messages.has(id)));
  const all = listShownCommits(report, git);
  const isOfAuthors = (fact: Fact): boolean => 'task' in fact && authors.some((task) => task === fact.task);
  const { notes, sections } = writeRiskSections(
    {
      report,
      // A change of tests that git shows in the commit of another item is no concern of this one.
      facts: facts.filter((fact) => fact.kind === 'unchecked-ci' || (isOfAuthors(fact) && !isShownByGit(fact, all))),
      remarks: chooseRows(own, tasks),
      commits: all.filter(({ id }) => pull.messages.has(id)),
      unrunScripts: git.scripts.unrun,
    },
    markup,
  );
  const others = `The night also has ${counted(unnamed.length, 'finding')} about no single issue; see ${markup.command('raft-manager runs show')}.`;
  return {
    firstLines: [
      ...done.map((item) => `${markup.items([item])}: ${given.text(item.title)}`),
      ...[...[...pull.messages.values()].flatMap(listParagraphs), ...explainSharing(pull, done.length)].map(
        markup.text,
      ),
    ],
    table: listIssueRows(items, { git, pulls: [pull], report }),
    otherCommits: [],
    lists: toLists(sections),
    lastLists: toLists([
      ['How it was checked', listChecks(done, { markup, tasks: authors })],
      ['', unnamed.length === 0 ? [] : [others]],
    ]),
    notes,
  };
}

/** What has checked the `done` items of a pull request, whose commits are from `tasks`. */
function listChecks(
  done: readonly ItemJson[],
  { markup, tasks }: Pick<Report, 'tasks'> & { readonly markup: ItemMarkup },
): readonly string[] {
  const commands = [...new Set(tasks.flatMap(({ evidence }) => evidence?.verification?.command ?? []))].map(
    markup.code,
  );
  const isJudged = done.length > 0 && !done.some(isClaimed);
  const lead = (item: ItemJson): string => (done.length > 1 ? `${markup.items([item])}: ` : '');
  return [
    ...done.flatMap((item) => (item.tests ? lead(item) + markup.text(proofText(item.tests)) : [])),
    ...done.flatMap((item) =>
      item.evidence ? `${lead(item)}The tester saw: ${markup.text(shortened(item.evidence, MAX_EVIDENCE_CHARS))}` : [],
    ),
    commands.length === 0
      ? 'It is not verified: no verify command was set.'
      : `${commands.join(' and ')} passes with this change alone, in a clean checkout.`,
    ...listSkips(tasks, markup),
    isJudged
      ? 'The tester is an agent that tries the change. It judged it together with the other changes made at the same time, and did not try this pull request by itself.'
      : 'No tester has judged it.',
  ];
}

/** One sentence for each verify command that skips tests. Its counts are those of the whole run, since an item alone has none. */
function listSkips(tasks: Report['tasks'], markup: Markup): readonly string[] {
  const verifications = tasks.flatMap(({ evidence }) => evidence?.verification ?? []);
  return [...new Map(verifications.map(({ command, tests }) => [command, tests]))].flatMap(([command, tests]) =>
    tests?.skipped
      ? `${markup.code(command)} skips tests. With the other changes made at the same time: ${countsText(tests, 'named')}.`
      : [],
  );
}

function explainSharing({ commits, reason }: ItemPull, count: number): readonly string[] {
  const cause = reason ?? (commits.length < count ? 'One commit has the work of several.' : undefined);
  return cause === undefined || (count < 2 && reason === undefined)
    ? []
    : [`These changes are proposed together. ${cause}`];
}

/** The start of the body of a commit message, without its trailers. */
function listParagraphs(message: string): readonly string[] {
  const [, ...paragraphs] = message.split(/\n{2,}/);
  const body = paragraphs.filter((text, at) => at < paragraphs.length - 1 || !TRAILERS.test(text)).join('\n\n');
  return body === ''
    ? []
    : shortened(body, MAX_BODY_CHARS)
        .split('\n\n')
        .map((text) => text.replaceAll('\n', ' '));
}
