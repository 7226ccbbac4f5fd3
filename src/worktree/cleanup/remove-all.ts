import { existsSync } from 'node:fs';
import { SwarmError } from '../../protocol/errors.ts';
import { runProgram } from '../../shell/program.ts';

const REMOVAL_TIMEOUT_MS = 10 * 60_000;

/** By another process: a folder with all installed packages would keep the event loop of a node busy. */
export async function removeAll(paths: readonly string[]): Promise<void> {
  const run = { environment: { PATH: process.env.PATH ?? '' }, cwd: '/', timeoutMs: REMOVAL_TIMEOUT_MS };
  const signal = new AbortController().signal;
  const removal = { ...run, program: 'rm', args: ['-rf', '--', ...paths], signal };
  await runProgram(removal);
  const left = paths.filter(existsSync);
  if (left.length === 0) return;
  // Directories that may not be read or written to, such as those of downloaded Go modules.
  await runProgram({ ...run, program: 'chmod', args: ['-R', 'u+rwX', ...left], signal });
  const { output } = await runProgram(removal);
  const path = left.find(existsSync);
  if (path !== undefined) throw new SwarmError('BAD_INPUT', `cannot remove ${path}: ${output.trim()}`);
}
