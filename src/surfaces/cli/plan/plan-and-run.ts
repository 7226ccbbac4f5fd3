/** The steps of `plan --run`: rehearse, plan, show or ask, try the base, and start. */

import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { sleep, whenAborted } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { readTaskText } from '#definitions/task-file/task-file.ts';
import { describeUncheckedCi } from '#runs/config/detect/ci-checks.ts';
import { type HostedTrial, startDetachedTrial } from '#runs/host/detached-trial.ts';
import { type BaseTrial, startBaseTrial } from '#runs/planning/base-trial.ts';
import { type BaseVerdict, trialOrderOf } from '#runs/planning/check-search.ts';
import { deliveryWarnings } from '#runs/planning/delivery.ts';
import type { GoalPlan, GoalRequest, PlanDraft } from '#runs/planning/goal-plan.ts';
import { withOpenTrial } from '#runs/planning/open-trial.ts';
import { withCommands } from '#runs/planning/plan-file.ts';
import { readPlan } from '#runs/planning/read-plan.ts';
import { agentFilesOfRun } from '#runs/prepare/agent-files.ts';
import type { PlannedRun } from '#runs/prepare/plan.ts';
import { planRun } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { EXIT, Interrupts, warn } from '../exit.ts';
import { askText, confirm } from '../prompt.ts';
import { tableOptions } from '../reach.ts';
import { startShownRun } from '../run-in-terminal.ts';
import { detailLines, fileSetting, planLines, roleSettings } from '../view/plan.ts';
import { wrapLines } from '../view/wrap.ts';
import { triedCommitName, verdictLines, waitingLine } from './base-verdict.ts';
import { type CheckedPlan, confirmPlan } from './dialogue.ts';
import { draft, reportInterrupt } from './draft-in-terminal.ts';
import { editFile } from './editor.ts';
import { type Invocation, type PlanFlags, runOptionsOf, savedLine } from './plan-flags.ts';
import type { PlanOutput } from './plan-output.ts';
import { runSettings } from './run-overview.ts';

/** A shorter wait for the trial needs no explanation. */
const SILENT_WAIT_MS: Millis = 3_000;
/** How long a user who has just confirmed the plan waits for its tests. A command that cannot work at all fails that fast. */
const ATTENDED_WAIT_MS: Millis = 5_000;

interface RunnablePlan extends CheckedPlan, Pick<GoalPlan, 'choices'> {
  readonly run: PlannedRun;
}

/** Starts the trial of the base. Undefined if there is nothing to try. */
type TrialStarter = (
  runnable: Pick<RunnablePlan, 'choices' | 'run'>,
  plan: PlanDraft,
) => Promise<BaseTrial | undefined>;

/** Plans `request` into `file`, and runs that. Exits with 1 if the user interrupts or quits before the start. */
export async function planAndRun(request: GoalRequest, file: PlanOutput): Promise<void> {
  const deferred: string[] = [];
  let trial: HostedTrial | undefined;
  const startTrial: TrialStarter = async (runnable, plan) => {
    trial = await tryBase(runnable, plan, file.invocation);
    return trial;
  };
  const planning = new AbortController();
  const onSettings = async (settings: PlanDraft): Promise<void> => {
    const run = await rehearse(settings, file.invocation, (warning) => deferred.push(warning));
    // Without --yes, nothing of the repository runs before the user has confirmed the plan.
    if (file.invocation.flags.yes) await startTrial({ run, choices: settings.choices ?? [] }, settings);
    trial?.ended.catch((error: unknown) => hasCode(error, 'BAD_INPUT') && planning.abort(error));
  };
  try {
    const plan = await draft(
      { ...request, onSettings, signal: planning.signal, willRun: true },
      file.invocation,
      deferred,
    ).catch(reportInterrupt);
    if (plan === undefined) return;
    const { text } = await file.create(plan.text);
    const prepared = file.invocation.flags.yes
      ? showAndRun({ ...plan, text }, file, trial)
      : askToRun(plan, file, startTrial);
    const run = await prepared.catch((error: unknown) => {
      warn(savedLine(file.invocation.flags));
      return reportInterrupt(error);
    });
    if (run === undefined) process.exitCode = EXIT.failed;
    else await startShownRun(run, file.invocation, { trial });
  } finally {
    await trial?.stop();
  }
}

/**
 * Validates the run with the settings of the plan and a placeholder task, so that it cannot be refused for them after the
 * planner has been paid.
 */
async function rehearse(
  { base, text }: PlanDraft,
  { context, flags }: Invocation,
  onWarning: (text: string) => void,
): Promise<PlannedRun> {
  try {
    // The overview has what `inform` would say.
    const quiet: RunContext = { ...context, inform: () => undefined, warn: onWarning };
    return await planRun(
      { name: flags.out, text },
      { ...runOptionsOf(flags), plannedBase: base, isRehearsal: true },
      quiet,
    );
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT') || !Array.isArray(error.details.problems)) throw error;
    // Positions in a text that no one has seen would mean nothing.
    const messages = error.details.problems.map(({ message }: { readonly message: string }) => message);
    throw new SwarmError('BAD_INPUT', `a plan cannot run with these options: ${messages.join('\n')}`);
  }
}

/** Returns the run for `--yes`. A failing base does not stop it, because the goal may be to repair the tests. */
async function showAndRun(drafted: GoalPlan, file: PlanOutput, trial: BaseTrial | undefined): Promise<PlannedRun> {
  const verdict = await awaitVerdict(trial, drafted, 0);
  const plan = await withVerdict(drafted, verdict, file);
  const { overview, run } = await check(plan, file.invocation);
  print([...overview, ...verdictLines(verdict, plan), ''], file.invocation);
  return withOpenTrial(run, drafted.choices, verdict);
}

/** Returns the run that the user has confirmed; undefined if the user quits. */
async function askToRun(
  drafted: GoalPlan,
  file: PlanOutput,
  startTrial: TrialStarter,
): Promise<PlannedRun | undefined> {
  const { invocation } = file;
  const { context, flags } = invocation;
  let plan = drafted;
  const confirmed = await confirmPlan(
    {
      print: (lines) => print(lines, invocation),
      ask: (message) => askText({ input: process.stdin, output: process.stderr }, message),
    },
    {
      check: async () => withCiOffer(await check(plan, invocation), plan),
      edit: () => editFile(flags.out, context.environment),
      revise: async (text) => {
        const before = await readTaskText(flags.out);
        const revised = await draft({ revise: { plan: { ...plan, text: before }, text } }, invocation);
        await file.update({ before, after: revised.text });
        plan = revised;
      },
      report: ({ message }) => warn(message),
    },
  );
  if (confirmed !== undefined) {
    const { choices, run, text } = confirmed;
    const verdict = await awaitVerdict(await startTrial(confirmed, plan), plan, ATTENDED_WAIT_MS);
    const final = await withVerdict({ ...plan, choices, text }, verdict, file);
    print(verdictLines(verdict, plan), invocation);
    if (verdict.kind !== 'failed' || (await confirm('Run the plan anyway?')))
      return withOpenTrial(verdict.choices.length === 0 ? run : (await check(final, invocation)).run, choices, verdict);
  }
  print([`nothing was started; ${savedLine(flags)}`], invocation);
  return undefined;
}

/** Names the commands that the trial will run besides those of the plan, so that the user confirms them too. */
function withCiOffer(checked: RunnablePlan, plan: PlanDraft): RunnablePlan {
  const checks = checked.choices.flatMap(({ ci }) => ci?.checks ?? []);
  const offer = `verify also gets those of these that pass on ${triedCommitName(plan)}: ${plain(checks.join(', '))}`;
  return checks.length === 0 ? checked : { ...checked, overview: [...checked.overview, offer] };
}

async function tryBase(
  { choices, run }: Pick<RunnablePlan, 'choices' | 'run'>,
  plan: PlanDraft,
  { context, flags }: Invocation,
): Promise<HostedTrial | undefined> {
  const onPhase = (line: string): void =>
    void process.stderr.write(`trying ${triedCommitName(plan)}: ${plain(line)}\n`);
  const order = trialOrderOf(run, choices);
  return order && (flags.detach ? startDetachedTrial : startBaseTrial)(order, { onPhase, warn: context.warn }, context);
}

/**
 * Waits until the `setup` of the base has passed, and then at most `testsMs` for the end of the trial.
 *
 * @throws SwarmError STOPPED after an interrupt; BAD_INPUT if the base fails only because of the sandbox.
 */
async function awaitVerdict(trial: BaseTrial | undefined, plan: PlanDraft, testsMs: Millis): Promise<BaseVerdict> {
  if (trial === undefined) return { kind: 'passed', choices: [] };
  const interrupts = new Interrupts();
  const over = new AbortController();
  const timer = setTimeout(() => process.stderr.write(`${waitingLine(plan)}\n`), SILENT_WAIT_MS);
  const wait = async (): Promise<BaseVerdict | undefined> => {
    await trial.current();
    clearTimeout(timer);
    await Promise.race([trial.ended, sleep(testsMs, over.signal)]);
    return trial.current();
  };
  const verdict = await Promise.race([wait(), whenAborted(interrupts.signal)]).finally(() => {
    clearTimeout(timer);
    over.abort();
    interrupts.close();
  });
  if (!verdict) throw new SwarmError('STOPPED', 'interrupted; nothing was started');
  return verdict;
}

/** Writes the commands of the verdict in place of the detected ones, and returns the plan as it then is. */
async function withVerdict(plan: GoalPlan, verdict: BaseVerdict, file: PlanOutput): Promise<GoalPlan> {
  if (verdict.choices.length === 0) return plan;
  const text = withCommands(plan.text, { before: plan.choices, after: verdict.choices });
  await file.update({ before: plan.text, after: text });
  return { ...plan, text, choices: [...verdict.choices, ...plan.choices] };
}

function print(lines: readonly string[], { flags }: Invocation): void {
  overviewStream(flags).write(lines.map((line) => `${line}\n`).join(''));
}

/** The question is asked on standard error, and `--json` needs standard output for the report. */
function overviewStream({ json, yes }: PlanFlags): NodeJS.WriteStream {
  return json || !yes ? process.stderr : process.stdout;
}

/** Validates the task file as it is now. */
async function check(drafted: GoalPlan, { context, flags }: Invocation): Promise<RunnablePlan> {
  const notes: string[] = [];
  // The overview names the client.
  const notingContext: RunContext = { ...context, inform: () => undefined, warn: (note) => notes.push(note) };
  const text = await readTaskText(flags.out);
  const run = await planRun(
    { path: flags.out },
    { ...runOptionsOf(flags), plannedBase: drafted.base, goalFile: flags.from },
    notingContext,
  );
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
  const uncheckedCi = describeUncheckedCi(choices.find(({ what }) => what === 'verify')?.ci);
  const noted = { ...run, ...(run.goal && { goal: { ...run.goal, ...present({ uncheckedCi }) } }) };
  return { text, run: noted, choices, overview, details: wrapLines(detailLines(plan), columns) };
}
