import { accessSync, constants, statSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import type { AgentClient, Environment } from './client.ts';

type ClientIdentity = Pick<AgentClient, 'name' | 'program' | 'title' | 'variable'>;

/** Finds the client's executable: the name or path in its override variable, otherwise its default name in `PATH`. */
export function findClient(client: ClientIdentity, processEnv: Environment): string | undefined {
  const executable = configuredProgram(client, processEnv);
  return executable.includes('/') ? [resolve(executable)].find(isExecutable) : findInPath(executable, processEnv);
}

/** Finds the program `name` in the absolute directories of `PATH`. */
function findInPath(name: string, { PATH = '' }: Environment): string | undefined {
  return PATH.split(':')
    .filter(isAbsolute)
    .map((directory) => join(directory, name))
    .find(isExecutable);
}

/** The error message for a client that cannot be found. */
export function missingClientError(client: ClientIdentity, processEnv: Environment): string {
  const { name, title, variable } = client;
  const executable = configuredProgram(client, processEnv);
  const where = executable.includes('/') ? 'is not an executable file' : 'was not found in PATH';
  const remedy =
    variable === undefined ? 'install it or specify its path' : `install it or set ${variable} to its path`;
  return `executor "${name}" requires ${title}, but ${executable} ${where}; ${remedy}`;
}

function configuredProgram({ program, variable }: ClientIdentity, processEnv: Environment): string {
  return (variable === undefined ? undefined : processEnv[variable]) ?? program;
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    // Missing or not executable: the next directory may have it.
    return false;
  }
}
