import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type BashRun, runBash } from '#base/shell/bash.ts';
import type { ProgramResult } from '#base/shell/program.ts';

/** A temporary folder that is deleted after the test. */
export function ownFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'raft-manager-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Homebrew and version managers install Node outside the system's directories. */
export const PATH = [...new Set(['/usr/local/bin', '/usr/bin', '/bin', dirname(process.execPath)])].join(':');

/** Runs a script in `/` with only a PATH, and without a timeout. */
export function bash(script: string, changed: Partial<BashRun> = {}): Promise<ProgramResult> {
  return runBash({
    script,
    environment: { PATH },
    cwd: '/',
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    ...changed,
  });
}

/** Resolves once the output contains `word`, which a script prints when it has reached a certain point. */
export function hearing(word: string): { readonly heard: Promise<void>; onOutput(text: string): void } {
  let said = '';
  let tell: () => void = () => undefined;
  const heard = new Promise<void>((resolve) => {
    tell = resolve;
  });
  return {
    heard,
    onOutput(text) {
      said += text;
      if (said.includes(word)) tell();
    },
  };
}

/** Starts a program in a session of its own. Perl, because macOS has no setsid(1). */
export const SETSID = "perl -MPOSIX -e 'POSIX::setsid(); exec @ARGV'";

/** The number after `label=` in `output`. */
export function numberIn(output: string, label: string): number {
  const found = new RegExp(`${label}=(\\d+)`).exec(output)?.[1];
  if (found === undefined) throw new Error(`no ${label}= in ${JSON.stringify(output)}`);
  return Number(found);
}
