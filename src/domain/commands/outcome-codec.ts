/** The stored shapes of what a run has delivered, and of what its host has read about that. */

import type { Digest, DigestRow } from '../goal/digest.ts';
import { ISSUE_CAUSES, type IssueChange, type IssueReading } from '../item/issue-reading.ts';
import type { ItemPull } from '../item/pulls.ts';
import { DELIVERY_REFUSALS, type EarlyLanding, type RunResult, type TargetReading } from '../run/run-result.ts';
import type { CommandOf } from './command.ts';
import type { Rewrite } from './queue-command.ts';
import { isTrue, list, natural, oneOf, positive, record, text } from './shape.ts';

const part = record<Omit<EarlyLanding, 'machine'>>({ into: text, commit: text });
export const runResult = record<RunResult>(
  {},
  {
    into: text,
    pullRequest: text,
    error: text,
    setup: text,
    machine: text,
    part,
    refusal: oneOf(...DELIVERY_REFUSALS),
    remote: text,
  },
);

const merged = record<NonNullable<TargetReading['merged']>>({ commit: text, upTo: positive });
export const digest = record<Digest>({ verdict: natural, rows: list(record<DigestRow>({ text, covers: list(text) })) });
export const targetReading = record<TargetReading>({ goneItems: list(text) }, { merged });

const issueChange = record<IssueChange>(
  { item: text, text },
  { isNotPlanned: isTrue, causes: list(oneOf(...ISSUE_CAUSES)) },
);
export const issueReading = record<IssueReading>({ changes: list(issueChange) }, { defaultBranch: text, error: text });

export const rewrite = { from: text, to: text };
export const itemPull = record<ItemPull>(
  { branch: text, items: list(text), commits: list(record<Rewrite>(rewrite)) },
  { url: text, reason: text, isWithdrawn: isTrue },
);

export const timeReserve = record<NonNullable<CommandOf<'report-run'>['timeReserve']>>({
  limit: positive,
  kept: positive,
});
