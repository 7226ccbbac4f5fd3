/**
 * The closing message of a backlog: the short form of its report, for a maintainer who knows their issues and nothing of how a run works.
 * It has what they must do, then the risks, then what was done.
 */

import { counted } from '#base/values/text.ts';
import { hasState } from '#domain/item/item-state.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { costText, isNothing, type Usage } from '#domain/task/usage.ts';
import type { Markup } from '../markup.ts';
import type { ReportList } from '../report.ts';
import type { Report } from '../report-facts.ts';
import { listShownCommits } from './commit-rows.ts';
import { describeSharing, listChecks, listRepairs } from './done.ts';
import { listFirstLines } from './first-lines.ts';
import { type GitFacts, NO_GIT_FACTS } from './git-facts.ts';
import { type ItemMarkup, toItemMarkup } from './names.ts';
import { listClosable, listQuestions, listWaitRows } from './questions.ts';
import { chooseRows } from './remarks.ts';
import { type PlacedRow, toLists, writeRiskSections } from './sections.ts';
import { type IssueRow, listIssueRows, listOtherCommits, type OtherCommit } from './table.ts';

/** What a message has besides the report. */
export interface MessageContext {
  readonly usage: Usage;
  /** Where the commits are, as the end of the first sentence. Default: a full stop. */
  readonly place?: string;
  readonly pulls?: readonly ItemPull[] | undefined;
  readonly git?: GitFacts | undefined;
  /** Present if the message is the description of a pull request, where a comment can answer it. */
  readonly isOnPullRequest?: true;
}

/** The parts are in their order, and in the markup of a surface, except the table. A list without a heading is a paragraph. */
export interface ClosingMessage {
  readonly firstLines: readonly string[];
  /** The questions and the risks. */
  readonly lists: readonly ReportList[];
  readonly table: readonly IssueRow[];
  /** The commits that the table would otherwise lack. */
  readonly otherCommits: readonly OtherCommit[];
  /** How the work was checked, and its cost. */
  readonly lastLists: readonly ReportList[];
  /** The smaller notes, which the last line counts. */
  readonly notes: readonly string[];
}

export function writeClosingMessage(report: Report, context: MessageContext, given: Markup): ClosingMessage {
  const { git = NO_GIT_FACTS, isOnPullRequest, place = '.', pulls, usage } = context;
  const { facts, runId, tasks } = report;
  const markup = toItemMarkup(given, report);
  const [remarks, commits] = [chooseRows(facts, tasks), listShownCommits(report, git)];
  const sources = { report, facts, remarks, commits, unrunScripts: git.scripts.unrun };
  const { notes, sections } = writeRiskSections({ ...sources, others: listUnmetItems(report, markup) }, markup);
  const questions = listQuestions(report, { isOnPullRequest, markup });
  const cost = isNothing(usage) || usage.costMicros === 0 ? '' : `Cost: ${markup.text(costText(usage))}. `;
  const more = notes.length === 0 ? 'Details' : counted(notes.length, 'smaller note');
  return {
    firstLines: listFirstLines(report, { git, place }, markup),
    lists: toLists([
      ['Questions for you', [...questions.rows, ...listWaitRows(report, markup)]],
      ['', questions.advice],
      ['Can be closed', listClosable(report, markup)],
      ...sections,
    ]),
    table: listIssueRows(report.items, { git, pulls, report }),
    otherCommits: listOtherCommits(report, { git, pulls }),
    lastLists: toLists([
      ['', describeSharing(report, markup)],
      ['How it was checked', listChecks(report, git.scripts.run, markup)],
      ['Faults that the work no longer has', listRepairs(report, markup)],
      ['', [`${cost}${more}: ${markup.command(`raft-manager runs show ${runId}`)}`]],
    ]),
    notes,
  };
}

/** The unmet items whose work is still in the result. */
function listUnmetItems({ items }: Report, markup: ItemMarkup): readonly PlacedRow[] {
  return items
    .filter(({ item, needsUser }) => hasState(item, 'unmet', 'to-take-out') && !needsUser)
    .map(({ item }) => ({
      subject: 'not-done',
      text: `${markup.items([item])} is not done: ${markup.text(item.evidence ?? item.reason ?? item.title)}`,
    }));
}
