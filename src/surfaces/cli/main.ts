import { instanceOptions } from './own-package.ts';

/** Commands that keep running when their output is no longer read. */
const SURVIVE_CLOSED_PIPE: readonly (string | undefined)[] = ['run', 'agent', 'demo'];

// "raft-manager log | head": the reader has closed the pipe.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE' && SURVIVE_CLOSED_PIPE.includes(process.argv[2])) return;
  process.exit(error.code === 'EPIPE' ? 0 : 1);
});

void dispatch(process.argv.slice(2));

/** Each entry is a separate bundle (scripts/bundle.js), so a hook or an instance loads none of the commands. */
async function dispatch(args: readonly string[]): Promise<void> {
  if (args.join(' ') === 'hook') return (await import('./entries/hook.ts')).runHook();
  const instance = instanceOptions(args);
  if (instance !== undefined) return (await import('./entries/instance.ts')).runInstance(instance);
  return (await import('./entries/commands.ts')).runCommand(args);
}
