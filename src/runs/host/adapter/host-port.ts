/** The port of a host on a real machine. */

import { present } from '#base/values/present.ts';
import { landingOf } from '../../land/landing-outcome.ts';
import { landOnReturn } from '../../land/returned.ts';
import type { PlannedRun } from '../../prepare/plan.ts';
import { Catalog } from '../../read/catalog.ts';
import type { RunStore } from '../../read/run-store.ts';
import type { RunEvent } from '../../record/events.ts';
import { worktreesOf } from '../../record/settings.ts';
import { withRunClient } from '../connect.ts';
import type { HostPort, LandingReport, RunConnection, Workplace, WorkplaceOptions } from '../port.ts';
import { readPatches } from '../report.ts';
import type { RunHost } from '../run-options.ts';
import { type HostResources, RealWorkplace } from './workplace.ts';

type PortOptions = HostResources & Pick<RunHost, 'onEvent' | 'signal'>;

export class RealHostPort implements HostPort {
  readonly #options: PortOptions;
  #current: RealWorkplace | undefined;

  constructor(options: PortOptions) {
    this.#options = options;
  }

  /** Writes an event of the host to the run's timeline. */
  record(event: RunEvent): void {
    this.#current?.record(event);
  }

  workplace(run: PlannedRun, options: WorkplaceOptions): Workplace {
    this.#current = new RealWorkplace(run, { ...this.#options, ...options });
    return this.#current;
  }

  async visit<T>(key: string, use: (log: RunConnection) => Promise<T>): Promise<T> {
    const { context } = this.#options;
    const entry = await new Catalog(context).run(key);
    return withRunClient(context, entry, (client) => use({ client, folder: entry.log.folder, runId: entry.run.id }));
  }

  async deliver({ settings }: PlannedRun, store: RunStore): Promise<LandingReport> {
    const { context, onEvent, reportFile, signal } = this.#options;
    const landing = landingOf(await landOnReturn(context, store, { onEvent, settings, signal }));
    const tasks = await store.tasks();
    const worktrees = reportFile ? worktreesOf(context.project, await store.run()) : undefined;
    return { landing, tasks, ...present({ changes: worktrees && (await readPatches(worktrees, tasks)) }) };
  }
}
