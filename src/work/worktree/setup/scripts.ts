/**
 * Recognizes a `setup` that a copy of its files cannot replace, because it creates something like a database or a container,
 * or uses a variable that differs between checkouts. The user vouches for a command with `setupInputs`.
 */
import { resolve } from 'node:path';
import type { Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';
import { startsUnmarkedServer } from '../isolation/commands.ts';
import { parseInstalls } from './inputs-command.ts';
import { type SetupStep, VARYING } from './key.ts';

/** Matches the commands and variables of containers, databases, and environments in the home directory. */
const SERVICE =
  /\b(?:docker|podman|psql|createdb|mysql|mongosh|migrate|db:\w+|poetry|pipenv|conda|\w*DATABASE\w*|DB_\w+)\b/;
/** Matches a lock file, which names packages and runs nothing. */
const LOCK_FILE = /[.-]lock(?:\.\w+)?$/;

/** Whether `setup` is neither made of known installers nor has `setupInputs`, so that it may do anything. */
export function isScript(step: SetupStep): boolean {
  return step.inputs === undefined && parseInstalls(step) === undefined;
}

/**
 * Why a `setup` with unknown inputs must run in every checkout; undefined if nothing says so. It searches the command, the
 * names of its variables, the files that it names, and `read`, the tracked files that a run of it has read, if that is known.
 */
export function findOutsideEffect(
  { path }: Worktree,
  step: SetupStep,
  read: readonly string[] | undefined,
): string | undefined {
  if (read === undefined) return 'the file system has no access times; list its inputs in setupInputs';
  const { command, directory = '', environment } = step;
  const named = (command.match(/[^\s;&|()<>"']+/g) ?? []).map((word) => resolve(path, directory, word));
  const files = [...named, ...read.map((file) => resolve(path, file))].filter((file) => !LOCK_FILE.test(file));
  // An installer reads manifests, which name services in scripts that it does not run.
  const mayStartServices = isScript(step);
  const find = (text = ''): string | undefined => {
    const word = VARYING.exec(text) ?? (mayStartServices ? SERVICE.exec(text) : null);
    if (word !== null) return `it uses ${word[0]}`;
    return mayStartServices && startsUnmarkedServer(text) ? 'it starts a server' : undefined;
  };
  const variables = Object.keys(environment).filter((name) => !VARYING.test(name));
  let effect = find([command, ...variables].join('\n'));
  for (const file of files) effect ??= find(readSettings(file)?.toString());
  return effect;
}
