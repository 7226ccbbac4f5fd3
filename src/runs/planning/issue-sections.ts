/** Writes the part of a goal that quotes the planned issues, with their context and their pictures. */

import { MAX_BACKLOG_BYTES, MAX_ISSUE_BYTES } from '#base/limits/tasks.ts';
import { KIB } from '#base/limits/units.ts';
import type { Issue } from '#integrations/import/github-issues.ts';
import { visibleIssue } from '#integrations/import/github-items.ts';
import { sourceOfIssue } from '#integrations/import/github-repository.ts';
import { isVouchedFor, labelsAmong } from '#integrations/import/github-trust.ts';
import { formatIssue, type IssueText, introduceIssues } from '#prompts/issue-text.ts';
import { nameItem } from '#views/item-names.ts';
import type { RunContext } from '../record/context.ts';
import { type ContextSources, describeLostContext, readIssueContext } from './issue-context.ts';
import { savePictures } from './issue-pictures.ts';
import { describeOmittedComments, listRejectedPulls, listRemarks, type ThreadSources } from './issue-threads.ts';

/** The size limit of an issue that is only context. */
const MAX_CONTEXT_BYTES = 16 * KIB;

/** An issue for the goal. `bytes` is the size of its section, without the lines for context and pictures. */
export interface QuotedIssue extends IssueText {
  readonly issue: Issue;
  readonly bytes: number;
}

interface Sources extends ContextSources, ThreadSources, Pick<RunContext, 'environment' | 'project'> {
  /** The labels by which the issues were selected. */
  readonly labels: readonly string[];
}

/** Prepares an issue for the goal. The permissions of its commenters must be loaded. */
export function quoteIssue(
  issue: Issue,
  place: Pick<IssueText, 'id' | 'maxBytes' | 'needs'>,
  sources: Sources,
): QuotedIssue {
  const { labels, permissions, repository } = sources;
  const [title, body] = visibleIssue(issue, permissions.canWrite(issue) ? 'writer' : 'stranger');
  const source = sourceOfIssue(repository, issue.number);
  const text = {
    ...place,
    source,
    title,
    body,
    labels: labelsAmong(issue, labels),
    rejectedPulls: listRejectedPulls(issue, sources.records),
    remarks: listRemarks(issue, sources),
  };
  return { ...text, issue, bytes: Buffer.byteLength(`\n\n${formatIssue(text).text}`) };
}

/**
 * The text for `items`, and the numbers of the issues in it that a label vouches for. Their context gets the room that they
 * leave. Warns of all that agents lack.
 *
 * @throws SwarmError if GitHub fails.
 */
export async function writeSections(
  items: readonly QuotedIssue[],
  sources: Sources,
): Promise<{ readonly text: string; readonly vouched: readonly number[] }> {
  const { warn } = sources;
  const { context, links } = await readIssueContext(items, sources);
  let room = items.reduce((left, { bytes }) => left - bytes, MAX_BACKLOG_BYTES);
  const all = [...items];
  const lost: number[] = [];
  for (const issue of context) {
    const place = { id: `context-${issue.number}`, needs: [], maxBytes: MAX_CONTEXT_BYTES };
    const quoted = quoteIssue(issue, place, { ...sources, labels: [] });
    room -= quoted.bytes;
    if (room < 0) lost.push(issue.number);
    else all.push(quoted);
  }
  const omissions = describeOmittedComments(
    all.map(({ issue }) => issue),
    sources,
  );
  for (const text of [...describeLostContext(lost, 'the plan has no room left'), ...omissions]) warn(text);
  const pictures = await savePictures(new Map(all.map((one) => [one.issue.number, one])), sources);
  const idsOf = (numbers: readonly (number | undefined)[]): readonly string[] =>
    numbers.flatMap((number) => all.find(({ issue }) => issue.number === number)?.id ?? []);
  const texts = all.map((one): IssueText => {
    const { parent, references = [] } = links.get(one.issue.number) ?? {};
    return {
      ...one,
      parents: idsOf([parent]),
      references: idsOf(references),
      pictures: pictures.get(one.issue.number) ?? [],
    };
  });
  const sections = texts.map((one) => {
    const { isCut, text } = formatIssue(one);
    if (isCut)
      warn(
        `${nameItem(one.id, [one])} has more than ${(one.maxBytes ?? MAX_ISSUE_BYTES) / KIB} KiB; the middle of its longest parts is left out`,
      );
    return text;
  });
  const vouched = all.flatMap(({ issue }) => (isVouchedFor(issue, sources) ? issue.number : []));
  return { text: [introduceIssues(texts), ...sections].join('\n\n'), vouched };
}
