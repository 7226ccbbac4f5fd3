/** Criteria, assumptions and findings, as a plan, a run and a task show them. */
import type { JSX } from 'preact';
import { formatCommits } from '#views/item-report.ts';
import type { ReportList } from '#views/report.ts';
import { markOf, type ReportItem } from '#views/report-item.ts';
import { Fold, Prose } from './fold.tsx';
import { capitalized, visible } from './format.ts';
import { dialog } from './state.ts';
import { StatusLabel } from './status-label.tsx';

export function GoalList({ heading, isFolded, items }: Omit<ReportList, 'key'>): JSX.Element | null {
  if (items.length === 0) return null;
  // Only the start of a long list is in view.
  const sorted = items.toSorted((one, other) => Number(one.status === 'met') - Number(other.status === 'met'));
  const list = (
    <ul>
      {sorted.map((item, index) => (
        <li key={item.rating === undefined ? index : item.label}>
          {item.rating === undefined ? (
            <Item {...item} />
          ) : (
            <Fold name={item.rating} detail={item.text} isError={item.isUrgent === true}>
              <Item {...item} />
            </Fold>
          )}
        </li>
      ))}
    </ul>
  );
  return (
    <section class="goal-list">
      {!isFolded && <h3>{capitalized(heading)}</h3>}
      {isFolded ? <Fold name={heading}>{list}</Fold> : list}
    </section>
  );
}

function Item(item: ReportItem): JSX.Element {
  const { commits, evidence, label, notes = [], provenance, rating, text } = item;
  const showDiff = (): void => {
    dialog.value = { kind: 'item', item };
  };
  const mark = rating === undefined && markOf(item);
  return (
    <>
      {mark && <StatusLabel status={{ kind: mark.tone, label: capitalized(mark.label) }} />}{' '}
      {label && <bdi class="hint">{visible(label)}:</bdi>} <Prose text={text} />{' '}
      {commits && (
        <button type="button" class="link" aria-label={visible(`Diff of ${label}`)} onClick={showDiff}>
          {formatCommits(commits.list)}
        </button>
      )}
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
