/** The buttons in the row of an item, and the progress of the latest one that was used. */
import type { JSX } from 'preact';
import type { ActionProgress, ItemOffer } from '#views/item-offer.ts';
import type { ReportRow } from '#views/report-row.ts';
import { visible } from './format.ts';
import { ACTION_TEXTS, showTask } from './history-dialogs.tsx';
import { dialog, foot } from './state.ts';
import type { StatusKind } from './status.ts';
import { StatusLabel } from './status-label.tsx';

export function offerOf({ item }: ReportRow): ItemOffer | undefined {
  return foot.value?.itemOffers?.find(({ id }) => id === item);
}

export function ItemActions({ row }: { row: ReportRow }): JSX.Element | null {
  const offer = offerOf(row);
  if (offer === undefined) return null;
  const { label, text: title, evidence: details } = row;
  // A task can have the id of an item, and the server would then act on all of that task. No task's id begins with `#`.
  const subject = { id: `#${offer.id}`, label, title, details };
  return (
    <>
      {offer.actions.map((action) => (
        <button
          key={action}
          type="button"
          class={action === 'answer' || action === 'try-again' ? 'primary' : undefined}
          aria-label={visible(`${ACTION_TEXTS[action].name} ${label}`)}
          onClick={() => {
            dialog.value = { kind: 'history', action, subject };
          }}
        >
          {ACTION_TEXTS[action].name}
        </button>
      ))}
    </>
  );
}

const PROGRESS: Readonly<
  Record<ActionProgress['state'], { kind: StatusKind } & Record<ActionProgress['kind'], string>>
> = {
  running: { kind: 'running', 'follow-up': 'In progress', revert: 'Reverting' },
  stopped: { kind: 'review', 'follow-up': 'Stopped', revert: 'Revert stopped' },
  failed: { kind: 'failed', 'follow-up': 'Follow-up failed', revert: 'Revert failed' },
  undelivered: { kind: 'review', 'follow-up': 'Not landed', revert: 'Revert pending' },
  done: { kind: 'done', 'follow-up': 'Followed up', revert: '' },
};

/** A link to the task that works on the item. A finished revert has none, because the outcome of the item shows it. */
export function ItemProgress({ row }: { row: ReportRow }): JSX.Element | null {
  const latest = offerOf(row)?.latest;
  if (latest === undefined) return null;
  const { kind, [latest.kind]: label } = PROGRESS[latest.state];
  return label === '' ? null : (
    <button type="button" class="link" onClick={() => showTask({ id: latest.taskId, runId: latest.runId }, 'about')}>
      <StatusLabel status={{ kind, label }} />
    </button>
  );
}
