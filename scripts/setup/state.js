// What is installed and built, and where the setup keeps its files. The setup imports only Node's own modules, because it
// runs before any package is installed.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../root.js';

/** npm writes this file last, so an interrupted installation does not have it. */
export const INSTALLED_LIST = 'node_modules/.package-lock.json';

/** Has the manifest and the lock file to install from. npm does not pack the lock file of the root. */
export const MANIFEST_DIRECTORY = existsSync(join(root, 'package-lock.json')) ? root : join(root, 'plugin');

export const SETUP_DIRECTORY = join(root, '.setup');
export const LOG_FILE = join(SETUP_DIRECTORY, 'setup.log');
/** Holds the reason why the last setup failed. */
export const FAILURE_FILE = join(SETUP_DIRECTORY, 'failure.txt');

export const SETUP_SCRIPT = join(root, 'scripts/setup.js');
/** For messages; quoted for a shell. */
export const SETUP_COMMAND = `node '${SETUP_SCRIPT.replaceAll("'", "'\\''")}'`;

export function isReady() {
  return isBuilt() && hasPackages();
}

export function isBuilt() {
  return existsSync(join(root, 'dist/bin/main.js'));
}

/** True if every locked package is installed in its locked version. Development packages count only until the build. */
export function hasPackages() {
  const installed = readInstalled();
  const built = isBuilt();
  return lockedPackages(MANIFEST_DIRECTORY)
    .filter(([, { dev }]) => !(dev && built))
    .every(
      ([path, { version }]) => installed[path]?.version === version && existsSync(join(root, path, 'package.json')),
    );
}

/** The paths and lock file entries of the packages that `directory` requires on every platform. */
export function lockedPackages(directory) {
  const { packages } = JSON.parse(readFileSync(join(directory, 'package-lock.json'), 'utf8'));
  return Object.entries(packages).filter(([path, entry]) => path !== '' && !entry.optional && !entry.devOptional);
}

function readInstalled() {
  try {
    return JSON.parse(readFileSync(join(root, INSTALLED_LIST), 'utf8')).packages ?? {};
  } catch (error) {
    if (error instanceof SyntaxError || error.code === 'ENOENT') return {};
    throw error;
  }
}

/** The reason and the time (ms since the epoch) of the last failed setup; undefined after a successful one. */
export function lastFailure() {
  try {
    return { reason: readFileSync(FAILURE_FILE, 'utf8'), at: statSync(FAILURE_FILE).mtimeMs };
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}

/** The message for a failed setup, with the remedy. */
export function failureMessage(reason) {
  return `setup failed: ${reason}. To retry, run: ${SETUP_COMMAND}`;
}

/** The reason for an error of the setup, for `failureMessage`. */
export function reasonOf(error) {
  if (!['EACCES', 'EPERM', 'EROFS'].includes(error.code)) return error.message;
  return `cannot write to ${root} (${error.code}); make it writable, or run the setup as its owner`;
}
