/** How much the problems that a tester has found matter to the user. */

/** First level at which a check has `severities`. */
export const SEVERITY_LEVEL = 10;

export const SEVERITIES = ['high', 'medium', 'low'] as const;

/** `high`: lost data, a security fault, or a common use that fails. `medium`: another plausible use. `low`: a remote corner. */
export type Severity = (typeof SEVERITIES)[number];

/** The severity that a tester has given to one finding. */
export interface FindingSeverity {
  /** The first line of a defect's summary or of an entry of `uncovered`, or the id of a confirmed concern. */
  readonly finding: string;
  readonly severity: Severity;
}

/** The name of a finding in `FindingSeverity`, from its text. */
export function findingName(text: string): string {
  return text.replace(/\n.*/s, '');
}

/** The highest severity that `severities` gives to any of the findings `texts`; undefined if it has none of them. */
export function severityOf(
  texts: readonly string[],
  severities: readonly FindingSeverity[] = [],
): Severity | undefined {
  const names = texts.map(findingName);
  return SEVERITIES.find((severity) =>
    severities.some((one) => one.severity === severity && names.includes(one.finding)),
  );
}

/** Sorts the most severe items first, and otherwise keeps their order. An item without a severity counts as `medium`. */
export function bySeverity<Item extends { readonly severity?: Severity | undefined }>(
  items: readonly Item[],
): readonly Item[] {
  const rank = ({ severity = 'medium' }: Item): number => SEVERITIES.indexOf(severity);
  return items.toSorted((one, other) => rank(one) - rank(other));
}
