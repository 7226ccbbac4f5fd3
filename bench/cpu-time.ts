import { readFileSync } from 'node:fs';

/** CPU time in ms of this process and of all that have exited below it: cutime and cstime of proc_pid_stat(5). */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  const [childUser, childSystem] = readFileSync('/proc/self/stat', 'latin1').split(') ')[1]?.split(' ').slice(13) ?? [];
  return (user + system) / 1000 + (Number(childUser) + Number(childSystem)) * 10;
}

/** The sum in ms of all durations in output of the shell's `times`. */
export function sumOfTimes(output: string): number {
  const times = [...output.matchAll(/(\d+)m([\d.]+)s/g)];
  return 1_000 * times.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}
