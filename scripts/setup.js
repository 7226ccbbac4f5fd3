// Installs the missing packages of a plugin or a fresh checkout, and builds it if it is not built. bin/raft-manager starts
// it on first use, and users run it after a failure.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { root } from './root.js';
import { isRunning, withLock } from './setup/lock.js';
import {
  FAILURE_FILE,
  failureMessage,
  hasPackages,
  isBuilt,
  isReady,
  LOG_FILE,
  lastFailure,
  MANIFEST_DIRECTORY,
  reasonOf,
  SETUP_DIRECTORY,
} from './setup/state.js';

const STEP_TIMEOUT_MINUTES = 10;
/** The last four override user configuration that would leave out a package or install elsewhere. */
const NPM_CI =
  'ci --ignore-scripts --prefer-offline --no-audit --no-fund --include=dev --include=optional --workspaces=false --global=false';

const staging = join(SETUP_DIRECTORY, `staging-${process.pid}`);

try {
  if (!isReady()) await setUpOnce();
  console.log(`raft-manager is set up in ${root}`);
} catch (error) {
  console.error(`raft-manager: ${failureMessage(reasonOf(error))}`);
  process.exitCode = 1;
}

async function setUpOnce() {
  fs.mkdirSync(SETUP_DIRECTORY, { recursive: true });
  await withLock(async () => {
    if (isReady()) return;
    // Share the result of an attempt that ended while this process waited: a repetition would only delay the error.
    const failure = lastFailure();
    if (failure !== undefined && failure.at > performance.timeOrigin) throw new Error(failure.reason);
    try {
      await setUp();
      fs.rmSync(FAILURE_FILE, { force: true });
    } catch (error) {
      fs.writeFileSync(`${FAILURE_FILE}.${process.pid}`, reasonOf(error));
      fs.renameSync(`${FAILURE_FILE}.${process.pid}`, FAILURE_FILE);
      throw error;
    } finally {
      await removeStagingDirectories();
    }
  });
}

async function setUp() {
  await removeStagingDirectories();
  fs.mkdirSync(staging);
  fs.writeFileSync(LOG_FILE, '');
  const wasInstalled = hasPackages();
  if (!wasInstalled) await install();
  if (isBuilt()) return;
  try {
    await build();
  } catch (error) {
    // Packages that only look complete are the likely cause, except in a checkout, whose source may have been edited.
    if (!wasInstalled || fs.existsSync(join(root, '.git'))) throw error;
    await install();
    await build();
  }
}

/** Installs beside node_modules and then replaces it, so that no process ever sees a partial installation of ours. */
async function install() {
  for (const name of ['package.json', 'package-lock.json']) {
    fs.copyFileSync(join(MANIFEST_DIRECTORY, name), join(staging, name));
  }
  await run('npm ci', ['npm', ...NPM_CI.split(' ')]);
  publish('node_modules');
  if (!hasPackages()) throw new Error(`npm ci did not install all packages; see ${LOG_FILE}`);
}

async function build() {
  await run('the build', [process.execPath, join(root, 'scripts/setup/build.js'), join(staging, 'dist')]);
  fs.mkdirSync(join(root, 'dist'), { recursive: true });
  // dist/bin is last, because it marks a finished build.
  for (const name of ['board', 'index.js', 'LICENSES.txt', 'bin']) publish(join('dist', name));
}

/** Moves `path` from the staging directory into place. What was there is removed with the staging directory. */
function publish(path) {
  if (fs.lstatSync(join(root, path), { throwIfNoEntry: false }) !== undefined) {
    fs.renameSync(join(root, path), join(fs.mkdtempSync(join(staging, 'replaced-')), 'old'));
  }
  fs.renameSync(join(staging, path), join(root, path));
}

async function run(step, [program, ...args]) {
  const log = fs.openSync(LOG_FILE, 'a');
  const timeout = STEP_TIMEOUT_MINUTES * 60_000;
  const child = spawn(program, args, { cwd: staging, stdio: ['ignore', log, log] });
  fs.closeSync(log);
  const timer = setTimeout(() => child.kill('SIGKILL'), timeout);
  const [code, signal] = await once(child, 'exit')
    .catch((error) => {
      const missing = `${program} was not found; install it and add it to PATH`;
      throw new Error(error.code === 'ENOENT' ? missing : `cannot start ${program}: ${error.message}`);
    })
    .finally(() => clearTimeout(timer));
  if (code === 0) return;
  const ending = signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
  const outcome = child.killed ? `timed out after ${STEP_TIMEOUT_MINUTES} minutes` : ending;
  const [, npmCode] = /^npm (?:error|ERR!) code (\w+)$/m.exec(fs.readFileSync(LOG_FILE, 'utf8')) ?? [];
  throw new Error(`${step} ${outcome}${npmCode === undefined ? '' : ` (${npmCode})`}; see ${LOG_FILE}`);
}

/** Removes this process's staging directory, and those of processes that were killed. */
async function removeStagingDirectories() {
  for (const name of fs.readdirSync(SETUP_DIRECTORY)) {
    const pid = Number(/^staging-(\d+)$/.exec(name)?.[1] ?? 0);
    if (pid === 0 || (pid !== process.pid && isRunning(pid))) continue;
    await fs.promises.rm(join(SETUP_DIRECTORY, name), { recursive: true, force: true }).catch((error) => {
      // The npm of a killed setup may still be writing there. A later setup removes the rest.
      if (error.code !== 'ENOTEMPTY') throw error;
    });
  }
}
