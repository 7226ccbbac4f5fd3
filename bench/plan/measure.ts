import { readdirSync, readFileSync } from 'node:fs';
import { isSystemError } from '#base/errors/errors.ts';
import { cpuMs } from '../cpu-time.ts';
import type { Outcome, Project } from './project.ts';

export interface Measurement extends Pick<Outcome, 'isGreen' | 'setupRuns' | 'verifyRuns'> {
  readonly seconds: number;
  readonly firstAgentSeconds: number;
  /** Without agents, reviewers and `verify`. */
  readonly cpuSeconds: number;
  /** The highest sum of the host and the instances. 0 for the serial queue, which runs in this process. */
  readonly megabytes: number;
}

const SAMPLE_MS = 1_000;

/** `run` returns the branch with the result. */
export async function measure(project: Project, run: (project: Project) => Promise<string>): Promise<Measurement> {
  let [megabytes, samplingMs] = [0, 0];
  const sampler = setInterval(() => {
    const beforeMs = cpuMs();
    megabytes = Math.max(megabytes, megabytesOf(project));
    samplingMs += cpuMs() - beforeMs;
  }, SAMPLE_MS);
  const [startedAt, beforeMs] = [Date.now(), cpuMs()];
  const branch = await run(project).finally(() => clearInterval(sampler));
  const [seconds, usedMs] = [(Date.now() - startedAt) / 1_000, cpuMs() - beforeMs];
  const { firstAgentAt, scriptCpuMs, ...outcome } = project.checkResult(branch);
  const cpuSeconds = (usedMs - samplingMs - scriptCpuMs) / 1_000;
  return { ...outcome, seconds, firstAgentSeconds: (firstAgentAt - startedAt) / 1_000, cpuSeconds, megabytes };
}

/** The proportional set size, which counts shared pages once: proc_pid_smaps(5). */
export function megabytesOf({ folder }: Project): number {
  const isOurs = ([program, script = '', ...args]: readonly string[]): boolean =>
    program === process.execPath && script.endsWith('main.js') && args.some((arg) => arg.startsWith(folder));
  return readdirSync('/proc')
    .filter((pid) => /^\d+$/.test(pid) && isOurs(readProcessFile(pid, 'cmdline').split('\0')))
    .map((pid) => Number(/^Pss:\s+(\d+)/m.exec(readProcessFile(pid, 'smaps_rollup'))?.[1] ?? 0) / 1_024)
    .reduce((sum, one) => sum + one, 0);
}

/** Empty if the process has ended. */
function readProcessFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch (error) {
    if (isSystemError(error)) return '';
    throw error;
  }
}
