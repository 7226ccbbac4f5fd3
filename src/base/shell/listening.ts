import { readdir, readFile, readlink } from 'node:fs/promises';
import { ifCode } from '../errors/errors.ts';
import type { Millis } from '../values/ids.ts';
import { isWithin } from './files.ts';
import { ifUnreadable, listPids } from './processes.ts';
import { absolutePath, runProgram } from './program.ts';

interface Listener {
  readonly port: number;
  /** The one of the given directories in which its process works, if any. */
  readonly directory: string | undefined;
}

/** `TCP_LISTEN` in the column `st` of proc_net(5). */
const LISTENING = '0A';
const LSOF_TIMEOUT_MS: Millis = 10_000;

/** The distinct TCP ports on which these processes listen. Linux only: none elsewhere. */
export async function listeningPorts(pids: readonly number[]): Promise<readonly number[]> {
  if (pids.length === 0) return [];
  const files = new Set((await Promise.all(pids.map(openFiles))).flat());
  return [...new Set((await listeningSockets()).filter(({ file }) => files.has(file)).map(({ port }) => port))];
}

/** The listening TCP sockets of this machine. `directories` are real paths. Except on Linux, it needs lsof(8). */
export async function listListeners(directories: readonly string[]): Promise<readonly Listener[]> {
  const containing = (cwd: string | undefined) => directories.find((one) => cwd !== undefined && isWithin(one, cwd));
  if (process.platform !== 'linux') {
    const sockets = await runLsof(['-iTCP', '-sTCP:LISTEN']);
    const pids = [...new Set(sockets.map(([pid]) => pid))].join();
    const cwds = new Map(pids === '' ? [] : await runLsof(['-a', '-d', 'cwd', '-p', pids]));
    return sockets.map(([pid, name]) => ({
      port: Number(name.split(':').at(-1)),
      directory: containing(cwds.get(pid)),
    }));
  }
  const sockets = await listeningSockets();
  const directoryByFile = new Map<string | undefined, string>();
  const inspect = async (pid: number): Promise<void> => {
    const directory = containing(await readlink(`/proc/${pid}/cwd`).catch(ifUnreadable));
    if (directory !== undefined) for (const file of await openFiles(pid)) directoryByFile.set(file, directory);
  };
  await Promise.all(listPids().map(inspect));
  return sockets.map(({ file, port }) => ({ port, directory: directoryByFile.get(file) }));
}

/**
 * Whether a process works in a directory, has one of its files open, or has it mounted, as a container does. True if
 * processes cannot be listed. Except on Linux, it needs lsof(8).
 */
export async function isDirectoryInUse(directory: string): Promise<boolean> {
  // The start of the path differs in a mount table, and in a sandbox.
  const ending = directory.split('/').slice(-2).join('/');
  const pathsOf = async (pid: number): Promise<readonly (string | undefined)[]> => [
    await readlink(`/proc/${pid}/cwd`).catch(ifUnreadable),
    // EINVAL: the process has ended.
    await readFile(`/proc/${pid}/mountinfo`, 'utf8').catch(ifCode('EINVAL')).catch(ifUnreadable),
    ...(await openFiles(pid)),
  ];
  const paths = process.platform === 'linux' ? await Promise.all(listPids().map(pathsOf)) : await runLsof([]);
  return paths.length === 0 || paths.flat().some((path) => path?.includes(ending));
}

/** `file`: as `openFiles` names the socket. */
async function listeningSockets(): Promise<readonly { readonly file: string; readonly port: number }[]> {
  const tables = ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'utf8').catch(ifUnreadable));
  const rows = (await Promise.all(tables)).join('\n').split('\n');
  return rows.flatMap((row) => {
    const { 1: address = '', 3: state, 9: inode } = row.trim().split(/\s+/);
    return state === LISTENING ? [{ file: `socket:[${inode}]`, port: Number.parseInt(address.slice(-4), 16) }] : [];
  });
}

async function openFiles(pid: number): Promise<readonly (string | undefined)[]> {
  const descriptors = (await readdir(`/proc/${pid}/fd`).catch(ifUnreadable)) ?? [];
  return Promise.all(descriptors.map((name) => readlink(`/proc/${pid}/fd/${name}`).catch(ifUnreadable)));
}

/** The process and the name of each selected file. Empty without lsof, or if it times out. */
async function runLsof(selection: readonly string[]): Promise<readonly (readonly [pid: string, name: string])[]> {
  let stdout = '';
  const { end } = await runProgram({
    program: 'lsof',
    args: ['-n', '-P', '-Fpn', ...selection],
    // In the C locale, it escapes names that are not ASCII.
    environment: { LC_ALL: 'en_US.UTF-8', PATH: `${absolutePath(process.env.PATH)}:/usr/sbin` },
    cwd: '/',
    timeoutMs: LSOF_TIMEOUT_MS,
    onData: (text) => {
      stdout += text;
    },
    signal: new AbortController().signal,
  });
  if (end.kind === 'timed-out') return [];
  return stdout.split(/^p/m).flatMap((fields) => {
    const [pid = '', ...lines] = fields.split('\n');
    return lines.filter((line) => line.startsWith('n')).map((line) => [pid, line.slice(1)] as const);
  });
}
