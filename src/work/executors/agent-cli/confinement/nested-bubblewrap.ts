/**
 * Lets a client that runs as root start bubblewrap inside our sandbox.
 *
 * For root, bubblewrap covers parts of `/proc` with read-only mounts. The kernel then refuses a new `/proc` for the
 * runtime's inner PID namespace, so `/proc` keeps the process ids of the outer one. A nested bubblewrap opens
 * `/proc/CHILD/ns`, and fails unless an unrelated process has that id. As the first process of a further PID namespace
 * its child always has the id 2, which in the outer namespace is the shell that lives as long as the sandbox.
 */
import { join } from 'node:path';
import { mkdir, writeFile } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { installedPath } from '../../../sandbox/paths.ts';
import type { Environment } from '../client.ts';

/**
 * Writes a wrapper named `bwrap` below `tempDir`, which must be read-only in the sandbox. Does nothing if bubblewrap or
 * util-linux is not in the user's `PATH`.
 *
 * @returns a line of POSIX shell that puts the wrapper into `PATH` if `/proc` belongs to another PID namespace.
 */
export async function wrapBubblewrap(tempDir: string, user: Environment): Promise<string> {
  const [bwrap, setpriv, unshare] = ['bwrap', 'setpriv', 'unshare'].map((program) => installedPath(program, user));
  const directory = join(tempDir, 'nested');
  if (bwrap === undefined || setpriv === undefined || unshare === undefined || directory.includes(':')) return '';
  const diesWithParent = [setpriv, '--pdeathsig', 'KILL'];
  // `unshare` and the first process of a namespace ignore SIGINT and SIGTERM, so a shell stays to die of them.
  const shell = [...diesWithParent, '/bin/sh', '-c', '"$@"; exit', 'sh'];
  const words = [...shell, ...diesWithParent, unshare, '--pid', '--kill-child', bwrap];
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'bwrap'), `#!/bin/sh\nexec ${words.map(shellWord).join(' ')} "$@"\n`, {
    mode: 0o700,
  });
  return `[ /proc/self -ef /proc/$$ ] || PATH=${shellWord(directory)}:$PATH`;
}
