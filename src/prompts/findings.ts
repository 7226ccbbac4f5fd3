/** How findings are explained and listed to a model. */
import { shortened } from '#base/values/text.ts';
import { type Finding, isGap } from '#domain/findings/finding.ts';
import { asBlock } from './blocks.ts';

/** The longest list of findings in a message: about 16,000 tokens. */
const MAX_LIST_CHARS = 64 * 1024;

/** The least that is shown of a finding in a long list. */
const MIN_ITEM_CHARS = 120;

/** Defines the kinds and severities. */
const FINDING_TERMS =
  'The kind is "regression" (it works in the run\'s base), "defect" (the requested work is wrong), "older-fault" (it fails in the base too, and is no form of the use that the goal asks for) or "behavior-change" (it can affect existing users, also of another function, and the goal asks for exactly that). The severity is "high" (lost data, a security fault, or a common use fails), "medium" (another plausible use) or "low" (a remote corner).';

/** Tells a coder or reviewer how to classify a concern. */
export const CONCERN_LABEL = `Begin each concern with its kind and severity, as in "[older-fault, low] ", or "[defect, high, security] " for a risk. ${FINDING_TERMS}`;

/** Describes the texts of a new finding. The agents of a repair run its evidence. */
export const FINDING_TEXTS =
  'a "summary" of at most 100 characters that the project\'s users understand, with an example call and no internal name, as "evidence" a short command that shows it in any checkout and that you have run exactly as you give it, with what you saw and expected';

/** Describes what a finding or an answer says about its subject. */
export const FINDING_SUBJECT =
  'A further kind is "gap": a rarer form of the requested use fails, whether or not the base has that fault too. Give a finding or an answer "items" with the ids of the goal\'s items that it concerns, and "security": true if it is a risk that input from outside can exploit, such as a slowdown. A behavior change needs a "quote" with the exact words of the goal that ask for it. If there are none, or something now fails that they do not ask to fail, it is a regression, even if the requested change has caused it. The exception is the kind "consequence", which also needs a "quote": a cost or risk of exactly what those words ask for, which no other implementation would avoid. It goes into the notes for the release, as a behavior change does. So where only such a note is missing, and no one has asked for one, report the change itself, and no defect.';

/** Explains the field `findings` to an agent that can run the code. */
export const FINDINGS_FIELD = `- "findings": what you have found that is not listed above, one entry for each cause. Each has ${FINDING_TEXTS}, a "kind" and a "severity". ${FINDING_TERMS} ${FINDING_SUBJECT}`;

/** Explains the field `answers` to an agent that can run the code. */
export const ANSWERS_FIELD =
  '- "answers": what you have established about listed findings; always give this list, even if it is empty. Each has the "id" and a "state": "reproduced" (it occurs now; add "evidence", "kind" and "severity" where those listed are missing or wrong), "repaired" (it occurred, and no longer does), "absent" (the suspicion was wrong) or "duplicate" (with "of", the id of a finding with the same cause). A finding without an answer stays as it is.';

/** Quotes findings, each as `- ID: SUMMARY` with its details below. A long list has shorter items, so that none is left out. */
export function findingsBlock(label: string, findings: readonly Finding[]): string {
  const items = findings.map(findingText);
  const share = Math.max(MIN_ITEM_CHARS, Math.floor(MAX_LIST_CHARS / items.length));
  const isLong = items.join('').length > MAX_LIST_CHARS;
  return asBlock(label, items.map((item) => (isLong ? shortened(item, share) : item)).join('\n'));
}

function findingText(finding: Finding): string {
  const { about, evidence, id, isFromRepair, kind, severity, state, summary } = finding;
  const facts = [
    kind !== 'unclassified' && (isGap(finding) ? 'gap' : kind),
    severity !== 'unrated' && severity,
    about?.isSecurity && 'security',
    ...(about?.items ?? []),
    isFromRepair && 'caused by a repair',
    state.is !== 'suspected' && state.is.replaceAll('-', ' '),
  ].filter(Boolean);
  const lines = [
    `- ${id}: ${summary}${facts.length === 0 ? '' : ` (${facts.join(', ')})`}`,
    evidence && `Evidence: ${evidence}`,
    kind === 'behavior-change' && about?.quote && `Quote: ${about.quote}`,
  ];
  return lines.filter(Boolean).join('\n').replaceAll('\n', '\n  ');
}
