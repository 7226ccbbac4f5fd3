/** Imports the items of a source into the default run or a run. */

import { hasCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { overlay, replaceKeys, withChecks, worktreeStepsOf } from '#definitions/task-file/checks.ts';
import {
  CHECK_KEYS,
  EXECUTION_KEYS,
  mergeOptionsOf,
  pickFields,
  STEP_KEYS,
  type TaskDefaults,
  taskDefaults,
} from '#definitions/task-file/fields.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import { hasEnded } from '#domain/run/run.ts';
import { TOP_DIRECTORY, worktreeSpec } from '#domain/task/directory.ts';
import { isFinished, type TaskJson } from '#domain/task/task.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { applyImport, planForSwarm, pruneTasks } from '#integrations/import/apply.ts';
import {
  type FileImport,
  type ImportResult,
  importToFile,
  sharedCheckoutWarning,
  unverifiedWarning,
} from '#integrations/import/import-work.ts';
import type { FollowResult } from '#integrations/import/marking.ts';
import { tasksFrom } from '#integrations/import/own-tasks.ts';
import { importedFieldsOf, type Placement, planImport } from '#integrations/import/plan.ts';
import type { Source } from '#integrations/import/sources.ts';
import type { WorkspaceChoice } from '#integrations/import/task-file.ts';
import { secretWarning } from '#views/secrets.ts';
import { resultBranch } from '#work/git/place.ts';
import { receivingRun } from '../act/submit.ts';
import { Project } from '../project/project.ts';
import { readProposedIssues } from '../read/issue-records.ts';
import type { RunContext } from '../record/context.ts';
import {
  checkNotLoosened,
  defaultsFor,
  isFromTask,
  projectKeysOf,
  unusedKeyWarnings,
} from '../submit/submit-checks.ts';
import { type SubmitContext, type SubmitTarget, targetOf } from '../submit/submit-target.ts';
import { warningsAbout } from '../submit/submit-warnings.ts';
import { checkPlacement, planBranches } from '../submit/submit-worktrees.ts';
import { checkNoWorktrees } from '../submit/worktree-plan.ts';
import { otherRunWarnings } from './import-history.ts';
import { markAfterLanding, markWhenCompleted, type WriteBackJob, waitsForLanding } from './import-write-back.ts';

/**
 * The options of an import. The keys of `WorkspaceChoice` apply to new tasks, and to those of earlier imports that are
 * not completed.
 */
export interface ImportRequest extends WorkspaceChoice {
  /** The run that receives the tasks, named as for `submitTasks`. */
  readonly run?: string;
  /** Only plans the import. This changes nothing, and needs no running swarm. */
  readonly dryRun?: boolean;
  /** Cancels or completes the tasks of items that are done or were removed at the source. */
  readonly prune?: boolean;
  /** If set, the import then waits for the tasks, and marks the items of those that complete. */
  readonly writeBack?: Pick<WriteBackJob, 'onProgress' | 'signal'>;
  /** Called when the tasks are in the log, before following begins. */
  onImported?(result: ImportResult): void;
}

/**
 * Submits and revises the tasks of a source.
 *
 * @throws SwarmError as `submitTasks` and `source.read` do.
 */
export async function importTasks(
  context: RunContext & { readonly identity: { readonly timeoutMs: number } },
  given: Source,
  request: ImportRequest,
): Promise<ImportResult & { readonly followed?: FollowResult }> {
  const { dryRun, writeBack, run } = request;
  const source = withProposals(given, context);
  let isConnected = false;
  try {
    const receiver = await receivingRun(new Project(context), run);
    const { imported, outcome } = await receiver.connect(async (client) => {
      const target = targetOf(receiver, client);
      isConnected = true;
      const projectKeys = await projectKeysOf(target.run, context);
      const result = await importInto(target, { context, projectKeys, request, source });
      request.onImported?.(result);
      if (writeBack === undefined || dryRun) return { imported: result };
      const job = { ...writeBack, context, source, parsed: result.parsed, outdated: result.plan.outdated };
      const { run: chosen } = target;
      // Waiting for a landing needs no connection, and the swarm may stop with the run.
      if (chosen && waitsForLanding(chosen, job))
        return { imported: result, outcome: () => markAfterLanding(chosen, job) };
      const followed = await markWhenCompleted(receiver, job);
      return { imported: result, outcome: async () => followed };
    });
    return { ...imported, ...present({ followed: await outcome?.() }) };
  } catch (error) {
    if (isConnected || !hasCode(error, 'NOT_RUNNING')) throw error;
    const remedy =
      writeBack === undefined
        ? 'To import without a swarm, add --to plan.yaml, then run "raft-manager run plan.yaml --executor claude-code"'
        : 'To mark the items of a run that has ended, add --run RUN; "raft-manager runs" lists the runs';
    if (!dryRun) throw new SwarmError('NOT_RUNNING', `${error.message}. ${remedy}`);
    const result = await planWithoutSwarm(context, source, request);
    request.onImported?.(result);
    return result;
  }
}

/** The dry run of an import while no swarm is running. */
async function planWithoutSwarm(
  context: RunContext & SubmitContext,
  source: Source,
  request: ImportRequest,
): Promise<ImportResult> {
  const { verify, workspace } = { ...(await projectKeysOf(undefined, context)), ...request };
  if (workspace !== 'worktree') checkNoWorktrees(request);
  const parsed = await source.read(() => []);
  const plan = planImport(parsed, [], new Map());
  const isShared = workspace === undefined && plan.added.length > 0;
  const others = await otherRunWarnings(context, plan.added);
  const warnings = [
    isShared ? sharedCheckoutWarning(context.cwd) : [],
    verify === undefined && plan.added.length > 0 ? unverifiedWarning(source) : [],
    others,
    secretWarning(plan.added) ?? [],
  ].flat();
  return { target: 'swarm', warnings, parsed, plan };
}

/**
 * Imports into a task file with `importToFile`, and warns about tasks of the file that a run already has. A task file
 * needs no state directory, so the warnings are omitted if `openContext` or reading the logs fails.
 */
export async function importToTaskFile(
  source: Source,
  request: FileImport,
  openContext: () => Promise<SubmitContext>,
): ReturnType<typeof importToFile> {
  const context = await openContext().catch(ifSwarmError);
  const result = await importToFile(context ? withProposals(source, context) : source, request, context?.project);
  const { added, current } = result.plan;
  const others = context && (await otherRunWarnings(context, [...added, ...current]).catch(ifSwarmError));
  return { ...result, warnings: [...result.warnings, ...(others ?? [])] };
}

/** A source that knows which issues the runs of this clone have fixed. */
function withProposals(source: Source, context: SubmitContext): Source {
  return {
    ...source,
    read: (knownIn) => source.read(knownIn, (read) => readProposedIssues(read, context)),
  };
}

interface Import {
  readonly context: SubmitContext;
  readonly projectKeys: ProjectKeys;
  readonly source: Source;
  readonly request: ImportRequest;
}

async function importInto(target: SubmitTarget, job: Import): Promise<ImportResult> {
  const { context, projectKeys, request, source } = job;
  const { client, run } = target;
  const tasks = await client.query({ kind: 'tasks' });
  const parsed = await source.read((origin) =>
    [...tasksFrom(origin, tasks)].flatMap(([key, { state }]) => (isFinished(state) ? [] : key)),
  );
  const earlier = [...tasksFrom(parsed.origin, tasks).values()];
  const base = { target: 'swarm', parsed, warnings: [], ...present({ runId: run?.id }) } as const;
  if (isOnlyFollowed(target, request, earlier)) {
    return { ...base, plan: { ...(await planForSwarm(client, parsed)), added: [], changed: [] } };
  }
  const { isChosen, notes, placement } = await placementOf(target, job, earlier.at(-1));
  const planned = await planForSwarm(client, parsed, placement);
  // Only new tasks are checked: the directory of completed ones may be gone.
  const isChecked = placement.ofNew !== undefined || placement.fieldsOfNew?.sandbox === 'strict';
  const placed = await checkPlacement(target, context, isChecked ? planned.added : []);
  if (isFromTask(context)) {
    checkNotLoosened([...planned.added, ...planned.changed], await defaultsFor(target, context, projectKeys), context);
  }
  const plan = request.dryRun ? planned : await applyImport(client, parsed, placement, planned);
  const touched = [...plan.added, ...plan.changed];
  const branch = touched.find(({ worktree }) => worktree !== undefined)?.worktree?.run;
  const isShared = !isChosen && placement.ofNew === undefined && plan.added.length > 0;
  const warnings = [
    ...(branch === undefined ? [] : [...notes, ...placed]),
    ...(isShared ? [sharedCheckoutWarning(context.cwd)] : []),
    ...(plan.added.some(({ worktree }) => worktree?.verify === undefined) ? [unverifiedWarning(source)] : []),
    ...unusedKeyWarnings(projectKeys, plan.added),
    ...(await otherRunWarnings(context, plan.added, run?.id)),
    ...(request.dryRun ? [secretWarning(touched) ?? []].flat() : await warningsAbout(touched, target, context)),
  ];
  const ended = request.prune && !request.dryRun ? await pruneTasks(client, plan) : undefined;
  return { ...base, plan, warnings, ...present({ ended, branch: branch && resultBranch(branch) }) };
}

/**
 * Whether the import only follows a run. A run of a file from `--to` may contain the user's edits, which an import would
 * undo, so it is changed only if the user names it.
 */
function isOnlyFollowed({ run }: SubmitTarget, request: Import['request'], earlier: readonly TaskJson[]): boolean {
  if (run === undefined || request.writeBack === undefined || earlier.length === 0) return false;
  return request.run === undefined || hasEnded(run.state);
}

/**
 * Chooses the workspace and settings of imported tasks. Without flags, new tasks work as those of the run do, or else
 * as the `latest` task of the same source.
 */
async function placementOf(
  target: SubmitTarget,
  { context, projectKeys, request }: Import,
  latest: TaskJson | undefined,
): Promise<{ readonly placement: Placement; readonly isChosen: boolean; readonly notes: readonly string[] }> {
  const previous = latest && (await target.client.query({ kind: 'task', id: latest.id }));
  const inherited = previous?.worktree;
  const defaults = await defaultsFor(target, context, projectKeys);
  const usual: TaskDefaults = inherited
    ? { ...replaceKeys(projectKeys ?? {}, { directory: TOP_DIRECTORY, ...inherited }), workspace: 'worktree' }
    : defaults;
  const { workspace, ...keys } = overlay(usual, taskDefaults(request));
  const isChosen = workspace !== undefined;
  const merging = mergeOptionsOf(request);
  const given = { ...pickFields(STEP_KEYS, request), ...merging };
  const checks = pickFields(CHECK_KEYS, request);
  if (workspace !== 'worktree') checkNoWorktrees({ ...given, ...checks });
  const givenFields = importedFieldsOf(request);
  const fieldsOfNew = { ...importedFieldsOf(previous ?? {}), ...importedFieldsOf(defaults), ...givenFields };
  const branches =
    workspace === 'worktree'
      ? await planBranches(target, {
          ...context,
          merging: { ...mergeOptionsOf(projectKeys), ...merging },
          tasks: [],
          ...present({ dryRun: request.dryRun, sandbox: fieldsOfNew.sandbox }),
        })
      : undefined;
  const ofNew = branches && worktreeSpec(branches.place, worktreeStepsOf(keys));
  const ofKnown = (own: WorktreeSpec | undefined): WorktreeSpec | undefined => {
    if (request.workspace === 'shared') return undefined;
    if (own !== undefined) return withChecks(replaceKeys(own, given), checks);
    return request.workspace === 'worktree' ? ofNew : undefined;
  };
  const execution = pickFields(EXECUTION_KEYS, defaults);
  return { placement: { execution, ofNew, ofKnown, fieldsOfNew, givenFields }, isChosen, notes: branches?.notes ?? [] };
}
