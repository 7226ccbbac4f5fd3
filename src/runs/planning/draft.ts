/** Turns a goal into the text of a task file, or revises one. No file is saved, and no swarm is started. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_INSTANCES } from '#base/limits/local.ts';
import { realPathOf } from '#base/shell/files.ts';
import { DEFAULT_PLAN_FILE } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { listText } from '#base/values/text.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { type ExecutorName, isCustomExecutor, isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { TaskFile } from '#definitions/task-file/admit.ts';
import { checkSpecOf } from '#definitions/task-file/checks.ts';
import { pickFields } from '#definitions/task-file/fields.ts';
import { readPlanId, withPlanId } from '#definitions/task-file/plan-id.ts';
import { withoutFirstUse } from '#definitions/task-file/problems.ts';
import {
  keysForExecutor,
  PROJECT_FILE_NAME,
  type ProjectKeys,
  wantsPullRequest,
} from '#definitions/task-file/project-keys.ts';
import { lostCriteria } from '#definitions/task-file/run-goal.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { hasItems, type PlannedCriterion } from '#domain/goal/goal.ts';
import { wholeGoal } from '#domain/goal/specification.ts';
import { TOP_DIRECTORY } from '#domain/task/directory.ts';
import type { SandboxMode } from '#domain/task/sandbox.ts';
import type { Usage } from '#domain/task/usage.ts';
import { PLANNING_RULES, planningMessage, repliesMessage, type TaskLimits, TEXT_FORMAT } from '#prompts/planner.ts';
import { joinedSwarmOf } from '#swarm/data-dir/discovery.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { listPlannedItems, withItemNames } from '#views/item-names.ts';
import { type AgentOffer, assignmentErrors, MAX_OFFER_CHARS, offerOf } from '#work/attempt/goal/agent-offer.ts';
import type { AnsweredTask } from '#work/attempt/goal/planner-answer.ts';
import { runtimeVersions } from '#work/attempt/goal/runtimes.ts';
import { whyTesterCannotExecute } from '#work/attempt/goal/tester-ability.ts';
import type { ConsultedAgent } from '#work/attempt/reviewer/consultation.ts';
import { lastVerifyTime } from '#work/checks/verify-time.ts';
import { findNamedAgents, searchFor } from '#work/executors/agent-files/named-agents.ts';
import { loadCoders } from '#work/executors/agent-files/role-trust.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { userSetupOf } from '#work/executors/registry.ts';
import { checkBranchName } from '#work/git/branches.ts';
import type { Worktree } from '#work/git/place.ts';
import { checkRepository, findRepository } from '#work/worktree/checkout/check.ts';
import { checkDirectory, enterDirectory } from '#work/worktree/files/directory.ts';
import { withPlanningCheckout } from '#work/worktree/planning-checkout.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { detectCommands } from '../config/detect/commands.ts';
import { executorOf } from '../config/executor-choice.ts';
import { loadProjectFile, locateProjectFile } from '../config/project-file.ts';
import type { NightStart } from '../prepare/plan.ts';
import { plannerConfinement } from '../prepare/planner-sandbox.ts';
import { recordPlanning } from '../prepare/planning-cost.ts';
import type { RunContext } from '../record/context.ts';
import { reserveTimeOf, stopTimeOf, withinTimeLimit } from '../record/time-limit.ts';
import { directoryOf } from '../submit/task-directories.ts';
import { goalSchema, readGoalAnswer } from './answer.ts';
import { askUser } from './ask-user.ts';
import { chooseClient, choosePlanner, type PlannerSource, plannerNotices, REQUESTED } from './choose-planner.ts';
import { removeClientFiles } from './client-files.ts';
import { coderAbilities } from './coder-abilities.ts';
import type { GoalPlan, GoalRequest, PlanDraft, PlanningEvent } from './goal-plan.ts';
import { reportIdlePlanner } from './idle-planner.ts';
import { writeIssueFiles } from './issue-files.ts';
import type { Backlog } from './issues.ts';
import { readBacklog, withIssues, withoutPlan } from './issues.ts';
import { planChecks } from './plan-checks.ts';
import { type ChangedPlan, emptyPlan, plannedTasks, withKeys, withTasks } from './plan-file.ts';
import { askPlanner, type CheckedAnswer, totalOf } from './planner.ts';
import { checkBudgetLeft, plannerBudget } from './planner-budget.ts';
import { findExtendedPull, findPlanningBase } from './planning-base.ts';
import { projectChoice, readPlan, summaryToRevise } from './read-plan.ts';
import { requireChecks } from './required-checks.ts';
import { checkedText, composeObjective, type Objective, withReplies, withRevision } from './specification.ts';
import { needsStrict } from './strangers.ts';
import { taskLimits, withAllowedLimits } from './task-limits.ts';
import { withTesterAreas } from './tester-areas.ts';
import type { TicketFile } from './ticket-ids.ts';
import { readOpenTickets } from './ticket-skips.ts';

export const PLANNER_TIMEOUT_MS = 30 * 60_000;

type Context = Pick<RunContext, 'cwd' | 'environment' | 'identity' | 'project' | 'timeLimit' | 'warn'>;

/** A request with its defaults. */
interface Planning extends GoalRequest, Context {
  readonly out: string;
  readonly projectKeys: ProjectKeys;
  readonly backlog: Backlog | undefined;
  /** The commit to plan on instead of `HEAD`. */
  readonly fetched: string | undefined;
  /** What `beforePlanning` has done. */
  readonly night?: NightStart;
  readonly signal: AbortSignal;
  onEvent(event: PlanningEvent): void;
}

/**
 * Lets the planner read a disposable checkout of `HEAD` or of the fetched target, and returns its plan as a valid task file.
 *
 * @throws SwarmError BAD_INPUT, HOOK_DENIED, SANDBOX_UNAVAILABLE or DISK_FULL before the planner is called;
 *   PLANNING_FAILED; STOPPED after `signal`.
 */
export async function draftPlan(request: GoalRequest, context: Context): Promise<GoalPlan> {
  const { cwd, environment, identity, project, timeLimit } = context;
  const { out = DEFAULT_PLAN_FILE } = request;
  // No coder would start on a backlog that is planned any later.
  const isBacklog = (request.from ?? request.label ?? request.issue) !== undefined;
  const signal = withinTimeLimit(request.signal, timeLimit, isBacklog ? reserveTimeOf : stopTimeOf);
  const onEvent = (event: PlanningEvent): void => {
    if (request.onEvent !== undefined) request.onEvent(event);
    else if (event.type === 'warning') context.warn(event.text);
  };
  const warn = (text: string): void => onEvent({ type: 'warning', text });
  let backlog: Backlog | undefined;
  try {
    const file = await loadProjectFile(context);
    const projectKeys = keysForExecutor(file?.keys ?? {}, request.executor);
    checkCommandsKept(request, projectKeys);
    const extended = await findExtendedPull(request, projectKeys, { cwd, warn });
    const fetched = extended?.tip.commit ?? (await findPlanningBase(request, projectKeys, { cwd, warn }));
    const prPerItem =
      wantsPullRequest(request, projectKeys) === true && (request.prPerItem ?? projectKeys.prPerItem ?? false);
    const selection = { ...pickFields(['trustLabel'], projectKeys), ...request, prPerItem };
    const planning: Planning = {
      ...(file?.writtenKeys.verify === '' && { verify: '' }),
      ...request,
      ...{ backlog, cwd, environment, fetched, identity, project, projectKeys, out, signal, onEvent, warn },
    };
    const night = await request.beforePlanning?.(() => draftSettings({ ...planning, ...selection }), signal);
    checkBudgetLeft({ ...planning, night });
    backlog = await readBacklog(selection, { ...context, extended, projectKeys, warn });
    if (backlog !== undefined) request.onClaim?.(backlog.claim.release);
    return await plan({ ...planning, ...present({ sandbox: backlog?.sandbox, night }), backlog });
  } catch (error) {
    if (request.signal?.aborted) throw new SwarmError('STOPPED', 'planning was interrupted');
    if (signal.aborted)
      throw new SwarmError('PLANNING_FAILED', 'no time is left to plan and do the work; raise --time-limit');
    throw error;
  } finally {
    if (request.onClaim === undefined) backlog?.claim.release();
  }
}

/** Why a new plan would have no `verify`; undefined if it would have one. @throws SwarmError as `draftPlan` */
export async function whyNoVerify(context: Context): Promise<string | undefined> {
  const { directory, verify } = (await loadProjectFile(context))?.writtenKeys ?? {};
  if (verify !== undefined) return undefined;
  const start = directory === undefined ? context.cwd : join(await findRepository(context.cwd), directory);
  // `draftPlan` reports a missing directory.
  const choices = existsSync(start) ? await detectCommands(start, context.environment) : [];
  return choices.find(({ value, what }) => what === 'verify' && value === null)?.reason;
}

/** Rejects an empty `setup` or `verify` if the project file sets that command, because a plan without the command inherits it. */
function checkCommandsKept(request: GoalRequest, projectKeys: ProjectKeys): void {
  for (const key of ['setup', 'verify'] as const) {
    if (request[key]?.trim() !== '' || projectKeys[key] === undefined) continue;
    throw new SwarmError(
      'BAD_INPUT',
      `an empty \`${key}\` cannot remove that of ${PROJECT_FILE_NAME}; to skip it, use the command "true"`,
    );
  }
}

async function plan(planning: Planning): Promise<GoalPlan> {
  const { out, revise, signal, warn } = planning;
  if (revise !== undefined) checkedText(revise.text, 'revision');
  // Warnings have positions in the revised text.
  const current = revise && (await readPlan(revise.plan, out, { ...planning, warn: () => undefined }));
  const tickets = await readOpenTickets(planning);
  const objective = current ?? composeObjective(planning, { file: tickets?.text, issues: planning.backlog?.text });
  const { agent, base, client, directory, notes, repository, root, start } = await prepare(
    planning,
    objective,
    current,
  );
  // Read first, so that the planner's prompt does not depend on how fast a trial of `onSettings` is.
  const verifyMs = await lastVerifyTime({ repository }, { directory, verify: verifyOf(start) });
  if (current === undefined) {
    await planning.onSettings?.({ ...start, text: withTasks(start.text, [SAMPLE], planning.model).text });
    for (const note of [...notes, ...(await plannerNotices(agent))]) warn(note);
  }
  const draft = await withPlanningCheckout({ commit: base, repository, root, signal, warn }, (checkout) =>
    consult(planning, {
      agent,
      checkout,
      client,
      directory,
      objective,
      tickets,
      verifyMs,
      start: withRevision(start, revise?.text),
    }),
  );
  const text = await withRoles(draft.text, planning, { agent, client, current, repository });
  signal.throwIfAborted();
  planning.backlog?.claim.record({ planId: readPlanId(text) });
  const drafted = await readPlan({ ...draft, text }, out, planning);
  tickets?.record(drafted);
  return drafted;
}

/** Checks the repository, and chooses the planner and the plan that it starts from: `current`, or else a new one. */
async function prepare(planning: Planning, objective: Objective, current?: GoalPlan) {
  const { cwd, fetched, into, out, projectKeys, worktrees } = planning;
  const { base, notes, repository, root } = await checkRepository(cwd, {
    fetched,
    goalFile: planning.from,
    taskFile: out,
    worktrees,
  });
  if (into !== undefined) await checkBranchName({ repository }, into);
  const edited = current && parseTaskFile(out, current.text, { project: projectKeys });
  const { directory: named } = edited?.defaults ?? projectKeys;
  const started = named ?? (repository === realPathOf(cwd) ? undefined : directoryOf(cwd));
  const directory = started === TOP_DIRECTORY ? undefined : started;
  const error = directory && (await checkDirectory({ repository }, { commit: base, directory }));
  if (error) throw new SwarmError('BAD_INPUT', `cannot plan in ${directory}: ${error.cause}`);
  const client = await chooseClient(planning, current);
  const agent = await choosePlanner(planning, { client, current, directory, edited, repository });
  const start = current ?? (await newDraft(planning, { ...objective, agent, client, directory, repository }));
  return { agent, base, client, directory, notes, repository, root, start };
}

/** A draft with the settings of a plan whose issues are not read yet. A stranger may have written one. */
async function draftSettings(planning: Planning): Promise<PlanDraft> {
  const strict = needsStrict(planning) && ({ sandbox: 'strict' } as const);
  const { start } = await prepare({ ...planning, ...strict, warn: () => undefined }, { goal: 'Repair pull requests.' });
  return { ...start, text: withTasks(start.text, [SAMPLE], planning.model).text };
}

function verifyOf({ choices }: PlanDraft): string | undefined {
  return choices?.find(({ what }) => what === 'verify')?.value ?? undefined;
}

/**
 * Returns the text of a plan with the keys that depend on its criteria, and warns of lost criteria. The first draft with
 * criteria records the requested planner, turns off a tester that could run nothing, and gives a backlog its `history`
 * and `unfinished`.
 */
async function withRoles(
  text: string,
  { environment, model, out, planner, projectKeys, runOptions, warn }: Planning,
  { agent, client, current, repository }: PlannerSource & Pick<Consulted, 'agent'>,
): Promise<string> {
  const { defaults, history, runGoal, topLevel } = parseTaskFile(out, text, { project: projectKeys });
  const lost = lostCriteria(current ?? {}, runGoal);
  if (lost.length > 0)
    warn(
      `the revision changed or removed these criteria: ${withItemNames(lost.join(', '), listPlannedItems(current?.criteria))}`,
    );
  // Only the first draft with criteria sets `planner` and `tester`; later drafts keep the user's values.
  if (runGoal === undefined || current?.criteria !== undefined) return text;
  const isRequested = planner !== undefined || (model !== undefined && model === agent.model);
  const choice = present({ agent: runGoal.planner?.agent, executor: agent.executor.name, model: agent.model });
  const agentFiles = runOptions?.agentFile;
  const setting = { ...defaults, agentFiles, environment, executor: client.value ?? agent.executor.name, repository };
  const reason =
    runGoal.tester &&
    (await whyTesterCannotExecute(runGoal.tester, setting).catch((error: unknown) => {
      if (!hasCode(error, 'BAD_INPUT')) throw error;
      // The plan is paid for, and the user can repair the agent file before the run.
      warn(error.message);
    }));
  if (reason !== undefined)
    warn(`the criteria will not be checked ("tester: false"), because the tester could run no command: ${reason}`);
  return withKeys(text, {
    ...(isRequested && runGoal.planner && topLevel.planner === undefined && { planner: choice }),
    ...(reason !== undefined && { tester: false }),
    ...(hasItems(runGoal) && history === undefined && { history: 'items' }),
    ...(hasItems(runGoal) && (topLevel.unfinished ?? projectKeys.unfinished) !== 'wait' && { unfinished: 'skip' }),
  });
}

interface NewPlan extends Pick<GoalPlan, 'goal' | 'specification'>, Pick<Consulted, 'agent' | 'client' | 'directory'> {
  readonly repository: string;
}

/** Drafts a new plan that has its settings, but no tasks yet. */
async function newDraft(
  planning: Planning,
  { agent, client, directory, goal, repository, specification }: NewPlan,
): Promise<PlanDraft> {
  const { environment, projectKeys, runOptions: { agentFile, worker } = {}, sandbox = projectKeys.sandbox } = planning;
  const detected = await detectCommands(join(repository, directory ?? ''), environment, [], planning.fetched);
  // A user with a project file has chosen the checks.
  const hasFile = locateProjectFile(planning) !== undefined;
  const defaults = detected.map(
    ({ ci, ...found }) => projectChoice(found.what, projectKeys) ?? { ...found, ...(!hasFile && present({ ci })) },
  );
  const commands = withRequestedCommands(defaults, planning);
  for (const { leftOut, value } of commands) {
    if (leftOut === undefined || value === null) continue;
    planning.warn(`verify leaves out ${leftOut.join(', ')}. Set verify, or run: raft-manager config --init`);
  }
  const choices = [client, ...commands];
  const executor = executorOf(client) ?? (agent.executor.name as ExecutorName);
  const workers = present({ agentFile, worker, executor: worker ? undefined : planning.executor });
  const coders = { directory, environment, executor, repository, workers, ...present({ sandbox }) };
  if (planning.willRun) await requireChecks(coders, { ...planning, choices });
  const checks = { ...(await planChecks(coders, planning)), ...present({ review: planning.review }) };
  const text = emptyPlan({ ...planning, ...checks, name: planning.out, goal, directory, choices });
  // In a plan the key says whether a label has admitted a stranger, so it overrides that of the project.
  const trustLabel = planning.backlog?.hasStrangers || (projectKeys.trustLabel && planning.backlog ? false : undefined);
  return {
    text: withKeys(text, present({ trustLabel, specification })),
    choices,
    ...present({ base: planning.fetched }),
  };
}

/** Replaces the commands that the request names. An empty one means none. */
export function withRequestedCommands(
  choices: readonly DetectedSetting[],
  request: Pick<GoalRequest, 'setup' | 'verify'>,
): readonly DetectedSetting[] {
  return choices.map((choice) => {
    const command = choice.what === 'client' ? undefined : request[choice.what];
    return command === undefined ? choice : { what: choice.what, value: command.trim() || null, ...REQUESTED };
  });
}

/** Stands in for the tasks while the settings of a new plan are checked. */
const SAMPLE: AnsweredTask = { id: 'planned', prompt: 'sample' };

interface Consulted {
  readonly agent: ConsultedAgent;
  readonly checkout: Worktree;
  readonly client: DetectedSetting;
  readonly directory: string | undefined;
  readonly objective: Objective;
  readonly tickets: TicketFile | undefined;
  readonly verifyMs: Millis | undefined;
  /** The plan to fill or revise. */
  readonly start: PlanDraft;
}

async function consult(
  planning: Planning,
  { agent, checkout, client, directory, objective, start, tickets, verifyMs }: Consulted,
): Promise<PlanDraft> {
  const cwd = enterDirectory(checkout, directory);
  const { environment, onEvent, out, revise, signal, timeoutMs = PLANNER_TIMEOUT_MS, warn } = planning;
  const model = revise === undefined ? planning.model : undefined;
  const settings =
    revise === undefined
      ? validate(planning, withTasks(start.text, [SAMPLE], model).text)
      : parseTaskFile(out, start.text, { project: planning.projectKeys });
  if ('errors' in settings) throw new SwarmError('BAD_INPUT', settings.errors.join('\n'));
  const { goal = '', setup, stallMs, verify } = settings.defaults;
  const planner = agent.executor.name as ExecutorName;
  const budget = plannerBudget(planning, settings, { agent, client: client.value ?? planner });
  await (await userSetupOf(planner))?.checkForPlanner?.(checkout, cwd);
  const confinement = await plannerConfinement(settings, { ...planning, ...agent, ...checkout.place });
  const request = wholeGoal({ specification: objective.specification, text: goal }) ?? '';
  const earlierTasks = plannedTasks(start.text);
  const commandIds = earlierTasks.flatMap(({ id, run }) => (run === undefined ? [] : id));
  const { agentFile, agents = settings.agents ?? DEFAULT_INSTANCES, ...overrides } = planning.runOptions ?? {};
  const coders = { agentFile, defaults: { ...settings.defaults, ...overrides }, executor: client.value ?? planner };
  const offer = await offerAgents(planning, { directory, sandbox: settings.defaults.sandbox });
  const limits = await limitsOf(planning, { ...coders, directory, others: [...offer.agents, agent.definition] });
  let mayAsk = planning.ask !== undefined && revise === undefined;
  let clarified: Objective | undefined;
  const brief = {
    request: await writeIssueFiles(request, { cwd, state: planning.project.state }),
    isProgram: isPlainProgram(planner),
    mayAsk,
    abilities: await coderAbilities({ ...planning, ...coders }),
    limits,
    runtimes: await runtimeVersions(checkout, { environment, setup, signal, verify }),
    agents: offer.listed,
    agentCount: agents,
    checks: checkSpecOf(settings.defaults),
    verifyMs,
    checkout: checkout.path,
    directory,
    setup,
    verify,
    // A client would load the repository's settings files, so they are removed.
    removed: await removeClientFiles(planner, checkout, cwd),
    ...(revise && { revision: { summary: summaryToRevise(settings.runGoal), tasks: earlierTasks, text: revise.text } }),
  };
  // The trial of the base measures `verify` while the planner works, so a repeated request has another time.
  const texts = { message: planningMessage(brief), subject: planningMessage({ ...brief, verifyMs: undefined }) };
  const accept = (result: ExecutionResult): CheckedAnswer<ChangedPlan & { readonly warnings: readonly string[] }> => {
    const answer = readGoalAnswer(result, { commandIds, mayAsk, tickets });
    if (!('plan' in answer)) return planning.backlog ? withoutPlan(answer, planning.backlog) : answer;
    const { tasks: answered, ...said } = answer.plan;
    const named = withIssues(said, { backlog: planning.backlog, earlier: settings.runGoal?.criteria });
    const summary = 'errors' in named ? named : withTesterAreas(named, { agents, earlier: settings.runGoal });
    if ('errors' in summary) return summary;
    const { tasks, warnings } = withAllowedLimits(answered, { ...limits, earlier: earlierTasks });
    const errors = assignmentErrors(tasks, offer, (id) => earlierTasks.find((task) => task.id === id)?.agent);
    if (errors.length > 0) return { errors };
    const changed = withTasks(withKeys(start.text, present({ ...clarified, ...summary })), tasks, model);
    const checked = validate(planning, changed.text);
    return 'errors' in checked ? checked : { plan: { ...changed, warnings } };
  };
  const ask = async (questions: readonly string[]): Promise<string> => {
    mayAsk = false;
    const replies = await askUser(planning, questions);
    clarified = withReplies(request, replies);
    return repliesMessage(replies);
  };
  const schema = goalSchema({ agents: offer.names, limitKeys: limits.raisable, mayAsk });
  const format = { rules: PLANNING_RULES, schema, textFormat: TEXT_FORMAT };
  onEvent({ type: 'started', planner, choices: start.choices ?? [] });
  const conversation = { agent, checkout, confinement, cwd, environment, timeoutMs, signal, accept, onEvent };
  const onSpent = (spent: Usage): void => recordPlanning(planning, spent, clarified?.goal ?? goal);
  // A custom agent needs `envFrom` for its API key. Only the project file's is used: the plan may not be trusted.
  const envFrom = isCustomExecutor(planner) ? (planning.projectKeys.envFrom ?? []) : [];
  const onIdle = (items: readonly PlannedCriterion[]): Promise<void> => reportIdlePlanner(items, planning);
  const asked = { ...format, ...conversation, ...texts, budget, envFrom, ask, onIdle, onSpent, stallMs };
  const { plan: changed, usage: used } = await askPlanner({ noun: 'plan', ...asked });
  const lost = changed.dropped.map(
    ({ id, keys }) => `the revision removed task ${id}, and with it your ${keys.join(', ')}`,
  );
  for (const warning of [...lost, ...changed.warnings]) warn(warning);
  const usage = totalOf(start.usage, used);
  return {
    ...start,
    text: revise === undefined ? withPlanId(changed.text) : changed.text,
    planner,
    ...present({ usage }),
  };
}

interface PlannedWorkers extends Pick<TaskFile, 'defaults'>, Pick<Consulted, 'directory'> {
  readonly executor: string;
  /** The agents besides the coders that may work with the limits of a task. */
  readonly others: readonly AgentDefinition[];
}

/** The limits of the tasks, from the plan's settings, the agent files, and the options with which this machine has joined a swarm. */
async function limitsOf(
  { cwd, environment, project, runOptions }: Planning,
  { defaults, directory = '', executor, others }: PlannedWorkers,
): Promise<TaskLimits> {
  const coders = await loadCoders(runOptions?.agentFile, {
    directory: join(await findRepository(cwd), directory),
    environment,
  });
  const joined = joinedSwarmOf(project);
  return taskLimits({
    agents: [...coders, ...others],
    executor,
    settings: [defaults, joined ? loadRoster(joined) : {}],
  });
}

/** The trusted agents that tasks with these settings can name. */
async function offerAgents(
  { cwd, environment, warn }: Planning,
  {
    directory = '',
    sandbox = 'off',
  }: { readonly directory: string | undefined; readonly sandbox: SandboxMode | undefined },
): Promise<AgentOffer & { readonly agents: readonly AgentDefinition[] }> {
  const task = { sandbox, worktree: { directory } };
  const agents = (await findNamedAgents(searchFor(task, { environment, workspace: cwd }))).trusted(task);
  const offer = offerOf(agents);
  if (offer.omitted.length > 0) {
    const limit = `its list of trusted agents is limited to ${MAX_OFFER_CHARS} characters`;
    warn(`the planner cannot assign ${listText(offer.omitted, 5)}, because ${limit}; you can add \`agent\` to a task`);
  }
  return { ...offer, agents };
}

/** Parses the text of a plan, or returns its errors. They have no positions, because no one has seen the text. */
function validate({ out, projectKeys }: Planning, text: string): TaskFile | { readonly errors: readonly string[] } {
  try {
    return parseTaskFile(out, text, { project: projectKeys });
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    const problems = error.details.problems as readonly { readonly message: string }[];
    return { errors: problems.map(({ message }) => withoutFirstUse(message)) };
  }
}
