/** Criteria, assumptions and concerns, as a plan, a run and a task show them. */
import type { JSX } from 'preact';
import type { GoalSection } from '#views/goal-report.ts';
import { Prose } from './fold.tsx';
import { capitalized, visible } from './format.ts';
import { StatusLabel } from './status-label.tsx';

const KINDS = { met: 'done', unmet: 'failed', blocked: 'review', unchecked: 'ready' } as const;

export function GoalList({ heading, items }: Omit<GoalSection, 'key'>): JSX.Element | null {
  if (items.length === 0) return null;
  // Only the start of a long list is in view.
  const sorted = items.toSorted((one, other) => Number(one.status === 'met') - Number(other.status === 'met'));
  return (
    <section class="goal-list">
      <h3>{capitalized(heading)}</h3>
      <ul>
        {sorted.map(({ evidence, label, status, text }, index) => (
          <li key={index}>
            {status && <StatusLabel status={{ kind: KINDS[status], label: capitalized(status) }} />}{' '}
            {label && <bdi class="hint">{visible(label)}:</bdi>} <Prose text={text} />
            {evidence && (
              <blockquote class="quoted hint">
                <Prose text={evidence} />
              </blockquote>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}
