/** The list `severities` of a check, which names findings by their text. */
import { SEVERITIES, type Severity } from '../findings/finding.ts';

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
