import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { plannedProject } from '../../support/cli/planned-project.ts';
import { watchProcess } from '../../support/process/command.ts';
import { eventually, MAIN } from '../../support/process/harness.ts';
import { write } from '../../support/worktree/repository.ts';

/** First adds a misspelled key, and then corrects it. */
const EDITOR = `if grep -q '^histroy' "$1"; then sed -i 's/^histroy/history/' "$1"; else echo 'histroy: linear' >> "$1"; fi`;

function openTerminal(flags: string, client?: NodeJS.ProcessEnv) {
  const planned = plannedProject({ NODE: process.execPath, MAIN, TERM: 'xterm', ...client });
  const { executor, planner, project, repository } = planned;
  write(repository.top, { 'plan.yaml': 'mine' });
  const env = { ...project.env, PLANNER: planner, AGENT: executor, VISUAL: `sh ${project.write('editor.sh', EDITOR)}` };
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

test('a plan is edited, corrected, revised and run', async () => {
  const { answer, plan, planText, repository } = openTerminal('--agents 1 --no-review');
  await answer(/Overwrite it\?/, 'y\r');
  await answer(/into +main[\s\S]*Run this plan\?/, 'e\r');
  await answer(/plan\.yaml:\d+:1: .*histroy[\s\S]*cannot run as it is/, 'e\r');
  await answer(/Write second[\s\S]*Run this plan\?/, 'v\r');
  await answer(/What should change\?/, 'add a third\r');
  await answer(/Write third[\s\S]*Run this plan\?/, 'r\r');
  expect(await plan.ended).toMatchObject({ exitCode: 0 });
  expect(planText()).toContain('history: linear');
  expect(repository.git('ls-files', '*.txt').split('\n')).toEqual(['first.txt', 'second.txt', 'third.txt']);
});

test('Ctrl-C at the question keeps the plan, and says how to run it', async () => {
  const { answer, plan, planText, repository, screen } = openTerminal('--force --retries 0');
  await answer(/Run this plan\?/, '\u0003');
  expect(await plan.ended).toMatchObject({ exitCode: 1 });
  expect(screen()).toContain('raft-manager run plan.yaml --retries 0');
  expect(planText()).toContain('create:first.txt');
  expect(repository.git('branch', '--list', 'raft/*')).toBe('');
});

test('the detected client is shown, and is not a warning', async () => {
  const { answer, plan, screen } = openTerminal('--force --no-review', { RAFT_MANAGER_CLAUDE: 'true' });
  await answer(/3 x claude-code[\s\S]*Run this plan\?/, 'q\r');
  await plan.ended;
  expect(screen()).not.toContain('using claude-code');
});
