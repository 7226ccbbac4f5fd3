/** Tells the user who starts a shared run what the other machines could not do if the starting machine were lost. */

import * as z from 'zod/mini';
import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { clip } from '#base/values/text.ts';
import type { RunJson } from '#domain/run/run.ts';
import { helps } from '#domain/run/sharing.ts';
import { READINESS_NAMESPACE } from '#domain/run/succession.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { loadAllowedKeys } from '../config/project-file.ts';
import type { RunContext } from '../record/context.ts';
import { type RunSettings, settingsOf } from '../record/settings.ts';
import { addsToPullRequest, noPullRequestText, whyOtherLogin } from './stand-in.ts';

const readiness = z.object({
  /** The fence that identifies the start of the run which the member has checked. */
  fence: z.int(),
  machine: z.string(),
  /** What the member could not do as a stand-in, and why. Absent if it is ready. */
  obstacle: z.optional(z.object({ to: z.enum(['host', 'pull-request']), reason: z.string() })),
});

/** What one member has found out about itself as a stand-in. */
export type Readiness = Readonly<z.output<typeof readiness>>;

/** How long the start of a run waits for the members. A member needs two requests to GitHub. */
const REPORT_TIMEOUT_MS: Millis = 10_000;
const POLL_MS: Millis = 100;

const NO_HOST = 'if this machine is lost, no other one will check and finish the run';
const NONE_KNOWN = 'if this machine is lost, no other one is known to be ready to replace it';

/**
 * Checks whether the clone of a member could stand in for the host of `run`. Returns undefined for a run that adds to
 * an open pull request, whose host does not ask.
 */
export async function readinessFor(
  run: RunJson,
  machine: string,
  context: Pick<RunContext, 'cwd' | 'environment' | 'project'>,
): Promise<Readiness | undefined> {
  const settings = settingsOf(context.project, run);
  if (addsToPullRequest(settings)) return undefined;
  const ready = { fence: run.fence, machine };
  try {
    await loadAllowedKeys(context);
  } catch (error) {
    ifSwarmError(error);
    return { ...ready, obstacle: { to: 'host', reason: clip(`on ${machine}, ${messageOf(error)}`, MAX_LINE_CHARS) } };
  }
  const reason = settings.forgeLogin === undefined ? undefined : await whyOtherLogin(settings);
  if (reason === undefined) return ready;
  return { ...ready, obstacle: { to: 'pull-request', reason: clip(reason, MAX_LINE_CHARS) } };
}

interface WarningOptions {
  readonly settings: RunSettings;
  readonly signal: AbortSignal;
  /** How long to wait for the members. */
  readonly timeoutMs?: Millis;
}

/**
 * Returns the warning that no member could replace the host of a shared run that a user has just started. Undefined if
 * a member is ready.
 */
export async function nightWarning(
  client: Pick<TaskClient, 'query'>,
  run: RunJson,
  { settings, signal, timeoutMs = REPORT_TIMEOUT_MS }: WarningOptions,
): Promise<string | undefined> {
  if (run.sharing === undefined || addsToPullRequest(settings)) return undefined;
  const { instances } = await client.query({ kind: 'overview' });
  const helpers = instances.filter((one) => one.capacity !== 0 && helps(one, run));
  const machines = new Set(helpers.map(({ machine }) => machine).filter((name) => name !== run.sharing?.host));
  if (machines.size === 0) return undefined;
  for (const end = performance.now() + timeoutMs; !signal.aborted; await sleep(POLL_MS, signal)) {
    const records = await client.query({ kind: 'records', namespace: READINESS_NAMESPACE });
    const reports = records
      .flatMap(({ value }) => readiness.safeParse(parseJson(value)).data ?? [])
      .filter(({ fence, machine }) => fence === run.fence && machines.has(machine));
    const obstacles = reports.flatMap(({ obstacle }) => obstacle ?? []);
    if (obstacles.length < reports.length) return undefined;
    const silent = [...machines].filter((name) => !reports.some(({ machine }) => machine === name));
    if (silent.length > 0 && performance.now() < end) continue;
    const reasons = [...obstacles.map(({ reason }) => reason), ...silent.map((name) => `${name} has not reported`)];
    const loss = obstacles.every(({ to }) => to === 'host') ? NO_HOST : noPullRequestText(settings);
    return `${silent.length > 0 ? NONE_KNOWN : loss}: ${reasons.join('; ')}`;
  }
  return undefined;
}
