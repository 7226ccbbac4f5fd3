import type { JSX } from 'preact';
import type { Status, StatusKind } from './status.ts';

const RING = 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2';

/** Outlines on a grid of 16 by 16. The shapes differ, so that no status depends on its colour. */
const ICONS: Readonly<Record<StatusKind, string>> = {
  review: 'M8 2 14.5 13.5h-13zM8 6.5v3M8 11.5v.01',
  failed: 'M3.5 3.5l9 9M12.5 3.5l-9 9',
  waiting: 'M4 2h8M4 14h8M5 2v2.5l6 7V14M11 2v2.5l-6 7V14',
  ready: RING,
  running: 'M4.5 2.5v11l9-5.5z',
  merging: 'M4 2v12M4 3.5C4 7 6.5 9 10 9m0 0a2 2 0 1 0 4 0 2 2 0 0 0-4 0',
  done: 'M2.5 8.5 6.5 12.5l7-8.5',
  stopped: `${RING}M4 12l8-8`,
};

export function StatusLabel({ status: { kind, label } }: { status: Status }): JSX.Element {
  return (
    <span class="status" data-status={kind}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <path d={ICONS[kind]} />
      </svg>
      {label}
    </span>
  );
}
