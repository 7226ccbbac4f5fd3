/** The steps of `plan`: check everything that can be checked for free, plan, save, and ask. */

import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasCode, ifSwarmError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { fieldOf, keysOf, pickFields, writeKeys } from '#definitions/task-file/fields.ts';
import { readTaskText } from '#definitions/task-file/task-file.ts';
import { projectForge } from '#runs/config/forge.ts';
import { loadProjectFile } from '#runs/config/project-file.ts';
import { defaultTarget, deliveryWarnings } from '#runs/planning/delivery.ts';
import { draftPlan } from '#runs/planning/draft.ts';
import type { GoalPlan, GoalRequest, PlanningKeys, SavedPlan } from '#runs/planning/goal-plan.ts';
import { readPlan } from '#runs/planning/read-plan.ts';
import { checkPlanPath, savePlan } from '#runs/planning/save.ts';
import { agentFilesOfRun } from '#runs/prepare/agent-files.ts';
import type { PlannedRun, PlanOptions } from '#runs/prepare/plan.ts';
import { planRun } from '#runs/prepare/plan.ts';
import { Project } from '#runs/project/project.ts';
import type { RunContext } from '#runs/record/context.ts';
import { checkHardBudget } from '#swarm/hosting/bootstrap.ts';
import { EXIT, Interrupts, reportError, warn } from '../exit.ts';
import { ownCommand } from '../own-package.ts';
import { askToTrustProject } from '../project-trust.ts';
import { askText, confirm } from '../prompt.ts';
import { printResult, tableOptions } from '../reach.ts';
import { offlineContext, runContext } from '../run-context.ts';
import { checkReportFile } from '../run-flags.ts';
import { type RunFlags, startShownRun } from '../run-in-terminal.ts';
import {
  detailLines,
  fileSetting,
  planLines,
  roleSettings,
  type Setting,
  targetSetting,
  usageSettings,
} from '../view/plan.ts';
import { wrapLines } from '../view/wrap.ts';
import { type CheckedPlan, confirmPlan } from './dialogue.ts';
import { editFile } from './editor.ts';
import { planningProgress } from './progress.ts';
import { askForChecks } from './project-checks.ts';
import { runSettings } from './run-overview.ts';

export interface PlanFlags extends RunFlags, Omit<PlanOptions, 'into'> {
  readonly from?: string;
  readonly label?: readonly string[];
  readonly issue?: readonly number[];
  readonly out: string;
  readonly force?: true;
  readonly planner?: ExecutorName;
  readonly plannerTimeout?: Millis;
  readonly run?: true;
  readonly yes?: true;
  /** False for `--no-into`. */
  readonly into?: string | false;
  /** The options that `run` needs besides the task file, as they were typed. */
  readonly runArguments: readonly string[];
}

interface Invocation {
  readonly context: RunContext;
  readonly flags: PlanFlags;
}

export async function planGoal(goal: string | undefined, flags: PlanFlags): Promise<void> {
  const context = flags.run ? await runContext(flags) : offlineContext(flags);
  const invocation = { context, flags };
  checkUsage(goal, flags);
  await askToTrustProject();
  checkHardBudget({ ...(await loadProjectFile(context))?.keys, ...flags, hardBudget: flags.hardBudget === true });
  const overwrite = await mayOverwrite(invocation);
  const checks = hasTerminal(flags) && !flags.yes ? await askForChecks(flags, context).catch(reportInterrupt) : {};
  if (checks === undefined) return;
  const into = await targetOf(invocation);
  const keys = pickFields(keysOf('plan'), present({ ...flags, ...checks, into }));
  const deferred = flags.run ? await rehearse(keys, invocation) : [];
  const request = present({ goal, from: flags.from, label: flags.label, issue: flags.issue, ...keys });
  const plan = await draft(request, invocation, deferred).catch(reportInterrupt);
  if (plan === undefined) return;
  const { file, text } = save(plan, overwrite, invocation);
  if (flags.run) return runPlan(plan, invocation);
  const roles = flags.json ? [] : await rolesOfSavedPlan(invocation);
  const destination = plan.pr ? { forge: await projectForge(context) } : undefined;
  printResult(flags, { file, ...plan, text }, () => [
    ...planLines(
      plan,
      [...roles, targetSetting(flags.into === false ? {} : plan, destination), ...usageSettings(plan)],
      tableOptions(),
    ),
    '',
    savedLine(flags),
  ]);
}

/** Empty if the plan could not run here, which `run` will explain. */
async function rolesOfSavedPlan({ context, flags }: Invocation): Promise<readonly Setting[]> {
  const silent: RunContext = { ...context, inform: () => undefined, warn: () => undefined };
  const run = await planRun({ path: flags.out }, runOptionsOf(flags), silent).catch(ifSwarmError);
  return run === undefined ? [] : roleSettings(await agentFilesOfRun(run, context));
}

function hasTerminal({ from }: PlanFlags): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true && from !== '-';
}

function checkUsage(goal: string | undefined, flags: PlanFlags): void {
  if ((flags.from ?? flags.label ?? flags.issue) === undefined && (goal ?? '').trim() === '') {
    throw new SwarmError(
      'BAD_INPUT',
      'the goal is empty; specify one, e.g. raft-manager plan "Add a CSV export", or --from SPEC.md',
    );
  }
  if (flags.run && !flags.yes && !hasTerminal(flags)) {
    throw new SwarmError(
      'BAD_INPUT',
      '--run asks for confirmation, which needs a terminal; add --yes, or omit --run to write only the plan',
    );
  }
  if (flags.out === '-')
    throw new SwarmError('BAD_INPUT', '--out needs a file; the field "text" of --json has the plan');
  checkReportFile(flags.report);
}

async function mayOverwrite({ context, flags }: Invocation): Promise<boolean> {
  const { force = false, from, out: path } = flags;
  checkPlanPath({ path, overwrite: true }, context.cwd);
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing === undefined) return force;
  const source = from === undefined ? undefined : statSync(from, { throwIfNoEntry: false });
  if (source?.ino === existing.ino && source.dev === existing.dev) {
    throw new SwarmError('BAD_INPUT', `--out would overwrite the specification ${from}; specify another file`);
  }
  if (force) return true;
  const run = await new Project(context).unfinishedRunOf(path);
  if (run !== undefined) {
    const remedy = `use --out to specify another file, or end that run first: ${ownCommand()} runs cancel ${run.id}`;
    throw new SwarmError('BAD_INPUT', `${path} already exists, and the unfinished run ${run.id} uses it; ${remedy}`);
  }
  if (hasTerminal(flags) && (await confirm(`${plain(path)} exists. Replace it?`))) return true;
  throw new SwarmError(
    'BAD_INPUT',
    `${path} already exists; use --force to overwrite it, or --out to specify another file`,
  );
}

/**
 * The target branch to write into the plan: that of `--into`, or else the default target. There is no default if the
 * project file sets `into`, or for a pull request, where the current branch is no better a base than the default
 * branch.
 */
async function targetOf({ context, flags: { into, pr } }: Invocation): Promise<string | undefined> {
  if (into !== undefined) return into === false ? undefined : into;
  const project = (await loadProjectFile(context))?.keys ?? {};
  return project.into !== undefined || (pr ?? project.pr) ? undefined : defaultTarget(context.cwd);
}

/**
 * Validates the options of the run with a placeholder task, so that they cannot fail after the planner has been paid. Returns
 * the warnings.
 */
async function rehearse(given: PlanningKeys, { context, flags }: Invocation): Promise<readonly string[]> {
  const warnings: string[] = [];
  // The commands may be empty, which a task file does not allow.
  const written = { review: true, ...writeKeys(keysOf('plan'), given), setup: undefined, verify: 'true' };
  const keys = { goal: 'goal', workspace: 'worktree', executor: flags.executor, ...written };
  const plan = { ...keys, tasks: [{ id: 'planned', prompt: 'prompt' }] };
  try {
    await planRun({ name: flags.out, plan }, runOptionsOf(flags), { ...context, warn: (text) => warnings.push(text) });
    return warnings;
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT') || !Array.isArray(error.details.problems)) throw error;
    // Positions in the placeholder would mean nothing to the user.
    const messages = error.details.problems.map(({ message }: { readonly message: string }) => message);
    throw new SwarmError('BAD_INPUT', `a plan cannot run with these options: ${messages.join('\n')}`);
  }
}

/**
 * The options for running the plan. They omit the flags that became keys of the task file, which would otherwise
 * override an edit of that file.
 */
function runOptionsOf(flags: PlanFlags): PlanOptions {
  const { executor, into, planner: _ofPlanning, ...others } = flags;
  const options = { ...others, noInto: into === false };
  for (const key of keysOf('plan')) Reflect.deleteProperty(options, fieldOf(key));
  // The executor of an agent file takes precedence over that of the task file, but not over the flag.
  return flags.agentFile === undefined && flags.worker === undefined
    ? options
    : { ...options, ...present({ executor }) };
}

/** `deferred`: the warnings to leave out, because the overview has them next to its question. */
async function draft(
  request: GoalRequest,
  { context, flags }: Invocation,
  deferred: readonly string[] = [],
): Promise<GoalPlan> {
  const show = planningProgress();
  const { executor = flags.worker?.[0], model, out, planner, plannerTimeout: timeoutMs, worktrees } = flags;
  const { agentFile, agents, checkChanges, maxTurns, testChanges, worker } = flags;
  const interrupts = new Interrupts();
  try {
    return await draftPlan(
      {
        ...request,
        ...present({ executor, model, out, planner, timeoutMs, worktrees }),
        ...(hasTerminal(flags) && !flags.yes && !flags.json && { ask: askQuestions }),
        runOptions: present({
          agentFile,
          agents: worker?.length ?? agents,
          checkChanges,
          maxTurns,
          testChanges,
          worker,
        }),
        stdin: process.stdin,
        signal: interrupts.signal,
        onEvent: (event) => (event.type === 'warning' && deferred.includes(event.text) ? undefined : show(event)),
      },
      context,
    );
  } catch (error) {
    if (!hasCode(error, 'STOPPED')) throw error;
    throw new SwarmError('STOPPED', 'planning was interrupted; nothing was written');
  } finally {
    interrupts.close();
  }
}

async function askQuestions(questions: readonly string[]): Promise<readonly string[]> {
  const answers: string[] = [];
  for (const question of questions) {
    const message = `The planner asks: ${plain(question)} (Enter lets it choose)`;
    const answer = await askText({ input: process.stdin, output: process.stderr }, message);
    if (answer === undefined) throw new SwarmError('STOPPED', 'the question was cancelled');
    answers.push(answer);
  }
  return answers;
}

/** Exits with 1, because the usual exit code of STOPPED means that a swarm is unreachable. Rethrows other errors. */
function reportInterrupt(error: unknown): undefined {
  if (!hasCode(error, 'STOPPED')) throw error;
  reportError(error);
  process.exitCode = EXIT.failed;
}

/** If the file has appeared or become unwritable meanwhile, the plan is kept elsewhere. */
function save(plan: GoalPlan, overwrite: boolean, { context, flags }: Invocation): SavedPlan {
  try {
    return savePlan(plan.text, { path: flags.out, overwrite }, context);
  } catch (error) {
    const { file } = savePlan(plan.text, { path: join(tmpdir(), `plan-${randomUUID()}.yaml`) }, context);
    throw new SwarmError('BAD_INPUT', `${messageOf(error)}. The new plan is in ${file}`);
  }
}

function savedLine({ into, out, runArguments }: PlanFlags): string {
  const words = [out.startsWith('-') ? `./${out}` : out, ...runArguments, ...(into === false ? ['--no-into'] : [])].map(
    shellWord,
  );
  return plain(`the plan is in ${out}; to run it: ${ownCommand()} run ${words.join(' ')}`);
}

/** The question is asked on standard error, and `--json` needs standard output for the report. */
function overviewStream({ json, yes }: PlanFlags): NodeJS.WriteStream {
  return json || !yes ? process.stderr : process.stdout;
}

async function runPlan(drafted: GoalPlan, invocation: Invocation): Promise<void> {
  const { context, flags } = invocation;
  const stream = overviewStream(flags);
  const print = (lines: readonly string[]): void => void stream.write(lines.map((line) => `${line}\n`).join(''));
  let plan = drafted;
  if (flags.yes) {
    const { overview, run } = await check(plan, invocation).catch((error: unknown) => {
      warn(savedLine(flags));
      throw error;
    });
    print([...overview, '']);
    return startShownRun(run, invocation);
  }
  const confirmed = await confirmPlan(
    { print, ask: (message) => askText({ input: process.stdin, output: process.stderr }, message) },
    {
      check: () => check(plan, invocation),
      edit: () => editFile(flags.out, context.environment),
      revise: async (text) => {
        const before = await readTaskText(flags.out);
        const revised = await draft({ revise: { plan: { ...plan, text: before }, text } }, invocation);
        // An edit in another window must not be overwritten.
        const now = await readTaskText(flags.out).catch(() => undefined);
        save(revised, now === before, invocation);
        plan = revised;
      },
      report: ({ message }) => warn(message),
    },
  );
  if (confirmed !== undefined) return startShownRun(confirmed.run, invocation);
  print([`nothing was started; ${savedLine(flags)}`]);
  process.exitCode = EXIT.failed;
}

/** Validates the task file as it is now. */
async function check(drafted: GoalPlan, { context, flags }: Invocation): Promise<CheckedPlan & { run: PlannedRun }> {
  const notes: string[] = [];
  // The overview names the client.
  const notingContext: RunContext = { ...context, inform: () => undefined, warn: (note) => notes.push(note) };
  const text = await readTaskText(flags.out);
  const run = await planRun({ path: flags.out }, runOptionsOf(flags), notingContext);
  const plan = await readPlan({ ...drafted, text }, flags.out, notingContext);
  const agentFiles = await agentFilesOfRun(run, context);
  const warnings = [...notes, ...agentFiles.notices, ...deliveryWarnings(run)];
  const settings = [
    ...roleSettings(agentFiles),
    ...(await runSettings(run, context.environment)),
    fileSetting(plan, flags.out),
  ];
  const choices = plan.choices.filter(({ what }) => what !== 'client');
  const columns = overviewStream(flags).columns || undefined;
  const overview = [
    ...planLines({ ...plan, choices }, settings, { ...tableOptions(), ...present({ columns }) }),
    // Warnings are not wrapped, because they have commands to copy.
    ...[...new Set(warnings)].map((warning) => `warning: ${plain(warning)}`),
  ];
  return { text, run, overview, details: wrapLines(detailLines(plan), columns) };
}
