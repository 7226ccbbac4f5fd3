/**
 * Disposable copies of directories for the file sandbox. Each is an overlay, whose upper directory takes all changes, and
 * so also tells which paths were written. `unshare` mounts them, because bubblewrap can do so only from release 0.11.
 */
import { join } from 'node:path';
import { mkdirSync } from '#base/shell/files.ts';
import { spawnSync } from '#base/shell/spawn.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { fileSandboxPrefix } from './file-sandbox.ts';
import { entriesIn, installedPath } from './paths.ts';
import type { SandboxPolicy } from './policy.ts';

/** A script that takes pairs of a directory and a scratch directory, then `--` and a command. */
const MOUNT = `while [ "$1" != -- ]; do
  (cd "$1" && mount -t overlay -o "userxattr,lowerdir=.,upperdir=$2/upper,workdir=$2/work" overlay "$2/merged") || exit
  shift 2
done; shift; exec "$@"`;

export class Overlays {
  /** The scratch directory of each copied directory. */
  readonly #scratch: ReadonlyMap<string, string>;
  readonly #environment: Environment;

  /** `folder` is an empty directory, which the caller removes. */
  constructor(directories: readonly string[], folder: string, environment: Environment) {
    this.#scratch = new Map(directories.map((directory, at) => [directory, join(folder, String(at))]));
    this.#environment = environment;
    for (const scratch of this.#scratch.values())
      for (const name of ['upper', 'work', 'merged']) mkdirSync(join(scratch, name), { recursive: true });
  }

  /** Whether the copies can be mounted. That needs Linux 5.11, and directories without other mounts in them. */
  canMount(): boolean {
    const [program, ...args] = this.#mounting();
    return spawnSync(program, [...args, '/bin/sh', '-c', ':'], { stdio: 'ignore' }).status === 0;
  }

  /** Like `fileSandboxPrefix`, but with the copies in place of their directories. */
  prefix(policy: SandboxPolicy): readonly string[] {
    const copies = new Map([...this.#scratch].map(([directory, scratch]) => [directory, join(scratch, 'merged')]));
    const sandbox = fileSandboxPrefix(policy, this.#environment, copies);
    // Only the mounts are made as root.
    const user = ['--unshare-user', '--uid', String(process.getuid?.()), '--gid', String(process.getgid?.())];
    return [...this.#mounting(), ...sandbox.toSpliced(sandbox.indexOf('--dev-bind'), 0, ...user)];
  }

  /** The entries of the copied directories in which something has changed. One that `isParent` is replaced by its entries. */
  changedPaths(isParent: (path: string) => boolean): readonly string[] {
    const changedIn = (directory: string, upper: string): readonly string[] =>
      entriesIn(upper).flatMap(({ name }) =>
        isParent(join(directory, name)) ? changedIn(join(directory, name), join(upper, name)) : join(directory, name),
      );
    return [...this.#scratch].flatMap(([directory, scratch]) => changedIn(directory, join(scratch, 'upper')));
  }

  #mounting(): readonly [string, ...string[]] {
    const unshare = installedPath('unshare', this.#environment) ?? '/usr/bin/unshare';
    return [unshare, '--map-root-user', '--mount', '/bin/sh', '-c', MOUNT, 'sh', ...[...this.#scratch].flat(), '--'];
  }
}
