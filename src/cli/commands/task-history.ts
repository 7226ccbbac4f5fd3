import { Command } from 'commander';
import { warn } from '../exit.ts';
import type { ReachOptions } from '../options.ts';
import { printResult } from '../reach.ts';
import { textOf } from '../task-requests.ts';
import { transcriptLines } from '../view/transcript.ts';

/** The subcommands of `task` that show and continue past work. Their services are loaded on demand. */
export function historyCommands(): Command[] {
  return [
    new Command('logs')
      .description("show a task's transcript: prompt, messages, tool calls, tool results and checks of all attempts")
      .argument('<id>', 'task id, or RUN/TASK')
      .addHelpText('after', '\nExample:\n  raft-manager task logs build | less')
      .action(showLogs),
    new Command('follow-up')
      .description("continue a finished task's conversation as a new task, and print its id")
      .argument('<id>', 'task id, or RUN/TASK')
      .argument('<text>', 'the next message for the agent; "-" reads standard input')
      .option('--id <id>', 'id of the new task (default: ID-follow-up)')
      .addHelpText('after', '\nExample:\n  raft-manager task follow-up api "Also return 404 for unknown users"')
      .action(addFollowUp),
  ];
}

async function showLogs(id: string, options: ReachOptions): Promise<void> {
  const { readContext } = await import('../run-context.ts');
  const { readTranscript } = await import('../../runs/transcript.ts');
  const transcript = await readTranscript(readContext(options), id);
  printResult(options, transcript, () => transcriptLines(transcript));
}

async function addFollowUp(
  task: string,
  text: string,
  options: ReachOptions & { readonly id?: string },
): Promise<void> {
  const { runContext } = await import('../run-context.ts');
  const { followUp } = await import('../../runs/follow-up.ts');
  const added = await followUp(await runContext(options), { task, text: await textOf(text), id: options.id });
  for (const warning of added.warnings) warn(warning);
  printResult(options, added, added.taskId);
  if (!added.isNewRun || options.json) return;
  process.stderr.write(`started run ${added.runId}; monitor it with "raft-manager runs show ${added.runId}"\n`);
}
