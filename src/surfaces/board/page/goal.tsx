/** Criteria, assumptions and findings, as a plan, a run and a task show them. */
import type { JSX } from 'preact';
import type { ReportList } from '#views/report.ts';
import { markOf, type ReportRow } from '#views/report-row.ts';
import { Fold, Prose } from './fold.tsx';
import { capitalized, visible } from './format.ts';
import { StatusLabel } from './status-label.tsx';

export function GoalList({ heading, isFolded, items: rows }: Omit<ReportList, 'key'>): JSX.Element | null {
  if (rows.length === 0) return null;
  // Only the start of a long list is in view.
  const sorted = rows.toSorted((one, other) => Number(one.status === 'met') - Number(other.status === 'met'));
  const list = (
    <ul>
      {sorted.map((row, index) => (
        <li key={row.rating === undefined ? index : row.label}>
          {row.rating === undefined ? (
            <Row {...row} />
          ) : (
            <Fold name={row.rating} detail={row.text} isError={row.isUrgent === true}>
              <Row {...row} />
            </Fold>
          )}
        </li>
      ))}
    </ul>
  );
  return (
    <section class="goal-list">
      {!isFolded && heading !== '' && <h3>{capitalized(heading)}</h3>}
      {isFolded ? <Fold name={heading}>{list}</Fold> : list}
    </section>
  );
}

function Row(row: ReportRow): JSX.Element {
  const { evidence, label, notes = [], provenance, rating, text } = row;
  const mark = rating === undefined && markOf(row);
  return (
    <>
      {mark && <StatusLabel status={{ kind: mark.tone, label: capitalized(mark.label) }} />}{' '}
      {label && <bdi class="hint">{visible(label)}:</bdi>} <Prose text={text} />
      {evidence && (
        <blockquote class="quoted hint">
          <Prose text={evidence} />
        </blockquote>
      )}
      {[...notes, ...(provenance ? [provenance] : [])].map((note, index) => (
        <p class="hint" key={index}>
          {visible(note)}
        </p>
      ))}
    </>
  );
}
