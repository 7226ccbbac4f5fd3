/** Applies `keepAwake` to a member, whose agents or votes a shared run needs although another machine hosts it. */
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { keepAwake } from '#base/shell/keep-awake.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import type { InstancePlugin, PluginHost } from '#swarm/server/instance-plugin.ts';
import type { RunSettings } from '../record/settings.ts';

/** Keeps the machine from idle sleep while a shared run is running or landing. */
export function keepMemberAwake(
  { machine }: Pick<PluginHost, 'machine'>,
  environment: NodeJS.ProcessEnv,
): InstancePlugin {
  let allowSleep: (() => void) | undefined;
  const release = (): void => {
    allowSleep?.();
    allowSleep = undefined;
  };
  const update = (): void => {
    if (![...machine.runs.values()].some(needsMembers)) return release();
    // Servers and containers have no inhibitor.
    allowSleep ??= keepAwake(environment, () => undefined);
  };
  return {
    start: update,
    onRestored: update,
    onApplied(_index: number, events: readonly TaskEvent[]): void {
      if (events.some(({ type }) => type === 'run')) update();
    },
    stop: async () => release(),
  };
}

function needsMembers({ id, phase, plan: { settings, sharing } }: RunRecord): boolean {
  if (sharing === undefined || (phase !== 'running' && phase !== 'landing')) return false;
  // Without the schema of the settings, which every instance would have to load for this one key.
  const stored = orElse(() => parseJson(settings, `the settings of run ${id}`), ifSwarmError);
  return (stored as Pick<RunSettings, 'keepAwake'> | null | undefined)?.keepAwake !== false;
}
