import type { Command } from 'commander';
import { shellWord } from '#base/values/shell-word.ts';
import { type DemoEvent, runDemo } from '#runs/demo/demo.ts';
import { copySample } from '#runs/demo/sample.ts';
import { EXIT, Interrupts, warn } from '../exit.ts';
import { ownCommand, packageVersion } from '../own-package.ts';
import { OPERATOR, printLines } from '../reach.ts';
import { DemoView } from '../view/demo.ts';
import { paintFor } from '../view/table.ts';

export function defineDemo(command: Command): void {
  command
    .option('--keep', 'keep the temporary repository, and print its path')
    .addHelpText(
      'after',
      `
Three scripted agents work through the issues of a sample project in a temporary git
repository, with real hooks, worktrees, tests and a merge queue. The run includes a
killed coordinator, a merge conflict and a rejected change. It needs no API key or
network, and neither reads nor changes your settings. The exit code is 0 if all work
has landed and the tests pass.

Example:
  raft-manager demo --keep`,
    )
    .action(demo);
}

/** `npx` finds this program only in the directory from which npm has started it. */
function commandsOf(environment: NodeJS.ProcessEnv): { readonly demo: string; readonly program: string } {
  const own = ownCommand(environment);
  return {
    demo: environment.npm_lifecycle_event === 'start' ? 'npm start --' : `${own} demo`,
    program: environment.npm_command === undefined ? own : shellWord(process.argv[1] ?? own),
  };
}

async function demo({ keep = false }: { readonly keep?: boolean }): Promise<void> {
  const interrupts = new Interrupts();
  // npm forwards Ctrl-C, which then arrives twice. The first one already stops without a grace period.
  interrupts.onSecond(() => undefined);
  const sample = await copySample({ keep, environment: process.env });
  const view = new DemoView({
    paint: paintFor({ isTTY: process.stdout.isTTY === true, env: process.env }),
    commands: commandsOf(process.env),
    kept: keep ? sample.repository : undefined,
  });
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, sample.environment);
  const print = (lines: readonly string[]): void => {
    printLines(lines);
  };
  const onEvent = (event: DemoEvent): void => {
    if (event.type !== 'halted') return print(view.take(event));
    warn('the demo was interrupted');
    process.exit(EXIT.failed);
  };
  try {
    const result = await runDemo(sample, {
      identity: { name: OPERATOR, version: packageVersion() },
      removeLog: async (roster) => (await import('#compose/log.ts')).removeLog(roster),
      haltSignal: interrupts.signal,
      onEvent,
    });
    print(view.end(result));
    if (!result.hasSucceeded) process.exitCode = EXIT.failed;
  } finally {
    interrupts.close();
  }
}
