import { Argument, Command, Option } from 'commander';
import { MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import type { Selection } from '#integrations/import/github.ts';
import type { BeadsOptions, ImportOptions, MarkdownOptions, TaskMasterOptions } from '../import-tasks.ts';
import { collect, collectIssueNumbers, parseInteger, withExamples, withReach } from '../options.ts';
import { withSteps } from '../worktree-options.ts';

/** Creates tasks from GitHub issues, checklists, beads and Task Master. */
export function importCommand(): Command {
  const command = new Command('import').description(
    'create tasks from issues and checklists; run again to apply changes',
  );
  for (const one of [githubCommand(), markdownCommand(), beadsCommand(), taskMasterCommand()]) command.addCommand(one);
  return withExamples(
    command,
    'raft-manager task import markdown specs/001-albums/tasks.md --to plan.yaml',
    'raft-manager task import github --label ready --workspace worktree --verify "npm test" --write-back',
  );
}

function githubCommand(): Command {
  const command = new Command('github')
    .description(
      'import open GitHub issues with gh; issues by authors without write access must be specified by number',
    )
    .addArgument(
      new Argument('[numbers...]', 'issue numbers to import (default: all that match)').argParser(collectIssueNumbers),
    )
    .option('--repo <[host/]owner/name>', 'repository to import from (default: that of the current directory)')
    .option('--label <name>', 'filter by label (repeatable)', collect)
    .option('--assignee <login>', 'filter by assignee; use "@me" for yourself')
    .option('--milestone <title>', 'filter by milestone title or number')
    .addOption(
      new Option('--state <state>', 'filter by state; closed issues count as done').choices(['open', 'closed', 'all']),
    )
    .option(
      '--limit <n>',
      'maximum number of issues to import, newest first',
      parseInteger(1, MAX_TASKS_PER_SUBMISSION),
    )
    .action(async (numbers: readonly number[], options: ImportOptions & Omit<Selection, 'numbers'>) => {
      await (await import('../import-tasks.ts')).importGithub({ ...options, numbers });
    });
  return withImport(command, 'github --milestone "Version 2"');
}

function markdownCommand(): Command {
  const command = new Command('markdown')
    .description('import the checklists in a Markdown file, including spec-kit, OpenSpec and Kiro task lists')
    .argument('<file>', 'Markdown file')
    .option('--parallel-stories', 'run spec-kit user stories concurrently, after the preceding phases')
    .option('--include-optional', 'import the optional items of a Kiro list, "[ ]*"')
    .action(async (file: string, options: MarkdownOptions) => {
      await (await import('../import-tasks.ts')).importMarkdown(file, options);
    });
  return withImport(command, 'markdown specs/001-albums/tasks.md --write-back');
}

function beadsCommand(): Command {
  const command = new Command('beads')
    .description('import beads issues from the output of "bd export"')
    .argument('<file>', 'exported file, or "-" for standard input')
    .option('--statuses <list>', 'custom statuses, as printed by "bd config get status.custom"')
    .action(async (file: string, options: BeadsOptions) => {
      await (await import('../import-tasks.ts')).importBeads(file, options);
    });
  return withImport(command, 'beads .beads/issues.jsonl --dry-run');
}

function taskMasterCommand(): Command {
  const command = new Command('task-master')
    .description("import the tasks and subtasks of Task Master's tasks.json")
    .argument('[file]', 'task file of Task Master (default: .taskmaster/tasks/tasks.json)')
    .option('--tag <name>', 'tag to import (default: the current tag)')
    .action(async (file: string | undefined, options: TaskMasterOptions) => {
      await (await import('../import-tasks.ts')).importTaskMaster(file, options);
    });
  return withImport(command, 'task-master --tag feature-auth --to plan.yaml');
}

function withImport(command: Command, example: string): Command {
  withSteps(command)
    .option('--run <run>', 'add the tasks to this run (default: the swarm of "up", or the only active run)')
    .option('--to <file>', 'create or update a task file for "raft-manager run" instead of submitting tasks')
    .option('--print', 'print the task file instead of submitting tasks')
    .option('--dry-run', 'show the changes without applying them')
    .option('--prune', 'cancel or complete tasks whose items are done or were removed at the source')
    .option('--write-back', 'wait for the tasks to finish, and mark completed items as done at the source')
    .addHelpText(
      'after',
      `
--write-back checks the checkbox, closes the GitHub or beads issue, or sets the
Task Master status to done. In a run with --into, it waits until the run has
landed. After an interruption, run the same command to resume; it also marks the
items that were completed in the meantime.`,
    );
  return withReach(command, `raft-manager task import ${example}`);
}
