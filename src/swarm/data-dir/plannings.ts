/** The files in which `plan` records the GitHub issues and the tickets that it has taken: a directory for each call, locked while it plans. */

import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode, ifMissing, orElse } from '#base/errors/errors.ts';
import { mkdirSync } from '#base/shell/files.ts';
import type { ProjectPlace } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { holderOf, lockFolder } from '#consensus/storage/folder-lock.ts';
import type { IssueMark } from '#domain/item/issue-mark.ts';
import type { ItemOutcome } from '#domain/item/item.ts';
import { readJson, writeWhole } from './files.ts';
import { prepareStateFolder } from './state-folder.ts';

type Project = Pick<ProjectPlace, 'plannings' | 'state'>;

/** The issues of one call of `plan`. */
export interface IssuePlanning {
  /** When it started: wall clock in ms. */
  readonly at: number;
  /** What the planner has read of each, by source. */
  readonly marks: Readonly<Record<string, IssueMark>>;
  /** Present if the user has passed `--no-comment`. */
  readonly isSilent?: true;
  /** The id of the plan that it has written. */
  readonly planId?: string | undefined;
  /** What it has said about each, if it has found none to work on, so that no run follows. */
  readonly outcomes?: Readonly<Record<string, ItemOutcome>>;
  /** The tickets of its file, each with the ids of the items that stand for it, or in a plan without items, of the tasks. */
  readonly tickets?: readonly { readonly digest: string; readonly ids: readonly string[] }[];
}

/** The hold of a process on the issues that it plans. */
export interface IssueClaim {
  /** Adds what has come of the planning. @throws if the file cannot be written. */
  record(answer: Pick<IssuePlanning, 'outcomes' | 'planId' | 'tickets'>): void;
  release(): void;
}

const FILE = 'issues.json';
const POLL_MS: Millis = 100;
/** How long a process that is suspended while it selects issues holds up another. */
const SELECTION_TTL_MS: Millis = 60_000;

/** The plannings of a project, oldest first, each with the process that still holds it. @throws SwarmError DATA_FOREIGN */
export function readPlannings({
  plannings,
}: Project): readonly (IssuePlanning & { readonly pid: number | undefined })[] {
  const names = orElse(() => readdirSync(plannings), ifMissing) ?? [];
  return names.sort().flatMap((name) => {
    const folder = join(plannings, name);
    const stored = /^\d+-\w+$/.test(name) ? (readJson(join(folder, FILE)) as IssuePlanning | undefined) : undefined;
    return stored?.marks === undefined ? [] : { ...stored, pid: holderOf(folder) };
  });
}

/** Waits until no other process selects issues, and returns the function that lets the next one. @throws as `prepareStateFolder` */
export async function lockSelection({ plannings, state }: Project, signal?: AbortSignal): Promise<() => void> {
  prepareStateFolder(state);
  mkdirSync(plannings, { recursive: true, mode: 0o700 });
  for (; ; await delay(POLL_MS, undefined, { signal })) {
    const unlock = orElse(() => lockFolder(plannings, SELECTION_TTL_MS), ifCode('DATA_LOCKED'));
    if (unlock !== undefined) return unlock;
  }
}

/** Records the tickets of a plan. @throws as `prepareStateFolder` */
export function recordTickets(project: Project, plan: Pick<IssuePlanning, 'planId' | 'tickets'>): void {
  prepareStateFolder(project.state);
  const claim = claimIssues(project, { marks: {} });
  claim.record(plan);
  claim.release();
}

/** Records that this process plans the issues of `taken`. Call it within `lockSelection`. */
export function claimIssues({ plannings }: Project, taken: Pick<IssuePlanning, 'isSilent' | 'marks'>): IssueClaim {
  const at = Date.now();
  const folder = join(plannings, `${at}-${randomBytes(4).toString('hex')}`);
  const write = (planning: IssuePlanning): void => writeWhole(join(folder, FILE), JSON.stringify(planning), 0o600);
  write({ at, ...taken });
  return { record: (answer) => write({ at, ...taken, ...answer }), release: lockFolder(folder) };
}
