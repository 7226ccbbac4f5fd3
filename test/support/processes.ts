import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** A process of this user; one that has ended and was not collected by its parent is not listed. */
export interface RunningProcess {
  readonly pid: number;
  readonly parent: number;
  /** Command line and environment. */
  readonly words: string;
}

/** As proc(5) tells, on Linux. */
export function listFromProc(): readonly RunningProcess[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    const status = readIfThere(`/proc/${pid}/status`);
    const parent = /^PPid:\s+(\d+)$/m.exec(status)?.[1];
    if (parent === undefined || /^State:\s+[ZX]/m.test(status)) return [];
    const words = readIfThere(`/proc/${pid}/cmdline`) + readIfThere(`/proc/${pid}/environ`);
    return { pid: Number(pid), parent: Number(parent), words };
  });
}

/** The environment behind the command line: `-E` for ps(1) of macOS, `e` for that of Linux, which the tests of this file use. */
const ALL = process.platform === 'linux' ? ['axeww'] : ['-axEww'];

/** As ps(1) tells, elsewhere. */
export function listFromPs(): readonly RunningProcess[] {
  const format = ['pid=', 'ppid=', 'state=', 'command='].flatMap((column) => ['-o', column]);
  const text = execFileSync('ps', [...ALL, ...format], { encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 });
  return text.split('\n').flatMap((line) => {
    const [, pid, parent, state = '', words = ''] = /^\s*(\d+)\s+(\d+)\s+(\S+)\s+(.*)$/.exec(line) ?? [];
    return pid === undefined || /^[ZX]/.test(state) ? [] : { pid: Number(pid), parent: Number(parent), words };
  });
}

/** The listing that works on this system. */
export const listProcesses = existsSync('/proc/self') ? listFromProc : listFromPs;

/**
 * Pids of the processes whose command line or environment contains `text`, and of all that they have started: macOS hides the
 * environment of its own programs. This process is never among them.
 */
export function processesWith(text: string, list = listProcesses): number[] {
  const all = list().filter(({ pid }) => pid !== process.pid);
  const found = new Set(all.filter(({ words }) => words.includes(text)).map(({ pid }) => pid));
  // A set also visits what is added meanwhile.
  for (const pid of found) for (const child of all) if (child.parent === pid) found.add(child.pid);
  return [...found];
}

/** Empty for a process that has ended, or belongs to another user. */
function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : '';
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(code)) return '';
    throw error;
  }
}
