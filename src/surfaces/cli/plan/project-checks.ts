/** The questions that `plan` asks in a terminal about the checks of the project. */

import { SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { locateProjectFile } from '#runs/config/project-file.ts';
import { whyNoVerify } from '#runs/planning/draft.ts';
import type { RunContext } from '#runs/record/context.ts';
import { isInsideTask } from '#runs/record/own-work.ts';
import { warn } from '../exit.ts';
import { askText } from '../prompt.ts';
import { type InitFlags, initProject, outcomeLine } from './project-init.ts';

interface Flags extends InitFlags {
  readonly plannerTimeout?: Millis;
  readonly worker?: readonly ExecutorName[];
}

const OFFER = `There is no ${PROJECT_FILE_NAME}. Have the planner find this project's checks, and save them? [y/N]`;

/** Offers `config --init`, and returns the test command that the user has typed. @throws SwarmError STOPPED if the user quits. */
export async function askForChecks(flags: Flags, context: RunContext): Promise<{ readonly verify?: string }> {
  if (flags.verify !== undefined || isInsideTask(context.environment)) return {};
  // First, so that a directory in which nothing can be planned fails before any question.
  let reason = await whyNoVerify(context);
  if (locateProjectFile(context) === undefined && /^y(es)?$/i.test(await ask(OFFER))) {
    const { executor = flags.worker?.[0], plannerTimeout: timeoutMs } = flags;
    const result = await initProject({ ...flags, ...present({ executor, timeoutMs }) }, context);
    if (result !== undefined) warn(outcomeLine(result));
    if (result === undefined || result.state === 'not-allowed') throw stopped();
    reason = await whyNoVerify(context);
  }
  if (reason === undefined) return {};
  warn(plain(`no test command: ${reason}`));
  return { verify: await ask('Which command tests this project? (empty: merge the work untested)') };
}

async function ask(question: string): Promise<string> {
  const answer = await askText({ input: process.stdin, output: process.stderr }, question);
  if (answer === undefined) throw stopped();
  return answer.trim();
}

function stopped(): SwarmError {
  return new SwarmError('STOPPED', 'nothing was planned');
}
