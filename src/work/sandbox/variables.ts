/** Adapts the environment of a command to a sandbox, be it ours or that of a client. */
import { join } from 'node:path';
import { PACKAGE_ROOT } from '#base/package-root.ts';
import { withoutToolProxies } from '#base/shell/tool-variables.ts';

type Variables = Readonly<Record<string, string>>;

/** Replacements for the programs of macOS that fail in a sandbox. */
const MACOS_PROGRAMS = join(PACKAGE_ROOT, 'bin', 'macos');

/** `environment` without the proxies that a confined command cannot reach, and with the programs that it needs. */
export function forSandbox(environment: Variables, platform: NodeJS.Platform = process.platform): Variables {
  const { PATH: path } = environment;
  const isReplaced = platform === 'darwin' && path !== undefined && !MACOS_PROGRAMS.includes(':');
  return { ...withoutToolProxies(environment), ...(isReplaced && { PATH: `${MACOS_PROGRAMS}:${path}` }) };
}

/**
 * The variables that keep temporary files in `directory`. They include those of tools that fail if they cannot write to
 * the home directory. What these write is run or trusted later, so it must not reach the user's directories.
 */
export function temporaryVariables(directory: string): Variables {
  return {
    TMPDIR: directory,
    // zsh ignores `TMPDIR` for its here-documents.
    TMPPREFIX: join(directory, 'zsh'),
    // The wrapper of `node` with which nyc follows child processes, by default up to version 14.
    SPAWN_WRAP_SHIM_ROOT: directory,
    CCACHE_DIR: join(directory, 'ccache'),
    GOLANGCI_LINT_CACHE: join(directory, 'golangci-lint'),
  };
}
