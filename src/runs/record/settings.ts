/** The settings of a run, which the log stores as JSON so that any process of the project can resume it. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { ifSwarmError, orElse, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_OUTAGE_LIMIT_MS } from '#base/errors/outage.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { realPathOf } from '#base/shell/files.ts';
import { besideGit, type ProjectPlace, workingTreesAround } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import {
  FIXED_KEYS,
  KEYS,
  type MergeOptions,
  mergeOptionsOf,
  type StartFields,
  type TaskDefaults,
} from '#definitions/task-file/fields.ts';
import { FILE_ONLY, FORGES } from '#definitions/task-file/file-keys.ts';
import type { Keys } from '#definitions/task-file/key.ts';
import { SHARED } from '#definitions/task-file/keys.ts';
import { PROJECT_KEYS, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { REVIEWER } from '#definitions/task-file/reviewer-keys.ts';
import type { Form } from '#definitions/task-file/value-types.ts';
import { BOOLEAN } from '#definitions/task-file/value-types.ts';
import type { AgentChoice } from '#domain/goal/goal.ts';
import { hasEnded, type RunJson } from '#domain/run/run.ts';
import { toStoredHistory } from '#domain/task/history-key.ts';
import { changePaths, fromStored, parseRoster, type Roster, toStored } from '#swarm/data-dir/roster.ts';
import { storedUsage } from '#swarm/data-dir/run-costs.ts';
import { type RunWorktrees, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { possibleRoots } from '#work/worktree/checkout/directory-names.ts';
import { defaultRoot } from '#work/worktree/checkout/worktree-root.ts';
import {
  existingPath,
  findCheckout,
  followMove,
  isCopy,
  isOfOriginal,
  movedPath,
  type ProjectMove,
} from './relocation.ts';

/**
 * The schema of a key's stored value. It lacks the bounds that apply when a file is read, so that the values of every
 * release stay valid.
 */
function storedValue(form: Form): z.ZodMiniType {
  if (form.kind === 'choice') return z.enum(form.choices);
  if (form.kind === 'boolean') return z.boolean();
  if (form.kind === 'text') return z.string();
  if (form.kind === 'list' || form.kind === 'hosts') return z.readonly(z.array(z.string()));
  if (form.kind === 'list-or-off') return z.union([z.readonly(z.array(z.string())), z.literal(false)]);
  if (form.kind === 'variables') return z.record(z.string(), z.string());
  if (form.kind === 'report') return z.union([z.string(), z.literal(false)]);
  if (form.kind === 'review') return z.union([z.boolean(), storedFields(REVIEWER)]);
  form.kind satisfies 'dollars' | 'duration' | 'integer' | 'size';
  return z.int();
}

function storedFields<Stored>(keys: Keys): z.ZodMiniType<Stored> {
  const shape = Object.entries(keys).map(([key, { field = key, type }]) => [
    field,
    z.exactOptional(storedValue(type.form)),
  ]);
  return z.object(Object.fromEntries(shape)) as z.ZodMiniType<Stored>;
}

const defaults = storedFields<TaskDefaults>(SHARED);
const merging = z.pipe(
  storedFields<MergeOptions>({
    history: FILE_ONLY.history,
    batch: FILE_ONLY.batch,
    commitPerItem: { type: BOOLEAN, description: '' },
  }),
  z.transform((stored) => mergeOptionsOf(stored)),
);
const startKeys = storedFields<StartFields>(Object.fromEntries(FIXED_KEYS.map((key) => [key, FILE_ONLY[key]])));
const projectKeys = storedFields<ProjectKeys>(Object.fromEntries(PROJECT_KEYS.map((key) => [key, KEYS[key]])));
const texts = z.readonly(z.array(z.string()));
/** A list of `DetectedSetting`. */
const choices = z.readonly(
  z.array(
    z.object({
      what: z.enum(['client', 'setup', 'verify']),
      value: z.nullable(z.string()),
      reason: z.string(),
      source: z.exactOptional(z.enum(['request', 'project-file'])),
      ci: z.exactOptional(z.object({ checks: texts, others: texts })),
    }),
  ),
);

const schema = z.object({
  roster: z.unknown(),
  /** The `roleFiles` of the roster, which the stored format keeps apart from it. */
  roleFiles: z.exactOptional(z.record(z.string(), z.string())),
  /** The `runs` directory of the project that stored these settings, as `besideGit` gives it. */
  storedIn: z.string(),
  /** Defaults from options (`given`, `tester`), the project file and agent files (`otherwise`), for reading the task file again. */
  besides: z.object({
    given: defaults,
    project: z.exactOptional(projectKeys),
    otherwise: defaults,
    tester: z.exactOptional(z.union([z.boolean(), storedFields<AgentChoice>(REVIEWER)])),
  }),
  /** `besides` combined with the keys of the task file, for tasks that are added later. Absent in runs of older releases. */
  defaults: z.exactOptional(defaults),
  /** `history` and `batch` as options have `given` them, and as they apply to the run's tasks. Absent if none is set. */
  merging: z.exactOptional(z.object({ given: merging, effective: merging })),
  /** `outageLimit` as an option has `given` it, and as the task file has it. */
  outageLimitMs: z.exactOptional(z.object({ given: z.optional(z.number()), inFile: z.optional(z.number()) })),
  /** Whether the machine is kept from sleeping during the run. Absent unless a file sets it. */
  keepAwake: z.optional(z.boolean()),
  /** Whether unfinished work is pushed to the remote. Only a shared run that was started after release 0.7.0 has `true`. */
  pushUnfinished: z.exactOptional(z.boolean()),
  /** Whether a file or option has `pushUnfinished: true`, which later runs then keep despite a pre-commit hook. */
  isPushRequested: z.exactOptional(z.literal(true)),
  /** What the task file had when the run started, to report edits that do not apply. */
  startKeys: z.exactOptional(startKeys),
  /** The hash of the task file when it was last accepted. Absent in runs of releases before 0.6.0. */
  fileSha256: z.exactOptional(z.string()),
  /** The id of the plan that the task file had when the run started, if it had one. */
  planId: z.exactOptional(z.string()),
  /** Present until the trial of the base has ended: the commands that it began with, and those that replace them meanwhile. */
  trial: z.exactOptional(z.object({ detected: choices, provisional: choices })),
  /** Set if a function executes the tasks, so that only a program can resume the run. */
  isEmbedded: z.exactOptional(z.literal(true)),
  /**
   * Set if the run was started on a joined machine, so that `roster` describes the members there. No other machine
   * starts these workers.
   */
  usesMembers: z.exactOptional(z.literal(true)),
  /**
   * The key of the first run with the result in which this run reverts a task. Present only for a run that was started
   * to revert a task of an ended run.
   */
  revertsIn: z.exactOptional(z.string()),
  /** The key of the run with the backlog whose open items this run continues. Present only for such a follow-up. */
  itemsOf: z.exactOptional(z.string()),
  /** The ids of the earlier runs whose users' messages apply to this run, whether or not their results have landed. */
  messagesFrom: z.exactOptional(z.readonly(z.array(z.string()))),
  /** What the planner used for the goal before the run started. A run that continues this one does not inherit the usage. */
  planning: z.exactOptional(storedUsage),
  /** Whether the run's usage also counts against the budget of the swarm. See `RunPlan`. */
  sharesBudget: z.exactOptional(z.boolean()),
  /** Set if the run's pull request is followed once the run has finished. */
  follow: z.exactOptional(z.literal(true)),
  followBots: z.exactOptional(z.readonly(z.array(z.string()))),
  /** The login of `gh` on the starting machine, as `USER@HOST`. Present only for a shared run with a pull request. */
  forgeLogin: z.exactOptional(z.string()),
  /** Where the run's worktrees are, and how its result is delivered. Present if tasks run in git worktrees. */
  worktrees: z.exactOptional(
    z.object({
      repository: z.string(),
      /** The parent directory of the worktrees. */
      root: z.string(),
      /** The directory of the repository in which the run was started. Absent: the top. */
      directory: z.exactOptional(z.string()),
      /** The branch that was checked out when the run started. */
      branch: z.exactOptional(z.string()),
      /** The target, if it existed when the run started. If it has been deleted, it is not created again. */
      existingTarget: z.exactOptional(z.string()),
      /** The git remote through which machines share the branches. */
      remote: z.exactOptional(z.string()),
      /** The forge (absent: GitHub), the remote and the branches of the pull request, if the result is delivered as one. */
      pullRequest: z.exactOptional(
        z.object({
          forge: z.exactOptional(z.enum(FORGES)),
          remote: z.string(),
          base: z.string(),
          branch: z.exactOptional(z.string()),
        }),
      ),
      /** Set if each item gets a pull request of its own. */
      prPerItem: z.exactOptional(z.literal(true)),
      /** False if the run writes no comments on issues. */
      comment: z.exactOptional(z.boolean()),
      /** False if the user's pre-push hook does not run for the pull request. */
      prePush: z.exactOptional(z.boolean()),
      withBase: z.exactOptional(
        z.object({ base: z.string(), target: z.string(), branch: z.exactOptional(z.string()) }),
      ),
      /** The runs on whose result this one starts, oldest first. Their work lands with it. */
      continues: z.exactOptional(z.readonly(z.array(z.string()))),
    }),
  ),
});

export interface RunSettings extends Readonly<Omit<z.output<typeof schema>, 'roleFiles' | 'roster' | 'storedIn'>> {
  /** The run's workers, as the swarm that they would form alone. */
  readonly roster: Roster;
}

type StoredWorktrees = NonNullable<RunSettings['worktrees']>;
type Project = Pick<ProjectPlace, 'runs'> & Partial<Pick<ProjectPlace, 'project'>>;

/**
 * Serializes the settings for the log. Paths in the roster are relative to the run's directory, so that they stay valid
 * when the project moves.
 */
export function encodeSettings(project: Project, key: string, settings: RunSettings): string {
  const { roleFiles, ...roster } = toStored(runFolderOf(project, key), settings.roster);
  const { effective, given } = settings.merging ?? {};
  const stored = effective &&
    given && { merging: { given: toStoredHistory(given), effective: toStoredHistory(effective) } };
  return JSON.stringify({ ...settings, ...stored, format: 1, storedIn: besideGit(project.runs), roster, roleFiles });
}

/**
 * Reads the settings of a run, with its stored paths translated to those of today (see `findCheckout`). A run in a copy
 * of the repository never changes the original, and a run with a remote works in the clone of whichever machine reads
 * it.
 *
 * @throws SwarmError DATA_DAMAGED; DATA_FOREIGN if a later release wrote them.
 */
export function settingsOf(project: Project, run: RunJson): RunSettings {
  const { roleFiles, storedIn, worktrees: atStart, ...rest } = readSettings(run);
  const stored = atStart && withPushedRemote(atStart, run);
  const home = homeMove(project, storedIn);
  const parsed = parseRoster(rest.roster, `the settings of run ${run.id}`);
  const workers = fromStored(runFolderOf(project, run.key), { ...parsed, ...present({ roleFiles }) });
  const repository = stored && repositoryFor(project, run, { ...stored, storedIn });
  const checkout = stored && repository !== undefined ? { from: stored.repository, to: repository } : home;
  // An agent file of a checkout that is gone is replaced by the same file in the new one.
  const find = (path: string): string => existingPath(path, [home, checkout]);
  const workspace = movedPath(home, workers.workspace);
  const roster = { ...changePaths(workers, { agentFile: find, place: find }), workspace };
  if (stored === undefined || repository === undefined || repository === stored.repository)
    return { ...rest, roster, ...present({ worktrees: stored }) };
  // A directory that the user has chosen would be that of another machine, or have the worktrees of the original.
  const isChosen =
    stored.remote === undefined && !isCopy(home) && !possibleRoots(stored.repository).includes(stored.root);
  const root = isChosen ? movedPath(home, stored.root) : defaultRoot(repository);
  const directory = join(repository, stored.directory ?? '');
  const place = { workspace: existsSync(directory) ? directory : repository, worktrees: root };
  return { ...rest, roster: { ...roster, ...place }, worktrees: { ...stored, repository, root } };
}

/**
 * Where the task file of a run is today. A file of the same name in another checkout is not used, because it may be another
 * plan.
 *
 * @throws SwarmError as `settingsOf`.
 */
export function taskFileOf(project: Project, run: RunJson): string | undefined {
  if (run.file === null) return undefined;
  const home = homeMove(project, readSettings(run).storedIn);
  const inProject = followMove(home, run.file);
  return inProject !== undefined && existsSync(inProject) ? inProject : existingPath(run.file, [home]);
}

/** Whether the run was started from the task file that is now at the absolute `path`. */
export function isRunOfFile(project: Project, run: RunJson, path: string): boolean {
  // A run whose settings cannot be read must not hide the others.
  const file = orElse(() => taskFileOf(project, run), ifSwarmError) ?? run.file;
  return file !== null && realPathOf(file) === realPathOf(path);
}

/** Whether the project is a copy, and the run's directory is still in the original. @throws SwarmError as `settingsOf` */
export function worksInOriginal(project: Project, run: RunJson): boolean {
  const [checkout] = workingTreesAround(settingsOf(project, run).roster.workspace);
  return checkout !== undefined && isOfOriginal(homeMove(project, readSettings(run).storedIn), checkout.top);
}

/** `worktrees` with the remote that has received the pull request, which `land` may have changed after a refusal. */
function withPushedRemote(worktrees: StoredWorktrees, { result }: RunJson): StoredWorktrees {
  const { pullRequest } = worktrees;
  if (pullRequest === undefined || result?.remote === undefined) return worktrees;
  return { ...worktrees, pullRequest: { ...pullRequest, remote: result.remote } };
}

function readSettings({ id, settings }: RunJson): z.output<typeof schema> {
  const what = `the settings of run ${id}`;
  const parsed = schema.safeParse(parseJson(settings, what));
  if (!parsed.success) throw new SwarmError('DATA_DAMAGED', `${what} are invalid; delete the run`);
  return parsed.data;
}

function homeMove({ runs }: Project, storedIn: string): ProjectMove {
  return { from: dirname(dirname(storedIn)), to: dirname(dirname(besideGit(runs))) };
}

function repositoryFor(
  { project: cwd, runs }: Project,
  { base, queue, state }: RunJson,
  { remote, repository: stored, storedIn }: StoredWorktrees & { readonly storedIn: string },
): string {
  const home = homeMove({ runs }, storedIn);
  const moved = home.from === home.to ? undefined : followMove(home, stored);
  if (remote !== undefined && storedIn !== besideGit(runs)) {
    // The paths are those of another machine.
    if (moved !== undefined && existsSync(join(moved, '.git'))) return moved;
    const clone = cwd === undefined ? undefined : workingTreesAround(cwd)[0]?.top;
    if (clone !== undefined) return clone;
  }
  // The head of an ended run may have been deleted with its branches.
  const commit = (hasEnded(state) || remote !== undefined ? undefined : queue?.head) ?? base ?? undefined;
  return findCheckout({ commit, cwd, home, stored }) ?? moved ?? stored;
}

export function outageLimitOf({ outageLimitMs }: RunSettings): Millis {
  return outageLimitMs?.given ?? outageLimitMs?.inFile ?? DEFAULT_OUTAGE_LIMIT_MS;
}

/** The repository, worktree root and delivery settings of a run. Undefined for a run without worktrees. */
export function worktreesOf(project: Project, run: RunJson): RunWorktrees | undefined {
  const { worktrees } = settingsOf(project, run);
  if (worktrees === undefined) return undefined;
  // Earlier releases stored only the branch that was checked out.
  const { branch, existingTarget = branch, prePush, prPerItem, pullRequest, repository, root, withBase } = worktrees;
  const delivery = present({
    branch,
    existingTarget,
    into: run.into ?? undefined,
    prePush,
    prPerItem,
    pullRequest,
    withBase,
  });
  return { repository, root, run: run.id, ...delivery };
}
