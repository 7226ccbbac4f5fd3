import { answerHook } from '../../claude-code/main.ts';
import { start } from '../start.ts';

/** Handles one Claude Code hook event from standard input. */
export function runHook(): Promise<void> {
  return start(answerHook);
}
