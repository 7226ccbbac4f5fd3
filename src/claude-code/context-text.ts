import type { Brief, ReservationNotice } from '../swarm/worker/brief.ts';
import { countsText } from '../tasks/task.ts';
import { asData } from '../tasks/text.ts';

// The brief as lines for the model. What others wrote is quoted as data.

/** For each text. The tools have the rest. */
const SHORT = { maxChars: 200 };

export function coordinatorLine(swarm: string, { coordinator, term, paused }: Brief): string {
  const led =
    coordinator === null
      ? `Swarm ${swarm} has no coordinator just now.`
      : `Swarm ${swarm}: coordinator ${coordinator}, term ${term}.`;
  if (paused === null) return led;
  return `${led} It is paused, and nothing new is given out. Why: ${asData(paused, SHORT)}`;
}

export function countsLine({ counts }: Brief): string {
  const some = countsText(counts);
  return some === '' ? 'No tasks yet.' : `Tasks: ${some}.`;
}

export function heldLine({ held }: Brief): string {
  if (held.length === 0) return 'You hold no task.';
  return `You hold: ${listed(held.map(({ id, title, fence }) => ({ id, title, fence })))}`;
}

export function readyLine({ ready }: Brief): string | undefined {
  return ready === null ? undefined : `Ready to be claimed: ${asData(ready, SHORT)}`;
}

export function reservedLine({ reservations }: Brief, own: readonly string[]): string | undefined {
  const others = reservations.filter(({ holder }) => !own.includes(holder));
  if (others.length === 0) return undefined;
  const list = others.map(({ holder, paths, until }) => ({ paths, by: holder, until: timeOf(until) }));
  return `Do not edit what others have reserved: ${listed(list)}`;
}

export function changesLine({ changes }: Brief): string | undefined {
  if (changes.length === 0) return undefined;
  const list = changes.map(({ id, state, agent, reason }) => ({
    id,
    state,
    ...(agent === null ? {} : { by: agent }),
    ...(reason === '' ? {} : { reason }),
  }));
  return `While you were away: ${listed(list)}`;
}

/** Why an edit is refused. */
export function refusal(path: string, { id, holder, mode, paths, until }: ReservationNotice): string {
  const reservation = { id, by: holder, mode, paths, until: timeOf(until) };
  return `${asData(path)} is reserved: ${asData(reservation)}. Work on something else, or wait for its release; do not write it by other means.`;
}

/** End of the lease; null: it ends with its release or its task's lease. */
function timeOf(until: number | null): string | null {
  return until === null ? null : new Date(until).toISOString();
}

/** Maximum number of items in a list. The tools have the rest. */
const MAX_NAMED = 8;

function listed(items: readonly object[]): string {
  const shown = asData(items.slice(0, MAX_NAMED), SHORT);
  return items.length > MAX_NAMED ? `${shown} and ${items.length - MAX_NAMED} more` : shown;
}
