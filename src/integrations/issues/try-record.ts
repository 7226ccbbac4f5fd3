/**
 * The record of tries that we leave on GitHub, for a clone that lacks their run. It is one line of a comment or of a description:
 * an HTML comment with JSON, which GitHub does not show.
 *
 * ```
 * <!-- raft-manager record {"format":1,"issues":{"11":{"outcome":"asked","startedAt":1767225600000,"account":"Red?"}}} -->
 * ```
 *
 * Every later format must keep the numbers of the issues as the keys of `issues`, so that this release leaves them alone.
 */

import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { shortened } from '#base/values/text.ts';
import { listAwaitedIssues } from '#domain/item/issue-record.ts';
import { ISSUE_OUTCOMES, type IssueTry } from '#domain/item/issue-try.ts';
import type { PendingRevert } from '#domain/run/run.ts';
import { DELIVERY_REFUSALS } from '#domain/run/run-result.ts';
import { keyIn, sourceOf } from '../import/source.ts';

const FORMAT = 1;
/** The length of the questions and the evidence in one record, which its tries share. */
const MAX_ACCOUNT_CHARS = 6_000;
/** Less than half of what GitHub accepts for a description. */
const MAX_RECORD_CHARS = 28_000;

/** A record starts its line, so the quotation of one does not match. An edit may add text after it. */
const RECORD = /^<!-- raft-manager record (\{[^\n>]*\}) -->/gm;
/**
 * The characters that are percent-encoded. They could end the HTML comment, or mention a person or an issue once a squash merge has
 * copied the description into a commit. The escapes of JSON will not do, because gh 2.23 garbles each `\u00` in a text that it reads.
 */
const UNSAFE = /[%<>@#]|-(?=[-\d])|\/(?=\d)|(?<=\\)u/g;

const recordSchema = z.object({ format: z.number(), issues: z.record(z.string().regex(/^\d+$/), z.unknown()) });
const entrySchema = z.object({
  outcome: z.enum(ISSUE_OUTCOMES),
  /** With the issue, it identifies the try. */
  startedAt: z.number(),
  isCutShort: z.boolean().default(false),
  seen: z.object({ at: z.number(), comments: z.int(), text: z.string() }).optional(),
  account: z.string().default(''),
  of: z.string().optional(),
  refusal: z.enum(DELIVERY_REFUSALS).optional(),
  /** The numbers of the issues that it waits for, since `account` may be cut before it names them. */
  awaits: z.array(z.int()).default([]),
  /** Whether the pull request reverts the try. */
  isRevert: z.boolean().default(false),
  commits: z.array(z.string().regex(/^[0-9a-f]{40,64}$/)).default([]),
});

/**
 * The record of those `tries` that concern issues of the repository `path`, or '' if none does. Of several at one issue,
 * the last counts. They must have passed the outgoing filter.
 */
export function formatTryRecord(tries: readonly IssueTry[], path: string): string {
  const byKey = new Map(tries.map((issueTry) => [keyIn(path, issueTry.source) ?? '', issueTry]));
  const latest = [...byKey].filter(([key]) => /^\d+$/.test(key));
  const accountChars = MAX_ACCOUNT_CHARS / latest.filter(([, { account }]) => account !== '').length;
  const entries = latest.map(([number, issueTry]) => [number, toEntry(issueTry, accountChars)] as const);
  if (entries.length === 0) return '';
  const whole = formatEntries(entries);
  if (whole.length <= MAX_RECORD_CHARS) return whole;
  const brief = entries.map(([number, { account: _, commits: __, ...entry }]) => [number, entry] as const);
  while (formatEntries(brief).length > MAX_RECORD_CHARS) brief.length = Math.floor(brief.length * 0.9);
  return formatEntries(brief);
}

function toEntry(issueTry: IssueTry, accountChars: number): z.input<typeof entrySchema> {
  const { account, commits, isCutShort, of, outcome, pendingRevert, refusal, seen, startedAt } = issueTry;
  if (pendingRevert !== undefined) return { outcome: 'unfinished', startedAt, isRevert: true };
  const awaits = listAwaitedIssues(issueTry).map((source) => Number(source.split('#').at(-1)));
  return {
    ...{ outcome, startedAt, seen, of, refusal },
    ...(isCutShort && { isCutShort }),
    ...(account !== '' && { account: shortened(account, Math.ceil(accountChars)) }),
    ...(awaits.length > 0 && { awaits }),
    ...(commits.length > 0 && { commits: [...commits] }),
  };
}

function formatEntries(entries: readonly (readonly [string, object])[]): string {
  const json = JSON.stringify({ format: FORMAT, issues: Object.fromEntries(entries) });
  const escaped = json.replace(UNSAFE, (char) => `%${char.charCodeAt(0).toString(16)}`);
  return `<!-- raft-manager record ${escaped} -->`;
}

/** A record as a text has it. Anyone can write one, so the caller must check the author. */
export interface TryRecord extends z.infer<typeof recordSchema> {
  readonly line: string;
}

/** The last record in a text. */
export function findTryRecord(text: string): TryRecord | undefined {
  const [line = '', escaped = ''] = [...text.matchAll(RECORD)].at(-1) ?? [];
  const json = escaped.replace(/%([0-9a-f]{2})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
  const { data } = recordSchema.safeParse(parseJson(json));
  return data && { ...data, line };
}

/**
 * The description `body` with `tries` in its record, instead of the earlier ones at their issues. If an edit has removed `record`,
 * it is added again. One that this release cannot read stays as it is.
 */
export function renewTryRecord(
  body: string,
  { path, record, tries }: { readonly path: string; readonly record: TryRecord; readonly tries: readonly IssueTry[] },
): string {
  const earlier = listRecordedTries(record, { path, createdAt: 0, pullRequest: '' });
  if (earlier.some(({ isUnreadable }) => isUnreadable)) return body;
  const line = formatTryRecord([...earlier, ...tries], path);
  return body.includes(record.line) ? body.replaceAll(record.line, () => line) : `${body}\n\n${line}`;
}

interface RecordPlace {
  /** The repository of the issues. */
  readonly path: string;
  /** When the comment or the pull request was created: GitHub's time in ms. */
  readonly createdAt: number;
  /** The URL of the pull request, if the record is in its description. */
  readonly pullRequest?: string;
}

/** The tries of a record. One that this release cannot read counts as done in its pull request, or as given up, so it needs news. */
export function listRecordedTries(
  { format, issues }: TryRecord,
  { createdAt, path, pullRequest }: RecordPlace,
): readonly IssueTry[] {
  return Object.entries(issues).map(([number, entry]): IssueTry => {
    const place = { source: sourceOf(path, number), endedAt: createdAt, pullRequest };
    const known = format === FORMAT ? entrySchema.safeParse(entry).data : undefined;
    if (known === undefined) {
      const outcome = pullRequest === undefined ? 'given-up' : 'fixed';
      return { ...place, outcome, startedAt: createdAt, account: '', commits: [], isUnreadable: true };
    }
    const { awaits, isRevert, ...fields } = known;
    if (isRevert && pullRequest !== undefined)
      return { ...place, ...fields, pullRequest: undefined, pendingRevert: toRevertIn(pullRequest) };
    return { ...place, ...fields, needs: awaits.map((other) => `item-${other}`) };
  });
}

/** A revert of which only the pull request is known. */
export function toRevertIn(pullRequest: string): PendingRevert {
  return { id: '', by: '', command: '', pullRequest };
}
