import { type Answered, answerTo, type Running } from './session.ts';

/** Reads the run of `unfinished-runs.ts`, and lands its rest; `$run` is its id. Recorded lines must not change. */
const UNFINISHED_LINES: readonly string[] = [
  'runs list --json',
  'runs show $run --json',
  'review --json',
  'task show $run/check --json',
  'task show $run/take-out --json',
  'config plan.yaml --json',
  'task revert $run/take-out --json',
  // Without JSON, whose events depend on the timing of the resumed run.
  'task answer $run/logo Purple',
  'runs watch $run --json',
  'stop --all',
];

/** Runs `UNFINISHED_LINES` on the unpacked recording. `start` starts a command in its repository. */
export async function holdUnfinishedSession(
  runId: string,
  start: (args: readonly string[]) => Running,
): Promise<readonly Answered[]> {
  const expand = (word: string): string => word.replace('$run', runId);
  const answers: Answered[] = [];
  for (const line of UNFINISHED_LINES) answers.push(await answerTo(line, (args) => start(args.map(expand))));
  return answers;
}
