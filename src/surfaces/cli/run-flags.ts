/** The flags of `RunFlags`, which apply both to a new run and to a resumed one. */
import { existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { isNotifyTarget } from '#definitions/task-file/notify-target.ts';
import type { TimeLimit } from '#runs/record/time-limit.ts';
import { detachOption, parseTime } from './options.ts';

export function withRunFlags(command: Command): Command {
  return command
    .addOption(detachOption('run in the background; the run outlives this terminal').conflicts('report'))
    .addOption(notifyOption('when a task needs review, an account is paused or the run ends'))
    .option(
      '--time-limit <duration>',
      'end within this time; the coders of a backlog stop early, so that its finished items are delivered',
      (text): TimeLimit => ({ startedAt: Date.now(), durationMs: parseTime(text) }),
    )
    .addOption(verboseOption())
    .option('--keep', "keep the run's data directory after it finishes")
    .option('--report <file>', 'write an HTML report with the timeline, costs and changes');
}

export function verboseOption(): Option {
  return new Option('--verbose', 'also show the output of passing checks, elections and the whole report');
}

export function notifyOption(occasions: string): Option {
  return new Option('--notify <target>', `notify "desktop" or a webhook URL ${occasions}`).argParser((text) => {
    if (isNotifyTarget(text)) return text;
    throw new InvalidArgumentError('expected "desktop", or an http:// or https:// URL without credentials');
  });
}

/** Fails before the run rather than after it. @throws SwarmError BAD_INPUT */
export function checkReportFile(path: string | undefined): void {
  if (path === undefined) return;
  const parent = dirname(resolve(path));
  const isDirectory = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  if (existsSync(parent) && !isDirectory) return;
  const cause = isDirectory ? 'it is a directory' : `${parent} does not exist`;
  throw new SwarmError('BAD_INPUT', `--report cannot write ${path}: ${cause}`);
}
