import { plain } from '#base/shell/plain-text.ts';
import { elapsed } from '#base/values/duration.ts';
import type { Batched } from './phase-events.ts';
import { idsText } from './queue.ts';
import type { ProgressEvent } from './run-progress.ts';

/** One event as one line without colours, for logs, pipes and CI. */
export function runLine(event: ProgressEvent): string {
  switch (event.type) {
    case 'elected':
      return `elected    ${plain(event.coordinator)} is the coordinator in term ${event.term}`;
    case 'node':
      return event.change === 'registered'
        ? `joined     ${plain(event.id)} is ready`
        : `left       ${plain(event.id)} is no longer available`;
    case 'output':
      return `output     ${namesOf(event)} ${event.source} | ${plain(event.text)}`;
    case 'phase':
      return event.phase === 'queued-for-merge'
        ? `queued     ${namesOf(event)} for merge`
        : `${event.phase.padEnd(10)} ${namesOf(event)}`;
    case 'rejected':
    case 'delayed':
      return `${event.type.padEnd(10)} ${namesOf(event)}: ${plain(event.reason)}`;
    case 'queue':
      return `queue      ${plain(event.notice)}`;
    case 'paused':
      return `paused     no new assignments: ${plain(event.reason)}`;
    case 'budget':
      if (event.exhausted === undefined) return 'budget     available again, scheduling resumed';
      return `${event.hasReserve ? 'reserve   ' : 'budget     exhausted, no new assignments:'} ${plain(event.exhausted)}`;
    case 'account':
      return `account    ${plain(event.words)}`;
    case 'resumed':
      return 'resumed    scheduling resumed';
    case 'stopping':
      return 'stopping   waiting briefly for running tasks; press Ctrl-C again to force';
    default:
      return taskLine(event);
  }
}

/** The task, or all tasks of the batch. */
export function namesOf({ batch, taskId }: Batched): string {
  return plain(idsText(batch ?? [taskId]));
}

type TaskProgress = Extract<ProgressEvent, { readonly title: string }>;

function taskLine(event: TaskProgress): string {
  const { type, taskId, title, agent } = event;
  const verb = type === 'finished' ? (event.unmet ? 'unmet' : 'completed') : type;
  const what = title === taskId ? plain(taskId) : `${plain(taskId)} (${plain(title)})`;
  const head = `${verb.padEnd(10)} ${what}${agent === '' ? '' : `, ${plain(agent)}`}`;
  if ('reason' in event) return event.reason === '' ? head : `${head}: ${plain(event.reason)}`;
  if (event.outcome) return `${head}: ${plain(event.outcome)}`;
  return event.elapsedMs === undefined ? head : `${head}, ${elapsed(event.elapsedMs)}`;
}
