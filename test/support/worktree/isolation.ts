import { execFileSync } from 'node:child_process';
import { expect, onTestFinished } from 'vitest';
import { runVerify } from '#work/checks/verify.ts';
import { executorEnvironment } from '#work/worktree/isolation/environment.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { runSetup } from '#work/worktree/steps/step.ts';
import type { TestRepository } from './repository.ts';

type Variables = Readonly<Record<string, string>>;

/** Runs a script that must succeed, and returns its output. */
export function bash(cwd: string, script: string, variables: Variables = {}): string {
  const env = { HOME: process.env.HOME, PATH: process.env.PATH, ...variables };
  return execFileSync('bash', ['-ec', script], {
    cwd,
    env,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  }).trim();
}

/** The `PATH` of the tests after these directories. */
export function pathWith(...directories: readonly string[]): { readonly PATH: string } {
  return { PATH: [...directories, process.env.PATH].join(':') };
}

/** A new worktree, and the three ways in which a task with these variables runs commands in it. */
export async function openTask({ folder, place }: TestRepository, variables: Variables = {}) {
  const worktree = await openWorktree(place, 't');
  onTestFinished(() => worktree.release());
  const environment = { HOME: folder, ...pathWith(), ...variables };
  const step = { environment, confinement: undefined, timeoutMs: 120_000, signal: new AbortController().signal };
  const cwd = worktree.path;
  return {
    worktree,
    path: cwd,
    setup: async (command: string) => {
      const { kind, output } = await runSetup(worktree, { ...step, command });
      expect(kind, output).toBe('passed');
    },
    verify: async (command: string) => (await runVerify(worktree, { ...step, command })).output.trim(),
    agent: async (script: string) =>
      bash(cwd, script, await executorEnvironment(worktree, undefined, { ...step, cwd })),
  };
}
