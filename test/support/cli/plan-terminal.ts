/** Runs `plan --run` of a planned project in a pseudo-terminal. */
import { spawn } from 'node:child_process';
import { watchProcess } from '../process/command.ts';
import { eventually, MAIN } from '../process/harness.ts';
import { write } from '../worktree/repository.ts';
import { plannedProject } from './planned-project.ts';

/** First adds a misspelled key, and then corrects it. */
const EDITOR = `if grep -q '^histroy' "$1"; then fixed=$(sed 's/^histroy/history/' "$1"); printf '%s\\n' "$fixed" > "$1"; else echo 'histroy: linear' >> "$1"; fi`;

export type Planned = ReturnType<typeof plannedProject>;

export function openTerminal(
  flags: string,
  { client, prepare }: { client?: NodeJS.ProcessEnv; prepare?(planned: Planned): void } = {},
) {
  const planned = plannedProject({ NODE: process.execPath, MAIN, TERM: 'xterm', ...client });
  const { executor, planner, project, repository } = planned;
  write(repository.top, { 'plan.yaml': 'mine' });
  const env = { ...project.env, PLANNER: planner, AGENT: executor, VISUAL: `sh ${project.write('editor.sh', EDITOR)}` };
  prepare?.(planned);
  const executorFlag = client === undefined ? '--executor "$AGENT"' : '';
  const command = `stty cols 200 rows 40; exec "$NODE" "$MAIN" plan "Write files" --planner "$PLANNER" ${executorFlag} --run ${flags}`;
  const terminal = spawn('script', ['-qfec', command, '/dev/null'], { cwd: repository.top, env });
  const plan = watchProcess(terminal);
  const screen = plan.stdout;
  let seen = 0;
  /** Waits for new output that matches, and types. */
  const answer = async (pattern: RegExp, keys: string): Promise<void> => {
    await eventually(
      () => `${pattern} in ${screen().slice(seen)}`,
      () => pattern.test(screen().slice(seen)),
    );
    seen = screen().length;
    terminal.stdin.write(keys);
  };
  return { ...planned, answer, plan, screen };
}
