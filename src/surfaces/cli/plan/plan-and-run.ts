/** The steps of `plan --run`: rehearse, plan, show or ask, try the base, and start. */

import { hasCode } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { readTaskText } from '#definitions/task-file/task-file.ts';
import type { HostedTrial } from '#runs/host/detached-trial.ts';
import { startPlanTrial, type TriedPlan } from '#runs/host/plan-trial.ts';
import { deliveryWarnings } from '#runs/planning/delivery.ts';
import type { GoalPlan, GoalRequest, PlanDraft } from '#runs/planning/goal-plan.ts';
import { readPlan } from '#runs/planning/read-plan.ts';
import { agentFilesOfRun } from '#runs/prepare/agent-files.ts';
import type { NightStart, PlannedRun } from '#runs/prepare/plan.ts';
import { planRun } from '#runs/prepare/plan.ts';
import type { RunContext } from '#runs/record/context.ts';
import { EXIT, reportInterrupt, warn } from '../exit.ts';
import { askText, confirm } from '../prompt.ts';
import { tableOptions } from '../reach.ts';
import { startShownRun } from '../run-in-terminal.ts';
import { detailLines, fileSetting, planLines, roleSettings } from '../view/plan.ts';
import { wrapLines } from '../view/wrap.ts';
import { type CheckedPlan, confirmPlan } from './dialogue.ts';
import { draft } from './draft-in-terminal.ts';
import { editFile } from './editor.ts';
import { type Invocation, type PlanFlags, runOptionsOf, savedLine } from './plan-flags.ts';
import type { PlanOutput } from './plan-output.ts';
import { rehearse } from './rehearse.ts';
import { runSettings } from './run-overview.ts';
import { trialOptionsOf, tryInTerminal } from './trial-in-terminal.ts';

interface RunnablePlan extends CheckedPlan {
  readonly run: PlannedRun;
}

/**
 * Plans `request` into `file`, and runs that. Exits with 1 if the user interrupts or quits before the start.
 * `nightStart` returns what the request's `beforePlanning` has done.
 */
export async function planAndRun(
  request: GoalRequest,
  file: PlanOutput,
  nightStart: () => NightStart | undefined,
): Promise<void> {
  const deferred: string[] = [];
  let trial: HostedTrial | undefined;
  let tried: TriedPlan | undefined;
  const planning = new AbortController();
  const onSettings = async (settings: PlanDraft): Promise<void> => {
    const run = await rehearse(settings, file.invocation, (warning) => deferred.push(warning));
    // Without --yes, nothing of the repository runs before the user has confirmed the plan.
    const { context, flags } = file.invocation;
    if (flags.yes) trial = await startPlanTrial(run, trialOptionsOf(flags), context);
    trial?.ended.catch((error: unknown) => hasCode(error, 'BAD_INPUT') && planning.abort(error));
  };
  try {
    const plan = await draft(
      { ...request, onSettings, signal: planning.signal, willRun: true },
      file.invocation,
      deferred,
    ).catch(reportInterrupt);
    if (plan === undefined) return;
    await file.create(plan.text);
    const prepared = file.invocation.flags.yes ? showAndRun(plan, file.invocation, trial) : askToRun(plan, file);
    tried = await prepared.catch((error: unknown) => {
      warn(savedLine(file.invocation.flags));
      return reportInterrupt(error);
    });
    if (tried === undefined) process.exitCode = EXIT.failed;
    else await startShownRun({ ...tried.run, ...present({ night: nightStart() }) }, file.invocation, tried);
  } finally {
    const { report } = file.invocation.flags;
    if (tried === undefined && report !== undefined)
      warn(`no report is written to ${report}, because no run was started`);
    await trial?.stop();
  }
}

/** Returns the run for `--yes`. */
async function showAndRun(
  plan: GoalPlan,
  invocation: Invocation,
  started: HostedTrial | undefined,
): Promise<TriedPlan> {
  const { overview, run } = await check(plan, invocation);
  print(overview, invocation);
  const tried = await tryInTerminal(run, invocation, { started });
  print([...tried.lines.map(plain), ''], invocation);
  return tried;
}

/** Returns the run that the user has confirmed; undefined if the user quits. */
async function askToRun(drafted: GoalPlan, file: PlanOutput): Promise<TriedPlan | undefined> {
  const { invocation } = file;
  const { context, flags } = invocation;
  let plan = drafted;
  const confirmed = await confirmPlan(
    {
      print: (lines) => print(lines, invocation),
      ask: (message) => askText({ input: process.stdin, output: process.stderr }, message),
    },
    {
      check: () => check(plan, invocation),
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
    const tried = await tryInTerminal(confirmed.run, invocation, { isAttended: true });
    print(tried.lines.map(plain), invocation);
    if (!tried.isBaseFailing || (await confirm('Run the plan anyway?'))) return tried;
    await tried.trial?.stop();
  }
  print([`nothing was started; ${savedLine(flags)}`], invocation);
  return undefined;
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
  return { text, run, overview, details: wrapLines(detailLines(plan), columns) };
}
