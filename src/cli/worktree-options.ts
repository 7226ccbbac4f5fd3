/** The flags of `WorktreeOptions`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { MAX_MERGE_BATCH, MAX_VERIFY_JOBS } from '../protocol/limits.ts';
import { CHANGE_POLICIES, testReportError } from '../swarm/task-file/checks.ts';
import { HISTORIES, WORKSPACES } from '../swarm/task-file/fields.ts';
import { isSandboxHost, SANDBOX_HOST_RULE, SANDBOX_MODES } from '../tasks/sandbox.ts';
import { parseInteger } from './options.ts';

/** Adds the flags that set defaults for tasks. */
export function withSteps(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--workspace <kind>',
        'run tasks in the shared project directory (the default), or each in a git worktree',
      ).choices(WORKSPACES),
    )
    .option('--setup <command>', 'command that prepares each new worktree, e.g. "npm ci"')
    .option('--verify <command>', 'command that must pass for each task and for its merge, e.g. "npm test"')
    .option('--test-report <glob>', 'JUnit XML or TAP files that --verify writes, to count tests from', parseReport)
    .addOption(
      new Option('--test-changes <policy>', 'allow or hold (the default) work that weakens or removes tests').choices(
        CHANGE_POLICIES,
      ),
    )
    .addOption(
      new Option('--check-changes <policy>', 'allow or hold (the default) work that loosens other checks').choices(
        CHANGE_POLICIES,
      ),
    )
    .option('--review', 'have a reviewer agent approve the work of each task before it is merged')
    .option('--no-review', 'use no reviewer agent, even if the task file asks for one')
    .addOption(
      new Option('--sandbox <mode>', 'how the commands of every task are confined; overrides the task file').choices(
        SANDBOX_MODES,
      ),
    )
    .addOption(hostsOption())
    .addOption(
      new Option('--history <style>', 'one commit per task (linear, the default), or merge commits').choices(HISTORIES),
    )
    .option(
      '--batch <n>',
      'maximum number of tasks to verify together; 1 verifies every commit',
      parseInteger(1, MAX_MERGE_BATCH),
    );
}

function hostsOption(): Option {
  const option = new Option('--sandbox-host <host>', 'host that confined commands may connect to (repeatable)');
  // The flag names one host, and the option holds all of them.
  option.attributeName = (): string => 'sandboxHosts';
  return option.argParser((host: string, earlier: readonly string[] | undefined) => {
    if (!isSandboxHost(host)) throw new InvalidArgumentError(SANDBOX_HOST_RULE);
    return [...(earlier ?? []), host];
  });
}

/** `--no-pre-push`. */
export function prePushOption(): Option {
  return new Option('--no-pre-push', 'do not run your pre-push hook for a pull request');
}

function parseReport(path: string): string {
  const error = testReportError(path);
  if (error === undefined) return path;
  throw new InvalidArgumentError(error);
}

/** Adds the flags of `withSteps`, and those that apply to a whole run. */
export function withWorktrees(command: Command): Command {
  command
    .option('--into <branch>', 'merge the result into this branch (default: leave it on the result branch)')
    .option('--pr', 'push the result and open or update a pull request with gh; --into sets its base')
    .addOption(prePushOption())
    .option('--with-base', 'also land the commits of the current branch that the target lacks')
    .option('--worktrees <directory>', 'parent directory of the worktrees (default: <repository>.worktrees)')
    .option(
      '--verify-jobs <n>',
      'number of batches of tasks to verify concurrently (default: 1)',
      parseInteger(1, MAX_VERIFY_JOBS),
    );
  return withSteps(command);
}
