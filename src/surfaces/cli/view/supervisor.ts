import type { SupervisorEvent } from '#swarm/hosting/supervisor.ts';

/** The warning that `run` and `up` print for an event of the supervisor, if any. */
export function supervisorWarning(event: SupervisorEvent): string | undefined {
  switch (event.type) {
    case 'exited':
      return `instance ${event.id} exited (${event.how}); restarting it`;
    case 'gave-up':
      return `instance ${event.id} will not be restarted: ${event.reason}`;
    case 'no-log':
      return `instance ${event.id} is running without a log file: ${event.reason}`;
    case 'removed':
      return `instance ${event.id} was removed from the swarm`;
    case 'warning':
      return event.text;
    default:
      return undefined;
  }
}
