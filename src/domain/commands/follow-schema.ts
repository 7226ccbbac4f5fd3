/** Validates the record in `follow-run`. */
import * as z from 'zod';
import { MAX_FOLLOW_ITEMS, MAX_FOLLOW_JOURNAL_CHARS, MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { CHECK_STATES, COMMENT_STATES, FOLLOW_STATES, MERGEABILITIES } from '../run/follow.ts';
import { objectId } from './evidence-schema.ts';

const line = z.string().max(MAX_LINE_CHARS);

function itemsOf<State extends string>(states: readonly [State, ...State[]]) {
  const state = z.enum(states);
  return z.strictObject({
    counts: z.partialRecord(state, z.int().positive()),
    items: z.array(z.strictObject({ name: line, state, url: line })).max(MAX_FOLLOW_ITEMS),
  });
}

export const followRecord = z.strictObject({
  version: z.int().positive(),
  status: z.strictObject({
    state: z.enum(FOLLOW_STATES),
    reason: z.string().max(MAX_NOTE_CHARS),
    url: line,
    remote: line,
    branch: line,
    base: line,
    head: objectId,
    mergeability: z.enum(MERGEABILITIES),
    checks: itemsOf(CHECK_STATES),
    comments: itemsOf(COMMENT_STATES),
    repairRuns: z.array(line),
  }),
  journal: z.string().max(MAX_FOLLOW_JOURNAL_CHARS),
});
