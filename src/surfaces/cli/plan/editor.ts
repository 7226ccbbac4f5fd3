import { resolve } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { spawnSync } from '#base/shell/spawn.ts';

/**
 * Opens a file in the user's editor and waits for it. As in git, the variable is a shell command, such as `code --wait`.
 *
 * @throws SwarmError BAD_INPUT if the editor fails.
 */
export async function editFile(path: string, environment: NodeJS.ProcessEnv): Promise<void> {
  const editor = environment.VISUAL?.trim() || environment.EDITOR?.trim() || 'vi';
  // Ctrl-C in the editor must not end this process.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  // Standard output may be a pipe.
  const { error, signal, status } = spawnSync('/bin/sh', ['-c', `${editor} "$@"`, 'sh', resolve(path)], {
    env: environment,
    stdio: [0, 2, 2],
  });
  // The signal is delivered only when the event loop turns.
  await new Promise((done) => setImmediate(done));
  process.off('SIGINT', ignore);
  if (status === 0) return;
  const cause = error?.message ?? (signal === null ? `exit code ${status}` : `killed by ${signal}`);
  throw new SwarmError(
    'BAD_INPUT',
    `editor "${editor}" failed (${cause}); set VISUAL or EDITOR, or edit ${path} in another window`,
  );
}
