import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { medianOf } from '#siblings/performance-benchmarker/measure.ts';
import { sumOfTimes } from '../cpu-time.ts';
import type { Project } from '../plan/project.ts';

export interface Cost {
  readonly stdout: string;
  readonly wallMs: number;
  /** User and system time of the command, and of all descendants that were waited for. */
  readonly cpuMs: number;
}

interface CommandOptions {
  readonly input?: string;
  /** `tree`: also waits for detached processes, and counts them. The command cannot see a swarm that is already running. */
  readonly scope?: keyof typeof SHELLS;
}

const TIMEOUT_MS = 600_000;
const PRINT_TIMES = 'times >&2; exit $status';
const AWAIT_ORPHANS = 'while set -- /proc/[0-9]*; (($# > 1)); do sleep 0.1; done';
/** The first process of a PID namespace becomes the parent of all orphans in it: pid_namespaces(7). */
const NAMESPACE = ['unshare', '--map-current-user', '--pid', '--kill-child', '--mount-proc'] as const;
/** Each runs the command that follows its own name, and prints `times`. */
export const SHELLS = {
  command: ['bash', '--norc', '-c', `"$@"; status=$?; ${PRINT_TIMES}`],
  tree: [...NAMESPACE, 'bash', '--norc', '-c', `"$@"; status=$?; ${AWAIT_ORPHANS}; ${PRINT_TIMES}`],
} as const;

/** Runs Node in the repository of `project`. @throws unless it exits with 0. */
export function timeNode(project: Project, args: readonly string[], options: CommandOptions = {}): Cost {
  const [shell, ...shellArgs] = SHELLS[options.scope ?? 'command'];
  const startedAt = performance.now();
  const { error, status, stdout, stderr } = spawnSync(shell, [...shellArgs, 'bash', process.execPath, ...args], {
    cwd: project.repository,
    env: project.environment,
    encoding: 'utf8',
    input: options.input,
    maxBuffer: Number.POSITIVE_INFINITY,
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  const wallMs = performance.now() - startedAt;
  if (status !== 0) throw new Error(`${args.join(' ')} failed: ${error?.message ?? stdout + stderr}`);
  // The last line of `times` is that of the children.
  return { stdout, wallMs, cpuMs: sumOfTimes(stderr.trim().split('\n').at(-1) ?? '') };
}

/** A built checkout, and what was measured of it. */
export class Build {
  readonly #executable: string;
  readonly #samples = new Map<string, number[]>();

  constructor(checkout: string) {
    this.#executable = join(checkout, 'bin/raft-manager');
  }

  run(project: Project, args: readonly string[], options?: CommandOptions): Cost {
    return timeNode(project, [this.#executable, ...args], options);
  }

  record(name: string, value: number): void {
    this.#samples.set(name, [...(this.#samples.get(name) ?? []), value]);
  }

  /** The medians of what was recorded since the last call, by name. */
  takeMedians(): ReadonlyMap<string, number> {
    const medians = new Map([...this.#samples].map(([name, values]) => [name, medianOf(values)]));
    this.#samples.clear();
    return medians;
  }
}
