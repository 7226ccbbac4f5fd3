/** The flags of `WorktreeOptions`. */
import { type Command, Option } from 'commander';
import { MAX_VERIFY_JOBS } from '#base/limits/tasks.ts';
import { EXECUTION } from '#definitions/task-file/execution-keys.ts';
import { MERGE_KEYS, namesOf, SHARED_KEYS } from '#definitions/task-file/fields.ts';
import { FILE_ONLY } from '#definitions/task-file/file-keys.ts';
import { withKeyFlags } from './key-flags.ts';
import { parseInteger } from './options.ts';

/** Adds the flags that set defaults for tasks. */
export function withSteps(command: Command): Command {
  // `task import` has no `--retries`.
  return withKeyFlags(command, [
    ...SHARED_KEYS.filter((key) => key !== 'retries' && !(key in EXECUTION)),
    ...MERGE_KEYS,
  ]);
}

/** `--no-pre-push`. */
export function prePushOption(): Option {
  return new Option('--no-pre-push', 'do not run your pre-push hook for a pull request');
}

/** `--no-comment`. */
export function commentOption(): Option {
  return new Option('--no-comment', 'with --pr: do not comment on the issues that get no pull request');
}

/** Stored as `noRemote`, because `remote` is a name. */
function noRemoteOption(): Option {
  const option = new Option('--no-remote', 'stay on this machine, even if a file has `remote`').conflicts('remote');
  return Object.assign(option, { negate: false });
}

/** Adds the flags of `withSteps`, and those that apply to a whole run. */
export function withWorktrees(command: Command): Command {
  const runKeys = namesOf(FILE_ONLY).filter((key) => !MERGE_KEYS.some((name) => name === key));
  withKeyFlags(command, [...runKeys, 'tester'])
    .addOption(noRemoteOption())
    .addOption(prePushOption())
    .addOption(commentOption())
    .option('--with-base', 'also land or publish the commits of the current branch that the target lacks')
    .option('--worktrees <directory>', 'parent directory of the worktrees (default: <repository>.worktrees)')
    .option(
      '--verify-jobs <n>',
      'number of batches of tasks to verify concurrently (default: 1)',
      parseInteger(1, MAX_VERIFY_JOBS),
    );
  return withSteps(command);
}
