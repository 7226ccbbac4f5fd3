import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import type { Selection } from '../../integrations/import/github.ts';
import { MAX_TASKS_PER_SUBMISSION } from '../../protocol/limits.ts';
import type { ImportOptions, MarkdownOptions } from '../import-tasks.ts';
import { collect, parseInteger, withExamples, withReach } from '../options.ts';

/** Makes tasks of issues, checklists and beads. */
export function importCommand(): Command {
  const command = new Command('import').description(
    'make tasks of issues and checklists; again: take over what changed',
  );
  for (const one of [githubCommand(), markdownCommand(), beadsCommand()]) command.addCommand(one);
  return withExamples(
    command,
    'raft-manager task import markdown specs/001-albums/tasks.md --to plan.yaml',
    'raft-manager task import github --label ready --write-back',
  );
}

function githubCommand(): Command {
  const command = new Command('github')
    .description('open issues, through your own gh; those of people who may not write to the repository only by number')
    .addArgument(new Argument('[numbers...]', 'only these issues').argParser(collectNumbers))
    .option('--repo <[host/]owner/name>', 'another repository than that of this folder')
    .option('--label <name>', 'only issues with it; may be given several times', collect)
    .option('--assignee <login>', 'only issues of this person; "@me" is you')
    .option('--milestone <title>', 'only issues of it; its number will do')
    .addOption(new Option('--state <state>', 'closed issues count as done').choices(['open', 'closed', 'all']))
    .option('--limit <n>', 'at most so many, the latest', parseInteger(1, MAX_TASKS_PER_SUBMISSION))
    .action(async (numbers: readonly number[], options: ImportOptions & Omit<Selection, 'numbers'>) => {
      await (await import('../import-tasks.ts')).importGithub({ ...options, numbers });
    });
  return withImport(command, 'github --milestone "Version 2"');
}

function markdownCommand(): Command {
  const command = new Command('markdown')
    .description('the checklists of a Markdown file, also as spec-kit and OpenSpec write them')
    .argument('<file>')
    .option('--parallel-stories', 'spec-kit: begin all user stories at once, after the phases before them')
    .action(async (file: string, options: MarkdownOptions) => {
      await (await import('../import-tasks.ts')).importMarkdown(file, options);
    });
  return withImport(command, 'markdown specs/001-albums/tasks.md --write-back');
}

function beadsCommand(): Command {
  const command = new Command('beads')
    .description('the issues that "bd export" writes')
    .argument('<file>', '"-" reads standard input')
    .action(async (file: string, options: ImportOptions) => {
      await (await import('../import-tasks.ts')).importBeads(file, options);
    });
  return withImport(command, 'beads .beads/issues.jsonl --dry-run');
}

function withImport(command: Command, example: string): Command {
  command
    .option('--to <file>', 'write a task file for "raft-manager run" instead; one that is there is brought up to date')
    .option('--print', 'print that task file')
    .option('--dry-run', 'show what would change, and change nothing')
    .option('--prune', 'end the tasks of items that are done or gone at the source')
    .option('--write-back', 'stay until the tasks have ended, and mark the items of completed ones as done')
    .addHelpText(
      'after',
      `
--write-back ticks the box, comments on the issue and closes it, or closes the bead. If it was interrupted, the same
command goes on, and marks what was completed in the meantime.`,
    );
  return withReach(command, `raft-manager task import ${example}`);
}

function collectNumbers(text: string, earlier: readonly number[] | undefined): number[] {
  const number = /^#?(\d{1,9})$/.exec(text)?.[1];
  if (number === undefined) throw new InvalidArgumentError('expected the number of an issue');
  return [...(earlier ?? []), Number(number)];
}
