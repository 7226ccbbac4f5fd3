import { readdir, readFile, readlink } from 'node:fs/promises';
import { ifCode } from '../protocol/errors.ts';

/** `TCP_LISTEN` in the column `st` of proc_net(5). */
const LISTENING = '0A';

const ifUnreadable = ifCode('ENOENT', 'ESRCH', 'EACCES', 'EPERM');

/** The distinct TCP ports on which these processes listen. Linux only: none elsewhere. */
export async function listeningPorts(pids: readonly number[]): Promise<readonly number[]> {
  if (pids.length === 0) return [];
  const files = new Set((await Promise.all(pids.map(openFiles))).flat());
  const tables = ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'utf8').catch(ifUnreadable));
  const ports = new Set<number>();
  for (const row of (await Promise.all(tables)).join('\n').split('\n')) {
    const { 1: address = '', 3: state, 9: inode } = row.trim().split(/\s+/);
    if (state === LISTENING && files.has(`socket:[${inode}]`)) ports.add(Number.parseInt(address.slice(-4), 16));
  }
  return [...ports];
}

async function openFiles(pid: number): Promise<readonly (string | undefined)[]> {
  const descriptors = (await readdir(`/proc/${pid}/fd`).catch(ifUnreadable)) ?? [];
  return Promise.all(descriptors.map((name) => readlink(`/proc/${pid}/fd/${name}`).catch(ifUnreadable)));
}
