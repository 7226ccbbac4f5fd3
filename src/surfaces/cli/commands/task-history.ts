import { Command } from 'commander';
import { plain } from '#base/shell/plain-text.ts';
import { Project } from '#runs/project/project.ts';
import { EXIT, warn } from '../exit.ts';
import { warnOfInterruptions } from '../interrupted-runs.ts';
import { type ReachOptions, type RunChoice, runOption } from '../options.ts';
import { printJson, printResult, tableOptions } from '../reach.ts';
import { readProject, runContext } from '../run-context.ts';
import { textOf } from '../task-requests.ts';
import { patchForTerminal } from '../view/patch.ts';
import { transcriptLines } from '../view/transcript.ts';

/** The subcommands of `task` that show, continue and revert past work. Their services are loaded on demand. */
export function historyCommands(): Command[] {
  return [
    new Command('logs')
      .description("show a task's transcript: prompt, messages, tool calls, tool results and checks of all attempts")
      .argument('<id>', 'task id, or RUN/TASK')
      .addHelpText('after', '\nExample:\n  raft-manager task logs build | less')
      .action(showLogs),
    new Command('diff')
      .description("show a task's changes, including those that it has not committed yet, or those of an item")
      .argument('<id>', 'id of the task, number of the item, or RUN/ID')
      .addOption(runOption())
      .addHelpText('after', '\nExample:\n  raft-manager task diff parser')
      .action(showDiff),
    new Command('follow-up')
      .description("continue a finished task's conversation, or an item, as a new task, and print its id")
      .argument('<id>', 'id of the task, number of the item, or RUN/ID')
      .argument('<text>', 'the next message for the agent, or the answer; "-" reads standard input')
      .option('--id <id>', 'id of the new task (default: ID-follow-up)')
      .addHelpText('after', '\nExample:\n  raft-manager task follow-up api "Also return 404 for unknown users"')
      .action(followUpAction),
    new Command('revert')
      .description('revert a merged task or an item through the merge queue, and list the tasks that depend on it')
      .argument('<id>', 'id of the task, number of the item, or RUN/ID')
      .addOption(runOption())
      .option('--no-wait', 'print the id of the new task without waiting for its merge')
      .addHelpText(
        'after',
        '\nA stopped run is resumed. If the run has ended, a new run continues its result.\n\nExample:\n  raft-manager task revert parser',
      )
      .action(revert),
  ];
}

async function showLogs(id: string, options: ReachOptions): Promise<void> {
  const { readTranscript } = await import('#runs/inspect/transcript.ts');
  const project = readProject(options);
  const found = await project.task(id);
  const transcript = readTranscript(found);
  printResult(options, transcript, () => transcriptLines(transcript, found.task));
  if (!options.json) await warnOfInterruptions(project, [found.task]);
}

async function showDiff(id: string, options: RunChoice): Promise<void> {
  const { readNamedPatch } = await import('#runs/inspect/task-patch.ts');
  const { isTTY } = process.stdout;
  const patch = await readNamedPatch(readProject(options), id, {
    run: options.run,
    destination: isTTY ? 'terminal' : 'other',
  });
  if (options.json) printJson(patch);
  else process.stdout.write(isTTY ? patchForTerminal(patch.text, tableOptions().paint) : patch.text);
}

/** Says what a follow-up or a revert is about to do. Standard output has only its result. */
function printEffects(effects: readonly string[], { json }: ReachOptions): void {
  if (!json) for (const sentence of effects) process.stderr.write(`${plain(sentence)}\n`);
}

async function followUpAction(
  task: string,
  text: string,
  options: ReachOptions & { readonly id?: string },
): Promise<void> {
  const { planFollowUp, startFollowUp } = await import('#runs/act/follow-up.ts');
  const project = new Project(await runContext(options));
  const plan = await planFollowUp(project, { task, text: await textOf(text), id: options.id });
  printEffects(plan.effects, options);
  const added = await startFollowUp(project, plan);
  for (const warning of added.warnings) warn(warning);
  printResult(options, added, added.taskId);
  if (!added.isNewRun || options.json) return;
  process.stderr.write(`started run ${added.runId}; monitor it with "raft-manager runs show ${added.runId}"\n`);
}

async function revert(task: string, options: RunChoice & { readonly wait: boolean }): Promise<void> {
  const { planRevert } = await import('#runs/act/revert-plan.ts');
  const { awaitRevert, startRevert } = await import('#runs/act/revert.ts');
  const project = new Project(await runContext(options));
  const plan = await planRevert(project, task, options.run);
  printEffects(plan.effects, options);
  const started = await startRevert(project, plan);
  const { taskId, warnings } = started;
  for (const warning of warnings) warn(warning);
  if (!options.wait) return printResult(options, started, taskId);
  if (!options.json) process.stderr.write(`waiting for ${taskId} to be merged\n`);
  const ended = await awaitRevert(project, started);
  const { branch, commit, error, next } = ended;
  if (error !== null) process.exitCode = EXIT.failed;
  const done = [`reverted ${plan.name} on ${branch} (${commit?.slice(0, 12)})`, ...(next === null ? [] : [next])];
  printResult(options, ended, () => (error === null ? done : []));
  if (error !== null) warn(error);
}
