import { Command, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { plainLines } from '#base/shell/plain-text.ts';
import { RUN_STATES, type RunJson, type RunState } from '#domain/run/run.ts';
import type { LandOptions } from '#runs/act/land-ended.ts';
import type { ResumeOptions } from '#runs/prepare/resume.ts';
import { planResume } from '#runs/prepare/resume.ts';
import { Project } from '#runs/project/project.ts';
import { publicRun } from '#runs/read/public-run.ts';
import { describeRun } from '#views/history.ts';
import { interruptionLines } from '#views/interruption.ts';
import { compactOption } from '../compact-etcd.ts';
import { Interrupts, warn } from '../exit.ts';
import { withKeyFlags } from '../key-flags.ts';
import {
  budgetOptions,
  collectChoice,
  parseExecutor,
  parseInteger,
  type ReachOptions,
  withExamples,
  withReach,
} from '../options.ts';
import { ownCommand } from '../own-package.ts';
import { printLine, printResult, tableOptions } from '../reach.ts';
import { readProject, runContext } from '../run-context.ts';
import { checkReportFile, verboseOption, withRunFlags } from '../run-flags.ts';
import { type RunFlags, startRun } from '../run-in-terminal.ts';
import { claimantName } from '../task-requests.ts';
import { historyLines, runTable } from '../view/runs.ts';
import { commentOption, prePushOption } from '../worktree-options.ts';
import { followCommand } from './runs-follow.ts';

const RUN = 'run id, or a unique prefix';

/** Lists, shows, watches, resumes, follows, cancels, lands and deletes runs. */
export function defineRuns(runs: Command): void {
  runs.addCommand(listCommand(), { isDefault: true });
  const commands = [
    withReach(new Command('show'), 'raft-manager runs show plan-1226-0605')
      .description("show a run with each task's summary, changes, commit, cost and verify result")
      .argument('[run]', `${RUN} (default: the latest run, or the run that it repairs)`)
      .action(showRun),
    withReach(new Command('watch'), 'raft-manager runs watch')
      .description('show the progress of a run until it stops (exit code 1 unless all tasks completed)')
      .argument('[run]', `${RUN} (default: the only running run, or the latest if none is running)`)
      .addOption(verboseOption())
      .action(async (name: string | undefined, options: ReachOptions) =>
        (await import('./task-watch.ts')).watchRun(name, options),
      ),
    resumeCommand(),
    followCommand(),
    withReach(new Command('cancel'), 'raft-manager runs cancel plan-1226-0605')
      .description('cancel the unfinished tasks of a run and stop its workers; merged work stays on its branch')
      .argument('[run]', `${RUN} (default: the only unfinished run)`)
      .action(cancelAction),
    defineLand(new Command('land').description('the same as "raft-manager land"')),
    withReach(new Command('delete'), 'raft-manager runs delete plan-1226-0605')
      .description(
        'remove a run that is not running from the history, with its archived files; its branches and worktrees stay',
      )
      .argument('<run>', RUN)
      .action(deleteAction),
  ];
  for (const command of commands) runs.addCommand(command);
  withExamples(runs, 'raft-manager runs', 'raft-manager runs show', 'raft-manager runs watch');
}

/** Defines both `land` and `runs land`. */
export function defineLand(command: Command): Command {
  return withReach(command, 'raft-manager land', 'raft-manager land plan-1226-0605 --into main')
    .argument(
      '[run]',
      'a finished or cancelled run: its id, or a unique prefix (default: the only finished run that has not landed)',
    )
    .option('--into <branch>', "branch to land on (default: the run's pull request or target, or the current branch)")
    .option('--pr', 'push the result and open or update a pull request on GitHub or GitLab; --into sets its base')
    .addOption(prePushOption())
    .addOption(commentOption())
    .option('--with-base', 'also land the commits that the run builds on and the target lacks')
    .option('--no-with-base', 'land only the work of the tasks, even if the run was started with --with-base')
    .action(landRun);
}

function listCommand(): Command {
  return withReach(new Command('list'), 'raft-manager runs list --state needs-review --state interrupted')
    .description('list runs, newest first (the default)')
    .addOption(
      new Option('--state <state>', 'show only runs in this state; repeatable')
        .choices(RUN_STATES)
        .argParser(collectChoice(RUN_STATES)),
    )
    .option('--limit <n>', 'maximum number of runs', parseInteger(1, Number.MAX_SAFE_INTEGER))
    .action(listRuns);
}

function resumeCommand(): Command {
  const command = withRunFlags(new Command('resume'))
    .description('resume a stopped run, and retry its failed and parked tasks')
    .argument('[run]', `${RUN} (default: the latest stopped run)`)
    .option(
      '--executor <kind>',
      'replace the executor of all workers; "acp: COMMAND" or "exec: COMMAND" is a custom agent',
      parseExecutor,
    )
    .option('--pr', 'push the result and open or update a pull request on GitHub or GitLab')
    .option('--no-pr', 'open no pull request, even if a file asks for one')
    .addOption(prePushOption())
    .addOption(commentOption())
    .action(resumeRun);
  withKeyFlags(command, ['follow', 'outageLimit']);
  for (const option of [...budgetOptions(), compactOption()]) command.addOption(option);
  return withReach(command, 'raft-manager runs resume plan-1226-0605 --detach --budget-usd 20');
}

interface ListOptions extends ReachOptions {
  readonly state?: readonly RunState[];
  readonly limit?: number;
}

async function listRuns(options: ListOptions): Promise<void> {
  const all = (await readProject(options).runs()).map(({ record }) => record);
  const runs = all.filter(({ state }) => options.state?.includes(state) ?? true).slice(0, options.limit);
  const none = all.length === 0 ? `no runs; start one with "${ownCommand()} run FILE"` : 'no runs in this state';
  printResult(options, runs.map(publicRun), () =>
    runs.length === 0 ? [none] : runTable(runs, { now: Date.now(), ...tableOptions() }),
  );
  if (!options.json) for (const line of interruptionLines(runs, ownCommand())) warn(line);
}

async function showRun(name: string | undefined, options: ReachOptions): Promise<void> {
  const project = readProject(options);
  const runs = name === undefined ? await project.runs() : [];
  const latest = runs.find(({ record }) => record.follow?.repairRuns.includes(runs[0]?.record.id ?? '')) ?? runs[0];
  const key = name ?? latest?.record.key;
  if (key === undefined) {
    throw new SwarmError('UNKNOWN_RUN', `this project has no runs; start one with "${ownCommand()} run FILE"`);
  }
  const run = await project.run(key);
  const { readTiming } = await import('#runs/inspect/timing/timing.ts');
  const tasks = await run.tasks();
  const history = { ...describeRun({ run: run.record, tasks }), timing: readTiming(run, tasks) };
  const all = run.record.result?.pullRequest == null || run.record.follow !== undefined ? [] : await project.runs();
  const repairOf = all.find(({ record }) => record.follow?.repairRuns.includes(run.record.id))?.record.id;
  const view = { repairOf, command: ownCommand(), now: Date.now(), ...tableOptions() };
  printResult(options, { ...history, run: publicRun(history.run) }, () => historyLines(history, view));
}

async function resumeRun(run: string | undefined, flags: RunFlags & ResumeOptions): Promise<void> {
  checkReportFile(flags.report);
  const context = await runContext(flags);
  await startRun(await planResume({ run }, flags, context), { context, flags });
}

async function projectToChange(options: ReachOptions): Promise<Project> {
  return new Project(await runContext(options));
}

async function cancelAction(name: string | undefined, options: ReachOptions): Promise<void> {
  const { cancelRun } = await import('#runs/act/cancel.ts');
  const project = await projectToChange(options);
  const run = await cancelRun(await project.runFor('cancel', name), claimantName(undefined));
  const hasLanded = run.result?.into != null || (run.queue != null && run.queue.head === run.landedPart?.commit);
  const hasWork = run.branch !== null && run.counts.completed > 0 && !hasLanded;
  const { thenFollow } = await import('#runs/read/following.ts');
  const command = thenFollow(`${ownCommand()} land ${run.id}`, run, ownCommand());
  const land = hasWork ? [`to land the tasks that were completed: ${command}`] : [];
  printResult(options, publicRun(run), () => [`run ${run.id} is cancelled`, ...land]);
}

async function landRun(
  name: string | undefined,
  options: ReachOptions & Pick<LandOptions, 'comment' | 'into' | 'pr' | 'prePush' | 'withBase'>,
): Promise<void> {
  const { landEndedRun } = await import('#runs/act/land-ended.ts');
  const project = await projectToChange(options);
  const run = await project.runFor('land', name);
  if (name === undefined && !options.json) printLine(`landing run ${run.id}`);
  const interrupts = new Interrupts();
  try {
    const { into, lines, pullRequest, result, setup } = await landEndedRun(run, {
      into: options.into,
      pr: options.pr,
      // These are true unless their flag is given, which must not override the setting of the run.
      comment: options.comment ? undefined : false,
      prePush: options.prePush ? undefined : false,
      withBase: options.withBase,
      signal: interrupts.signal,
      onEvent(event) {
        if (event.type === 'verify-output') process.stderr.write(event.text);
        if (event.type === 'warning') warn(event.text);
      },
    });
    printResult(options, { run: run.id, result, into, pullRequest: pullRequest ?? null, setup }, () =>
      lines.flatMap((line) => plainLines(line)),
    );
  } finally {
    interrupts.close();
  }
}

async function deleteAction(name: string, options: ReachOptions): Promise<void> {
  const { deleteRun } = await import('#runs/act/delete.ts');
  const project = await projectToChange(options);
  const run = await deleteRun(await project.run(name));
  printResult(options, publicRun(run), () => [`run ${run.id} is deleted`, ...remainsOf(run)]);
}

function remainsOf({ branch, follow, id, pulls, result }: RunJson): readonly string[] {
  if (branch === null || result?.into != null || (follow?.state === 'merged' && !pulls)) return [];
  return [`its branches and worktrees stay; to remove them: ${ownCommand()} worktrees clean --run ${id} --force`];
}
