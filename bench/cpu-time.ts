import { readFileSync } from 'node:fs';

/** CPU time in ms of this process and of all that have exited below it: cutime and cstime of proc_pid_stat(5). */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  const [childUser, childSystem] = readFileSync('/proc/self/stat', 'latin1').split(') ')[1]?.split(' ').slice(13) ?? [];
  return (user + system) / 1000 + (Number(childUser) + Number(childSystem)) * 10;
}
