import { start } from '../start.ts';

/** Parses the command line and runs the command. */
export function runCommand(args: readonly string[]): Promise<void> {
  return start(async () => {
    const { createProgram } = await import('../program.ts');
    await (await createProgram(args)).parseAsync(args, { from: 'user' });
  });
}
