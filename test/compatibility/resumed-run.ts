import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Answers } from '#index.ts';
import { type Answered, answerTo, type Running } from './session.ts';

/**
 * The recording `interrupted-run`: a run from before log level 6 after Ctrl-C, with a merged, a parked, a failed, a waiting
 * and an interrupted task.
 */
export interface InterruptedRunFacts {
  /** Names the branches and the folder of the worktrees. */
  readonly run: string;
  /** Just before the interruption. */
  readonly tasks: readonly Answers['task'][];
}

interface FinishOptions {
  /** Starts a command in the repository. */
  start(args: readonly string[]): Running;
}

/**
 * Finishes the run of `interrupted-run`, which is unpacked in `folder`. The answer resumes all tasks except the failed
 * one; `run --resume` tries that again as it is corrected in the task file.
 */
export async function finishRun(folder: string, { start }: FinishOptions): Promise<readonly Answered[]> {
  const reading = ['review --json', 'worktrees list --json', 'cost --json'];
  const answers = await Promise.all(reading.map((line) => answerTo(line, start)));
  answers.push(await answerTo('review answer colour Blue --json', start));
  answers.push(await answerTo('worktrees clean --json', start));
  const plan = join(folder, 'plan.yaml');
  writeFileSync(plan, readFileSync(plan, 'utf8').replace('exit 1', 'echo fixed > broken.txt'));
  answers.push(await answerTo('run --resume --json', start));
  return answers;
}
