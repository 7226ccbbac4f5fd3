/** Keeps the machine from sleeping while it is idle. */
import type { Socket } from 'node:net';
import { absolutePath } from './program.ts';
import { spawnPlain } from './spawn.ts';

const SYSTEMD = ['systemd-inhibit', '--who=raft-manager', '--why=A run is working'];

/**
 * Each prevents sleep while the command after it runs, and is tried if the one before fails. Desktops suspend despite an `idle`
 * lock, but a remote login may take no `sleep` lock.
 */
const INHIBITORS: readonly (readonly string[])[] =
  process.platform === 'darwin'
    ? [['caffeinate', '-i']]
    : [
        [...SYSTEMD, '--what=idle:sleep'],
        [...SYSTEMD, '--what=idle'],
      ];

/**
 * Starts an inhibitor without waiting for it, and returns the function that ends it. It also ends with this process, even after
 * SIGKILL, because it runs `cat` on a pipe that only this process holds. `onFailed` is called if none works.
 */
export function keepAwake({ PATH }: NodeJS.ProcessEnv, onFailed: (reason: string) => void): () => void {
  let isReleased = false;
  let end = (): void => undefined;
  const start = (at: number): void => {
    const inhibitor = INHIBITORS[at] ?? [];
    const fail = (cause: string): void => {
      if (isReleased) return;
      if (at + 1 < INHIBITORS.length) start(at + 1);
      else onFailed(`${inhibitor[0]} ${cause}`);
    };
    const options = {
      cwd: '/',
      environment: { PATH: absolutePath(PATH) },
      stdio: ['pipe', 'ignore', 'ignore'],
    } as const;
    const spawned = spawnPlain([...inhibitor, 'cat'], options);
    if (spawned.kind === 'failed') return void spawned.error.then(({ code }) => fail(`could not be started (${code})`));
    const { child } = spawned;
    child.once('exit', (code, signal) =>
      fail(signal === null ? `exited with code ${code}` : `was killed by ${signal}`),
    );
    child.unref();
    (child.stdin as Socket).unref();
    end = () => {
      child.stdin?.destroy();
      // It may still be waiting for its lock.
      child.kill();
    };
  };
  start(0);
  return () => {
    isReleased = true;
    end();
  };
}
