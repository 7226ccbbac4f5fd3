import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Project } from '../support/process/harness.ts';
import type { Running } from './session.ts';

/** Commands that start processes or run until they are stopped get their own process. */
const SLOW = /^(up|down|run|agent|init|board|(task|crdt) watch|.* --follow)\b/;

interface Terminal {
  start(args: readonly string[]): Running;
  close(): void;
}

/** Runs command lines; the short ones share one process. */
export function openTerminal({ env, folder, start }: Project): Terminal {
  const host = fork(join(import.meta.dirname, 'command-host.ts'), {
    cwd: folder,
    env,
    execArgv: ['--import', import.meta.resolve('tsx')],
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  let last: Promise<unknown> = Promise.resolve();
  const run = async (args: readonly string[]): Running['ended'] => {
    host.send(args);
    const [ended] = await once(host, 'message');
    return ended;
  };
  return {
    start(args) {
      if (SLOW.test(args.join(' '))) return start(args);
      const ended = last.then(() => run(args));
      last = ended;
      return { ended, stdout: () => '', signal: () => undefined };
    },
    close: () => host.disconnect(),
  };
}
