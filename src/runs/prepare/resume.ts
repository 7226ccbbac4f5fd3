/** Prepares a stopped run for another start. Nothing is changed, and no process is started. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { checkSpecOf, overlay, withChecks } from '#definitions/task-file/checks.ts';
import { flagNeedsWorktrees, mergeOptionsOf } from '#definitions/task-file/fields.ts';
import { checkVariables, checkWork, inWorktrees } from '#definitions/task-file/task-file.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { hasEnded, limitsOfRun, type RunJson } from '#domain/run/run.ts';
import { type SandboxSpec, sandboxSpecOf } from '#domain/task/sandbox.ts';
import { isLimited } from '#domain/task/usage.ts';
import { runListText } from '#swarm/client/run-scope.ts';
import { isJoined, outlineOf } from '#swarm/data-dir/discovery.ts';
import { chooseRetention } from '#swarm/data-dir/etcd-retention.ts';
import { readRunOrder, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import type { Workforce } from '#work/executors/registry.ts';
import { Catalog, type CatalogEntry } from '../read/catalog.ts';
import type { RunContext } from '../record/context.ts';
import { isRunOfFile, type RunSettings, settingsOf, taskFileOf, worksInOriginal } from '../record/settings.ts';
import { checkTargetCurrent } from '../result/shared-result.ts';
import { checkNamedAgents } from '../submit/named-agents.ts';
import { checkReviews, checkRoles } from '../submit/review-preflight.ts';
import { checkWorkersHere, isShared, memberSwarmFor, rejectSharedWorkspace, workersHere } from '../submit/sharing.ts';
import { checkStrict, checkStrictKept } from '../submit/strict-checks.ts';
import { checkDirectories } from '../submit/task-directories.ts';
import { findPullRequestTarget } from '../submit/worktree-plan.ts';
import { ignoredEdits } from './file-options.ts';
import { withFollow } from './follow-options.ts';
import type { PlannedRun, PlanOptions } from './plan.ts';
import { rereadTaskFile } from './reread.ts';
import { keepUncheckedCi, lostCheckWarnings, withGoal, withTester } from './resumed-goal.ts';
import { checkResumable, checkSubmitted, isLeftToLand, lacksOwnHost, storedRun } from './stored-run.ts';

/** A run by name, or the latest stopped run of a task file. Default: the latest stopped run. */
export interface ResumeChoice {
  readonly run?: string | undefined;
  readonly file?: string | undefined;
}

/** The options of a run that can change when it is resumed. */
export type ResumeOptions = Pick<
  PlanOptions,
  | 'comment'
  | 'compactEtcd'
  | 'executor'
  | 'follow'
  | 'outageLimitMs'
  | 'pr'
  | 'prePush'
  | 'review'
  | 'sandbox'
  | 'sandboxHosts'
  | 'tester'
>;

/**
 * Plans the continuation of a stopped run, with the edits made to its task file since then.
 *
 * @throws SwarmError UNKNOWN_RUN; BAD_INPUT if no run is unfinished or an edit has made its task file invalid; WRONG_STATE if it has
 *   ended; ALREADY_RUNNING; SANDBOX_UNAVAILABLE.
 */
export async function planResume(
  which: ResumeChoice,
  options: ResumeOptions,
  context: RunContext,
): Promise<PlannedRun> {
  const { environment, project } = context;
  const { log, run } = await findStopped(new Catalog(context, 'reachable'), which, context);
  await checkHostable({ log, run }, context);
  const found = withExecutor(settingsOf(project, run), options, context);
  checkWorkspace(run, found, context);
  const stored = withOutageLimit(withOptOuts(found, options), options);
  const delivered = options.pr ? await withPullRequest(stored, run, context) : withoutPullRequest(stored, options);
  const settings = withFollow(delivered, options);
  await checkTargetCurrent(run, settings.worktrees && { ...settings.worktrees, into: run.into ?? undefined });
  const { roster } = settings;
  const retentionMs = chooseRetention(options, { ...roster, isNew: false }, environment);
  const workforce = await workforceFor(run, settings, context);
  const file = taskFileOf(project, run);
  const tasks = readRunOrder(runFolderOf(project, run.key))?.tasks ?? [];
  const planned = {
    ...storedRun(run, { resumedIn: log.folder.root, settings, tasks }),
    ...present({ file, retentionMs }),
    storedLimits: limitsOfRun(run),
  };
  checkSubmitted(planned, run);
  if (planned.duty === 'deliver') return planned;
  const resumed = await withOptions(withTester(planned, options), { options, workforce }, context);
  if (workforce !== undefined && options.executor !== undefined) checkAccepted(resumed.tasks, workforce);
  const here = { ...resumed.settings, roster: workersHere(project, resumed.settings) };
  if (workforce !== undefined) await checkReviews(resumed.tasks, here, environment);
  // The agent of a completed task may be gone, and a task that still needs its own parks with the remedy.
  const reassigned = resumed.tasks.filter(({ agentName }, at) => agentName !== planned.tasks[at]?.agentName);
  for (const notice of await checkNamedAgents(reassigned, here.roster, environment)) context.warn(notice);
  checkStrictKept(planned.tasks, resumed.tasks);
  await checkStrict(resumed.tasks, { environment, repository: settings.worktrees?.repository });
  if (workforce === undefined || resumed.goal === undefined) return resumed;
  return { ...resumed, goal: await checkRoles(resumed.goal, here, environment) };
}

async function withOptions(
  planned: PlannedRun,
  { options, workforce }: { readonly options: ResumeOptions; readonly workforce: Workforce | undefined },
  context: RunContext,
): Promise<PlannedRun> {
  const { review } = options;
  const sandbox = sandboxSpecOf(options);
  if (review === undefined && Object.keys(sandbox).length === 0) return withEdits(planned, workforce, context);
  if (review && planned.settings.worktrees === undefined) throw flagNeedsWorktrees('review');
  // The options would apply to no task, so work would land without the review or sandbox that the user asks for.
  if (planned.tasks.length === 0 && planned.settings.worktrees?.remote !== undefined) {
    const message = `cannot change the review or sandbox of run ${planned.name}: only the clone that started it has its plan; resume it there, or without these options`;
    throw new SwarmError('BAD_INPUT', message);
  }
  // The file is read with the new options. Tasks that it no longer has get them directly.
  const reviewed = review === undefined ? planned : withReview(planned, review);
  const edited = await withEdits(withSandbox(reviewed, sandbox), workforce, context);
  const { changed, onlyTimeoutChanged } = compareTasks(planned.tasks, edited.tasks);
  return { ...edited, changed, onlyTimeoutChanged };
}

/** Replaces the sandbox of the saved tasks, and of those that are read or added later. */
function withSandbox(run: PlannedRun, sandbox: SandboxSpec): PlannedRun {
  const { besides, defaults } = run.settings;
  const settings = {
    ...run.settings,
    besides: { ...besides, given: { ...besides.given, ...sandbox } },
    defaults: { ...defaults, ...sandbox },
  };
  return { ...run, settings, tasks: run.tasks.map((task) => ({ ...task, ...sandbox })) };
}

/** Turns the reviewer on or off for the saved tasks, and for those that are read or added later. */
function withReview(run: PlannedRun, review: NonNullable<ResumeOptions['review']>): PlannedRun {
  const { besides, defaults = {} } = run.settings;
  const keys = overlay(defaults, { review });
  const tasks = run.tasks.map((task) => {
    const { worktree } = task;
    const hasOwnReview = worktree?.review && !isDeepStrictEqual(worktree.review, checkSpecOf(defaults).review);
    if (worktree === undefined || (review && hasOwnReview)) return task;
    return { ...task, worktree: withChecks(worktree, { review: keys.review ?? review }) };
  });
  const given = overlay(besides.given, { review });
  return { ...run, tasks, settings: { ...run.settings, besides: { ...besides, given }, defaults: keys } };
}

/**
 * The workforce that the run has on this machine. Undefined if a function executes the tasks.
 *
 * @throws SwarmError BAD_INPUT if the executor is not available here.
 */
async function workforceFor(
  { id }: RunJson,
  settings: RunSettings,
  context: RunContext,
): Promise<Workforce | undefined> {
  if (context.embedWorkers !== undefined) return undefined;
  if (settings.isEmbedded) {
    const message = `a function executes the tasks of run ${id}; continue it from a program, with openRun("${id}", { executor })`;
    throw new SwarmError('BAD_INPUT', message);
  }
  return checkWorkersHere(context, settings);
}

/** @throws SwarmError BAD_INPUT if this clone has joined the run's swarm, and the run needs the machine that started it. */
async function checkHostable({ log, run }: CatalogEntry, { project }: RunContext): Promise<void> {
  if (!isJoined(outlineOf(log.folder))) return;
  if (!isShared(settingsOf(project, run))) {
    const message = `run ${run.id} was started without --remote, so its work is only on the machine that started it; resume it there`;
    throw new SwarmError('BAD_INPUT', message);
  }
  const open = (await log.tasks(run.id)).filter(({ state }) => state !== 'completed' && state !== 'cancelled');
  for (const { id } of open) if ((await log.spec(id))?.worktree === undefined) rejectSharedWorkspace(id);
}

/**
 * Checks the directory in which the run works. No other checkout can replace one that tasks change directly.
 *
 * @throws SwarmError BAD_INPUT if the directory cannot be used.
 */
function checkWorkspace(run: RunJson, { roster: { workspace } }: RunSettings, { project }: RunContext): void {
  const cancel = `or cancel the run: raft-manager runs cancel ${run.id}`;
  const refusal = (text: string) =>
    new SwarmError('BAD_INPUT', `run ${run.id} works in ${workspace}, ${text}, ${cancel}`);
  if (!existsSync(workspace)) throw refusal('which no longer exists; restore it and resume again');
  if (worksInOriginal(project, run)) throw refusal('which belongs to the original of this copy; resume it there');
}

/** Gives all workers the executor of the options. @throws SwarmError BAD_INPUT if the run has no workers of its own. */
function withExecutor(stored: RunSettings, { executor }: ResumeOptions, context: RunContext): RunSettings {
  if (executor === undefined) return stored;
  // The inviting machine can start workers for a run that had none.
  const { usesMembers: _usesMembers, ...settings } = stored;
  if (context.embedWorkers !== undefined) {
    throw new SwarmError('BAD_INPUT', 'cannot change the executor: a function executes the tasks');
  }
  if (memberSwarmFor(context.project, settings) !== undefined) {
    throw new SwarmError(
      'BAD_INPUT',
      'cannot change the executor: this machine works with the agents that have joined',
    );
  }
  const nodes = settings.roster.nodes.map(({ executor: _replaced, ...node }) => node);
  return { ...settings, roster: { ...settings.roster, executor, nodes } };
}

/**
 * Checks that the workers accept the saved tasks, which the task file may no longer have.
 *
 * @throws SwarmError BAD_INPUT
 */
function checkAccepted(tasks: readonly TaskSpec[], workforce: Workforce): void {
  const [reason] = tasks.flatMap((task) => workforce.refuse(task) ?? []);
  if (reason !== undefined) throw new SwarmError('BAD_INPUT', `cannot change the executor: ${reason}`);
}

async function findStopped(catalog: Catalog, which: ResumeChoice, context: RunContext): Promise<CatalogEntry> {
  const entry = which.run === undefined ? await findLatest(catalog, which.file, context) : await catalog.run(which.run);
  checkResumable(entry.run);
  return entry;
}

async function findLatest(
  catalog: Catalog,
  file: string | undefined,
  { cwd, project }: RunContext,
): Promise<CatalogEntry> {
  const all = await catalog.runs();
  const unfinished = all.filter(({ run }) => !hasEnded(run.state));
  const isWanted = ({ run }: CatalogEntry): boolean =>
    file === undefined || (run.file === null ? file === '-' : isRunOfFile(project, run, resolve(cwd, file)));
  const wanted = unfinished.filter(isWanted);
  const entry =
    wanted.find(({ run }) => run.state !== 'running') ??
    wanted.find(({ run }) => lacksOwnHost(run)) ??
    all.find((one) => isWanted(one) && isLeftToLand(one.run)) ??
    wanted[0];
  if (entry !== undefined) return entry;
  const others = unfinished.length === 0 ? '' : `; unfinished runs: ${runListText(unfinished.map(({ run }) => run))}`;
  const where = file === undefined ? `in ${project.state}` : `of ${file}`;
  const message = `no unfinished run ${where}; start one with "raft-manager run ${file ?? 'FILE'}"${others}`;
  throw new SwarmError('BAD_INPUT', message);
}

async function withEdits(
  run: PlannedRun,
  workforce: Workforce | undefined,
  { environment, warn }: RunContext,
): Promise<PlannedRun> {
  const { file, settings } = run;
  if (file === undefined || run.tasks.length === 0) return run;
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) {
    warn(`${file} no longer exists; resuming with the saved tasks`);
    return run;
  }
  const hasSavedTasks = (other: TaskFile): boolean => {
    const { added, changed } = compareTasks(run.tasks, placedIn(run, other).tasks);
    return added.length + changed.length === 0 && other.tasks.length === run.tasks.length;
  };
  const read = await rereadTaskFile(file, { run, hasSavedTasks, warn });
  if (read === undefined) {
    checkSavedVariables(run, environment);
    return run;
  }
  const inUse = present({ executor: settings.roster.executor, into: run.into });
  for (const warning of [...read.warnings, ...ignoredEdits(settings.startKeys ?? {}, read, inUse)]) warn(warning);
  const { repository } = settings.worktrees ?? {};
  const merging = mergingAfter(read, settings, warn);
  const taskFile = placedIn({ ...run, settings: { ...settings, merging } }, read);
  if (workforce !== undefined) checkWork(taskFile, workforce);
  checkVariables(taskFile, environment);
  const { added, changed, onlyTimeoutChanged, tasks } = compareTasks(run.tasks, taskFile.tasks);
  if (repository !== undefined) for (const warning of await checkDirectories(repository, changed)) warn(warning);
  if (added.length > 0) warn(`ignoring tasks that were added after the run started: ${added.join(', ')}`);
  const outageLimitMs = { ...settings.outageLimitMs, inFile: read.outageLimitMs };
  const ofFile = { defaults: read.defaults, keepAwake: read.keepAwake, ...present({ fileSha256: read.origin.sha256 }) };
  for (const warning of lostCheckWarnings(run, read.runGoal)) warn(warning);
  return {
    ...withGoal(run, keepUncheckedCi(run, { goal: read.runGoal, tasks })),
    settings: { ...settings, ...ofFile, ...pushingAfter(read, settings, warn), outageLimitMs, merging },
    changed,
    onlyTimeoutChanged,
    tasks,
    // A model may have edited the file, so the file cannot make an existing budget soft.
    ...((read.hardBudget || !isLimited(run.storedLimits)) && present({ hardBudget: read.hardBudget })),
  };
}

/** The change of `pushUnfinished` after the edits to the task file. A model may have made them, so they cannot turn it on. */
function pushingAfter(
  { pushUnfinished }: TaskFile,
  settings: RunSettings,
  warn: RunContext['warn'],
): Pick<RunSettings, 'pushUnfinished'> {
  if (pushUnfinished && !settings.pushUnfinished && isShared(settings))
    warn('ignoring `pushUnfinished: true`, because it is off for this run; start a new run');
  return pushUnfinished === false ? { pushUnfinished } : {};
}

/** Assigns the tasks of `file` to the worktrees of the run, so that they keep their branches and base commit. */
function placedIn({ base, name, settings }: PlannedRun, file: TaskFile): TaskFile {
  if (base === undefined) return file;
  const { directory, remote } = settings.worktrees ?? {};
  return inWorktrees(file, { run: name, base, ...present({ directory, remote }), ...settings.merging?.effective });
}

/** @throws SwarmError BAD_INPUT if `environment` lacks a variable that a task takes from it. */
function checkSavedVariables({ tasks }: PlannedRun, environment: RunContext['environment']): void {
  const lacking = lackingVariable(
    environment,
    tasks.flatMap(({ envFrom = [] }) => envFrom),
  );
  if (lacking !== undefined) throw new SwarmError('BAD_INPUT', lacking);
}

/**
 * The merge options after the edits to the task file. An edit of `batch` applies, but a result keeps the `history` that
 * it started with.
 */
function mergingAfter(
  file: TaskFile,
  { merging }: RunSettings,
  warn: RunContext['warn'],
): NonNullable<RunSettings['merging']> {
  const given = merging?.given ?? {};
  const history = merging?.effective.history;
  const wanted = { ...mergeOptionsOf(file), ...given };
  if ((wanted.history ?? 'linear') !== (history ?? 'linear')) {
    warn(`ignoring the change of \`history\`: the run keeps \`history: ${history ?? 'linear'}\``);
  }
  return { given, effective: present({ history, batch: wanted.batch }) };
}

function withOutageLimit(settings: RunSettings, { outageLimitMs: given }: ResumeOptions): RunSettings {
  return given === undefined ? settings : { ...settings, outageLimitMs: { ...settings.outageLimitMs, given } };
}

/** Adds `--no-comment` and `--no-pre-push`. Leaving one out does not revoke it. */
function withOptOuts(settings: RunSettings, { comment, prePush }: ResumeOptions): RunSettings {
  const { worktrees } = settings;
  if (worktrees === undefined || (comment !== false && prePush !== false)) return settings;
  const given = { ...(comment === false && { comment }), ...(prePush === false && { prePush }) };
  return { ...settings, worktrees: { ...worktrees, ...given } };
}

function withoutPullRequest(settings: RunSettings, { pr }: ResumeOptions): RunSettings {
  if (pr !== false || settings.worktrees === undefined) return settings;
  const { pullRequest: _pullRequest, ...worktrees } = settings.worktrees;
  return { ...settings, worktrees };
}

async function withPullRequest(settings: RunSettings, run: RunJson, context: RunContext): Promise<RunSettings> {
  const { worktrees } = settings;
  if (worktrees === undefined) throw new SwarmError('BAD_INPUT', '--pr requires a run whose tasks use worktrees');
  if (worktrees.pullRequest?.branch !== undefined) return settings;
  const target = { into: run.into ?? undefined, repository: worktrees.repository, run };
  const pullRequest = await findPullRequestTarget(context, settings, target);
  return { ...settings, worktrees: { ...worktrees, pullRequest } };
}

interface TaskChanges extends Required<Pick<PlannedRun, 'changed' | 'onlyTimeoutChanged'>> {
  /** The tasks of the run in their current form. A task that was removed from the file stays. */
  readonly tasks: readonly TaskSpec[];
  /** Ids that are only in the file. */
  readonly added: readonly string[];
}

function compareTasks(submitted: readonly TaskSpec[], inFile: readonly TaskSpec[]): TaskChanges {
  const latest = new Map(inFile.map((task) => [task.id, task]));
  const tasks = submitted.map((task) => latest.get(task.id) ?? task);
  const known = new Map(submitted.map((task) => [task.id, task]));
  const changed = tasks.filter((task) => !isDeepStrictEqual(task, known.get(task.id)));
  const isOtherwiseSame = (task: TaskSpec): boolean =>
    isDeepStrictEqual({ ...task, timeoutMs: 0 }, { ...known.get(task.id), timeoutMs: 0 });
  return {
    tasks,
    changed,
    onlyTimeoutChanged: changed.filter(isOtherwiseSame).map(({ id }) => id),
    added: inFile.map(({ id }) => id).filter((id) => !known.has(id)),
  };
}
