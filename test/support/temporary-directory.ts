/** Gives the tests of modules a temporary directory in memory, where the system has one. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';

const MEMORY = '/dev/shm';
/** Containers often have only 64 MiB there. */
const MIN_FREE_BYTES = 2 ** 30;

/** The tests of storage need a disk, and the stories should meet its delays. */
const MAY_USE_MEMORY = /\/test\/unit\/(?!storage\/)/;

/** Vitest's global setup. Does nothing if the user has chosen a directory in place of /tmp. Returns the teardown. */
export function setup(): (() => void) | undefined {
  if (tmpdir() !== '/tmp' || !isMemoryUsable()) return undefined;
  const directory = mkdtempSync(`${MEMORY}/`);
  process.env.MEMORY_TMPDIR = directory;
  return () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
}

/** Sets `TMPDIR` for a test file. A worker keeps its environment from one file to the next. */
export function chooseTemporaryDirectory(file: string): void {
  const { MEMORY_TMPDIR: directory } = process.env;
  if (directory !== undefined) process.env.TMPDIR = MAY_USE_MEMORY.test(file) ? directory : '/tmp';
}

function isMemoryUsable(): boolean {
  if (!existsSync('/proc/mounts')) return false;
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  const options = mounts.findLast((line) => line.includes(` ${MEMORY} tmpfs `))?.split(/[ ,]/) ?? [];
  // Tests run the scripts that they write, and reuse of `setup` reads access times.
  if (!options.includes('rw') || options.includes('noexec') || options.includes('noatime')) return false;
  const { bavail, bsize } = statfsSync(MEMORY);
  return bavail * bsize >= MIN_FREE_BYTES;
}
